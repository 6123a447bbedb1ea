/*
 * Finds calls of a program that were slow although no fault was active. On a busy machine, a timeout of the program can
 * fail a run in which the faults did no harm.
 */
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { operatorCaller } from "../../../scenarios/targets/client/program-failure.ts";
import { durationText } from "../../host/html.ts";
import { pairOperations } from "../history/pairs.ts";

const slowMs = 1_000;
/** After the healing, members may start, elect a leader and catch up for so long. */
const settleMs = 5_000;

/** Returns a sentence about the slow calls; undefined if there are none. */
export function slowCallsText(history: readonly HistoryEvent[]): string | undefined {
  const faults = history.filter((event) => event.type === "fault");
  const firstMs = faults.find(({ fault }) => fault !== "healAll")?.atMs ?? Number.POSITIVE_INFINITY;
  const healedMs = faults.find(({ fault }) => fault === "healAll")?.atMs ?? Number.POSITIVE_INFINITY;
  const times = pairOperations(history).flatMap(({ call, returned }) => {
    if (returned === undefined || (call.caller ?? operatorCaller) === operatorCaller) return [];
    const tookMs = Math.max(
      Math.min(returned.atMs, firstMs) - call.atMs,
      returned.atMs - Math.max(call.atMs, healedMs + settleMs),
    );
    return tookMs >= slowMs ? tookMs : [];
  });
  if (times.length === 0) return undefined;
  const longest = durationText(times.reduce((most, ms) => Math.max(most, ms)));
  const calls = times.length === 1 ? `a call took ${longest}` : `${times.length} calls took up to ${longest}`;
  return `${calls} while no fault was active. The machine may be overloaded, so a timeout of the program may not come from the faults`;
}
