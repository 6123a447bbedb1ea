/*
 * What a drill says about the faults that its machine or its target lacks.
 */
import { expect, test } from "vitest";
import { linesOfImpossibleFaults, requirePossibleFault } from "../../../chaos/drill/commands/impossible-faults.ts";
import { capabilitiesFrom, capabilitySummary } from "../../../chaos/drill/machine/abilities.ts";

const withoutFuse = capabilitiesFrom((it) => (it === "powerLoss" ? { whyNot: "needs FUSE" } : { how: "signals" }));
const kill = (powerLoss: boolean) => ({ atMs: 1, fault: { fault: "kill", target: "n1", powerLoss } }) as const;
const restart = { atMs: 2, fault: { fault: "restart", target: "n1" } } as const;

test("a failure gets no drill if its only fault is impossible", () => {
  expect(() => requirePossibleFault({ faults: [kill(true), restart] }, withoutFuse)).toThrow(/powerLoss.*needs FUSE/);
  for (const faults of [[], [kill(true), kill(false)]])
    expect(() => requirePossibleFault({ faults }, withoutFuse)).not.toThrow();
});

test("a skipped power loss is not called a kill", () => {
  expect(linesOfImpossibleFaults({ faults: [kill(true), kill(true), kill(false)] }, withoutFuse)).toEqual([
    "skipping the fault powerLoss of the plan: needs FUSE",
  ]);
});

test("a target that can only cut links gets no warning of their repair", () => {
  const onlyCuts = capabilitiesFrom((it) => (it === "cut" ? { how: "ssh" } : { whyNot: "no command" }));
  expect(linesOfImpossibleFaults({ faults: [{ atMs: 1, fault: { fault: "healNetwork" } }] }, onlyCuts)).toEqual([]);
});

test("a target that can only kill does not claim pauses", () => {
  expect(capabilitySummary({ ...withoutFuse, processes: { how: "ssh", part: "kill" } }, ["processes"])).toBe("kill");
});
