/*
 * The account of what was tried: what a run counts, what a command concludes from it, and how each output shows it.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { cutOff } from "../../../reports/campaign/cut-off.ts";
import { newSeeds, withSearchLimit } from "../../../reports/campaign/longer-search.ts";
import { runCheck } from "../../../reports/cli/check-command.ts";
import { runMerge } from "../../../reports/cli/merge-command.ts";
import { linesOfAccount } from "../../../reports/explain/account-text.ts";
import { RunCounter } from "../../../reports/explain/campaign/totals.ts";
import { shown } from "../../../reports/explain/screen.ts";
import { linesOfGaps } from "../../../reports/explain/untested-text.ts";
import type { FaultEvent, HistoryEvent, Operation } from "../../../scenarios/history/history.ts";
import { kindsOfFault } from "../../../scenarios/plan/faults/counted-faults.ts";
import { faultNames } from "../../../scenarios/plan/faults/faults.ts";
import { kindTable } from "../../../scenarios/plan/faults/kinds.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import { scenario } from "../../../scenarios/search/authoring/define-scenario.ts";
import { programFaultMeanings } from "../../../scenarios/targets/client/faults.ts";
import type { StoreFacts } from "../../../scenarios/targets/store/facts.ts";
import { possibilitiesOfStore } from "../../../scenarios/targets/store/search/repertoire.ts";
import { type Account, accountOfRun } from "../../../scenarios/verdict/account.ts";
import { judge } from "../../../scenarios/verdict/command-verdict.ts";
import { tallyOfHistory } from "../../../scenarios/verdict/run-tally.ts";
import { emptyTally } from "../../../scenarios/verdict/tally.ts";
import { untestedIn } from "../../../scenarios/verdict/untested.ts";
import { planOf, runPlan } from "../../../sim/scopes/cluster/runner.ts";
import { profileWith } from "../../../sim/world/profile.ts";
import { printedBy } from "../../kit/printed.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

const faults = [
  ...[at(500).kill("n1"), at(600).kill("n1"), at(650).pause("n1"), at(1_700).restart("n1")],
  ...[at(1_800).powerLoss("n2"), at(1_900).restart("n2")],
  { atMs: 2_000, fault: { fault: "clockJump", target: "n3", byMs: 100 } },
  { atMs: 2_100, fault: { fault: "slowDisk", target: "n3", byMs: 0 } },
] as const;
const run = runPlan(planOf(scenario({ name: "outages", faults, durationMs: 2_500 }), 1));

const event = (fault: string, more: Partial<FaultEvent> = {}): FaultEvent => ({
  ...{ type: "fault", atMs: 10, fault, members: ["n1"], result: "done", detail: "" },
  ...more,
});
const accountOfHistory = (history: readonly HistoryEvent[]) => accountOfRun({ history, untested: untestedIn(history) });

test("each kind belongs to a row of the table", () => {
  const ofPrograms = Object.keys(programFaultMeanings).filter((name) => name in kindTable);
  expect(new Set([...faultNames.flatMap(kindsOfFault), ...ofPrograms, "peerPartition", "longOutage"])).toEqual(
    new Set(Object.keys(kindTable)),
  );
});

test("a run counts its effective faults by their values, and names the kinds that it lacks", () => {
  const { account, untested } = accountOfRun(run);
  expect(account.faults).toEqual({ kill: 1, powerLoss: 1, clockAhead: 1 });
  expect(account.longestOutageMs).toBe(1_200);
  expect(account.never).toEqual(expect.arrayContaining(["clockBack", "pause", "slowDisk"]));
  for (const kind of ["kill", "clockAhead", "stall"]) expect(account.never).not.toContain(kind);
  expect(account.skipped).toHaveLength(2);
  expect(untested.filter(({ kind }) => kind === "fault").map(({ name }) => name)).toEqual(["pause"]);
});

test("a withdrawn fault does not count, and a power loss without data is a kill", () => {
  const { account } = accountOfHistory([
    event("isolate"),
    event("kill", { atMs: 20, powerLoss: true }),
    { type: "life", atMs: 70, member: "n1", event: "started", detail: "" },
    event("isolate", { atMs: 900, result: "skipped", withdraws: { fault: "isolate", atMs: 10 } }),
    event("powerLoss", { atMs: 900, result: "skipped" }),
  ]);
  expect([account.faults, account.longestOutageMs]).toEqual([{ kill: 1 }, 50]);
});

test("triggers that waited in vain are one gap, and none if another has fired", () => {
  const waited = ["a sync", "a vote"].map((detail) => event("interrupt", { result: "skipped", detail }));
  expect(accountOfHistory(waited).untested).toHaveLength(1);
  expect(accountOfHistory([...waited, event("interrupt")]).untested).toEqual([]);
});

test("the calls of lists and models and the operations count under the user's names", () => {
  const call = (id: number, operation: Operation): HistoryEvent => ({
    type: "call",
    id,
    client: id,
    atMs: 1,
    member: "n1",
    operation,
  });
  const operations = [
    event("operation"),
    ...["compact has failed: busy", "it is down or paused"].map((detail) =>
      event("operation", { result: "skipped", detail }),
    ),
  ];
  const { calls } = tallyOfHistory(
    [
      call(1, { op: "append", list: "l", item: "1" }),
      { type: "return", id: 1, client: 1, atMs: 2, outcome: "failed", error: "full" },
      call(2, { op: "invoke", name: "pop", key: "k", input: null, writes: true }),
      call(3, { op: "checkModel", key: "k", calls: [] }),
      ...operations,
    ],
    new Map(operations.map((it) => [it, { fault: "operation", target: "n1", name: "compact" }])),
  );
  expect(calls).toEqual({
    append: { ok: 0, failed: 1, unknown: 0 },
    pop: { ok: 0, failed: 0, unknown: 1 },
    "operation compact": { ok: 1, failed: 1, unknown: 0 },
  });
});

test("a store can get neither the faults that it excludes, nor links or operations that it lacks", () => {
  const store: StoreFacts = {
    nodes: 1,
    ports: ["client"],
    promises: [],
    has: ["read", "write"],
    except: { powerLoss: "a cache" },
  };
  const profile = profileWith("operations", "diskDamage");
  const sole = possibilitiesOfStore(store, profile).faults;
  const cluster = possibilitiesOfStore({ ...store, nodes: 3, except: {}, operations: ["compact"] }, profile);
  expect(sole).toEqual(expect.arrayContaining(["kill", "clockBack", "longOutage"]));
  expect(cluster.faults.filter((kind) => !sole.includes(kind))).toEqual(
    expect.arrayContaining(["powerLoss", "partition", "operation"]),
  );
  expect(cluster.calls).toEqual(["operation compact"]);
});

test.each([
  [12_000, ["longOutage"]],
  [70_000, []],
])("after an outage of %i ms, the line never has %j", (longestOutageMs, never) => {
  const tally = { ...emptyTally, longestOutageMs, possible: { faults: ["longOutage"] } };
  expect(accountOfRun({ tally }).account.never).toEqual(never);
});

test("a search is short below 150 runs in all its shards, and a folder's until its last point", () => {
  const search = { runs: [{ ...run, excused: { "disk error": 2 } }], isSearch: true, longerSearch: "faultline sim" };
  expect(judge({ ...search, shardCount: 149 }).account.short).toMatchObject({ unit: "runs", done: 149 });
  expect(judge({ ...search, shardCount: 150 }).account.short).toBeUndefined();
  expect(judge({ ...search, neededRuns: 1 }).account.short).toBeUndefined();
  expect(judge({ runs: [run] }).account.short).toBeUndefined();
  expect(judge({ ...search, points: [{ name: "kill", runs: 9, total: 9 }] }).account.short).toBeUndefined();
  const ofServices = { ...search, neededRuns: 150, points: [{ name: "kill", runs: 9, total: 9 }] };
  expect(judge(ofServices).account.short).toMatchObject({ unit: "runs", done: 1 });
  const small = { scenario: "raft", runs: 500, tally: emptyTally };
  expect(linesOfAccount(judge({ ...search, unlisted: [small], shardCount: 2 }).account, "holds").at(-1)).toContain(
    "1 counted run in each of 2 shards",
  );
  const { account, untested } = judge({ ...search, points: [{ name: "kill", runs: 2, total: 9 }] });
  expect(shown(linesOfAccount(account, "holds"))).toEqual([
    "tried    kill at 2 of 9 points; 2 errors excused (see --verbose)",
    "untested the search has tried only 2 of 9 points; run: faultline sim",
  ]);
  expect(shown(linesOfAccount(account, "holds"), true)).toContain(
    "excused  2 errors: disk error (2); these do not count as failures",
  );
  const fullTextOf = (faults: Account["faults"]) =>
    shown(linesOfAccount({ ...account, faults }, "violated"), true).join("\n");
  expect(fullTextOf({ kill: 1 })).toMatch(/2 of 9 with kill; points with the same outcome can share one run$/m);
  expect(fullTextOf({ kill: 2 })).toMatch(/2 of 9 with kill$/m);
  expect(shown(linesOfGaps({ verdict: "holds", account, untested }), true)).toContain(
    "untested 7 points with kill: the search ended earlier",
  );
  expect(
    shown(linesOfAccount({ ...account, commands: { sh: { ok: 0, failed: 7, unknown: 0 } } }, "holds"), true),
  ).toContain("         sh 0 passed, 7 failed (under faults; successful runs without faults are not counted)");
});

test("the points of the test and of the recoveries have one line each", () => {
  const points = ["kill", "powerLoss", "fullDisk"].flatMap((name, at) => [
    { name, runs: at < 2 ? 9 : 0, total: 9 },
    { name: `${name} in the recovery`, runs: 2, total: 50 },
  ]);
  const lines = shown(linesOfAccount(judge({ runs: [run], points }).account, "holds"));
  expect(lines.filter((line) => line.startsWith("tried"))).toEqual([
    "tried    in the test: kill, powerLoss at each possible point (18); fullDisk at 0 of 9 points",
    "tried    in the recoveries: kill, powerLoss, fullDisk at 6 of 150 points",
  ]);
});

test("only a search names the faults that never occurred, each once and as a user writes it", () => {
  const possible = { faults: ["lostDisk", "fullDisk", "operation"], calls: ["operation compact"] };
  const judgement = judge({ runs: [{ ...run, untested: [], tally: { ...emptyTally, runs: 1, possible } }] });
  expect(shown(linesOfGaps(judgement, { isSearch: true }))).toEqual([
    "untested faults fullDisk, lostDisk, operation compact (see --verbose)",
  ]);
  expect(linesOfGaps(judgement)).toEqual([]);
});

test("routine gaps share one line, and a survived error of a disk is a detail", () => {
  const routine = { kind: "check", reason: "why", isRoutine: true } as const;
  const untested = [
    ...["exits", "log files"].map((name) => ({ ...routine, name, isLasting: true }) as const),
    { ...routine, name: "panic: OSError" },
  ];
  const lines = linesOfGaps({ ...judge({ runs: [run] }), untested }, { isSearch: true, wantsEachFault: false });
  expect(shown(lines)).toEqual(["untested checks exits, log files (see --verbose)"]);
  expect(shown(lines, true).filter((line) => line.endsWith(": why"))).toHaveLength(3);
});

test("of much work that was cut off, the terminal shows a few entries, and counts the others", () => {
  const untested = [1, 2, 3, 4, 5].map((seed) => cutOff(`the shrinking of seed ${seed}`, "finish it"));
  const judgement = judge({ runs: [{ ...run, untested }] });
  const lines = linesOfGaps(judgement);
  const limits = (isVerbose: boolean) => shown(lines, isVerbose).filter((line) => line.startsWith("untested"));
  expect(limits(false)).toEqual([
    "untested the time limit cut off the shrinking of seed 1; finish it",
    "untested the time limit cut off the shrinking of seed 2; finish it",
    "untested the time limit cut off the shrinking of seed 3; finish it",
    "untested 2 more, which --verbose lists",
  ]);
  expect(limits(true).filter((line) => line.includes("cut off"))).toHaveLength(untested.length);
  expect(shown(linesOfGaps({ ...judgement, verdict: "violated" }))).toEqual([
    "untested the time limit cut off the shrinking of seed 1; finish it",
    "untested 4 more, which --verbose lists",
  ]);
});

test("the command for a longer search keeps all but the limits", () => {
  const argv = "--search-s=5 --target ./kv.ts --shard 1/2 --out r/1 --no-keep-going --search-runs 3 --seed 7".split(
    " ",
  );
  expect(withSearchLimit(argv, ["--search-runs", "150"])?.join(" ")).toBe(
    "--search-runs 150 --target ./kv.ts --seed 7",
  );
});

test.each([
  ["--search-runs 3", newSeeds(1), "--seed 1000001"],
  ["--search-runs 3 --seed=7 --shard 2/2", newSeeds(7), "--seed 1000007"],
  ["--seeds 5..9 --search-runs 3", newSeeds(100, { from: 5, to: 9 }), "--seed 1000100 --seeds 5"],
])("the longer search after %s has new seeds", (typed, seeds, advised) => {
  expect(withSearchLimit(`${typed} --target ./kv.ts`.split(" "), ["--search-runs", "150", ...seeds])?.join(" ")).toBe(
    `--search-runs 150 ${advised} --target ./kv.ts`,
  );
});

test("no result advises the search that has just run", () => {
  expect(withSearchLimit(["--target", "./kv.ts", "--search-runs=150"], ["--search-runs", "150"])).toBeUndefined();
  expect(withSearchLimit(["--exhaustive", "--target", "./test"], ["--exhaustive"])).toBeUndefined();
  expect(withSearchLimit(["--exhaustive", "--search-s", "5"], ["--exhaustive"])).toEqual(["--exhaustive"]);
});

test("a fault of a call that a folder never makes is no gap", () => {
  const possible = { faults: ["failedSync", "fullDisk", "pause"] };
  const points = [{ name: "fullDisk in the recovery", runs: 0, total: 4 }];
  const judgement = judge({ runs: [{ ...run, untested: [], tally: { ...emptyTally, runs: 1, possible } }], points });
  const lines = linesOfGaps(judgement, { isSearch: true });
  expect(shown(lines)).toEqual(["untested faults pause, fullDisk (see --verbose)"]);
  expect(shown(lines, true)).toContain("note     the test has no point for failedSync");
});

async function merged(second: object) {
  const folder = temporaryFolder();
  const counter = new RunCounter(0);
  counter.count(run);
  const first = { unlisted: counter.totals, longerSearch: "faultline sim --search-runs 150" };
  for (const [position, part] of [first, { ...first, ...second }].entries()) {
    const shard = { index: position + 1, count: 2 };
    const blob = { format: "faultline-shard", version: 4, shard, runs: [], isSearch: true, ...part };
    writeFileSync(join(folder, `shard-${shard.index}-of-2.json`), JSON.stringify(blob));
  }
  const merge = async (...flags: string[]) =>
    (await printedBy(() => runMerge([folder, "--out", folder, ...flags]))).stdout;
  return {
    text: await merge("--verbose"),
    json: JSON.parse(await merge("--json")),
    page: readFileSync(join(folder, "overview.html"), "utf8"),
  };
}

test("a merge adds up the accounts of its shards in each output", async () => {
  const { text, json, page } = await merged({});
  expect(text).toMatch(
    /^tried .* under 2 kill, 2 powerLoss, 2 clockAhead$[\s\S]*longest injected outage 1.20 s\n +4 skipped[\s\S]*^untested no run had .*clockBack/m,
  );
  expect(text).toMatch(/^untested .* 2 runs .*; run: faultline sim --search-runs 150$/m);
  expect(json.account).toMatchObject({ runs: 2, faults: { kill: 2 } });
  expect(page).toMatch(/Short search.*Faults by kind.*Never occurred.*clockBack.*Calls by kind/s);
});

test("a shard of an earlier release leaves open which kinds have never occurred", async () => {
  const { text, json, page } = await merged({ unlisted: [{ scenario: "outages", runs: 3, operations: 9, wallMs: 1 }] });
  expect(json).toMatchObject({ verdict: "holds", account: { runs: 1, uncountedRuns: 3, never: null } });
  expect(text).toContain("counted in 1 of 4 runs");
  expect(text + page).not.toMatch(/no run had|Never occurred/m);
});

async function checked(...lines: string[]): Promise<string> {
  const path = join(temporaryFolder(), "history.txt");
  writeFileSync(path, ["0 :invoke :write 1", "0 :ok :write 1", "0 :invoke :read nil", ...lines, ""].join("\n"));
  return (await printedBy(() => runCheck([path, "--verbose"]))).stdout;
}

test("check lists a kind of call that never succeeded as not tested", async () => {
  const text = await checked("0 :ok :read 1", "1 :invoke :cas [1 2]", "1 :info :cas [1 2]", "2 :invoke :cas [1 3]");
  expect(text).toContain(
    "tried    4 calls (2 answered)\n         0 refused, 2 with an unknown outcome\n         cas 0 ok, 2 unknown; read 1 ok; write 1 ok",
  );
  expect(text).toContain("untested call cas: it never succeeded in 2 calls");
});

test("check invents no times for a history without any", async () => {
  const text = await checked("0 :ok :read 7");
  expect(text).toMatch(/^ +3 >call +line 3, /m);
  expect(text).not.toMatch(/\d\.\d{3} s/);
});

test("check explains a read of nil only if Knossos would pass the history", async () => {
  expect(await checked("0 :ok :read nil")).toMatch(/violates.*Knossos lets nil match any value/);
  expect(await checked("0 :ok :read nil", "0 :invoke :read nil", "0 :ok :read 7")).not.toContain("Knossos");
});
