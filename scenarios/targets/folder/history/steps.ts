/*
 * Adds the calls of a violated history to the steps of a folder's report.
 */

import { operationText, returnText } from "../../../history/operation-text.ts";
import type { RunResult, StoryStep } from "../../../verdict/run-result.ts";
import { historyCheck } from "./history-check.ts";
import { historyName } from "./lines.ts";

/** The timeline still marks all calls of a larger violation. */
const callsMax = 12;

/** The id of a call is the number of its line, by which the checkers name it. */
export function withHistoryCalls(
  story: readonly StoryStep[],
  { history, checks }: Pick<RunResult, "history" | "checks">,
): readonly StoryStep[] {
  const ids = checks.find(({ name }) => name === historyCheck)?.violations[0]?.calls.slice(-callsMax) ?? [];
  const returns = history.filter((event) => event.type === "return");
  const steps = [...story];
  for (const event of history) {
    if (event.type !== "call" || !ids.includes(event.id)) continue;
    const { id, client, atMs, operation } = event;
    const text = `client ${client}: ${operationText(operation)} → ${returnText(returns.find((it) => it.id === id))} (line ${id} of /notes/${historyName})`;
    const earlier = history.slice(0, history.indexOf(event)).filter(({ type }) => type === "program").length;
    // Many steps have the same time, so the events of the commands decide too.
    const next = steps.findIndex((step) => (step.atMs ?? 0) > atMs || (step.programEvent ?? -1) >= earlier);
    steps.splice(next < 0 ? steps.length : next, 0, { atMs, kind: "call", text, call: id, isEvidence: true });
  }
  return steps;
}
