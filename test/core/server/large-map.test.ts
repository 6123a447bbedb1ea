import * as fc from "fast-check";
import { expect, test } from "vitest";
import { LargeMap } from "../../../core/large-map.ts";
import { forAll } from "../../kit/for-all.ts";
import { largestMap } from "../../kit/largest-map.ts";

const changes = fc.array(fc.record({ key: fc.nat(12), value: fc.option(fc.nat(3)) }), { size: "medium" });

forAll([changes, fc.integer({ min: 1, max: 4 })])("a LargeMap has the content of a Map", (script, entriesPerMapMax) => {
  const large = new LargeMap<number, number>(entriesPerMapMax);
  const plain = new Map<number, number>();
  for (const { key, value } of script) {
    expect([large.get(key), large.has(key)]).toEqual([plain.get(key), plain.has(key)]);
    if (value === null) expect(large.delete(key)).toBe(plain.delete(key));
    else for (const map of [large, plain]) map.set(key, value);
  }
  expect(large.size).toBe(plain.size);
  expect([...large.entries()].sort()).toEqual([...plain].sort());
  expect([...large.keys()].sort()).toEqual([...plain.keys()].sort());
  expect([...large.values()].sort()).toEqual([...plain.values()].sort());
  large.clear();
  expect([...large.keys()]).toEqual([]);
});

test("no Map inside exceeds the bound while entries come and go", () => {
  const large = new LargeMap<number, true>(4);
  const largest = largestMap(() => {
    for (let key = 0; key < 100; key++) {
      large.set(key, true);
      large.delete(key - 10);
    }
  });
  expect([largest, large.size]).toEqual([4, 10]);
});
