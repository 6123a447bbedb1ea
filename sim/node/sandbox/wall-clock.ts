/*
 * Replaces all that tells the date: `Date`, `Temporal`, and the formats of `Intl`. Each process of the program sees the
 * time with its own offset.
 */
import FakeTimers from "@sinonjs/fake-timers";
import { replace } from "./replace.ts";

const formats = Intl.DateTimeFormat.prototype;
const { formatToParts } = formats;
const formatOf = Reflect.getOwnPropertyDescriptor(formats, "format")?.get;

/** Without a date, Node's own methods would read the real clock. */
const ofFormats = {
  formatToParts(this: Intl.DateTimeFormat, date: Date | number = Date.now()) {
    return formatToParts.call(this, date);
  },
  format: undefined,
};
const steadyFormat = {
  get(this: Intl.DateTimeFormat) {
    const format = Object(formatOf?.call(this));
    return (date: unknown = Date.now()): string => format(date);
  },
};

/**
 * @param nowMs returns the time since 1970 for the code that is running
 * @returns functions that restore the real objects
 */
export function replaceWallClock(nowMs: () => number): readonly (() => void)[] {
  const clock = Object.defineProperty(FakeTimers.createClock(), "now", { get: nowMs });
  const restorers = [
    replace(globalThis, { Date: clock.Date, Temporal: Reflect.get(clock, "Temporal") }),
    replace(formats, ofFormats),
  ];
  Object.defineProperty(formats, "format", steadyFormat);
  return restorers;
}
