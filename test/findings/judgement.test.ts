/*
 * The verdict of a command, and its way to the exit code, the page, JUnit and the summary for CI.
 */
import { expect, test } from "vitest";
import { type CampaignRuns, judgeCampaign } from "../../reports/explain/campaign/campaign.ts";
import { markdownOf } from "../../reports/explain/campaign/ci-texts.ts";
import { exitCodeOfJudgement } from "../../reports/explain/verdict.ts";
import { junitOfCampaign } from "../../reports/page/junit.ts";
import { overviewOf } from "../../reports/page/overview.ts";
import { checkFlags } from "../../scenarios/check/flags.ts";
import type { VerdictWord } from "../../scenarios/check/verdict.ts";
import { skippedOf } from "../../scenarios/history/figures.ts";
import type { RunSummary } from "../../scenarios/run.ts";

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
const calm = runOf("unknown", "situations");
const known = { ...violated, causes: [{ cause: "a", check: "linearizable", position: 0, known: "a" }] };
const knownAndNew = { ...violated, causes: [...known.causes, { cause: "b", check: "linearizable", position: 0 }] };
const knownWithoutFlag = { ...known, checks: [...known.checks, ...checkFlags([dropped])] };
const search = { isSearch: true };
const gap = { missingShards: { numbers: [2], count: 2 } };

const campaignOf = (runs: readonly RunSummary[], more: Omit<CampaignRuns, "runs"> = {}) =>
  judgeCampaign({ ...more, runs: runs.map((summary) => ({ summary: { ...summary }, directory: undefined })) });

test.each<[string, RunSummary[], Omit<CampaignRuns, "runs">, VerdictWord, number]>([
  ["runs that hold", [holds, holds], {}, "holds", 0],
  ["no run", [], {}, "unknown", 1],
  ["an early end", [holds], { planned: 2 }, "unknown", 1],
  ["an undecided run", [holds, holds, undecided], {}, "unknown", 1],
  ["a requested run that tested too little", [holds, holds, calm], {}, "unknown", 1],
  ["a busy machine", [holds, busy], {}, "unknown", 3],
  ["a violation on a busy machine", [busy, violated], {}, "violated", 1],
  ["a program without any fault", [holds], { faultsMade: 0 }, "unknown", 1],
  ["a program with a fault", [holds], { faultsMade: 1 }, "holds", 0],
  ["a violation and a missing shard", [violated], gap, "violated", 1],
  ["a search in which few runs tested too little", [holds, holds, calm], search, "holds", 0],
  ["a search in which half of the runs did", [holds, calm], search, "unknown", 3],
  ["a search with one undecided check", [holds, holds, holds, undecided], search, "unknown", 3],
  ["a search that repeated a busy run", [{ ...busy, wasRepeated: true }, holds], search, "holds", 0],
  ["a search whose repeat was busy too", [{ ...busy, wasRepeated: true }, busy], search, "unknown", 3],
  ["a search with known causes only", [known, known], search, "holds", 0],
  ["a search with known causes and a dropped flag", [knownWithoutFlag], search, "unknown", 3],
  ["a search with a known and a new cause in one run", [knownAndNew], search, "violated", 1],
])("%s: exit code, page and JUnit agree", (_what, runs, more, verdict, code) => {
  const campaign = campaignOf(runs, more);
  expect([campaign.judgement.verdict, exitCodeOfJudgement(campaign.judgement)]).toEqual([verdict, code]);
  expect(overviewOf(campaign)).toContain(`</h1><span class="badge ${verdict}">`);
  expect(/<(?:failure|error) /.test(junitOfCampaign(campaign))).toBe(code !== 0);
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
  expect(skippedOf([renamed])).toEqual([{ text: "flag: etcd 3.7.5 gets --new instead of --old", count: 1 }]);
});

test("an interruption hides no violation", () => {
  const codes = [holds, undecided, violated].map((run) => exitCodeOfJudgement(campaignOf([run]).judgement, true));
  expect(codes).toEqual([130, 130, 1]);
});

test("reports list excused runs and skipped faults with their reasons", () => {
  const skipped = [{ text: "powerLoss: no FUSE", count: 2 }];
  const campaign = campaignOf([{ ...holds, skipped }, known, calm], search);
  const junit = junitOfCampaign(campaign);
  for (const text of ["known cause: a", "the run tested too little"]) {
    expect(junit).toContain(`<skipped message="${text}`);
    expect(markdownOf(campaign).replaceAll("\\", "")).toContain(`**Excused:** ${text}`);
  }
  expect(markdownOf(campaign)).toContain("1 of 3 runs hold, 1 with known causes, 1 unknown");
  for (const report of [junit, overviewOf(campaign)]) expect(report).toContain("powerLoss: no FUSE (2 times)");
});
