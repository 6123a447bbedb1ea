/*
 * Groups the operations of a history by revision, for revision-order.ts.
 */
import type { CompactHistory, Op, Step } from "../../../history/operations.ts";
import { staleReadsOf, stateOf } from "../../stale-reads.ts";
import type { RevisionClaims } from "./revision-claims.ts";

const gapRank = { range: 0, txn: 0, put: 0, delete: 0, other: 0, grant: 1, revoke: 2, compact: 3 } as const;

export function gapOrder(a: Op, b: Op): number {
  const rank = gapRank[a.step.kind] - gapRank[b.step.kind];
  if (rank !== 0) return rank;
  return a.step.kind === "compact" ? a.step.revision - b.step.revision : a.index - b.index;
}

/** Without compactions and lease operations at a revision, the order of its other operations by call is sufficient. */
export function needsKeysOnly(op: Op): boolean {
  return op.step.kind !== "compact" && op.step.kind !== "grant" && op.step.kind !== "revoke";
}

/**
 * Returns the answered operations that did not write a revision, sorted by call. Revokes are included, because only the
 * state tells whether they wrote.
 */
export function gapsOf(history: CompactHistory, claims: RevisionClaims): (Op[] | undefined)[] {
  const gaps: (Op[] | undefined)[] = new Array(claims.maxRevision + 1).fill(undefined);
  for (const op of history.ops) {
    if (op.role !== "ordered" || op.outcome !== "ok" || claims.writers[op.revision] === op.index) continue;
    addAt(gaps, op.revision, op);
  }
  return gaps;
}

/** Returns the serializable reads by the revision whose state they show, up to the revision `upTo`. */
export function readsOf(history: CompactHistory, claims: RevisionClaims, upTo: number): (Op[] | undefined)[] {
  const reads: (Op[] | undefined)[] = new Array(claims.maxRevision + 1).fill(undefined);
  for (const read of staleReadsOf(history)) {
    const revision = stateOf(read);
    if (revision <= Math.min(upTo, claims.maxRevision)) addAt(reads, revision, read);
  }
  return reads;
}

function addAt(lists: (Op[] | undefined)[], revision: number, op: Op): void {
  const known = lists[revision];
  if (known === undefined) lists[revision] = [op];
  else known.push(op);
}

/**
 * Returns the last revision at which an answered put or revoke proves that a lease exists. Leaves out leases that were
 * granted again.
 */
export function lastRevisionsOfLeases(history: CompactHistory): Map<string, number> {
  const found = new Map<string, number>();
  const grants = new Map<string, number>();
  const note = ({ kind, lease, txn }: Step, op: Op, answer: Op["answer"]): void => {
    if (txn !== undefined && answer?.op === "txn") {
      const branch = answer.succeeded ? txn.success : txn.failure;
      for (const [position, inner] of branch.entries()) note(inner, op, answer.responses[position]);
    } else if ((kind === "put" || kind === "revoke") && lease !== "0" && op.revision > (found.get(lease) ?? 0)) {
      found.set(lease, op.revision);
    }
  };
  for (const op of history.ops) {
    const { kind, lease } = op.step;
    if (kind === "grant" && op.outcome !== "failed") grants.set(lease, (grants.get(lease) ?? 0) + 1);
    if (op.role === "ordered" && op.outcome === "ok") note(op.step, op, op.answer);
  }
  for (const [lease, count] of grants) if (count > 1) found.delete(lease);
  return found;
}
