/*
 * Reports the calls of a WebAssembly process to the meter of its node.
 */
import { bytesPerEvent, type Meter } from "../../../scenarios/run/budget/meter.ts";
import type { Timeline } from "../../machine/timeline.ts";
import type { HostCalls } from "./wasm.ts";

/** The real cost of each, in system calls of a native process. */
export const eventsOf = { call: 1 / 2, switch: 1 / 8, clockReading: 1 / 64, lockOrSelect: 1 / 64 } as const;

/** The runtime asks for ready sockets between goroutines, and all the time while it collects garbage. */
const freeCall = "poll_next";

/** @param beforeCall returns whether the call counts. It may end the process by an exception */
export function metered(calls: HostCalls, meter: Meter, timeline: Timeline, beforeCall: () => boolean): HostCalls {
  const entries = Object.entries(calls)
    .filter(([name]) => name !== freeCall)
    .map(([name, call]) => [
      name,
      (...values: never[]) => {
        const [counts, { notedBytes }] = [beforeCall(), timeline];
        const result = call(...values);
        if (counts) meter.noteCall(name, eventsOf.call + (timeline.notedBytes - notedBytes) / bytesPerEvent);
        return result;
      },
    ]);
  return { ...calls, ...Object.fromEntries(entries) };
}
