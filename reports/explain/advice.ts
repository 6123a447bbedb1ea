/*
 * What a user can do about a violation, if its rule or its history suggests something.
 */
import { remediesOf } from "../../scenarios/check/remedies.ts";
import type { Violation } from "../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../scenarios/history/history.ts";
import { unreported } from "../../scenarios/history/operations.ts";
import { harmOfFault } from "../../scenarios/plan/faults/faults.ts";
import { programRules } from "../../scenarios/targets/client/rules/concern.ts";
import { secondsText } from "../host/html.ts";

/** Undefined if there is no advice. */
export function adviceOf(violation: Violation, history: readonly HistoryEvent[]): string | undefined {
  const ofProgram = Object.entries(programRules).find(([rule]) => rule === violation.rule)?.[1];
  if (ofProgram !== undefined) return `The usual repair: ${ofProgram.repair}`;
  const remedies = remediesOf(violation).map((text) => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`);
  return [restartAdviceOf(violation, history) ?? [], remedies].flat().join(" ") || undefined;
}

/** Some servers stay up after an error of their disk, and work again only after a restart. */
function restartAdviceOf({ rule, member, logged = [] }: Violation, history: readonly HistoryEvent[]) {
  const isOfStore = history.find((event) => event.type === "meta")?.startRevision === unreported;
  if (!isOfStore || (rule !== "no-progress" && rule !== "final-reads")) return undefined;
  const failedMs = new Map<string, number>();
  for (const event of history) {
    if (event.type === "life") failedMs.delete(event.member);
    if (event.type !== "fault" || event.result !== "done" || harmOfFault(event.fault)?.disk !== "errors") continue;
    for (const name of event.members) failedMs.set(name, failedMs.get(name) ?? event.atMs);
  }
  const suspects = member === undefined ? [...logged.map((it) => it.member), ...failedMs.keys()] : [member];
  const name = suspects.find((it) => failedMs.has(it));
  if (name === undefined) return undefined;
  const since = `${name} has not been restarted since its disk failed at ${secondsText(failedMs.get(name) ?? 0)}`;
  return `${since}. If your server needs a restart after such an error, name "disk-recovery" in except of its store file.`;
}
