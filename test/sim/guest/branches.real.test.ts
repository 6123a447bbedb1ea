/*
 * A search may branch only because a run repeats exactly up to the fault that it adds.
 */
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { generatePlan, variantStreamOf } from "../../../scenarios/generate/generate-plan.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { branchOf } from "../../../scenarios/search/branch.ts";
import { landmarkKinds } from "../../../scenarios/search/landmarks.ts";
import { guestOfTarget } from "../../../sim/campaign/guest-targets.ts";
import { runOnGuests } from "../../../sim/guest/scope.ts";
import { subjectOf } from "../../../sim/guest/subject-of.ts";
import { SimRandom } from "../../../sim/random.ts";
import { defaultMode } from "../../../sim/scope.ts";
import { buildMsMax, whyNoGo } from "./go.ts";

const noGo = whyNoGo();

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  test("a branch has the digest of its plan up to the landmark, and a replay notes the landmarks too", async () => {
    const guest = await guestOfTarget(join(import.meta.dirname, "tiny-store/tiny.mjs"));
    const { searched, profile, complete, adopt } = subjectOf(guest ?? expect.unreachable("a store is a guest"));
    const digestOf = async (plan: Plan, untilMs?: number) =>
      (await runOnGuests(complete(plan), { ...defaultMode, untilMs })).result.digest;
    const random = new SimRandom(1);
    const plan = generatePlan(searched, { seed: 1, random, world: profile });
    const branching = searched.branchingOf(variantStreamOf(searched, random), profile) ?? expect.unreachable();
    const { result, reached } = await runOnGuests(complete(plan));
    const saved: Plan = JSON.parse(JSON.stringify(result.plan));
    expect(await runOnGuests(adopt(saved))).toMatchObject({ result: { digest: result.digest }, reached });
    expect(new Set(reached.landmarks.map(({ kind }) => kind))).toEqual(new Set(landmarkKinds));

    const during = reached.landmarks.filter(({ atMs }) => atMs > 100 && atMs < plan.phases.safetyMs);
    const { member, kind, site, ...last } = during.at(-1) ?? expect.unreachable("the run has a landmark");
    const atMs = Math.floor(last.atMs);
    const before = await digestOf(plan, atMs - 0.001);
    for (const seed of [1, 2, 3, 4]) {
      const branch = branchOf(
        plan,
        { atMs, member, kind, site, seed },
        { branching, profile, random: new SimRandom(seed) },
      );
      expect(await digestOf(branch, atMs - 0.001)).toBe(before);
      expect(await digestOf(branch)).not.toBe(result.digest);
    }

    // A change that follows another call within its millisecond.
    const change = reached.landmarks.find(({ call = 0, atMs }) => call > 1 && atMs > 10) ?? expect.unreachable();
    const exact = branchOf(plan, { ...change, atMs: Math.floor(change.atMs), seed: 1 }, { branching, profile, random });
    const { history } = (await runOnGuests(complete(exact))).result;
    expect(history).toContainEqual(
      expect.objectContaining({ fault: "interrupt", atMs: change.atMs, members: [change.member] }),
    );
  });
});
