/*
 * `npm run test:file` skips the build only for a file that cannot run outdated code.
 */
import { expect, test } from "vitest";
import { filesMatching, useOfBuild, whyBuilt } from "../kit/single-files.ts";

test("a test of the core runs from the sources", () => {
  expect(whyBuilt("test/core/raft/quorum.test.ts")).toBeUndefined();
});

test("a test gets the build if it uses real processes, or if a module that it imports reaches the build", () => {
  expect(whyBuilt("test/docs/readme.real.test.ts")).toBe("test/docs/readme.real.test.ts uses real processes");
  expect(whyBuilt("test/kit/run-command.ts")).toBeDefined();
  expect(whyBuilt("reports/page/overview.ts")).toMatch(/^(?!reports\/page\/overview\.ts)\S+\.ts \w/);
});

test.each([
  'readFileSync(join(root, "dist/bundles", file));',
  'import { simulate } from "faultline";',
  'await import("faultline/check");',
  'import { spawn } from "node:child_process";',
  'import { Worker } from "node:worker_threads";',
  "await import(url);",
  'join(import.meta.dirname, "../..");',
])("a module needs the build for: %s", (code) => {
  expect(useOfBuild({ path: "reports/a.ts", code })).toBeDefined();
});

test("the name of the product in a string is no import", () => {
  expect(useOfBuild({ path: "reports/a.ts", code: 'const name = "faultline";' })).toBeUndefined();
});

test("a filter is a part of a path, with or without a line number", () => {
  for (const filter of ["./test/core/raft/quorum.test.ts", "test/core/raft/quorum.test.ts:12", "raft/quorum.test"]) {
    expect(filesMatching([filter])).toEqual(["test/core/raft/quorum.test.ts"]);
  }
});

test("a missing filter, an unknown file and a long test are refused with a remedy", () => {
  expect(() => filesMatching([])).toThrow("give a test file");
  expect(() => filesMatching(["test/gone.test.ts"])).toThrow("no test file has test/gone.test.ts in its path");
  expect(() => filesMatching(["test/docs/readme.long.test.ts"])).toThrow(
    "npm run test:long -- test/docs/readme.long.test.ts",
  );
});
