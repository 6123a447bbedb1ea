/*
 * Short searches of the example `raft-kv`, and of its copies with a planted mistake.
 *
 * The example is not free of bugs: searches find four in its library, and three have kept plans here. The runs that hold only
 * show that the findings below come from the planted mistakes, and that ordinary faults raise no false alarm.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import type { HistoryEvent } from "../../scenarios/history/history.ts";
import type { Untested } from "../../scenarios/verdict/untested.ts";
import { printedBy } from "../kit/printed.ts";
import { run } from "../kit/run-command.ts";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "../sim/go/go.ts";
import { type Mistake, plantMistake, raftKvFolder } from "./raft-kv-mistakes.ts";

function search(file: string, runs: number) {
  const flags = [
    "--search-runs",
    String(runs),
    "--no-keep-going",
    // Any change of the search can move this frequent bug of the library into the first runs.
    "--accepted",
    join(import.meta.dirname, "raft-kv-accepted"),
    "--no-shrink",
    "--json",
    "--drills",
    "0",
    "--out",
    temporaryFolder(),
  ];
  return printedBy(() => run(["sim", "--target", file, ...flags]));
}

const failovers = `
import { at, scenario, workload } from "faultline";

export default scenario({
  name: "failovers",
  cluster: { voters: 3 },
  workload: workload({ clients: 3, operationsPerSecond: 15, operations: { put: 1, get: 1 } }),
  faults: [
    at(1_000).powerLoss("leader"), at(7_000).restart("all"),
    at(10_000).isolate("leader"), at(16_000).healNetwork(),
    at(19_000).pause("leader"), at(25_000).resume("all"),
    at(28_000).powerLossOfAll(), at(28_500).restart("all"),
  ],
  durationMs: 35_000,
});`;

/** Whether a put begins and succeeds within these events. */
function hasWrite(events: readonly HistoryEvent[]): boolean {
  const puts = events.flatMap((event) => (event.type === "call" && event.operation.op === "put" ? event.id : []));
  return events.some((event) => event.type === "return" && event.outcome === "ok" && puts.includes(event.id));
}

const noGo = whyNoGo();

describe.skipIf(noGo)(`a search of the example${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  test("the first runs, which find each mistake, hold without one and give their checks evidence", async () => {
    const { code, stdout, stderr } = await search(join(raftKvFolder, "kv.ts"), 5);
    expect([code, stderr]).toEqual([0, expect.stringMatching(/^checked +2 assertions.*^holds +5 runs/ms)]);
    // A run that tested too little has a line before that of the command.
    const lastLine = stdout.slice(stdout.trimEnd().lastIndexOf("\n") + 1);
    const untested: readonly Untested[] = JSON.parse(lastLine).command.untested;
    // Only later runs of a search have an idle period.
    expect(untested.filter(({ kind, name }) => kind === "check" && name !== "idle")).toEqual([]);
  });

  test("it holds and takes writes while its leader is down, cut off or paused, and after all nodes lose power", async () => {
    const folder = temporaryFolder({ "failovers.ts": failovers });
    const flags = `--from ${folder}/failovers.ts --seed 1 --no-shrink --drills 0 --json --out ${folder}/out`.split(" ");
    const { code, stdout, stderr } = await printedBy(() =>
      run(["sim", "--target", join(raftKvFolder, "kv.ts"), ...flags]),
    );
    expect(code, stderr).toBe(0);
    const lines = readFileSync(join(JSON.parse(stdout).run, "history.jsonl"), "utf8")
      .trimEnd()
      .split("\n");
    const history: readonly HistoryEvent[] = lines.map((line) => JSON.parse(line));
    const made = history.flatMap((event, position) =>
      event.type === "fault" && event.result === "done" ? { fault: event.fault, position } : [],
    );
    const periods = made.map(({ fault, position }, turn) => [
      fault,
      hasWrite(history.slice(position, made[turn + 1]?.position)),
    ]);
    expect(Object.fromEntries(periods)).toMatchObject({
      kill: true,
      isolate: true,
      pause: true,
      killAll: false,
      restart: true,
    });
  });

  test.for<[string, RegExp]>([
    ["pipeline", /no.progress.*netPipeline/is],
    ["heartbeat", /durable: lost-write during a pause/],
    // The bug of `pipeline` again: the whole plan of its seed holds if `pipelineDecode` closes the pipeline at its end.
    ["stuck-majority", /majority-stuck.*netPipeline/s],
  ])("the kept plan raft-kv-%s shows its bug of the library", async ([name, finding]) => {
    const plan = join(import.meta.dirname, `raft-kv-${name}.json`);
    const flags = ["--target", join(raftKvFolder, "kv.ts"), "--out", temporaryFolder()];
    const { code, stdout } = await printedBy(() => run(["replay", plan, ...flags]));
    expect([code, stdout]).toEqual([1, expect.stringMatching(finding)]);
  });

  test.for<[Mistake, RegExp]>([
    // Without syncs, a power loss takes whole commits, or keeps a meta page of bbolt without the pages that it names.
    ["no-sync", /^cause .* lost-item after a power loss|^ +violates members-stay-up: .*invalid freelist page/m],
    ["local-read", /^found +stale read/m],
    ["no-barrier", /^found +stale read/m],
    ["live-snapshot", /^found +(?:a write took effect twice|broken assertion: each entry is applied once)/m],
  ])("finds the mistake %s", async ([mistake, finding]) => {
    const { code, stderr } = await search(plantMistake(mistake, temporaryFolder()), 4);
    expect([code, stderr]).toEqual([1, expect.stringMatching(finding)]);
  });
});
