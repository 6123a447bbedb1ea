/*
 * Searches of a replicated service on @grpc/grpc-js, whose nodes run in the simulator's process.
 */

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { commandFile } from "../../../reports/cli/bundles.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { nodePrograms } from "./lone.ts";

const file = join(import.meta.dirname, "grpc/registers.mjs");

describe.each(nodePrograms)("%s", (node) => {
  const sim = (mode: string, ...words: string[]) =>
    spawnSync(node, [commandFile, "sim", "--target", `${file}:mode=${mode}`, ...words], {
      cwd: temporaryFolder(),
      encoding: "utf8",
      maxBuffer: 1e8,
    });

  test("the correct service holds in 100 runs", { timeout: 1_200_000 }, () => {
    const { status, stdout, stderr } = sim("correct", "--search-runs", "100");
    expect({ status, output: stdout + stderr }).toEqual({
      status: 0,
      output: expect.stringMatching(/^holds +100 runs/m),
    });
  });

  test("a run has the same digest in a new process, and after other runs", () => {
    const digestsOf = (seeds: string): readonly string[] =>
      sim("correct", "store-faults", "--seeds", seeds, "--jobs", "1", "--json")
        .stdout.trim()
        .split("\n")
        .flatMap((line) => JSON.parse(line).digest ?? []);
    const all = digestsOf("2..4");
    expect(new Set(all).size).toBe(3);
    expect(digestsOf("4..4")).toEqual(all.slice(2));
  });

  test("the search finds a missing sync", () => {
    const { status, stdout } = sim(
      "unsynced",
      "--search-runs",
      "20",
      "--no-keep-going",
      "--no-shrink",
      "--drills",
      "0",
    );
    expect({ status, stdout }).toEqual({ status: 1, stdout: expect.stringMatching(/^violated/m) });
  });
});
