/*
 * The verdict of a command, and its way to the exit code, the page, JUnit and the summary for CI.
 */

import { expect, test } from "vitest";
import { type CampaignRuns, judgeCampaign } from "../../../reports/explain/campaign/campaign.ts";
import { markdownOf } from "../../../reports/explain/campaign/ci-texts.ts";
import { RunCounter } from "../../../reports/explain/campaign/totals.ts";
import { exitCodeOfJudgement } from "../../../reports/explain/verdict.ts";
import { junitOfCampaign } from "../../../reports/files/junit.ts";
import { overviewOf } from "../../../reports/page/overview.ts";
import { checkFlags } from "../../../scenarios/check/flags.ts";
import {
  type CheckResult,
  lackingResult,
  unorderedResult,
  type VerdictWord,
} from "../../../scenarios/check/verdict.ts";
import type { RunSummary } from "../../../scenarios/verdict/run-result.ts";
import { verdictOfRun } from "../../../scenarios/verdict/run-verdict.ts";
import { emptyTally } from "../../../scenarios/verdict/tally.ts";
import { doubtOf, skippedOf, untestedIn } from "../../../scenarios/verdict/untested.ts";

function runOf(verdict: VerdictWord, name = "linearizable", judged = 1): RunSummary {
  const checks = [{ name, verdict, detail: `${name} is ${verdict}`, violations: [], judged }];
  const origin = { scenario: "steady", seed: 1, world: "real", target: "etcd", tool: "" } as const;
  return { ...origin, checks, verdict, wallMs: 1, operations: 1 };
}

const dropped = { type: "flag", atMs: 0, given: "--old", program: "etcd 3.7.5" } as const;
const holds = runOf("holds");
const violated = runOf("violated");
const undecided = runOf("unknown");
const busy = { ...undecided, tooBusy: "this machine was too busy" };
const calm = { ...undecided, checks: [lackingResult("situations", "the leader did not change")] };
const unasked = { ...lackingResult("leases", "no lease was granted"), isRequired: true } as const;
const withoutLeases = { ...undecided, checks: [unasked] };
const ignoredKill = runOf("unknown", "faults", 0);
const simulated = (run: RunSummary): RunSummary => ({ ...run, world: "sim" });
const other = { ...holds, scenario: "other" };
const known = { ...violated, causes: [{ cause: "a", check: "linearizable", position: 0, known: "a" }] };
const knownAndNew = { ...violated, causes: [...known.causes, { cause: "b", check: "linearizable", position: 0 }] };
const knownWithoutFlag = { ...known, checks: [...known.checks, ...checkFlags([dropped])] };
const knownAndUndecided = { ...known, checks: [...known.checks, ...runOf("unknown", "watch").checks] };
const knownWithoutOrder = { ...known, checks: [...known.checks, unorderedResult("leases", 1, "leases")] };
const askedWithoutOrder = { ...unorderedResult("leases", 1, "leases"), isRequired: true } as const;
const knownWithoutAsked = { ...known, checks: [...known.checks, askedWithoutOrder] };
const knownAndCalm = { ...known, checks: [...known.checks, ...calm.checks] };
const skippedTest = { kind: "test", name: "TestLock", reason: "its file needs cgo", isRequired: true } as const;
const doubt = doubtOf("a read has failed", "no fault explains it; allow it");
const doubted = { ...holds, ...verdictOfRun({ checks: holds.checks, history: [], untested: [doubt] }) };
const knownAndDoubted = { ...known, ...verdictOfRun({ checks: known.checks, history: [], untested: [doubt] }) };
function missing(count: number, reason: string, faults = {}): RunSummary {
  const tally = { ...emptyTally, runs: 1, faults: { kill: 1, ...faults }, skipped: { [`isolate: ${reason}`]: count } };
  return { ...holds, tally, untested: [{ kind: "fault", name: "isolate", reason, count }] };
}
const [idle, leaderless] = ["it stopped no data", "no member knows a leader now"];
const named = { namedScenarios: { names: ["steady"] } };
const shrunk = { namedScenarios: { names: ["steady"], needEachFault: true } };
const search = { isSearch: true };
const gap = { missingShards: { numbers: [2], count: 2 } };

const campaignOf = (runs: readonly RunSummary[], more: Omit<CampaignRuns, "runs"> = {}) =>
  judgeCampaign({ ...more, runs: runs.map((summary) => ({ summary: { ...summary }, directory: undefined })) });

test.each<[string, RunSummary[], Omit<CampaignRuns, "runs">, VerdictWord, number]>([
  ["runs that hold", [holds, holds], {}, "holds", 0],
  [
    "a named scenario with a kind of fault that keeps missing",
    [missing(2, idle), missing(1, idle)],
    named,
    "unknown",
    1,
  ],
  ["the same runs without that name", [missing(2, idle), missing(1, idle)], {}, "holds", 0],
  ["a named scenario in which it hits once", [missing(3, idle), missing(1, idle, { partition: 1 })], named, "holds", 0],
  ["a named scenario in which it misses by chance", [missing(2, idle), missing(9, leaderless)], named, "holds", 0],
  ["a shrunk plan without one of its faults", [missing(1, leaderless)], shrunk, "unknown", 1],
  ["no run", [], {}, "unknown", 1],
  ["an early end", [holds], { planned: 2 }, "unknown", 1],
  ["an undecided run", [holds, holds, undecided], {}, "unknown", 1],
  ["a requested run that tested too little", [holds, holds, calm], {}, "unknown", 1],
  ["a busy machine", [holds, busy], {}, "unknown", 3],
  ["a violation on a busy machine", [busy, violated], {}, "violated", 1],
  ["a program without any fault", [holds], { faultsMade: 0 }, "unknown", 1],
  ["a program with a fault", [holds], { faultsMade: 1 }, "holds", 0],
  ["a violation and a missing shard", [violated], gap, "violated", 1],
  ["a search in which one run has the evidence", [other, calm, calm], search, "holds", 0],
  ["a search in which no run has it", [calm, withoutLeases], search, "unknown", 3],
  ["a search whose required check has evidence once", [holds, withoutLeases], search, "holds", 0],
  ["a search in which only another scenario has it", [other, withoutLeases], search, "unknown", 3],
  ["a search with a fault that was ignored", [holds, holds, ignoredKill], search, "unknown", 3],
  ["simulated seeds of which one has the evidence", [holds, withoutLeases].map(simulated), {}, "holds", 0],
  ["simulated seeds without it", [other, withoutLeases].map(simulated), {}, "unknown", 1],
  ["an interrupted search", [holds], { ...search, wasInterrupted: true }, "unknown", 130],
  ["an interrupted search with a violation", [violated], { ...search, wasInterrupted: true }, "violated", 1],
  ["a required test that was left out", [holds], { untested: [skippedTest] }, "unknown", 1],
  ["a known cause beside an undecided check", [holds, knownAndUndecided], {}, "unknown", 1],
  ["the same in a search", [holds, knownAndUndecided], search, "unknown", 3],
  ["a known cause that leaves no order for another check", [knownWithoutOrder], {}, "holds", 0],
  ["the same if that check is required", [other, knownWithoutAsked], search, "unknown", 3],
  ["the same if it is required, and had evidence once", [holds, knownWithoutAsked], search, "holds", 0],
  ["a known cause in a run that tested too little", [knownAndCalm], search, "unknown", 3],
  ["the same beside a run with evidence", [holds, knownAndCalm], search, "holds", 0],
  ["a search with one undecided check", [holds, holds, holds, undecided], search, "unknown", 3],
  ["a search that repeated a busy run", [{ ...busy, wasRepeated: true }, holds], search, "holds", 0],
  ["a search whose repeat was busy too", [{ ...busy, wasRepeated: true }, busy], search, "unknown", 3],
  ["a search with known causes only", [known, known], search, "holds", 0],
  ["a search with known causes and a dropped flag", [knownWithoutFlag], search, "unknown", 3],
  ["a search with a known and a new cause in one run", [knownAndNew], search, "violated", 1],
  ["a search with one doubt", [holds, holds, doubted], search, "unknown", 1],
  ["a doubt beside a known cause", [holds, knownAndDoubted], search, "unknown", 1],
  ["a doubt beside a violation", [doubted, violated], search, "violated", 1],
  ["a doubt of the command itself", [holds], { untested: [doubt] }, "unknown", 1],
  ["a doubt in the shard of an earlier release", [{ ...holds, untested: [doubt] }], search, "unknown", 1],
  ["a doubt in a busy run that was repeated", [{ ...doubted, wasRepeated: true }, holds], search, "holds", 0],
])("%s: exit code, page and JUnit agree", (_what, runs, more, verdict, code) => {
  const campaign = campaignOf(runs, more);
  expect([campaign.judgement.verdict, exitCodeOfJudgement(campaign.judgement)]).toEqual([verdict, code]);
  expect(overviewOf(campaign)).toContain(`</h1><span class="badge ${verdict}">`);
  expect(/<(?:failure|error) /.test(junitOfCampaign(campaign))).toBe(code !== 0);
});

test("an operation that has never succeeded in many calls is a doubt of the command", () => {
  const runWith = (ok: number, failed: number): RunSummary => ({
    ...holds,
    tally: { ...emptyTally, runs: 1, calls: { "operation snapshot": { ok, failed, unknown: 0 } } },
  });
  const verdictOf = (...runs: RunSummary[]) => campaignOf(runs, search).judgement.verdict;
  expect(verdictOf(runWith(0, 30))).toBe("holds");
  expect(verdictOf(runWith(0, 30), runWith(0, 30))).toBe("unknown");
  expect(verdictOf(runWith(0, 30), runWith(1, 30))).toBe("holds");
});

test("a missing shard is neither a pass nor a failure, also in a search", () => {
  for (const more of [gap, { ...gap, ...search }]) {
    expect(exitCodeOfJudgement(campaignOf([holds], more).judgement)).toBe(2);
  }
});

test("a dropped flag makes a run unknown, and a renamed one is only listed", () => {
  const renamed = { ...dropped, passed: "--new" };
  expect(checkFlags([dropped])).toMatchObject([
    { verdict: "unknown", detail: expect.stringContaining("without --old") },
  ]);
  expect(checkFlags([renamed])).toEqual([]);
  expect(skippedOf(untestedIn([renamed]))).toEqual([
    { text: "flag: etcd 3.7.5 gets --new instead of --old", count: 1 },
  ]);
});

test("an interruption hides no violation, and each report names it", () => {
  const campaigns = [holds, undecided, violated].map((run) => campaignOf([run], { wasInterrupted: true }));
  expect(campaigns.map(({ judgement }) => exitCodeOfJudgement(judgement))).toEqual([130, 130, 1]);
  for (const campaign of campaigns) {
    expect(overviewOf(campaign)).toMatch(/<title>[^<]*interrupted/);
    expect(junitOfCampaign(campaign)).toContain("the command was interrupted after 1 run");
    expect(campaign.judgement.untested).toMatchObject([{ kind: "interruption", isRequired: true }]);
  }
});

test("JUnit skips only the checks that a known cause names", () => {
  const durable = { ...runOf("violated", "durable").checks[0], name: "durable" } as CheckResult;
  const causes = [...known.causes, { cause: "b", check: "durable", position: 0 }];
  const junit = junitOfCampaign(
    campaignOf([{ ...known, checks: [...known.checks, durable], causes }, knownAndUndecided]),
  );
  expect(junit).toContain('<skipped message="known cause: a: linearizable is violated"');
  expect(junit).toContain('<failure message="durable is violated"');
  expect(junit).toContain('<error message="watch is unknown"');
});

test("a check is listed as not tested only if no run had evidence for it", () => {
  const untested = ["linearizable", "leases"].map((name) => ({ kind: "check", name, reason: "idle" }) as const);
  const idle = { ...runOf("holds", "linearizable", 0), untested };
  const namesOf = (more: Omit<CampaignRuns, "runs">, ...runs: RunSummary[]) =>
    campaignOf(runs, more).judgement.untested.map(({ name }) => name);
  expect(namesOf({}, idle, holds)).toEqual(["leases"]);
  const counter = new RunCounter(0);
  for (const run of [runOf("holds", "leases"), idle]) counter.count(run);
  expect(namesOf({ unlisted: counter.totals })).toEqual(["linearizable"]);
});

test("reports list excused runs and skipped faults with their reasons", () => {
  const untested = [{ kind: "fault", name: "powerLoss", reason: "no FUSE", count: 2 }] as const;
  const campaign = campaignOf([{ ...holds, untested }, known, calm], search);
  const junit = junitOfCampaign(campaign);
  for (const text of ["known cause: a", "the run tested too little"]) {
    expect(junit).toContain(`<skipped message="${text}`);
    expect(markdownOf(campaign).replaceAll("\\", "")).toContain(`**Excused:** ${text}`);
  }
  expect(markdownOf(campaign)).toContain("1 of 3 runs hold, 1 with known failures, 1 unknown");
  for (const report of [junit, overviewOf(campaign), markdownOf(campaign)])
    expect(report).toContain("powerLoss: no FUSE (2 times)");
});

test("missing shards are named as ranges", () => {
  const judged = campaignOf([holds], { missingShards: { numbers: [1, 3, 4, 5, 8, 9], count: 9 } });
  expect(JSON.stringify(judged)).toContain("shards 1, 3 to 5, 8 to 9 of 9 are missing");
});
