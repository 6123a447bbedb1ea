/*
 * `withFields` replaces a spread, so plans must keep their bytes: the same fields in the same order.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { withFields } from "../../core/index.ts";

const fields = fc.dictionary(fc.constantFrom("a", "b", "c", "d"), fc.option(fc.integer(), { nil: undefined }));

test("withFields gives the fields of a spread in the same order, and leaves the original unchanged", async () => {
  await fc.assert(
    fc.property(fields, fields, (object, changes) => {
      const before = Object.entries(object);
      expect(Object.entries(withFields(object, changes))).toEqual(Object.entries({ ...object, ...changes }));
      expect(Object.entries(object)).toEqual(before);
    }),
  );
});
