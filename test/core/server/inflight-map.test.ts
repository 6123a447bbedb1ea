/*
 * The map of requests in progress behaves like a Map, also while it moves its entries.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { InflightMap } from "../../../core/index.ts";

test("an InflightMap has the entries of a Map, in the same order", async () => {
  const operation = fc.record({ key: fc.nat(200), deletes: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(operation, { minLength: 3_000, maxLength: 4_000 }), (operations) => {
      const [map, model] = [new InflightMap<number, number>(), new Map<number, number>()];
      for (const [value, { key, deletes }] of operations.entries()) {
        if (deletes) expect(map.delete(key)).toBe(model.delete(key));
        else for (const each of [map, model]) each.set(key, value);
        expect(map.get(key)).toBe(model.get(key));
      }
      expect([map.size, [...map], [...map.values()]]).toEqual([model.size, [...model], [...model.values()]]);
    }),
    { numRuns: 5 },
  );
});
