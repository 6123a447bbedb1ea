/*
 * Declares a test that holds for random values. The package @fast-check/vitest does the same, but its import takes
 * seconds and 300 MB in each worker.
 */
import * as fc from "fast-check";
import { test } from "vitest";

/** A failure prints its seed and the smallest values that fail. */
export function forAll<Values extends [unknown, ...unknown[]]>(
  arbitraries: { [Position in keyof Values]: fc.Arbitrary<Values[Position]> },
  parameters: fc.Parameters<NoInfer<Values>> = {},
): (name: string, check: (...values: Values) => void) => void {
  return (name, check) => {
    // fast-check passes a context after the values.
    const property = fc.property<Values>(...arbitraries, (...given) => check(...(given.slice(0, -1) as Values)));
    test(name, () => fc.assert(property, parameters));
  };
}
