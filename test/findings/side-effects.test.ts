/*
 * Failures that occur only together with another, and what the end of a campaign prints about them.
 */
import { expect, test } from "vitest";
import { linesOfEnding } from "../../reports/campaign/ending.ts";
import { causesOfCampaign, judgeCampaign } from "../../reports/explain/campaign/campaign.ts";
import { causesOf, type ListedRun } from "../../reports/explain/campaign/causes.ts";
import { explainedSummaryOf } from "../../reports/files/run-directory.ts";
import { resultOf } from "../../scenarios/check/verdict.ts";
import { traitsOfText } from "../../scenarios/findings/traits.ts";
import type { RunCause } from "../../scenarios/run.ts";
import { syntheticRun } from "../reports/synthetic.ts";

const causeOf = (cause: string, check: string, family?: "data" | "halt"): RunCause => ({
  cause,
  check,
  position: 0,
  traits: { ...traitsOfText(cause), ...(family && { family }) },
});
const loss = causeOf("loss", "durable", "data");
const read = causeOf("read", "linearizable", "data");
const stall = causeOf("stall", "majority", "halt");
const crash = causeOf("crash", "members-stay-up");
const disagreement = causeOf("disagreement", "conditions", "halt");
const template = explainedSummaryOf(syntheticRun({ operations: 20 }));

function runWith(causes: readonly RunCause[], seed: number): ListedRun {
  const checks = causes.map(({ check }) => resultOf(check, [{ rule: check, text: "", calls: [], watches: [] }], 1, ""));
  const verdict = causes.length === 0 ? "holds" : "violated";
  return { summary: { ...template, seed, verdict, checks, causes }, directory: `run-${seed}` };
}

test.each<[string, RunCause[][], number, string[]]>([
  ["a stall joins a rare loss", [[stall, loss], [loss]], 8, ["loss"]],
  ["a stall joins a crash with the same runs", [[stall, crash]], 4, ["crash"]],
  ["a frequent loss can meet a stall by chance", [[stall, loss], [loss]], 7, ["loss", "stall"]],
  ["two shared runs are better evidence than one", Array(2).fill([stall, loss]), 4, ["loss"]],
  ["a stall that also occurs alone stays", [[stall, loss], [loss], [stall]], 99, ["loss", "stall"]],
  ["a halt with signs stays", [[{ ...stall, mechanism: "blocked in put" }, loss]], 99, ["loss", "stall"]],
  ["a crash and a loss stay", [[stall, crash, loss], [stall]], 99, ["crash", "loss", "stall"]],
  ["an accepted loss takes no new stall", [[stall, { ...loss, known: "a" }]], 99, ["loss", "stall"]],
  ["an accepted stall stays", [[loss, { ...stall, known: "a" }]], 99, ["loss", "stall"]],
])("%s", (_rule, failed, total, keys) => {
  const runs = Array.from({ length: total }, (_, seed) => runWith(failed[seed] ?? [], seed));
  expect(
    causesOfCampaign(judgeCampaign({ runs }))
      .map(({ key }) => key)
      .sort(),
  ).toEqual(keys);
});

test("a side effect keeps its signature and its seed, and counts as no further run", () => {
  const runs = [[loss], [stall, loss]].map(runWith);
  expect(causesOf(runs, undefined, { runsTotal: 40 })).toMatchObject([
    { signatures: 2, runs: { length: 2 }, harms: [`stall (${template.scenario} 1)`] },
  ]);
  expect(causesOf(runs, undefined, { runsTotal: 40, isSeparate: true })).toHaveLength(2);
});

test("a disagreement joins the loss behind the wrong read of another run", () => {
  const chain = [loss, { ...read, follows: "loss" }, { ...disagreement, follows: "read" }];
  expect(causesOf([chain, [disagreement]].map(runWith))).toHaveLength(1);
});

test("the end of a campaign names each signature of an entry whose run explains another entry", () => {
  const runs = [[crash, loss, { ...read, cause: "a further harm", follows: "loss" }]].map(runWith);
  expect(linesOfEnding(judgeCampaign({ runs }), { notes: [] })).toContain("  with     a further harm");
});
