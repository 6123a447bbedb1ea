/*
 * Each planted bug has a reproduction that passes on the sources and fails on sources with the bug. These tests fail when
 * a change of the product removes a bug's effect, or when a reproduction no longer covers the code with the bug.
 *
 * Some bugs of other systems have no file, because the design excludes them:
 * - A reply is the result of applying its entry, so it cannot precede the apply.
 * - Snapshots are views of the backend, so no clean-up can delete one that is being sent.
 * - A membership change takes effect when it is applied, so no truncation must undo one.
 * - Members do not remember requests, so none answers a retry from an attempt that is only logged.
 * - No log entry changes its meaning between versions.
 */
import { describe, expect, test } from "vitest";
import { readBugs } from "./command/planted-bugs.ts";
import { loadReproduction } from "./load-reproduction.ts";

const bugs = readBugs().map((bug) => {
  if (bug.reproduction === undefined) throw new Error(`add a line "Reproduction: PATH" to ${bug.name}.change`);
  return { ...bug, reproduction: bug.reproduction };
});

describe("without a bug the reproduction passes", () => {
  const reproductions = [...new Set(bugs.map(({ reproduction }) => reproduction))].sort((a, b) => (a < b ? -1 : 1));
  test.each(reproductions)("%s", (reproduction) => loadReproduction(reproduction)());
});

describe("with the bug the reproduction fails", () => {
  // `$name` would shorten long names, and `-t NAME` would then skip them.
  test.each(bugs.map((bug) => [bug.name, bug] as const))("%s", async (_name, bug) => {
    const run = loadReproduction(bug.reproduction, bug);
    // A ReferenceError means that the change no longer fits the code, which says nothing about the bug.
    await expect(async () => run()).rejects.not.toBeInstanceOf(ReferenceError);
  });
});
