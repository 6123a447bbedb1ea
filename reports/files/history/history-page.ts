/*
 * The page of a checked history.
 */

import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { faultText } from "../../../scenarios/plan/faults/fault-text.ts";
import type { StoryStep } from "../../../scenarios/verdict/run-result.ts";
import { firstViolationOf } from "../../explain/explanation.ts";
import type { TimedStep } from "../../explain/history/fault-steps.ts";
import { nemesisAction, shownEventsOfJepsen } from "../../explain/history/jepsen-events.ts";
import { pairOperations } from "../../explain/history/pairs.ts";
import { callerOf, type ShownEvent, shownHistoryOf, storeLane } from "../../explain/history/shown-history.ts";
import { ownTimesOf } from "../../explain/history/summary.ts";
import { faultlineLine } from "../../host/command-line.ts";
import { masked, presentMask } from "../../host/secrets.ts";
import { pageOf } from "../../page/page.ts";
import { type HistoryVerdict, tallyOfFile } from "./check-history.ts";
import type { History } from "./read-history.ts";

/** @param argv the arguments of `faultline check` that give this verdict again */
export function pageOfHistory(read: History, checked: HistoryVerdict, argv: readonly string[]): string {
  const { verdict, operations, wallMs, history: name, format, missing, tested, checks, untested } = checked;
  const { contents } = read;
  const repeat = faultlineLine(["check", ...argv]);
  const run = {
    scenario: name,
    seed: 0,
    world: "real",
    target: format,
    ...(tested && { tested }),
    verdict,
    checks,
    untested,
    tally: tallyOfFile(read),
    operations,
    wallMs,
    repeat,
  } as const;
  const file = { origin: masked(`${name} · ${format}`), lacks: missing, hasTimes: true };
  if (contents.type === "events") {
    const { events } = contents;
    const shownHistory = shownHistoryOf(format === "faultline" ? events : events.map(atStore), presentMask());
    // Only the explanation of a failure reads the calls themselves, and their mask takes long.
    const history = verdict === "holds" ? events.filter(({ type }) => type !== "call" && type !== "return") : events;
    return pageOf(
      { ...masked({ ...run, history }), shownHistory },
      {
        file: { ...file, hasTimes: ownTimesOf(events) === undefined },
      },
    );
  }
  const shownHistory = shownEventsOfJepsen(contents.calls, presentMask());
  const untimed = { ...file, lacks: [...missing, "times: each event counts as one millisecond"], hasTimes: false };
  const hasTimes = contents.calls.length > 0 && contents.calls.at(0).callMs !== undefined;
  const story = evidenceSteps(shownHistory, checks);
  return pageOf({ ...masked({ ...run, history: [], story }), shownHistory }, { file: hasTimes ? file : untimed });
}

/** Other formats name no member. A watch of a robustness report has its file in that field, and no client. */
function atStore(event: HistoryEvent): HistoryEvent {
  if (event.type === "watchOpen") return { ...event, member: storeLane, caller: `watcher ${event.watch}` };
  return event.type === "call" ? { ...event, member: storeLane } : event;
}

/** The timeline still marks all calls of a larger violation. */
const stepsMax = 40;
const nemesisStepsMax = 6;

function evidenceSteps(history: readonly ShownEvent[], checks: readonly CheckResult[]): StoryStep[] {
  const evidence = new Set(firstViolationOf({ checks })?.calls.slice(-stepsMax));
  const isEvidence = (event: ShownEvent): boolean => "id" in event && evidence.has(event.id);
  const calls = pairOperations(history.filter(isEvidence)).map(({ call, returned }): TimedStep => {
    const text = `${callerOf(call)}: ${call.request()} → ${returned?.answer() ?? "no answer"}`;
    return { atMs: call.atMs, kind: "call", text, call: call.id, isEvidence: true };
  });
  const faults = nemesisSteps(history.slice(0, history.findLastIndex(isEvidence) + 1));
  return [...faults, ...calls].sort((a, b) => a.atMs - b.atMs);
}

/**
 * The last event of each action. A history does not say which action repairs which: "start" begins a partition in one
 * test, and ends a kill in another. The order of these events shows a reader which faults still last.
 */
function nemesisSteps(history: readonly ShownEvent[]): TimedStep[] {
  const events = history.filter((event) => event.type === "fault");
  const last = new Set(new Map(events.map((event) => [nemesisAction(event.detail), event])).values());
  return events
    .filter((event) => last.has(event))
    .slice(-nemesisStepsMax)
    .map((event) => ({ atMs: event.atMs, kind: "fault", text: faultText(event) }));
}
