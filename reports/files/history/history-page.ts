/*
 * The page of a checked history.
 */

import { foreignMeta } from "../../../scenarios/check/formats/foreign.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { unreported } from "../../../scenarios/history/operations.ts";
import { firstViolationOf } from "../../explain/explanation.ts";
import { eventNumbersOf, shownEventsOfJepsen } from "../../explain/history/jepsen-events.ts";
import { storyOfJepsen } from "../../explain/history/jepsen-steps.ts";
import { shownHistoryOf, storeLane } from "../../explain/history/shown-history.ts";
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
  const ownTimes = eventNumbersOf(contents.calls);
  const shownHistory = [
    ...(ownTimes === undefined ? [] : [{ ...foreignMeta(format, unreported), ownTimes }]),
    ...shownEventsOfJepsen(contents.calls, presentMask()),
  ];
  const untimed = { ...file, lacks: [...missing, "times: the page numbers its events instead"], hasTimes: false };
  const story = storyOfJepsen(contents.calls, firstViolationOf({ checks }), presentMask());
  return pageOf({ ...masked({ ...run, history: [], story }), shownHistory }, { file: ownTimes ? untimed : file });
}

/** Other formats name no member. A watch of a robustness report has its file in that field, and no client. */
function atStore(event: HistoryEvent): HistoryEvent {
  if (event.type === "watchOpen") return { ...event, member: storeLane, caller: `watcher ${event.watch}` };
  return event.type === "call" ? { ...event, member: storeLane } : event;
}
