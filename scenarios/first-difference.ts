/*
 * Compares plain data and byte strings, and finds the first place where they differ.
 */
import { equalBytes } from "../core/index.ts";
import { isRecord } from "./shape.ts";

/** An absent field equals an undefined one. A path has the form `.entries[2].term`. */
export function firstDifference(
  expected: unknown,
  actual: unknown,
): { readonly path: string; readonly expected: unknown; readonly actual: unknown } | undefined {
  if (expected === actual) return undefined;
  if (Array.isArray(expected) && Array.isArray(actual)) {
    for (let position = 0; position < Math.max(expected.length, actual.length); position++) {
      const inner = firstDifference(expected[position], actual[position]);
      if (inner !== undefined) return { ...inner, path: `[${position}]${inner.path}` };
    }
    return undefined;
  }
  if (expected instanceof Uint8Array || actual instanceof Uint8Array) {
    const isSame = expected instanceof Uint8Array && actual instanceof Uint8Array && equalBytes(expected, actual);
    return isSame ? undefined : { path: "", expected, actual };
  }
  if (!isRecord(expected) || !isRecord(actual)) return { path: "", expected, actual };
  for (const field in expected) {
    const inner = firstDifference(expected[field], actual[field]);
    if (inner !== undefined) return { ...inner, path: `.${field}${inner.path}` };
  }
  for (const field in actual) {
    if (actual[field] !== undefined && expected[field] === undefined)
      return { path: `.${field}`, expected: undefined, actual: actual[field] };
  }
  return undefined;
}
