/*
 * The plans of two-forget-of-five: they contain every kind and order of state loss, and always leave enough members for
 * a recovery.
 */
import { describe, expect, test } from "vitest";
import { defaultMemberConfig } from "../../../core/index.ts";
import { scenarioNamed } from "../../../scenarios/catalog/index.ts";
import type { FaultName } from "../../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { Scenario, World } from "../../../scenarios/plan/scenario.ts";
import { generatePlan } from "../../../scenarios/search/generate/generate-plan.ts";
import { SimRandom } from "../../../sim/machine/random.ts";

/** Generating the calls would take most of the time, and the faults do not depend on them. */
const scenario: Scenario = {
  ...(scenarioNamed("two-forget-of-five") as Scenario),
  workload: () => ({ clients: [], watches: [] }),
};
const plansIn = (world: World): readonly Plan[] =>
  Array.from({ length: 200 }, (_none, seed) =>
    generatePlan(scenario, { seed: seed + 1, random: new SimRandom(seed + 1), world }),
  );

interface StateLoss {
  readonly member: string;
  readonly how: string;
  readonly atMs: number;
}

const ownerOf = ({ faults }: Plan, label: string): string =>
  faults.map(({ fault }) => (fault.fault === "copyDisk" && fault.label === label ? fault.target : "")).join("");

const lossesOf = (plan: Plan): readonly StateLoss[] =>
  plan.faults.flatMap(({ atMs, fault }) => {
    if (fault.fault === "rollBackDisk") return [{ member: ownerOf(plan, fault.label), how: fault.label, atMs }];
    return fault.fault === "wipeDisk" || fault.fault === "damageLog"
      ? [{ member: fault.target, how: fault.fault, atMs }]
      : [];
  });

const timesOf = ({ faults }: Plan, name: FaultName): readonly number[] =>
  faults.flatMap(({ atMs, fault }) => (fault.fault === name ? [atMs] : []));

describe.each(["sim", "real"] as const)("over some seeds in the %s world", (world) => {
  const plans = plansIn(world);

  test("exactly two members lose state, in every way and at every distance in time", () => {
    const gaps: number[] = [];
    const hows = new Set<string>();
    for (const plan of plans) {
      const losses = lossesOf(plan);
      expect(new Set(losses.map(({ member }) => member)).size).toBe(2);
      expect(losses.length).toBe(2);
      for (const { how } of losses) hows.add(how);
      gaps.push(Math.abs((losses[0]?.atMs ?? 0) - (losses[1]?.atMs ?? 0)));
    }
    const copies = world === "sim" ? ["first", "second", "silent"] : ["first", "second"];
    expect([...hows].sort()).toEqual(["damageLog", ...copies, "wipeDisk"]);
    expect(gaps.some((gap) => gap < 50)).toBe(true);
    expect(gaps.some((gap) => gap > 300 && gap < 2_000)).toBe(true);
    expect(gaps.some((gap) => gap > 4_000)).toBe(true);
    expect(new Set(plans.map(({ members }) => members.length))).toEqual(new Set(world === "sim" ? [5, 7] : [5]));
  });

  test("no third member restarts without its memory before both have asked it, and at most one is down", () => {
    for (const plan of plans) {
      const losses = lossesOf(plan);
      const firstMs = Math.min(...losses.map(({ atMs }) => atMs));
      const heals = timesOf(plan, "healAll");
      const wellMs = heals.filter((atMs) => atMs < firstMs).at(-1) ?? Number.POSITIVE_INFINITY;
      const overMs = heals.find((atMs) => atMs > firstMs) ?? 0;
      expect(firstMs - wellMs).toBeGreaterThanOrEqual(6_000);
      for (const { member, atMs } of losses) {
        const back = plan.faults.find(({ fault, atMs: thenMs }) => fault.fault === "restart" && thenMs > atMs);
        expect(back).toBeDefined();
        expect(overMs - atMs, member).toBeGreaterThan(3_000);
      }
      const amid = plan.faults.filter(({ atMs }) => atMs > wellMs && atMs < overMs).map(({ fault }) => fault);
      const restarted = amid.flatMap((fault) => (fault.fault === "restart" ? [fault.target] : []));
      expect(restarted.toSorted()).toEqual(losses.map(({ member }) => member).toSorted());
      expect(amid.filter(({ fault }) => fault === "kill").length).toBeLessThan(2);
      expect(amid.some(({ fault }) => fault === "killAll" || fault === "failSync" || fault === "fillDisk")).toBe(false);
    }
  });

  test("a copy that is younger than what the others know is taken from a member that no leader reaches", () => {
    for (const plan of plans) {
      const copy = plan.faults.find(({ fault }) => fault.fault === "copyDisk" && fault.label === "silent");
      if (copy?.fault.fault !== "copyDisk") continue;
      const { target } = copy.fault;
      const cut = plan.faults.findLast(({ fault, atMs }) => fault.fault === "partition" && atMs <= copy.atMs);
      if (cut?.fault.fault !== "partition") throw new Error("it is not isolated");
      expect(cut.fault.groups.flat()).not.toContain(target);
      expect(copy.atMs - cut.atMs).toBeGreaterThanOrEqual(100);
      const again = lossesOf(plan).find(({ member }) => member === target);
      const { tickMs, electionTicks } = { ...defaultMemberConfig, ...plan.members[0]?.config };
      expect((again?.atMs ?? 0) - cut.atMs).toBeLessThan(tickMs * electionTicks);
    }
  });
});
