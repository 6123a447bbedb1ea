/*
 * Keeps the list of coverage points and their marks in the code consistent.
 */
import { expect, test } from "vitest";
import { coveragePoints } from "../../core/coverage/points.ts";
import { sourceFiles } from "./sources.ts";

test("the core marks each coverage point exactly once", () => {
  const marked = sourceFiles(["core"]).flatMap(({ code }) =>
    [...code.matchAll(/\breached\(\s*"([^"]+)"/g)].map(([, point]) => point),
  );
  expect(marked.sort()).toEqual(Object.keys(coveragePoints).sort());
});

test("each coverage point has an area, a kebab-case name and one sentence", () => {
  for (const [point, sentence] of Object.entries(coveragePoints)) {
    expect(point).toMatch(/^[a-z]+\/[a-z]+(?:-[a-z]+)*$/);
    expect(sentence).toMatch(/^[A-Z][^.]+\.$/);
  }
});
