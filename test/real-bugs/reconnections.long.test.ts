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

function search(name: string, release: string, ...more: readonly string[]) {
  const target = ["--target", `./${name}/store.mjs:release=${release}`, "--guest", "process"];
  const words = [commandFile, "sim", ...target, "--search-runs", "12", "--no-shrink", "--drills", "0", ...more];
  const { status, stdout, stderr } = spawnSync(process.execPath, words, { cwd: project(), encoding: "utf8" });
  return { status, output: stdout + stderr };
}

const limit = { timeout: 600_000 };

test.each([
  ["undici", "6.19.2", "6.21.0", /violates linearizable/],
  ["sharedb", "1.0.0-beta.29", "1.0.0", /the acknowledged call \d+ is still missing/],
])("the search finds the bug of %s %s, and %s holds", limit, (name, broken, repaired, failure) => {
  expect(search(name, broken, "--no-keep-going")).toMatchObject({ status: 1, output: expect.stringMatching(failure) });
  expect(search(name, repaired)).toMatchObject({ status: 0, output: expect.stringMatching(/^holds +12 runs/m) });
});

// Both releases have a further bug, which some runs find. Node exits with 13 if a module awaits a promise that never settles.
test("node-redis 4.6.10 gives up after a broken handshake, and 4.6.11 does not", limit, () => {
  const givesUp = /violates progress|exit code 13/;
  expect(search("redis", "4.6.10", "--keep-going").output).toMatch(givesUp);
  const { output } = search("redis", "4.6.11", "--keep-going");
  expect(output).toMatch(/^(?:holds|violated) +12 runs/m);
  expect(output).not.toMatch(givesUp);
});
