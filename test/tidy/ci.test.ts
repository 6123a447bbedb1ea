/*
 * The last line of `.ci/run` counts the tests of all its parts. All workflows use the same actions.
 */
import { spawnSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { root } from "./sources.ts";

const passing = "echo '7 passed, 0 failed, 1 skipped'";

test.each([
  ["all parts pass", ["true", passing, passing], "14 passed, 0 failed, 2 skipped", 0],
  ["tests fail", ["echo '5 passed, 2 failed, 0 skipped'; exit 1", passing], "12 passed, 2 failed, 1 skipped", 1],
  ["a part fails before its tests", ["printf error; exit 2", passing], "7 passed, 1 failed, 1 skipped", 1],
  ["a part fails after its tests", [`${passing}; exit 1`], "7 passed, 1 failed, 1 skipped", 1],
  [
    "an earlier line looks like the counts",
    [`echo '1 passed, 1 failed, 1 skipped'; ${passing}`],
    "7 passed, 0 failed, 1 skipped",
    0,
  ],
])("the last line and the exit code of CI when %s", (_case, parts, line, code) => {
  const { stdout, status } = spawnSync("bash", [join(root, ".ci/run-parts"), ...parts], { encoding: "utf8" });
  expect([stdout.trimEnd().split("\n").at(-1), status]).toEqual([line, code]);
});

test("the end of CI's output names each failure and its part", () => {
  const failing = "printf '%s\\n' 'failed: a.test.ts > adds: 3' noise '5 passed, 1 failed, 0 skipped'; exit 1";
  const { stdout } = spawnSync("bash", [join(root, ".ci/run-parts"), failing, "exit 2", passing], { encoding: "utf8" });
  expect(stdout.trimEnd().split("\n").slice(-6)).toEqual([
    "",
    `in: ${failing}`,
    "failed: a.test.ts > adds: 3",
    "in: exit 2",
    "failed: exit code 2",
    "12 passed, 2 failed, 1 skipped",
  ]);
});

test("the workflows, the manifests, init --ci and the manual name one version of each action of GitHub", () => {
  const paths = globSync(
    [".github/workflows/*", "sim/campaign/manifests/**/github.yaml", "reports/cli/init/pipeline.ts", "docs/**/*.md"],
    { cwd: root },
  );
  const uses = paths.flatMap((path) => readFileSync(join(root, path), "utf8").match(/actions\/[a-z/-]+@v\d+/g) ?? []);
  const byAction = Map.groupBy(new Set(uses), (use) => use.replace(/@.*/, ""));
  expect(byAction.has("actions/checkout")).toBe(true);
  expect([...byAction.values()].filter((versions) => versions.length > 1)).toEqual([]);
});
