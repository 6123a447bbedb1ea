import assert from "node:assert/strict";
import { expect, test } from "vitest";
import mixed from "../../../scenarios/catalog/mixed-everything.ts";
import steady from "../../../scenarios/catalog/steady.ts";
import { mayStopMember, type PlannedFault } from "../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { checkPlan } from "../../../scenarios/plan/plan-format.ts";
import { needsOperator } from "../../../scenarios/run/session/operator.ts";
import { varyPlan } from "../../../scenarios/search/generate/short/vary-plan.ts";
import { withVisiblePauses } from "../../../scenarios/search/generate/visible-pauses.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { planOf } from "../../../sim/scopes/cluster/runner.ts";
import { World } from "../../../sim/scopes/cluster/world.ts";

const varied = (plan: Plan, atMs: number, seed: number): Plan =>
  varyPlan(mixed, plan, { atMs, random: new SimRandom(seed) });

/** The digest of all events up to that time. */
function digestAt(plan: Plan, atMs: number): string {
  const world = new World(plan);
  let digest = "";
  for (; world.timeUs <= atMs * 1_000 && !world.isOver; world.stepEvent()) digest = `${world.digest}`;
  return digest;
}

test("a varied run is identical up to the given time and differs soon after it", () => {
  for (let seed = 1; seed <= 4; seed++) {
    const plan = planOf(mixed, seed);
    const other = varied(plan, 3_000, seed);
    expect(digestAt(other, 3_000)).toBe(digestAt(plan, 3_000));
    expect(digestAt(other, 3_100)).not.toBe(digestAt(plan, 3_100));
  }
});

test("a plan that is varied again and again stays valid, and neither gains nor loses its operator", () => {
  for (let seed = 1; seed <= 30; seed++) {
    const first: Plan = { ...planOf(mixed, seed), clients: [] };
    const { safetyMs } = first.phases;
    let plan = first;
    for (const atMs of [safetyMs + 500, safetyMs / 3, safetyMs - 2, 0]) {
      plan = varied(plan, atMs, seed);
      assert.deepEqual(checkPlan(plan), { ok: true, plan });
      assert.equal(needsOperator(plan), needsOperator(first));
    }
  }
});

/** The faults of many variations at 2 s of a plan with lease reads and these faults. */
function variationsOf(faults: readonly PlannedFault[]): (readonly PlannedFault[])[] {
  const plan = planOf(mixed, 1);
  const members = plan.members.map((member) => ({ ...member, config: { ...member.config, leaseReads: true } }));
  return Array.from({ length: 50 }, (_, seed) => varied({ ...plan, members, faults }, 2_000, seed).faults);
}

test("no member stops after a disk was wiped, and a wipe that has not happened yet is dropped", () => {
  const afterWipe = variationsOf([at(1_000).wipeDisk("n1")]).flat();
  expect(afterWipe.filter(({ fault }) => mayStopMember(fault))).toEqual([]);
  const beforeWipe = variationsOf([at(3_000).wipeDisk("n1")]).flat();
  expect(beforeWipe.some(({ fault }) => mayStopMember(fault))).toBe(true);
  expect(beforeWipe.filter(({ fault }) => fault.fault === "wipeDisk")).toEqual([]);
});

test("with lease reads, no new pause is hidden by a clock that jumped back", () => {
  for (const faults of variationsOf([at(1_999).clockJump("n1", -3_000)])) {
    assert.deepEqual(withVisiblePauses(faults), faults);
  }
});

test("the plans of other scenarios are refused", () => {
  const variation = { atMs: 0, random: new SimRandom(1) };
  expect(() => varyPlan(steady, planOf(steady, 1), variation)).toThrow("only plans of mixed-everything");
});
