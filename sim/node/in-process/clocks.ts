/*
 * The clocks that one process reads: `Date`, `Temporal`, `performance.now` and those of `process`.
 */

import process from "node:process";
import { inspect, types } from "node:util";
import { nsPerMs } from "../../machine/timeline.ts";
import { checked } from "../sandbox/dry-run.ts";
import { replace } from "../sandbox/replace.ts";
import { parseDate, timeZone } from "./locale.ts";
import { ended, type ScriptProcess } from "./loop/process.ts";

const [RealDate, realHrtime] = [Date, process.hrtime];
/** It reads the real time of the event from a private field. */
const showEvent: unknown = Reflect.get(Event.prototype, inspect.custom);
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
  const hrtime = checked(realHrtime, ([seconds, ns]: readonly [number, number] = [0, 0]): [number, number] => {
    const passedNs = read().monotonicNs - seconds * 1e9 - ns;
    const wholeSeconds = Math.floor(passedNs / 1e9);
    return [wholeSeconds, passedNs - wholeSeconds * 1e9];
  });
  return {
    wallMs: () => Math.floor(read().wallUs / 1_000),
    sinceStartMs,
    hrtime: Object.assign(hrtime, { bigint: () => BigInt(read().monotonicNs) }),
    uptime: () => sinceStartMs() / 1_000,
  };
}

const ordinaryPrimitive = RealDate.prototype[Symbol.toPrimitive];

/** Converts an object as the constructor of `Date` does, which would parse a resulting string in the computer's time zone. */
function primitiveOf(given: unknown): unknown {
  if (Object(given) !== given || types.isDate(given)) return given;
  const convert = Object(given)[Symbol.toPrimitive];
  const value: unknown = Reflect.apply(convert ?? ordinaryPrimitive, given, [convert ? "default" : "number"]);
  // The constructor throws the error for a conversion that returns an object.
  return Object(value) === value ? given : value;
}

function OwnDate(...given: unknown[]): Date | string {
  if (new.target === undefined) return new RealDate(ScriptDate.now()).toString();
  const first = given.length === 1 ? primitiveOf(given[0]) : undefined;
  const moment = typeof first === "string" ? parseDate(first) : first;
  const value =
    given.length === 0 ? ScriptDate.now() : given.length === 1 ? moment : Reflect.apply(RealDate.UTC, RealDate, given);
  return Reflect.construct(RealDate, [value], new.target === OwnDate ? RealDate : new.target);
}

/** The class `Date` of all processes, because all dates have one `constructor`. Each process replaces its `now`. */
export const ScriptDate = Object.assign(
  Object.defineProperties(OwnDate, { name: { value: "Date" }, length: { value: 7 } }),
  {
    prototype: RealDate.prototype,
    now: (): number => Date.now(),
    parse: parseDate,
    UTC: RealDate.UTC,
  },
);

const instant = () => Temporal.Instant.fromEpochMilliseconds(ScriptDate.now());
const zonedDateTimeISO = (zone: Temporal.TimeZoneLike = timeZone) => instant().toZonedDateTimeISO(zone);

/** The members of `Temporal.Now` for all processes. */
export const temporalNow = {
  instant,
  zonedDateTimeISO,
  timeZoneId: () => timeZone,
  plainDateTimeISO: (zone?: Temporal.TimeZoneLike) => zonedDateTimeISO(zone).toPlainDateTime(),
  plainDateISO: (zone?: Temporal.TimeZoneLike) => zonedDateTimeISO(zone).toPlainDate(),
  plainTimeISO: (zone?: Temporal.TimeZoneLike) => zonedDateTimeISO(zone).toPlainTime(),
};

/** The class `File` of all processes. It makes Node's own files, whose default date would be the real one. */
export const ScriptFile = new Proxy(File, {
  construct(real, given, target) {
    const { lastModified = Date.now(), type, endings } = Object(given[2]);
    const isObject = typeof (given[2] ?? {}) === "object";
    const options = isObject ? { lastModified, type, endings } : given[2];
    return Reflect.construct(real, given.length < 2 ? given : [given[0], given[1], options], target);
  },
});

/** Keeps dates, files and events from leading to the real clock. An event gets the time of its first use. Returns the undo. */
export function hideRealClock(): readonly (() => void)[] {
  const stamps = new WeakMap<object, number>();
  const restorers = [
    replace(ScriptDate.prototype, { constructor: ScriptDate }),
    replace(ScriptFile.prototype, { constructor: ScriptFile }),
    replace(Event.prototype, { timeStamp: 0 }),
    () => Reflect.set(Event.prototype, inspect.custom, showEvent),
  ];
  Reflect.set(Event.prototype, inspect.custom, function (this: Event, depth: number, options: object): string {
    const { type, defaultPrevented, cancelable, timeStamp } = this;
    if (depth < 0) return this.constructor.name;
    return `${this.constructor.name} ${inspect({ type, defaultPrevented, cancelable, timeStamp }, options)}`;
  });
  Object.defineProperty(Event.prototype, "timeStamp", {
    get(this: object) {
      if (!stamps.has(this)) stamps.set(this, performance.now());
      return stamps.get(this);
    },
  });
  return restorers;
}
