/*
 * Failures that often occur together with another, and what the end of a campaign prints about them.
 */
import { expect, test } from "vitest";
import { linesOfEnding } from "../../../reports/campaign/ending.ts";
import { causesOfCampaign, judgeCampaign } from "../../../reports/explain/campaign/campaign.ts";
import { causesOf, type ListedRun } from "../../../reports/explain/campaign/causes.ts";
import { githubAnnotationsOf, markdownOf } from "../../../reports/explain/campaign/ci-texts.ts";
import { explainedSummaryOf } from "../../../reports/files/run-directory.ts";
import { causeSection } from "../../../reports/page/overview-causes.ts";
import { resultOf } from "../../../scenarios/check/verdict.ts";
import type { RunCause } from "../../../scenarios/verdict/run-result.ts";
import { traitsOfText } from "../../../scenarios/verdict/signature/traits.ts";
import { syntheticRun } from "../../reports/synthetic.ts";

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
  ["a stall joins a crash with the same runs", [[stall, crash]], 8, ["crash"]],
  ["a frequent loss can meet a stall by chance", [[stall, loss], [loss]], 8, ["loss", "stall"]],
  ["two shared runs are better evidence than one", times(2, stall, loss), 8, ["loss"]],
  ["one shared run does not put further stalls under a crash", [[stall, crash], [stall]], 99, ["crash", "stall"]],
  ["a wrong read joins a loss that each of its runs has", [[read, loss], [loss]], 99, ["loss"]],
  ["one wrong read without the loss keeps an entry", [...times(9, read, loss), [read]], 99, ["loss", "read"]],
  [
    "a slight link is not enough in a long campaign",
    [...times(120, stall, loss), ...times(80, stall), ...times(80, loss)],
    400,
    ["loss", "stall"],
  ],
  ["a disagreement joins a stall that fails every run", [[stall, disagreement], [stall]], 2, ["stall"]],
  [
    "a disagreement in every run does not hide a stall",
    [[stall, disagreement], [disagreement]],
    2,
    ["disagreement", "stall"],
  ],
  [
    "a frequent disagreement stays beside a rare loss",
    [[loss, disagreement], ...times(9, disagreement)],
    16,
    ["disagreement", "loss"],
  ],
  [
    "a frequent disagreement stays beside a rare crash",
    [[crash, disagreement], ...times(9, disagreement)],
    16,
    ["crash", "disagreement"],
  ],
  ["a wrong read never joins a crash", times(3, crash, read), 99, ["crash", "read"]],
  ["a busy loop stays", times(3, loss, causeOf("loop", "idle", "halt")), 99, ["loop", "loss"]],
  ["a side effect takes no further one", [[loss], [loss, read, stall]], 99, ["loss", "stall"]],
  ["a halt with signs stays", [[{ ...stall, mechanism: "blocked in put" }, loss]], 99, ["loss", "stall"]],
  ["a crash and a loss stay", [[stall, crash, loss]], 99, ["crash", "loss"]],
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
  const runs = [[loss], [read, loss]].map(runWith);
  expect(causesOf(runs)).toMatchObject([
    { signatures: 2, runs: { length: 2 }, harms: [`read (${template.scenario} 1)`] },
  ]);
  expect(causesOf(runs, undefined, { isSeparate: true })).toHaveLength(2);
});

test("the short reports name the side effect of an entry", () => {
  const runs = [...times(2, crash, stall), [{ ...stall, cause: "late stall" }, crash], ...times(20)].map(runWith);
  const campaign = judgeCampaign({ runs });
  const text = `late stall (3 runs with 2 signatures, such as ${template.scenario} 2)`;
  expect(linesOfEnding(campaign, {})).toEqual(
    expect.arrayContaining([
      "cause    signature: crash",
      expect.stringMatching(/^note +seen in 3 runs/),
      `cause    also violates ${text}`,
    ]),
  );
  expect(markdownOf(campaign)).toMatch(/late stall.*<details>/s);
  expect(githubAnnotationsOf(campaign)[0]).toContain(`with: ${text}`);
});

test("the overview's list of entries names each side effect", () => {
  const entries = causesOf([[loss, read], [crash]].map(runWith));
  expect(causeSection(entries.map((it) => ({ ...it, pictured: undefined, link: undefined })))).toMatch(
    /<ol>.*with read .*<\/ol>/,
  );
});

test("a side effect joins the entry that has all its runs", () => {
  const runs = [...times(2, stall, crash, loss), [stall, loss], ...times(3, crash)].map(runWith);
  expect(causesOf(runs)).toMatchObject([
    { key: "crash", signatures: 1 },
    { key: "loss", signatures: 2 },
  ]);
});

test("the order of the runs does not decide which of two equal failures leads", () => {
  const other = causeOf("other", "progress", "halt");
  const runs = [
    [stall, other],
    [other, stall],
  ].map(runWith);
  for (const order of [runs, runs.toReversed()]) expect(causesOf(order)).toMatchObject([{ key: "other" }]);
});

test.each([
  ["alone", [read], ["read", "loss"]],
  ["beside a loss", [read, loss], ["loss"]],
])("a run without faults has a wrong read %s, which decides the entries", (_how, causes, keys) => {
  const { summary, directory } = runWith(causes, 1);
  const runs = [runWith([loss, read], 0), { directory, summary: { ...summary, faultCounts: {} } }];
  expect(causesOf(runs).map(({ key }) => key)).toEqual(keys);
});

test("a crash during a failed operation does not count as a failure without any fault", () => {
  const { summary, directory } = runWith([crash], 1);
  const failed = { kind: "fault", name: "operation", reason: "snapshot has failed" } as const;
  const entries = [[], [failed]].flatMap((untested) =>
    causesOf([{ directory, summary: { ...summary, faultCounts: {}, untested } }]),
  );
  expect(entries.map(({ needsNoFault }) => needsNoFault)).toEqual([true, false]);
});

test("a disagreement keeps an entry, although it follows from a loss in another run", () => {
  const chain = [loss, { ...read, follows: "loss" }, { ...disagreement, follows: "read" }];
  expect(causesOf([chain, [disagreement]].map(runWith))).toHaveLength(2);
});

test("the end of a campaign names each signature of an entry whose run explains another entry", () => {
  const runs = [[crash, loss, { ...read, cause: "a further harm", follows: "loss" }]].map(runWith);
  expect(linesOfEnding(judgeCampaign({ runs }), { notes: [] })).toContain("cause    also violates a further harm");
});
