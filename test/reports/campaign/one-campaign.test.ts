/*
 * The campaign on a world of the test: what it keeps, shrinks and prints. The runs are drills of a store in virtual time.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { generateDrill } from "../../../chaos/drill/record/drill-plans.ts";
import { seededRandom } from "../../../chaos/member/random.ts";
import { type CampaignOrder, runCampaign } from "../../../reports/campaign/campaign.ts";
import { RunList } from "../../../reports/campaign/run-list.ts";
import { runTrial, trialStages } from "../../../reports/campaign/trial.ts";
import type { RunSink, Stage, World } from "../../../reports/campaign/world.ts";
import { runMerge } from "../../../reports/cli/merge-command.ts";
import { KnownCauses } from "../../../reports/files/known-causes.ts";
import { KnownFailures } from "../../../reports/files/known-failures.ts";
import { explainedSummaryOf, summaryOf } from "../../../reports/files/run-directory.ts";
import { Progress } from "../../../reports/host/command.ts";
import { unlessTimeIsUp } from "../../../reports/host/interruptible.ts";
import { TimeLimit } from "../../../reports/host/time-limit.ts";
import { resultOf, unknownResult } from "../../../scenarios/check/verdict.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { scenario } from "../../../scenarios/search/authoring/define-scenario.ts";
import { planOnStore } from "../../../scenarios/targets/store/store-plan.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import { printedBy } from "../../kit/printed.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import type { Flaw } from "../../worlds/flawed-store.ts";
import { factsOfSubject } from "../../worlds/store-facts.ts";
import { drillInVirtualTime } from "../../worlds/virtual-drill.ts";

function drill(crash: "kill" | "powerLoss", seed: number, flaws: readonly Flaw[]): Promise<RunResult> {
  const faults = [at(300)[crash]("n1"), at(500).restart("n1")];
  const outage = scenario({ name: "outage", cluster: { voters: 1 }, faults, durationMs: 2_000 });
  const facts = factsOfSubject({ kind: "store", flaws });
  const plan = planOnStore(generateDrill(outage, seed), facts, seededRandom);
  return "problem" in plan ? expect.unreachable(plan.problem) : drillInVirtualTime(plan, facts, flaws);
}

const passed = await drill("kill", 1, []);
const afterKill = await drill("kill", 2, ["readsFirstValues"]);
const afterPowerLoss = await drill("powerLoss", 3, ["readsFirstValues"]);
const history = afterKill.history.filter(({ type }) => type !== "fault" && type !== "life");
const trial = { ...afterKill, scenario: "store-trial", history };
const other: RunResult = {
  ...passed,
  seed: 4,
  verdict: "violated",
  checks: [
    ...passed.checks,
    resultOf("progress", [{ rule: "no-progress", text: "stuck", calls: [], watches: [] }], 1, ""),
  ],
};

type Changes = Partial<CampaignOrder>;

/** Runs a search that yields these runs. */
async function search(
  runs: readonly RunResult[],
  more: Changes | ((stage: Stage<Plan>) => Changes) = {},
  wait = () => {},
) {
  const out = temporaryFolder();
  const [kept, shrunk]: [number[], number[]] = [[], []];
  const world: World<Plan> = {
    repeatsExactly: false,
    shrinkJobs: 1,
    sizeOf: () => 1,
    async shrink({ run, listed }) {
      shrunk.push(run.seed);
      return listed;
    },
  };
  const addAll = async (sink: RunSink<Plan>): Promise<void> => {
    for (const given of runs) {
      const keep = async (run: RunResult) => {
        kept.push(run.seed);
        return { summary: explainedSummaryOf(run), directory: join(out, `${run.scenario}-${run.seed}`) };
      };
      await sink.add({ run: given, keep, discard: async (run) => summaryOf(run) });
      wait();
    }
  };
  const budget = { ms: 100_000, runs: Infinity };
  const stage: Stage<Plan> = { world, extent: { budget, keepsGoing: true }, run: addAll };
  const { signal } = new AbortController();
  const shrinking = { cause: budget, totalMs: Infinity };
  const changes = typeof more === "function" ? more(stage) : more;
  const printed = await printedBy(() =>
    runCampaign({ stages: [stage], shrinking, out, json: false, signal, ...changes }),
  );
  return {
    ...printed,
    kept,
    shrunk,
    get overview() {
      return readFileSync(join(out, "overview.html"), "utf8");
    },
  };
}

const skipped: Untested = { kind: "fault", name: "pause", reason: "n1 is down", count: 7 };

test("a single failure names its own page, and not the overview", async () => {
  const { stdout } = await search([passed, afterKill]);
  expect(stdout.match(/^report .*/gm)).toEqual([expect.stringMatching(/report\.html$/)]);
});

test("each failure has one command and its page, and the output ends with the verdict and the overview", async () => {
  const { code, stdout, stderr, shrunk } = await search([{ ...passed, untested: [skipped] }, afterKill, other]);
  expect([code, shrunk]).toEqual([1, [2, 4]]);
  expect(stderr).toMatch(/^found .*: \S+outage-2\/report\.html$/m);
  expect(stdout).toMatch(
    /^run .*\n(?:\nfailure .*\n(?:(?!repeat).+\n)+repeat .*\nreport .*\n){2,}\nreport +\S+overview\.html\nviolated 3 runs, 2 failed, in .*\n$/,
  );
  expect(stdout).not.toContain(skipped.reason);
});

/** Searches three signatures, of which two form one entry. */
async function searchWithDrills(changes: Changes = {}) {
  const tried = new Set<number>();
  const result = await search([afterKill, afterPowerLoss, other], ({ world }) => {
    world.confirm = async (listed) => {
      tried.add(listed.summary.seed);
      return listed;
    };
    return changes;
  });
  return { ...result, tried };
}

test("only the example of each entry is tried on real processes", async () => {
  const { stdout, shrunk, tried } = await searchWithDrills();
  const shown = new Set(Array.from(stdout.matchAll(/^report .*outage-(\d)/gm), ([, seed]) => Number(seed)));
  expect([shrunk.length, shown.size, tried]).toEqual([3, 2, shown]);
});

test("a shard tries each signature on real processes, because merge chooses the examples", async () => {
  const shard = { index: 1, count: 2, config: "", blob: join(temporaryFolder(), "shard-1-of-2.json") };
  expect((await searchWithDrills({ shard })).tried).toEqual(new Set([2, 3, 4]));
});

test("the overview has the terminal's count of calls, also if a run has recorded another number", async () => {
  const { stdout, overview } = await search([{ ...passed, operations: 1 }]);
  const [, calls = "no count"] = /^tried +([\d,]+) calls/m.exec(stdout) ?? [];
  expect(Number(calls)).toBeGreaterThan(1);
  expect(overview).toContain(`>${calls}<`);
  expect(overview).not.toContain(">operations<");
});

test("a check that leaves the command undecided is not among those that held", async () => {
  const checks = passed.checks.map((it) => (it.name === "linearizable" ? { ...it, verdict: "unknown" as const } : it));
  expect((await search([passed])).stdout).toContain("checked  linearizable");
  const { stdout, overview } = await search([passed, { ...passed, checks, verdict: "unknown" }]);
  expect(stdout).toMatch(/^unknown +2 runs, 1 undecided/m);
  expect(stdout + overview).not.toMatch(/^checked .*linearizable|holds">linearizable/m);
});

test("a search that holds names its gaps in one line, and --verbose only adds lines", async () => {
  const untested: Untested[] = [skipped, { kind: "file", name: "a.go", reason: "only Linux compiles it" }];
  const { code, stdout, kept } = await search([{ ...passed, untested }]);
  expect([code, kept]).toEqual([0, []]);
  expect(stdout).toMatch(/^untested fault pause; file a\.go .*\nreport .*\nholds +1 run,/m);
  const full = (await search([{ ...passed, untested }], { verbose: true })).stdout.split("\n");
  expect(full).toEqual(
    expect.arrayContaining([...stdout.split("\n").slice(0, -3), "untested file a.go: only Linux compiles it"]),
  );
  expect(stdout).not.toContain(skipped.reason);
});

test("a rule that breaks without faults is one entry, comes first, and is not shrunk on real processes", async () => {
  const { stdout, stderr, shrunk, overview } = await search([
    trial,
    other,
    other,
    other,
    other,
    afterKill,
    afterPowerLoss,
  ]);
  expect(stdout.match(/^failure .*(?:\n.+)+/gm)).toEqual([
    expect.stringMatching(
      /cause +signature: linearizable: [\w-]+\n.*3 runs, 3 signatures, also without any fault.*report +\S+store-trial-2/s,
    ),
    expect.stringMatching(/progress: no-progress\nnote +seen in 4 runs:/),
  ]);
  expect([stderr.match(/^found /gm)?.length, shrunk]).toEqual([2, [4]]);
  expect(overview).toMatch(/<h1>Found: [a-z ]+, [a-z ]+ \(\d+ of \d+ runs hold\)<\/h1>/);
  expect(overview).toMatch(
    /4 failure signatures in 2 entries<\/h2>\n<ol><li>.*without any fault\)<\/li><li>.*no-progress.*<\/ol>/,
  );
});

test("a shrunk plan that shows its bug with another cause adds no cause to the excused ones", async () => {
  const failures = new KnownFailures(temporaryFolder(), "--excuse");
  const list = new RunList(new Progress(), new KnownCauses(failures, temporaryFolder()), 1);
  const listed = async (run: RunResult) => ({ summary: explainedSummaryOf(run), directory: temporaryFolder() });
  const world: World<Plan> = { repeatsExactly: true, shrinkJobs: 1, sizeOf: () => 1, shrink: async (it) => it.listed };
  const finished = { run: afterPowerLoss, keep: listed, discard: async (run: RunResult) => summaryOf(run) };
  await printedBy(() => list.add(finished, { world, extent: 1, run: async () => undefined }).then(() => 0));
  const names = failures.names();
  list.storeShrunk(afterKill);
  expect([names.join(), failures.names()]).toEqual([expect.stringContaining("power-loss"), names]);
});

test("only the first three runs of a cause keep their directory", async () => {
  const { kept } = await search([1, 2, 3, 4, 5].map((seed) => ({ ...other, seed })));
  expect(kept).toEqual([1, 2, 3]);
});

test("each signature of a folder's entry keeps a directory, because no seed repeats its run", async () => {
  const runs = [..."aaaabb"].map((message, seed): RunResult => {
    const trigger = "after a kill" as const;
    const violation = { rule: "command-failed", text: "", identity: `${message}, ${trigger}`, trigger, place: "fsck" };
    const checks = [resultOf("commands", [{ ...violation, calls: [], watches: [] }], 1, "")];
    return { ...other, seed, checks, varied: true, tested: { program: "./t", commands: "1", flags: [] } };
  });
  const { kept, stdout } = await search(runs);
  expect(stdout).toContain("2 signatures");
  expect(kept).toEqual([0, 1, 2, 4]);
});

test("a violated trial fails a campaign whose other runs hold, and its JSON appears only then", async () => {
  const scenariosOf = async (runs: readonly RunResult[]) => {
    const { code, stdout } = await search(runs, { json: true });
    return [code, stdout.match(/(?<="scenario":")[\w-]+/g)];
  };
  const broken = { ...other, scenario: "store-trial" };
  expect(await scenariosOf([broken, passed])).toEqual([1, ["outage", "store-trial"]]);
  expect(await scenariosOf([broken, other])).toEqual([1, ["outage"]]);
});

test("a violated trial counts also if Ctrl-C precedes the campaign", async () => {
  const keep = async (run: RunResult) => ({ summary: explainedSummaryOf(run), directory: undefined });
  const warned = { run: trial, found: undefined, warning: "", keep, discard: async (run: RunResult) => summaryOf(run) };
  const { code, stdout } = await search([], (stage) => ({
    stages: [...trialStages(warned, stage.world), stage],
    signal: AbortSignal.abort(),
  }));
  expect([code, stdout]).toEqual([1, expect.stringMatching(/^violated 1 run/m)]);
});

test.for([
  ["a search", undefined, /^violated 1 run, 1 failed, in 47\.0 s: /m],
  ["a single run", 1, /^violated outage seed 2 .* calls, 47\.0 s/m],
] as const)("the last line of %s has the time of the build, the runs and the shrinking", async ([, extent, line]) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const shrink: World["shrink"] = async ({ listed }) => {
    vi.advanceTimersByTime(40_000);
    return listed;
  };
  vi.advanceTimersByTime(4_000);
  const { stdout } = await search(
    [afterKill],
    (stage) => ({
      stages: [{ ...stage, extent: extent ?? stage.extent, world: { ...stage.world, repeatsExactly: true, shrink } }],
    }),
    () => vi.advanceTimersByTime(3_000),
  );
  expect(stdout).toMatch(line);
});

test("a stage shows its progress every 30 s, and never promises 0 s", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { stderr } = await search([passed], {}, () => vi.advanceTimersByTime(125_000));
  expect(stderr.match(/^1 run, 0 failed, .*/gm)?.map((line) => line.replace(/[\d.]+ (?:m \d+ )?s/, "T"))).toEqual([
    ...Array(3).fill("1 run, 0 failed, about T left"),
    "1 run, 0 failed, after T",
  ]);
});

test("the progress counts an undecided run as the verdict does", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const checks = [...passed.checks, unknownResult("procedure", 0, "a command has failed")];
  const { stdout, stderr } = await search([{ ...passed, verdict: "unknown", checks }], {}, () =>
    vi.advanceTimersByTime(31_000),
  );
  expect(stderr).toContain("1 run, 0 failed, 1 undecided, ");
  expect(stdout).toContain("1 run, 1 undecided, ");
});

test("the progress of a later stage counts an earlier run in both figures", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const wait = async (): Promise<void> => void vi.advanceTimersByTime(31_000);
  const { stderr } = await search([other], (first) => ({ stages: [first, { ...first, extent: 1, run: wait }] }));
  expect(stderr).toMatch(/^1 of 2 runs, 1 failed, /m);
});

test("a slow trial names the usual reasons after 15 s, and shows its time every 30 s", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { plan = expect.unreachable() } = passed;
  const run = async () => void vi.advanceTimersByTime(31_000);
  const { stderr } = await printedBy(async () => {
    await runTrial(
      { plans: [plan, plan], judge: () => undefined, measuredIn: () => undefined },
      { title: "kv", run, Undecided: Error },
    );
    return 0;
  });
  expect(stderr).toMatch(
    /^trying kv\nthe baseline run of up to \d+ calls has taken 15 s so far; .*\nstill trying kv, after [\d.]+ s\n$/,
  );
  expect(vi.getTimerCount()).toBe(0);
});

test("a campaign without a run names its time too", async () => {
  expect((await search([])).stdout).toMatch(/^unknown {2}0 runs, in .*s$/m);
});

test("the reason of an undecided run keeps its further lines", async () => {
  const check = unknownResult("run-complete", 0, "write: refused\nn1 is not ready after 5000 ms");
  const { stdout } = await search([{ ...passed, verdict: "unknown", checks: [check] }]);
  expect(stdout).toContain("run-complete: write: refused\n         n1 is not ready after 5000 ms");
});

test("each entry of one run has its own steps, with the faults", async () => {
  const broken = { rule: "always", identity: "terms grow", text: "terms grow", calls: [], watches: [] };
  const { stdout } = await search([
    { ...afterKill, checks: [...afterKill.checks, resultOf("assertions", [broken], 1, "")] },
  ]);
  const entries = stdout.split(/^failure /m).slice(1);
  expect(entries.length).toBe(stdout.match(/^report .*report\.html/gm)?.length);
  expect(entries.find((it) => /violates assertions \(/.test(it))).toMatch(/fault +n1 /);
});

test.each([true, false])("an entry names the failure for which its run was shrunk, if that is %s", async (shrinks) => {
  const broken = { rule: "always", identity: "terms grow", text: "terms grow", calls: [], watches: [] };
  const run = { ...afterKill, checks: [...afterKill.checks, resultOf("assertions", [broken], 1, "")] };
  const { stdout } = await search([run], (stage) => {
    stage.world.shrink = async ({ listed }) => {
      const shrinking = { parts: 1, partsBefore: 2, runs: 1 };
      return shrinks ? { ...listed, summary: { ...listed.summary, shrinking } } : listed;
    };
    return {};
  });
  const [, first] = /^failure +(.*)/m.exec(stdout) ?? [];
  const line = `not shrunk: its run was shrunk for the failure "${first}", which may be the same bug`;
  expect([...new Set(stdout.match(/not shrunk: .*/g))]).toEqual(shrinks ? [line] : []);
});

test("a run is shrunk for its entry, and not for the side effect that it has shown first", async () => {
  const list = new RunList(new Progress(), undefined, 1);
  const keep = async (run: RunResult) => ({ summary: explainedSummaryOf(run), directory: "run" });
  const world: World<Plan> = { repeatsExactly: true, shrinkJobs: 1, sizeOf: () => 1, shrink: async (it) => it.listed };
  const broken = { rule: "always", identity: "terms grow", text: "terms grow", calls: [], watches: [] };
  const run = { ...other, checks: [...other.checks, resultOf("assertions", [broken], 1, "")] };
  const finished = { run, keep, discard: async (it: RunResult) => summaryOf(it) };
  await printedBy(() => list.add(finished, { world, extent: 1, run: async () => undefined }).then(() => 0));
  expect(list.at(0).summary.causes?.[0]?.check).toBe("progress");
  expect(list.examples.map((it) => it.run.causes?.[0]?.check)).toEqual(["assertions"]);
});

/** After these runs, the time limit cuts off one that has taken this long. Returns also the merge of the shard. */
async function cutSearch(runs: readonly RunResult[], ranMs: number) {
  const limit = new TimeLimit(new AbortController().signal).start({ searchS: 100 });
  const folder = temporaryFolder();
  const shard = { index: 1, count: 1, config: "", blob: join(folder, "shard-1-of-1.json") };
  const result = await search(
    runs.map((it) => ({ ...it, wallMs: 30_000 })),
    (stage) => {
      const run = async (sink: RunSink<Plan>): Promise<void> => {
        await stage.run(sink);
        limit.cutRuns.push({ name: "outage seed 9", ranMs, repeat: "faultline replay nine" });
        limit.reach();
      };
      return { stages: [{ ...stage, run }], signal: limit.signal, shard, json: true };
    },
  );
  const merged = await printedBy(() => runMerge([folder, "--out", folder]));
  return { ...result, merged, junit: readFileSync(join(folder, "junit.xml"), "utf8") };
}

test.each([
  ["a usual run after one that holds", [passed], 40_000, "holds", 0],
  ["a run that may never end", [passed], 150_000, "unknown", 3],
  ["the first run", [], 40_000, "unknown", 3],
  ["a run after a violation", [afterKill], 150_000, "violated", 1],
])("the time limit cuts off %s, and each result names it", async (_what, runs, ranMs, verdict, exitCode) => {
  const { code, stdout, stderr, overview, merged, junit, shrunk } = await cutSearch(runs, ranMs);
  expect([code, merged.code, shrunk]).toEqual([exitCode, exitCode, []]);
  expect(JSON.parse(stdout).command).toMatchObject({ verdict, runs: runs.length });
  for (const text of [stdout, stderr, overview, merged.stdout, junit])
    expect(text).toMatch(/cut off outage seed 9.*run: faultline replay nine/);
  expect(stderr.includes("cut off the shrinking of outage seed 2")).toBe(verdict === "violated");
});

test.each([
  [undefined, 80_000],
  [50, 130_000],
])("with --shrink-s %s, the failures share the %i ms between the search and the limit", async (shrinkS, leftMs) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { signal } = new TimeLimit(new AbortController().signal).start({ searchS: 100, shrinkS });
  const budgetsMs: number[] = [];
  const shrink: World<Plan>["shrink"] = async ({ listed }, { ms }) => {
    budgetsMs.push(ms);
    vi.advanceTimersByTime(ms);
    return listed;
  };
  const runs = [afterKill, other].map((it) => ({ ...it, wallMs: 0 }));
  const limited = (stage: Stage<Plan>) => ({ signal, stages: [{ ...stage, world: { ...stage.world, shrink } }] });
  const { stdout } = await search(runs, limited, () => vi.advanceTimersByTime(50_000));
  expect([budgetsMs, signal.aborted]).toEqual([[leftMs / 2, leftMs / 2], true]);
  expect(stdout.match(/^untested the time limit cut off the shrinking/gm)).toHaveLength(2);
});

test("the time limit stops a computation that lets no timer fire", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const limit = new TimeLimit(new AbortController().signal).start({ searchS: 1 });
  vi.advanceTimersByTime(limit.leftMs - 1);
  const endless = (): void => {
    for (;;);
  };
  expect([limit.signal.aborted, unlessTimeIsUp(endless, limit.signal), limit.signal.aborted]).toEqual([
    false,
    undefined,
    true,
  ]);
});
