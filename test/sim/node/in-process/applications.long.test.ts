/*
 * Searches of ordinary projects on NestJS, gRPC, y-websocket and Automerge, whose nodes run in the simulator's process.
 * It needs an npm registry.
 */

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { commandFile } from "../../../../reports/host/bundles.ts";
import { installedProject } from "../../../kit/installed-project.ts";
import { nodePrograms } from "./lone.ts";

const targets = {
  NestJS: "./nest/store.mjs",
  gRPC: join(import.meta.dirname, "grpc/registers.mjs"),
  "y-websocket": "./y-websocket/store.mjs",
};
const automerge = "./automerge/store.mjs:faults=all";
const powerLoss = ["--from", "./automerge/power-loss.mjs"];

const project = installedProject(join(import.meta.dirname, "applications"));

function run(words: readonly string[], node = process.execPath) {
  const { status, stdout, stderr } = spawnSync(node, words, { cwd: project(), encoding: "utf8", maxBuffer: 1e8 });
  return { status, stdout, output: stdout + stderr };
}

const sim = (target: string, words: readonly string[], node?: string) =>
  run([commandFile, "sim", "--target", target, "--guest", "process", "--no-shrink", "--drills", "0", ...words], node);

/** Returns the digests of the seeds from `first` to 5. */
function digestsOf(target: string, scenario: readonly string[], first: number, node: string): readonly string[] {
  const { stdout } = sim(target, [...scenario, "--seeds", `${first}..5`, "--jobs", "1", "--json"], node);
  return stdout
    .trim()
    .split("\n")
    .flatMap((line) => JSON.parse(line).digest ?? []);
}

describe.each(nodePrograms)("%s", (node) => {
  test.each([
    ...Object.entries(targets).map(([name, target]) => [name, target, ["store-faults"], 2] as const),
    ["Automerge", automerge, powerLoss, 3] as const,
  ])("%s has the same digests in a new process, and after another run", (_name, target, scenario, first) => {
    const all = digestsOf(target, scenario, first, node);
    expect(new Set(all).size).toBe(6 - first);
    expect(digestsOf(target, scenario, first + 1, node)).toEqual(all.slice(1));
  });
});

test.each(Object.entries(targets))("%s holds in 100 runs", { timeout: 1_200_000 }, (_name, target) => {
  expect(sim(target, ["--search-runs", "100"])).toMatchObject({
    status: 0,
    output: expect.stringMatching(/^holds +100 runs/m),
  });
});

test.each(Object.entries(targets))("the search finds a missing sync beside %s", (_name, target) => {
  expect(sim(`${target}:mode=unsynced`, ["--search-runs", "20", "--no-keep-going"])).toMatchObject({
    status: 1,
    output: expect.stringMatching(/^violated/m),
  });
});

describe("the bugs of Automerge", () => {
  test("a power loss removes flushed writes", () => {
    expect(sim(automerge, [...powerLoss, "--seeds", "3..5"])).toMatchObject({
      status: 1,
      output: expect.stringContaining("lost-write"),
    });
  });

  test("two peers that have lost their shared changes sync without end", () => {
    expect(run(["automerge/bugs.mjs", "endless-sync"]).stdout).toBe('{"before":4,"after":1000,"device":{}}\n');
  });

  test("a change on a broken connection is never sent again", () => {
    expect(run(["automerge/bugs.mjs", "broken-connection"]).stdout).toBe('{"messages":200,"device":{"key":"old"}}\n');
  });

  test("a reset during the handshake ends the client's process", () => {
    expect(run(["automerge/bugs.mjs", "reset-handshake"])).toMatchObject({
      status: 1,
      output: expect.stringMatching(/throw event\.error.*ECONNRESET/s),
    });
  });
});
