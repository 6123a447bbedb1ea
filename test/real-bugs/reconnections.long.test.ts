/*
 * Three released bugs of npm packages, which need a connection that breaks, and their repaired releases. It needs an npm
 * registry.
 */

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { commandFile } from "../../reports/host/bundles.ts";
import { installedProject } from "../kit/installed-project.ts";

const project = installedProject(join(import.meta.dirname, "reconnections"));

function search(name: string, release: string) {
  const target = ["--target", `./${name}/store.mjs:release=${release}`, "--guest", "process"];
  const words = [
    commandFile,
    "sim",
    ...target,
    "--search-runs",
    "12",
    "--no-keep-going",
    "--no-shrink",
    "--drills",
    "0",
  ];
  const { status, stdout, stderr } = spawnSync(process.execPath, words, { cwd: project(), encoding: "utf8" });
  return { status, output: stdout + stderr };
}

test.each([
  ["undici", "6.19.2", "6.21.0", /violated linearizable/],
  ["sharedb", "1.0.0-beta.29", "1.0.0", /the acknowledged call \d+ is still missing/],
  ["redis", "4.6.10", "4.6.11", /violated (?:progress|members-stay-up)/],
])("the search finds the bug of %s %s, and %s holds", { timeout: 600_000 }, (name, broken, repaired, failure) => {
  expect(search(name, broken)).toMatchObject({ status: 1, output: expect.stringMatching(failure) });
  expect(search(name, repaired)).toMatchObject({ status: 0, output: expect.stringMatching(/^holds +12 runs/m) });
});
