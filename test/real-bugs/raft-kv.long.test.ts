/*
 * Short searches of the example `raft-kv`, and of its copies with a planted mistake. `.ci/run` runs this file.
 */
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { printedBy } from "../kit/printed.ts";
import { run } from "../kit/run-command.ts";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "../sim/guest/go.ts";
import { type Mistake, plantMistake, raftKvFolder } from "./raft-kv-mistakes.ts";

function search(file: string, runs: number) {
  const flags = [
    "--search-runs",
    String(runs),
    "--no-keep-going",
    "--no-shrink",
    "--drills",
    "0",
    "--out",
    temporaryFolder(),
  ];
  return printedBy(() => run(["sim", "--target", file, ...flags]));
}

const noGo = whyNoGo();

describe.skipIf(noGo)(`a search of the example${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  test("holds, and reaches the server's own points", async () => {
    const { code, stderr } = await search(join(raftKvFolder, "kv.ts"), 6);
    expect([code, stderr]).toEqual([0, expect.stringMatching(/^met +2 assertions.*^holds +6 runs, 0 failed/ms)]);
  });

  test("a kept plan shows the deadlock of its library's pipeline", async () => {
    const plan = join(import.meta.dirname, "raft-kv-pipeline.json");
    const flags = ["--target", join(raftKvFolder, "kv.ts"), "--out", temporaryFolder()];
    const { code, stderr } = await printedBy(() => run(["replay", plan, ...flags]));
    expect([code, stderr]).toEqual([1, expect.stringMatching(/no.progress.*netPipeline/is)]);
  });

  test.for<[Mistake, RegExp]>([
    ["no-sync", /^found .* lost/m],
    ["local-read", /^found +stale read/m],
    ["no-barrier", /^found +stale read/m],
    ["live-snapshot", /^found +(?:a write took effect twice|broken assertion: each entry is applied once)/m],
  ])("finds the mistake %s", async ([mistake, finding]) => {
    const { code, stderr } = await search(plantMistake(mistake, temporaryFolder()), 4);
    expect([code, stderr]).toEqual([1, expect.stringMatching(finding)]);
  });
});
