/*
 * The clocks that one process reads: `Date`, `performance` and those of `process`.
 */

import { replace } from "../../sandbox/replace.ts";
import { wallClockOf } from "../../sandbox/wall-clock.ts";
import { nsPerMs } from "../machine/timeline.ts";
import { utilizationOf } from "./diagnostics.ts";
import { ended, type ScriptProcess } from "./loop/process.ts";
import { picked, refusing } from "./refusals.ts";

const RealDate = Date;
const realPerformance = performance;
/** Each read takes time, so that a loop that waits for the clock ends. After so many in one callback, they take more. */
const reads = { quick: 10_000, quickNs: 100, slowNs: 10_000, events: 0.05 };

/** Call it before the first callback of the process. */
export function clocksOf(owner: ScriptProcess) {
  const { clock, timeline } = owner.machine;
  const startNs = clock.monotonicNs;
  let event = 0;
  let count = 0;
  const read = (): typeof clock => {
    count = event === timeline.events ? count + 1 : 0;
    event = timeline.events;
    if (count >= reads.quick && !owner.admits("a read of the clock", reads.events)) throw ended;
    owner.spend(count < reads.quick ? reads.quickNs : reads.slowNs);
    return clock;
  };
  const sinceStartMs = (): number => (read().monotonicNs - startNs) / nsPerMs;
  const hrtime = ([seconds, ns]: readonly [number, number] = [0, 0]): [number, number] => {
    const passedNs = read().monotonicNs - seconds * 1e9 - ns;
    return [Math.floor(passedNs / 1e9), passedNs % 1e9];
  };
  const ofPerformance = {
    ...marksOf(sinceStartMs),
    now: sinceStartMs,
    timeOrigin: clock.wallUs / 1_000,
    eventLoopUtilization: utilizationOf(owner, sinceStartMs),
    markResourceTiming: () => undefined,
  };
  return {
    wallMs: () => Math.floor(read().wallUs / 1_000),
    performance: refusing(owner, "performance", Object.getPrototypeOf(realPerformance), ofPerformance),
    hrtime: Object.assign(hrtime, { bigint: () => BigInt(read().monotonicNs) }),
    uptime: () => sinceStartMs() / 1_000,
  };
}

function OwnDate(...given: unknown[]): Date | string {
  if (new.target === undefined) return new RealDate(ScriptDate.now()).toString();
  const values = given.length > 0 ? given : [ScriptDate.now()];
  return Reflect.construct(RealDate, values, new.target === OwnDate ? RealDate : new.target);
}

/** The class `Date` of all processes, because all dates have one `constructor`. Each process replaces its `now`. */
export const ScriptDate = Object.assign(Object.defineProperty(OwnDate, "name", { value: "Date" }), {
  prototype: RealDate.prototype,
  now: (): number => Date.now(),
  parse: RealDate.parse,
  UTC: RealDate.UTC,
});

/** `Temporal` of all processes, where Node has it. */
export const temporalGlobals = picked(
  wallClockOf(() => ScriptDate.now()),
  "Temporal",
);

/** The class `File` of all processes. It makes Node's own files, whose default date would be the real one. */
export const ScriptFile = new Proxy(File, {
  construct: (real, [parts, name, options], target) =>
    Reflect.construct(real, [parts, name, { ...options, lastModified: options?.lastModified ?? Date.now() }], target),
});

/** Keeps dates and events from leading to the real clock. An event gets the time of its first use. Returns the undo. */
export function hideRealClock(): () => void {
  const stamps = new WeakMap<object, number>();
  const restoreDates = replace(ScriptDate.prototype, { constructor: ScriptDate });
  const restoreEvents = replace(Event.prototype, { timeStamp: 0 });
  Object.defineProperty(Event.prototype, "timeStamp", {
    get(this: object) {
      if (!stamps.has(this)) stamps.set(this, performance.now());
      return stamps.get(this);
    },
  });
  return () => {
    restoreDates();
    restoreEvents();
  };
}

type Moment = string | number | undefined;

/** `performance.mark` and `measure`. They only return their entries. */
function marksOf(nowMs: () => number): object {
  const marks = new Map<string, number>();
  const timeOf = (moment: Moment) => (typeof moment === "string" ? marks.get(moment) : moment);
  return {
    mark(name: string, { startTime = nowMs(), detail = null } = {}) {
      marks.set(name, startTime);
      return { name, entryType: "mark", startTime, duration: 0, detail };
    },
    measure(name: string, from?: string | { start?: Moment; end?: Moment; duration?: number }, to?: string) {
      const { start, end, duration } = typeof from === "object" ? from : { start: from, end: to, duration: undefined };
      const endMs = timeOf(end) ?? nowMs();
      const startTime = timeOf(start) ?? (duration === undefined ? 0 : endMs - duration);
      return { name, entryType: "measure", startTime, duration: duration ?? endMs - startTime };
    },
    clearMarks: (name?: string): void => void (name === undefined ? marks.clear() : marks.delete(name)),
    clearMeasures: (): void => undefined,
  };
}
