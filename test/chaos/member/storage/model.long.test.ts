/*
 * Ten thousand seeds of the storage model, in parts that each stay within the time limit of a test.
 */
import { expect, test } from "vitest";
import { checkSeeds } from "./model.ts";

const count = 250;
const firstSeeds = Array.from({ length: 10_000 / count }, (_, part) => 1 + part * count);

test.each(firstSeeds)(`the real log and backend agree with the model in ${count} seeds from %i`, async (first) => {
  expect((await checkSeeds({ first, count })).commits).toBeGreaterThan(count);
});
