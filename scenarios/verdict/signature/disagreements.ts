/*
 * Tells apart the bugs that break one condition of `afterHealing`. The answers come long after the harm, so the last fault
 * before them says nothing. A node that cannot catch up mostly keeps logging an error, or is blocked. Without such a
 * sign, a restart of the deviating node separates the bugs of recovery from those of replication.
 */
import type { Violation } from "../../check/verdict.ts";
import type { CallEvent, HistoryEvent } from "../../history/history.ts";
import { jsonText } from "../../workloads/json.ts";
import { lastingEvidenceOf, wordsWith } from "./halts.ts";
import { type Traits, traitsOfText } from "./traits.ts";

/** Returns the end of the cause. `faults` has the part of it that a smaller plan may lack. */
export function disagreementEvidenceOf(history: readonly HistoryEvent[], violation: Violation) {
  const halt = lastingEvidenceOf(history, violation);
  const endAt = history.findLastIndex((it) => it.type === "return" && violation.calls.includes(it.id));
  const deviating = deviatingMembersOf(history, violation);
  const hasRestarted = history
    .slice(0, endAt)
    .some((it) => it.type === "life" && it.event === "ended" && deviating.includes(it.member));
  const ofRestart = `${hasRestarted ? "after" : "without"} a restart of the deviating node`;
  // A working cluster often has a briefly blocked goroutine, so only an error ties a disagreement to other halts.
  const traits: Traits =
    halt.traits.signs.length > 0
      ? halt.traits
      : { ...traitsOfText(`${violation.rule} at ${violation.place}`), family: "halt" };
  const circumstance = wordsWith(halt, ofRestart);
  if (halt.signs !== undefined) return { circumstance, signs: halt.signs, traits, faults: undefined };
  return { circumstance, traits, faults: hasRestarted ? [ofRestart] : [] };
}

/** Whether the wrong or failed read went to a node that breaks the condition. If two reads contradict each other, either counts. */
export function isOfDeviatingNode(history: readonly HistoryEvent[], condition: Violation, read: Violation): boolean {
  const isSuspect = ({ id, operation }: CallEvent): boolean =>
    id === read.calls.at(-1) || (id === read.calls.at(-2) && operation.op === "range");
  const suspects = read.member === undefined ? history.filter((it) => it.type === "call").filter(isSuspect) : [read];
  return deviatingMembersOf(history, condition).some((name) => suspects.some(({ member }) => member === name));
}

/** The members with a falsy answer, or else those whose answer no majority shares. */
export function deviatingMembersOf(history: readonly HistoryEvent[], { calls: shown }: Violation): string[] {
  const calls = new Map<number | undefined, { readonly member: string; readonly question: string }>();
  for (const event of history) {
    if (event.type !== "call" || event.operation.op !== "observe") continue;
    calls.set(event.id, { member: event.member, question: `${event.operation.series} ${event.operation.condition}` });
  }
  const lastAnswers = new Map<string, unknown>();
  for (const event of history) {
    if (event.type !== "return" || event.outcome !== "ok" || event.answer.op !== "observe") continue;
    const call = calls.get(event.id);
    if (call && call.question === calls.get(shown[0])?.question) lastAnswers.set(call.member, event.answer.value);
  }
  const values = [...lastAnswers.values()];
  const isRare = (value: unknown): boolean =>
    2 * values.filter((other) => jsonText(other) === jsonText(value)).length <= values.length;
  return [...lastAnswers].flatMap(([member, value]) =>
    (values.every(Boolean) ? isRare(value) : !value) ? member : [],
  );
}
