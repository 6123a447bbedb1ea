/*
 * The checks `durable` and `serializable` for a store without revisions. They rely on the values of single keys, and
 * allow any delay of a stale read.
 */

import { counted } from "../../../core/text.ts";
import { opText } from "../../history/operation-text.ts";
import type { CompactHistory } from "../../history/operations.ts";
import { workloads } from "../../workloads/index.ts";
import { registers } from "../../workloads/registers/registers.ts";
import { RegisterWrites } from "../../workloads/registers/writes.ts";
import { quoteValue } from "../../workloads/texts.ts";
import { type CheckResult, resultOf, type Violation, violationBy } from "../verdict.ts";
import { callsOf } from "../workload-calls.ts";
import { resultOfLostWrites } from "./lost-writes.ts";
import { readsGoingBack } from "./monotonic-reads.ts";

/** Each workload compares its acknowledged writes with its final reads. */
export const checkDurableValues = (history: CompactHistory): CheckResult =>
  resultOfLostWrites(
    history,
    workloads.flatMap((workload) => workload.finalWritesOf?.(callsOf(history, workload)) ?? []),
  );

/** A stale read must still return a value that a client has tried to write before, in a call that did not fail. */
export function checkStaleValues(history: CompactHistory): CheckResult {
  const writes = new RegisterWrites(callsOf(history, registers));
  const reads = history.ops.filter(({ role, answer }) => role === "read" && answer?.op === "range");
  const violations = reads.flatMap((op): Violation[] => {
    const [{ source }, value] = [op.step, op.answer?.op === "range" ? op.answer.kvs[0]?.value : undefined];
    if (value === undefined || source.op !== "range" || source.rangeEnd !== undefined) return [];
    const calledAt = writes.writerOf(source.key, value)?.call;
    if (calledAt !== undefined && calledAt < op.ret) return [];
    const text = `${opText(op)} returns ${quoteValue(value)}, which no earlier call can have written`;
    const wrongAnswer = { call: op.id, expected: "a value that a client has written", received: quoteValue(value) };
    return [{ ...violationBy("unwritten-value", text, op), wrongAnswer }];
  });
  return resultOf(
    "serializable",
    [...violations, ...readsGoingBack(history, writes)],
    reads.length,
    `${counted(reads.length, "stale read returns", "stale reads return")} only written values`,
  );
}
