/*
 * Finds the writes that a restore has undone, also if it has raised the revision and later writes have replaced them. The
 * version of a key counts its puts, so it never falls while the key exists. No compaction and no other client changes that.
 */

import type { HistoryKeyValue } from "../../history/history.ts";
import { opText } from "../../history/operation-text.ts";
import { answerWrote, type CompactHistory, type Op } from "../../history/operations.ts";
import { quoteKey } from "../../workloads/texts.ts";
import type { Violation } from "../verdict.ts";

/** A key-value that a linearizable read of the present state has returned. */
interface Reading {
  readonly kv: HistoryKeyValue;
  readonly op: Op;
}

/** The reads from `first` to `last` have shown higher versions than the later read `after`. */
interface Rollback {
  readonly first: Reading;
  readonly last: Reading;
  readonly after: Reading;
}

export const acknowledgedWritesOf = ({ ops }: CompactHistory): Op[] =>
  ops.filter((op) => op.role === "ordered" && op.revision > 0 && op.answer && answerWrote(op.answer) === true);

/** Revisions form one sequence, so the writes of all keys between two lost ones are lost too. */
export function rolledBackWrites(history: CompactHistory): Violation[] {
  const writes = acknowledgedWritesOf(history);
  return rollbacksIn(history).flatMap(({ first, last, after }) => {
    const fall = `the version of ${quoteKey(after.kv.key)} fell from ${last.kv.version} to ${after.kv.version}`;
    return writes
      .filter(
        (it) => it.revision >= first.kv.modRevision && it.revision <= last.kv.modRevision && it.call < last.op.ret,
      )
      .map((write) => ({
        rule: "lost-write",
        text: `${opText(write)} was acknowledged at revision ${write.revision} and is lost: ${fall} at ${opText(after.op)}, as after the restore of a snapshot`,
        revision: write.revision,
        calls: [write.id, after.op.id],
        watches: [],
      }));
  });
}

function rollbacksIn({ ops }: CompactHistory): Rollback[] {
  const readings = ops.flatMap((op) =>
    op.role === "ordered" && op.answer?.op === "range" && op.step.revision <= 0
      ? op.answer.kvs.map((kv) => ({ kv, op }))
      : [],
  );
  const rollbacks: Rollback[] = [];
  /** For each lifetime of a key, the first read of each version, in ascending order. */
  const lifetimes = new Map<string, Reading[]>();
  for (const after of readings.sort((a, b) => a.op.ret - b.op.ret)) {
    const name = `${after.kv.createRevision} ${after.kv.key}`;
    const earlier = lifetimes.get(name) ?? [];
    lifetimes.set(name, earlier);
    const higher = earlier.slice(earlier.findLastIndex(({ kv }) => kv.version <= after.kv.version) + 1);
    const first = higher[0];
    const last = higher.at(-1);
    // A lower version at an older revision is only a concurrent or a stale read.
    if (first && last && last.kv.modRevision < after.kv.modRevision && last.op.ret < after.op.call) {
      rollbacks.push({ first, last, after });
      earlier.length -= higher.length;
    }
    if (after.kv.version > (earlier.at(-1)?.kv.version ?? 0)) earlier.push(after);
  }
  return rollbacks;
}
