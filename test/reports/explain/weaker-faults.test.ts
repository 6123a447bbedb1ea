import { expect, test } from "vitest";
import { faultSteps } from "../../../reports/explain/history/fault-steps.ts";
import type { FaultEvent } from "../../../scenarios/history/history.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";

test("the steps call a power loss a kill if the world could only kill", () => {
  const kill: FaultEvent = { type: "fault", atMs: 5, fault: "kill", members: ["n1"], result: "done", detail: "" };
  const history: FaultEvent[] = [
    { ...kill, planned: 0 },
    { ...kill, fault: "powerLoss", result: "skipped" },
  ];
  const choice = { planned: [at(5).powerLoss("n1")], isShrunk: false, member: undefined, fromMs: 0, toMs: 9 };
  expect(faultSteps(history, choice).map(({ text }) => text)).toEqual(["n1 is killed"]);
});

test.each([
  ["at once has no step", ["n2"], 5, ["the clock of n2 runs 60 % slower"]],
  [
    "at once keeps its other members",
    ["n1", "n2"],
    5,
    ["the clock of n1 runs 50 % faster", "the clock of n2 runs 60 % slower"],
  ],
  ["later is a step", ["n2"], 6, ["the clock of n2 runs 50 % faster", "the clock of n2 runs 60 % slower"]],
])("a clock rate that is replaced %s", (_when, members, replacedMs, texts) => {
  const drift = { type: "fault", fault: "clockDrift", result: "done", detail: "" } as const;
  const history: FaultEvent[] = [
    { ...drift, atMs: 5, members },
    { ...drift, atMs: replacedMs, members: ["n2"] },
  ];
  const planned = [at(5).clockDrift("all", 500_000), at(replacedMs).clockDrift("leader", -600_000)];
  const choice = { planned, isShrunk: false, member: undefined, fromMs: 0, toMs: 9 };
  expect(faultSteps(history, choice).map(({ text }) => text)).toEqual(texts);
});

test.each([
  [150, ["file calls of n1 begin late", "n1 is killed"]],
  [50, ["n1 is killed"]],
])("late file calls from before a loss are a step only if they last until it: repair at %d ms", (repairMs, texts) => {
  const made = { type: "fault", members: ["n1"], result: "done", detail: "" } as const;
  const history: FaultEvent[] = [
    { ...made, atMs: 5, fault: "lateFileCalls" },
    { ...made, atMs: repairMs, fault: "mendDisk" },
    { ...made, atMs: 110, fault: "kill" },
  ];
  history.sort((a, b) => a.atMs - b.atMs);
  const choice = { planned: [], isShrunk: false, member: undefined, fromMs: 100, toMs: 120 };
  const steps = faultSteps(history, choice).filter(({ isDetail }) => !isDetail);
  expect(steps.map(({ text }) => text)).toEqual(texts.map((it) => expect.stringContaining(it)));
});
