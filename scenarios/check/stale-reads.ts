/*
 * Compares serializable reads with a revision log: each must return the state at the revision it reports.
 * serializable.ts checks that a member never goes back, and linearizable/fit-order.ts selects the log if
 * several orders are legal.
 */

import { opText } from "../history/operation-text.ts";
import type { CompactHistory, Op } from "../history/operations.ts";
import type { ReplayStore } from "./order/replay-store.ts";
import type { RevisionLog } from "./revision-log.ts";
import type { Violation } from "./verdict.ts";

/** The answered serializable reads. Unlike other reads, they may show an old revision. */
export const staleReadsOf = ({ ops }: CompactHistory): Op[] =>
  ops.filter((op) => op.role === "read" && op.outcome === "ok" && op.revision > 0);

/**
 * Returns no violations if there is no verified order.
 *
 * @param exactUpTo states after this revision are not compared
 */
export function checkReads(reads: readonly Op[], log: RevisionLog, exactUpTo: number): Violation[] {
  const { past } = log;
  if (past === undefined) return [];
  const latest = latestWrites(log);
  const violations: Violation[] = [];
  for (const read of reads) {
    const violation = checkRead(past, latest, read);
    if (violation !== undefined && (stateOf(read) <= exactUpTo || !mayDependOnOrder(violation)))
      violations.push(violation);
  }
  return violations;
}

/** True for violations that another legal order might remove. */
export const mayDependOnOrder = ({ rule }: Violation): boolean => rule === "serializable-state";

/** Returns for each revision the write up to it that was called last. */
function latestWrites(log: RevisionLog): readonly (Op | undefined)[] {
  const latest: (Op | undefined)[] = [];
  let last: Op | undefined;
  for (let revision = 0; revision <= log.maxRevision; revision++) {
    const op = log.entries[revision]?.op;
    if (op !== undefined && (last === undefined || last.call <= op.call)) last = op;
    latest.push(last);
  }
  return latest;
}

/** Returns the latest revision whose state the read shows. */
export const stateOf = ({ step, revision }: Op): number => (step.revision > 0 ? step.revision : revision);

/**
 * Returns true if the read returned the state in `store`. The store must have reached that revision and keep old ones.
 */
export function showsState(store: ReplayStore, read: Op): boolean {
  const { step, answer, revision } = read;
  if (answer === undefined) return true;
  return step.kind === "txn" ? store.txnAt(step, answer, revision) : store.rangeAt(step, answer, stateOf(read));
}

function checkRead(store: ReplayStore, latest: readonly (Op | undefined)[], read: Op): Violation | undefined {
  const { revision } = read;
  const write = latest[Math.min(revision, latest.length - 1)];
  if (revision > store.revision || (write !== undefined && write.call > read.ret)) {
    return {
      rule: "serializable-future",
      text: `${opText(read)} reports revision ${revision} before ${write === undefined ? "any operation wrote it" : `${opText(write)} was called`}`,
      calls: write === undefined ? [read.id] : [read.id, write.id],
      watches: [],
    };
  }
  store.mismatch = undefined;
  if (showsState(store, read)) return undefined;
  const { expected, actual } = store.mismatch ?? { expected: "another answer", actual: "this answer" };
  return {
    rule: "serializable-state",
    text: `${opText(read)} reports revision ${revision}: expected ${expected}, got ${actual}`,
    calls: [read.id],
    wrongAnswer: { call: read.id, expected, received: actual },
    watches: [],
  };
}
