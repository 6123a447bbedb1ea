/*
 * Whole commands at their time limit. Each test reaches the limit itself, as soon as the command is in a certain stage.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Piscina } from "piscina";
import { beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { run as drill } from "../../../chaos/cli/drill/drill-command.ts";
import { TimeLimit } from "../../../reports/host/time-limit.ts";
import { defaultMode } from "../../../sim/scopes/scope.ts";
import { Pool } from "../../../sim/search/pool.ts";
import { smallBatches } from "../../../sim/search/seed-batches.ts";
import { runBatch } from "../../../sim/search/worker.ts";
import { storeFile } from "../../chaos/targets/store/store-files.ts";
import { printedBy } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { whyNotNative } from "../../sim/linux/native.ts";
import { folderWith } from "../../sim/targets/folder/scripts.ts";

/** Runs a search that would take hours. @param cutter gets the function that reaches its limit */
async function cutOff(command: typeof run, words: readonly string[], cutter: (reach: () => void) => unknown) {
  const out = temporaryFolder();
  const { contexts } = vi.spyOn(TimeLimit.prototype, "start").mock;
  const cutting = cutter(() => (contexts[0] as TimeLimit).reach());
  const flags = ["--search-s", "9999", "--jobs", "1", "--seed", "1", "--shard", "1/1", "--json", "--out", out];
  const { code, stdout, stderr } = await printedBy(() => command([...words, ...flags]));
  expect(
    ["overview.html", "junit.xml", "shard-1-of-1.json"].filter((it) => !existsSync(join(out, it))),
    stderr,
  ).toEqual([]);
  await cutting;
  const [, work, finisher, path = ""] =
    /cut off (.*); to finish it, run: faultline (\w+) (?:--plan )?(\S+)/.exec(stderr) ?? [];
  expect(existsSync(path), stderr).toBe(true);
  const last = JSON.parse(stdout.trim().split("\n").at(-1) ?? "");
  return { code, work, finisher, verdict: (last.command ?? last).verdict };
}

/** Reaches the limit while a thread has the first plan that is no part of a search. */
function atSinglePlan(reach: () => void): void {
  const { runOnGuests } = Pool.prototype;
  vi.spyOn(Pool.prototype, "runOnGuests").mockImplementation(async function (this: Pool, ...args) {
    // This starts the threads, so that the next call submits its plan at once.
    await this.run([]).next();
    setImmediate(reach);
    return runOnGuests.apply(this, args);
  });
}

describe("sim", () => {
  const reason = whyNotNative();
  beforeEach(({ skip }) => skip(reason !== undefined, reason));

  test("a failure outlives the end of its shrinking, and its known plan cannot hold without a whole run", async () => {
    const target = folderWith({ singleton_driver_a: "echo 1 >a", eventually_b: "echo lost; exit 1" });
    const words = ["sim", "--target", target, "--known", temporaryFolder()];
    expect(await cutOff(run, words, atSinglePlan)).toMatchObject({ code: 1, verdict: "violated", finisher: "shrink" });
    expect(await cutOff(run, words, atSinglePlan)).toEqual({
      code: 3,
      verdict: "unknown",
      work: "the run of a known failure",
      finisher: "replay",
    });
  });

  test("a run that is cut off keeps its plan", async () => {
    const target = folderWith({ singleton_driver_a: "while :; do :; done", eventually_b: "true" });
    const atFirstRun = (reach: () => void): void => {
      const { run: runBatches } = Pool.prototype;
      vi.spyOn(Pool.prototype, "run").mockImplementation(async function* (this: Pool, ...args) {
        await runBatches.call(this, []).next();
        setImmediate(reach);
        yield* runBatches.apply(this, args);
      });
    };
    expect(await cutOff(run, ["sim", "--target", target], atFirstRun)).toMatchObject({
      code: 3,
      verdict: "unknown",
      finisher: "replay",
    });
  });
});

test("the time begins after the runs of --seeds, which cannot stand in for the search", async () => {
  vi.spyOn(TimeLimit.prototype, "start").mockImplementation(function (this: TimeLimit) {
    this.reach();
    return this;
  });
  const words = "sim --scope raft --seeds 2 --search-s 1 --jobs 1 --out".split(" ");
  const { code, stdout } = await printedBy(() => run([...words, temporaryFolder()]));
  expect([code, stdout]).toEqual([
    3,
    expect.stringMatching(/before a run of its search.*\nreport .*\nunknown +2 runs, in/m),
  ]);
});

const sleeper = (file: string): string =>
  `["sh", "-c", "echo $$ >${file}.new; mv ${file}.new ${file}; exec sleep 9999"]`;

test.each([
  ["a command of initialize", (file: string) => `initialize: () => [${sleeper(file)}]`],
  ["a node that never gets ready", (file: string) => `start: () => ${sleeper(file)}, isReady: () => false`],
])("a drill ends %s, and keeps the plan", async (_what, partOf) => {
  const file = join(temporaryFolder(), "pid");
  const target = join(temporaryFolder({ "s.ts": storeFile(`limits: { startMs: 600_000 }, ${partOf(file)}`) }), "s.ts");
  const atStart = (reach: () => void) => waitUntil(() => existsSync(file), "the process starts").then(reach);
  expect(await cutOff(drill, ["--target", target], atStart)).toMatchObject({
    code: 3,
    verdict: "unknown",
    finisher: "drill",
  });
  expect(() => process.kill(Number(readFileSync(file, "utf8")), 0)).toThrow("ESRCH");
});

test("a pool keeps the results that wait behind a run which never ends", async () => {
  const limit = new TimeLimit(new AbortController().signal);
  const outcomes = await runBatch({
    tasks: [...smallBatches("raft", { first: 1, step: 1, count: 1 })].flat(),
    mode: defaultMode,
  });
  const threads = vi.spyOn(Piscina.prototype, "run").mockResolvedValue(outcomes);
  onTestFinished(() => threads.mockRestore());
  threads.mockImplementationOnce(async () => {
    await new Promise((resolve) => setImmediate(resolve));
    limit.reach();
    throw new Error("the thread has ended");
  });
  const [cut, ended]: [number[], number[]] = [[], []];
  const pool = new Pool({
    jobs: 2,
    mode: defaultMode,
    signal: limit.signal,
    onCutOff: ([{ seed }]) => cut.push(seed),
  });
  const batches = [1, 2, 3].flatMap((first) => [...smallBatches("raft", { first, step: 1, count: 1 })]);
  for await (const { task } of pool.run(batches, () => false)) ended.push(task.seed);
  await pool.close();
  expect({ cut, ended }).toEqual({ cut: [1], ended: [2, 3] });
});
