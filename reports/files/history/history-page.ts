/*
 * The page of a checked history.
 */
import { shellWord } from "../../../core/text.ts";
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import type { StoryStep } from "../../../scenarios/run.ts";
import { shownEventsOfJepsen } from "../../explain/jepsen-events.ts";
import type { ShownEvent } from "../../explain/shown-history.ts";
import { pairShownCalls } from "../../explain/timeline.ts";
import { pageOf } from "../../page/page.ts";
import type { HistoryVerdict } from "./check-history.ts";
import type { History } from "./read-history.ts";

/** @param argv the arguments of `faultline check` that give this verdict again */
export function pageOfHistory({ contents }: History, checked: HistoryVerdict, argv: readonly string[]): string {
  const { verdict, operations, wallMs, history: name, format, missing } = checked;
  const checks = checked.checks.filter((check) => check.judged > 0 || check.verdict !== "holds");
  const repeat = ["faultline", "check", ...argv].map(shellWord).join(" ");
  const run = {
    scenario: name,
    seed: 0,
    world: "real",
    target: format,
    verdict,
    checks,
    operations,
    wallMs,
    repeat,
  } as const;
  const extras = { origin: `${name} · ${format}`, missing };
  if (contents.type === "events") return pageOf({ ...run, history: contents.events }, extras);
  const shownHistory = shownEventsOfJepsen(contents.calls);
  const untimed = contents.calls.at(0).callMs === undefined ? ["times: each event counts as one millisecond"] : [];
  const story = evidenceSteps(shownHistory, checks);
  return pageOf({ ...run, history: [], shownHistory, story }, { ...extras, missing: [...missing, ...untimed] });
}

function evidenceSteps(history: readonly ShownEvent[], checks: readonly CheckResult[]): StoryStep[] {
  const evidence = new Set(checks.flatMap(({ violations }) => violations)[0]?.calls);
  return pairShownCalls(history)
    .filter(({ call }) => evidence.has(call.id))
    .map(({ call: { id, atMs, caller, request }, returned }) => {
      const text = `${caller}: ${request} → ${returned?.answer ?? "no answer"}`;
      return { atMs, kind: "call", text, call: id, isEvidence: true };
    });
}
