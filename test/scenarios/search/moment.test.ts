/*
 * The function `at` in a user's file, whose types nothing has checked.
 */
import { expect, test } from "vitest";
import { at } from "../../../scenarios/search/authoring/index.ts";

test.each([[{ powerLoss: true }], ["n2"]])("a fault refuses the further argument %j", (further) => {
  expect(() => Reflect.apply(at(5).kill, undefined, ["n1", further])).toThrow(/at\(5\).kill .* powerLoss\(target\)/);
});

test("optional arguments, groups and the arguments of map are accepted", () => {
  expect(["n1"].map(at(5).kill)).toEqual([at(5).kill("n1")]);
  expect(at(5).failFile("n1", { persistent: true }).fault).toMatchObject({ persistent: true });
  expect(at(5).partition(["n1"], ["n2"]).fault).toMatchObject({ groups: [["n1"], ["n2"]] });
});
