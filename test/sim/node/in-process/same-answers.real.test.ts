/*
 * Each file in programs/ must print the same lines, and end with the same code, in the simulator's process and on real Node.
 * The second round has the same thread as the first, and the third has the settings of another computer.
 */

import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { nodePrograms, otherComputer, runLone, usualComputer } from "./lone.ts";
import type { LoneResult } from "./lone-runner.ts";

const folder = join(import.meta.dirname, "programs");
const names = readdirSync(folder);

describe.each(nodePrograms)("%s", (node) => {
  let results: readonly LoneResult[] = [];
  beforeAll(async () => {
    const tasks = names.map((name) => ({ file: join(folder, name) }));
    const rounds = [runLone(node, [...tasks, ...tasks]), runLone(node, tasks, { env: otherComputer })];
    results = (await Promise.all(rounds)).flat();
  });

  test.each(names)("%s gives the answers of real Node, and repeats exactly", (name) => {
    const cwd = mkdtempSync(join(tmpdir(), "faultline-script-"));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    const { stdout, stderr, status, signal } = spawnSync(node, ["--no-warnings", join(folder, name)], {
      cwd,
      env: usualComputer,
      encoding: "utf8",
    });
    expect(stderr).toBe("");
    const first = results[names.indexOf(name)];
    const code = signal === null ? status : 128 + constants.signals[signal];
    expect(first).toEqual({ lines: stdout.trimEnd().split("\n"), code, digest: expect.any(String) });
    expect(results[names.length + names.indexOf(name)]).toEqual(first);
    expect(results[2 * names.length + names.indexOf(name)]).toEqual(first);
  });
});
