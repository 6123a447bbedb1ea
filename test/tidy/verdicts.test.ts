/*
 * Verdicts come from evidence, in one place. Code that combined the results of checks by itself would let a run hold
 * whenever no check objects.
 */
import { expect, test } from "vitest";
import { productFolders, sourceFiles } from "./sources.ts";

test("only the verdict of a run and the judgement of a command combine verdicts", () => {
  const users = sourceFiles(productFolders).filter(({ code }) => /\bworstVerdict\(/.test(code));
  expect(users.map(({ path }) => path).sort()).toEqual([
    "scenarios/check/verdict.ts",
    "scenarios/verdict/command-verdict.ts",
    "scenarios/verdict/run-verdict.ts",
  ]);
});
