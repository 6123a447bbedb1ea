/*
 * The orders in which a search tries the possible writers of a revision. A wrong early choice can cost exponential time,
 * and each order makes other such mistakes. So several short searches decide more histories than one long search.
 */
import { compareText, type Step } from "../../../history/operations.ts";
import type { Candidate } from "./backjumping.ts";

export type CandidateOrder = (a: Candidate, b: Candidate) => number;

/** Unanswered writes usually take effect in the order of their calls. Expiries come last. */
function byCall(a: Candidate, b: Candidate): number {
  if (a.type === "op") return b.type === "op" ? a.op.index - b.op.index : -1;
  return b.type === "op" ? 1 : compareText(a.lease, b.lease);
}

/** The writes that answers need soonest come first. */
export const byPriority: CandidateOrder = (a, b) => a.priority - b.priority || a.due - b.due || byCall(a, b);

const mayDelete = ({ kind, txn }: Step): boolean =>
  txn === undefined ? kind === "delete" || kind === "revoke" : [...txn.success, ...txn.failure].some(mayDelete);

const removalRank = (candidate: Candidate): number =>
  candidate.type === "op" ? Number(mayDelete(candidate.op.step)) : 2;

/** A delete hides any number of puts before it. If it is placed early, those puts can no longer fill revisions. */
const deletesLast =
  (order: CandidateOrder): CandidateOrder =>
  (a, b) =>
    removalRank(a) - removalRank(b) || order(a, b);

export const roughOrders: readonly CandidateOrder[] = [
  byPriority,
  deletesLast(byPriority),
  byCall,
  deletesLast((a, b) => byCall(b, a)),
];
