import { expect, test } from "vitest";
import { faultSteps } from "../../reports/explain/history/fault-steps.ts";
import type { FaultEvent } from "../../scenarios/history/history.ts";
import { at } from "../../scenarios/plan/timeline.ts";

test("the steps call a power loss a kill if the world could only kill", () => {
  const kill: FaultEvent = { type: "fault", atMs: 5, fault: "kill", members: ["n1"], result: "done", detail: "" };
  const history: FaultEvent[] = [
    { ...kill, planned: 0 },
    { ...kill, fault: "powerLoss", result: "skipped" },
  ];
  const choice = { planned: [at(5).powerLoss("n1")], isShrunk: false, member: undefined, fromMs: 0, toMs: 9 };
  expect(faultSteps(history, choice).map(({ text }) => text)).toEqual(["n1 is killed"]);
});
