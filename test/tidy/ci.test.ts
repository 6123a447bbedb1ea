/*
 * The last line of `.ci/run` counts the tests of all its parts, and it finds the releases of Node that it needs.
 */
import { spawnSync } from "node:child_process";
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { temporaryFolder } from "../kit/temporary-folder.ts";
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

test("CI takes a release of Node from anywhere in PATH, and names one that is missing", () => {
  const versions = ["20.20.2", "20.19.6", "26.1.0"];
  const files = versions.flatMap((it) =>
    ["node", "npm"].map((name) => [`${it}/${name}`, `#!/bin/sh\necho v${it}\n`] as const),
  );
  const folder = temporaryFolder(Object.fromEntries(files));
  for (const [path] of files) chmodSync(join(folder, path), 0o755);
  const script = `PATH=${versions.map((it) => join(folder, it)).join(":")} FAULTLINE_NODES= "$BASH" .ci/find-node "$0" unused`;
  const find = (release: string) => spawnSync("bash", ["-c", script, release], { cwd: root, encoding: "utf8" });
  expect(find("20.19").stdout).toBe(`${join(folder, "20.19.6")}\n`);
  expect(find("26").stdout).toBe(`${join(folder, "26.1.0")}\n`);
  expect(find("2")).toMatchObject({ status: 2, stdout: "", stderr: expect.stringContaining("Node 2 is missing") });
});
