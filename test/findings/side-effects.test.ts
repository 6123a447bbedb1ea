/*
 * Failures that often occur together with another, and what the end of a campaign prints about them.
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
  return {
    summary: { ...template, seed, verdict, checks, causes, faultCounts: { crash: 1 } },
    directory: `run-${seed}`,
  };
}

const times = (count: number, ...causes: RunCause[]): RunCause[][] => Array(count).fill(causes);

test.each<[string, RunCause[][], number, string[]]>([
  ["a stall joins a rare loss", [[stall, loss], [loss]], 8, ["loss"]],
  ["a stall joins a crash with the same runs", [[stall, crash]], 4, ["crash"]],
  ["a frequent loss can meet a stall by chance", [[stall, loss], [loss]], 4, ["loss", "stall"]],
  ["two shared runs are better evidence than one", times(2, stall, loss), 4, ["loss"]],
  ["a stall joins a loss in a quarter of its runs", [[stall, loss], ...times(3, stall)], 99, ["loss"]],
  ["a stall that mostly occurs alone stays", [[stall, loss], ...times(4, stall)], 99, ["loss", "stall"]],
  [
    "independent failures stay apart in a long campaign",
    [...times(100, stall, loss), ...times(100, stall), ...times(100, loss)],
    400,
    ["loss", "stall"],
  ],
  ["a disagreement joins a stall that fails every run", [[stall, disagreement], [stall]], 2, ["stall"]],
  ["a wrong read does not join a crash that fails every run", [[crash, read], [crash]], 2, ["crash", "read"]],
  [
    "a side effect takes no further one",
    [
      [loss, stall],
      [stall, read],
    ],
    99,
    ["loss", "read"],
  ],
  ["a halt with signs stays", [[{ ...stall, mechanism: "blocked in put" }, loss]], 99, ["loss", "stall"]],
  ["a crash and a loss stay", [[stall, crash, loss], [stall]], 99, ["crash", "loss"]],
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

test("an entry counts the runs that have only its side effect", () => {
  const runs = [[stall, loss], [stall]].map(runWith);
  expect(causesOf(runs, undefined, { runsTotal: 40 })).toMatchObject([{ key: "loss", runs: { length: 2 } }]);
});

test("a wrong read that occurs alone and without any fault keeps its entry", () => {
  const alone = runWith([read], 1);
  const runs = [runWith([loss, read], 0), { ...alone, summary: { ...alone.summary, faultCounts: {} } }];
  expect(causesOf(runs, undefined, { runsTotal: 40 }).map(({ key }) => key)).toEqual(["read", "loss"]);
});

test("a disagreement joins the loss behind the wrong read of another run", () => {
  const chain = [loss, { ...read, follows: "loss" }, { ...disagreement, follows: "read" }];
  expect(causesOf([chain, [disagreement]].map(runWith), undefined, { runsTotal: 40 })).toHaveLength(1);
});

test("the end of a campaign names each signature of an entry whose run explains another entry", () => {
  const runs = [[crash, loss, { ...read, cause: "a further harm", follows: "loss" }]].map(runWith);
  expect(linesOfEnding(judgeCampaign({ runs }), { notes: [] })).toContain("  with     a further harm");
});
