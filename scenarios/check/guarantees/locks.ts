/*
 * Checks locks that follow the recipe of etcd's client libraries. Under "prefix/name/" each waiter has one key. The key
 * with the lowest create revision holds the lock, and that revision is the fencing number.
 *
 * If a client learns that a key holds the lock, no later revision may show an older key as the holder. Otherwise two
 * clients held the lock at once. Needs no verified order, because revisions order the observations.
 */

import { counted } from "../../../core/text.ts";
import type { HistoryKeyValue } from "../../history/history.ts";
import { opText } from "../../history/operation-text.ts";
import type { Op, Step } from "../../history/operations.ts";
import { quoteKey } from "../../workloads/texts.ts";
import type { CheckContext } from "../context.ts";
import { type CheckResult, resultOf, type Violation, violationBy } from "../verdict.ts";

/** At `revision` a client observed the key with that create revision: as the oldest one, or only that it existed. */
interface HolderObservation {
  readonly lock: string;
  readonly op: Op;
  readonly revision: number;
  readonly createRevision: number;
  readonly oldest: boolean;
}

export function checkLocks(context: CheckContext): CheckResult {
  const observations: HolderObservation[] = [];
  for (const op of context.history.ops) {
    if (op.role !== "ordered" || op.answer === undefined || op.revision < 1) continue;
    collect(op, context.options.lockPrefix, observations);
  }
  observations.sort((a, b) => a.revision - b.revision || a.op.index - b.op.index);
  const violations: Violation[] = [];
  const holders = new Map<string, HolderObservation>();
  for (const observation of observations) {
    const holder = holders.get(observation.lock);
    // An older key still exists at a later revision, so the previous holder did not hold the lock.
    if (holder !== undefined && observation.createRevision < holder.createRevision) {
      const text = `lock ${quoteKey(observation.lock)}: ${opText(holder.op)} shows at revision ${holder.revision} that the key created at ${holder.createRevision} holds it, and ${opText(observation.op)} shows at revision ${observation.revision} that the older key created at ${observation.createRevision} does`;
      violations.push(violationBy("two-holders", text, holder.op, observation.op));
    }
    if (observation.oldest && (holder === undefined || observation.createRevision > holder.createRevision)) {
      holders.set(observation.lock, observation);
    }
  }
  return resultOf(
    "locks",
    violations,
    observations.length,
    `${counted(observations.length, "observation of a lock holder is", "observations of lock holders are")} consistent`,
  );
}

function collect(op: Op, prefix: string, into: HolderObservation[]): void {
  const { step, answer } = op;
  if (answer?.op === "range") {
    collectRange(op, step, answer.kvs, prefix, into);
    return;
  }
  if (answer?.op !== "txn" || step.txn === undefined) return;
  if (answer.succeeded) {
    for (const { source } of step.txn.compares) {
      const lock = lockOf(source.key, prefix);
      const createRevision = Number(source.operand);
      if (lock === undefined || source.target !== "create" || source.result !== "equal" || createRevision <= 0)
        continue;
      into.push({ lock, op, revision: op.revision, createRevision, oldest: false });
    }
  }
  const branch = answer.succeeded ? step.txn.success : step.txn.failure;
  answer.responses.forEach((response, position) => {
    const inner = branch[position];
    if (inner !== undefined && response.op === "range") collectRange(op, inner, response.kvs, prefix, into);
  });
}

/** A range over all waiters of one lock shows its holder, if it is complete or sorted by create revision. */
function collectRange(
  op: Op,
  step: Step,
  kvs: readonly HistoryKeyValue[],
  prefix: string,
  into: HolderObservation[],
): void {
  const { source } = step;
  if (source.op !== "range" || source.rangeEnd === undefined || (source.revision ?? 0) > 0 || kvs.length === 0) return;
  const lock = lockOf(source.key, prefix);
  if (lock === undefined || source.key !== lock) return;
  const limited = (source.limit ?? 0) > 0;
  if (limited && !(source.sortTarget === "create" && source.sortOrder === "ascend")) return;
  const createRevision = Math.min(...kvs.map((kv) => kv.createRevision));
  if (kvs.every((kv) => lockOf(kv.key, prefix) === lock)) {
    into.push({ lock, op, revision: op.revision, createRevision, oldest: true });
  }
}

/** Returns "lock/a/" for "lock/a/holder". */
function lockOf(key: string, prefix: string): string | undefined {
  if (!key.startsWith(prefix)) return undefined;
  const end = key.indexOf("/", prefix.length);
  return end < 0 ? undefined : key.slice(0, end + 1);
}
