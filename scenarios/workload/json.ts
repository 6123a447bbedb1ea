/*
 * The values that a store file's own calls, models and conditions exchange. They are JSON, so that a history can record
 * them and a check can compare them.
 */
import { describeValue, isRecord, type Shape } from "../shape.ts";

export const anyJson: Shape = () => undefined;

/**
 * Returns JSON with sorted fields, so that equal values have equal texts. Undefined becomes null.
 *
 * @param what begins the error
 * @throws TypeError for a value that JSON would lose, such as a Set
 */
export function jsonText(value: unknown, what = "it returned"): string {
  return JSON.stringify(value ?? null, (_field, part: unknown) => {
    const kind = Object.prototype.toString.call(part).slice(8, -1);
    if (kind === "Object" && isRecord(part))
      return Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)));
    if (kind === "Number" ? Number.isFinite(part) : ["Array", "String", "Boolean", "Null", "Undefined"].includes(kind))
      return part;
    const shown = kind === "Number" ? describeValue(part) : `a ${kind}`;
    throw new TypeError(`${what} ${shown}; use only numbers, strings, booleans, null, arrays and plain objects`);
  });
}

/** Returns a copy, because the file may change its value later. */
export const jsonOf = (value: unknown): unknown => JSON.parse(jsonText(value));

const shownMax = 120;

export function shownJson(value: unknown): string {
  const text = jsonText(value);
  return text.length > shownMax ? `${text.slice(0, shownMax)}…` : text;
}
