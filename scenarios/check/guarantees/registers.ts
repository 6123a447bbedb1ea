/*
 * The checks `durable` and `serializable` for a store without revisions. They rely on the values of single keys, and
 * allow any delay of a stale read.
 */
import { opText, quoteBytes } from "../../history/operation-text.ts";
import type { CompactHistory, Op } from "../../history/operations.ts";
import { RegisterWrites } from "../../history/register-writes.ts";
import { type CheckResult, resultOf, type Violation } from "../verdict.ts";
import { finalItemsOf } from "./lost-items.ts";
import { type LostWrite, resultOfLostWrites } from "./lost-writes.ts";

interface Read {
  readonly op: Op;
  readonly key: string;
  readonly value: string | undefined;
}

const readsOf = ({ ops }: CompactHistory): Read[] =>
  ops.flatMap((op) => {
    const { answer, step } = op;
    if (answer?.op !== "range" || step.source.op !== "range" || step.source.rangeEnd !== undefined) return [];
    return { op, key: step.source.key, value: answer.kvs[0]?.value };
  });

/** A write is lost if the last read of its key through each member shows an earlier value. One such member may only lag. */
export function checkDurableValues(history: CompactHistory): CheckResult {
  const writes = new RegisterWrites(history);
  const lastReads = new Map<string, Map<string, Read>>();
  for (const read of readsOf(history).filter(({ op }) => op.call > writes.finalAt)) {
    lastReads.set(read.key, (lastReads.get(read.key) ?? new Map<string, Read>()).set(read.op.member, read));
  }
  const judged = [...lastReads].filter(([key]) => writes.acknowledged(key).length > 0);
  const kept: Op[] = [];
  const found = judged.flatMap(([key, byMember]): LostWrite[] => {
    const reads = [...byMember.values()];
    const [read] = reads;
    const lost = read && writes.replacing(key, read.value);
    const newest = reads.find(({ value }) => writes.replacing(key, value) === undefined);
    if (read === undefined || lost === undefined || newest !== undefined) {
      const writer = newest?.value === undefined ? undefined : writes.writerOf(key, newest.value);
      if (writer?.outcome === "ok") kept.push(writer);
      return [];
    }
    const shown = read.value === undefined ? "no such key" : `the earlier value ${quoteBytes(read.value)}`;
    const text = `${opText(lost)} was acknowledged by ${lost.member} and is lost: the final ${opText(read.op)} shows ${shown}`;
    return [{ write: lost, violation: { rule: "lost-write", text, calls: [lost.id, read.op.id], watches: [] } }];
  });
  const items = finalItemsOf(history);
  const all = { found: [...found, ...items.found], kept: [...kept, ...items.kept].sort((a, b) => a.call - b.call) };
  return resultOfLostWrites(history, all, judged.length, items.found.length + items.kept.length);
}

/** A stale read must still return a value that a client has tried to write before, in a call that did not fail. */
export function checkStaleValues(history: CompactHistory): CheckResult {
  const writes = new RegisterWrites(history);
  const reads = readsOf(history).filter(({ op }) => op.role === "read");
  const violations = reads.flatMap(({ op, key, value }): Violation[] => {
    if (value === undefined) return [];
    const calledAt = writes.writerOf(key, value)?.call;
    if (calledAt !== undefined && calledAt < op.ret) return [];
    const text = `${opText(op)} returns ${quoteBytes(value)}, which no earlier call can have written`;
    return [{ rule: "unwritten-value", text, calls: [op.id], watches: [] }];
  });
  return resultOf("serializable", violations, reads.length, `${reads.length} stale reads return only written values`);
}
