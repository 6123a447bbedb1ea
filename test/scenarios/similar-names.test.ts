import { expect, test } from "vitest";
import { didYouMean, similarNames } from "../../scenarios/similar-names.ts";

const known = ["leader-killed", "leader-cut-off", "steady"];

test("suggests the names that are most similar to a mistyped one", () => {
  expect(similarNames("leader-kiled", known)).toEqual(["leader-killed"]);
  expect(similarNames("leader", known)).toEqual(["leader-killed", "leader-cut-off"]);
  expect(similarNames("zzzzzz", known)).toEqual([]);
});

test("says where all names are listed when none is similar", () => {
  expect(didYouMean("stedy", known, "see the list")).toBe("did you mean steady?");
  expect(didYouMean("zzzzzz", known, "see the list")).toBe("see the list");
});

test("a short word gets the list instead of a word with another meaning", () => {
  const operations = ["put", "set", "txn", "kill", "range", "lease"];
  for (const name of ["get", "cut", "pull", "sent"]) expect(didYouMean(name, operations, "the list")).toBe("the list");
  for (const name of ["kil", "kell"]) expect(similarNames(name, operations)).toEqual(["kill"]);
  expect(similarNames("rnage", operations)).toEqual(["range"]);
});
