/*
 * Generated membership changes stay within what a cluster survives: see scenarios/catalog/regression/README.md.
 */

import { expect, test } from "vitest";
import { defaultMemberConfig as config } from "../../../core/index.ts";
import type { Fault } from "../../../scenarios/plan/faults/faults.ts";
import { profiles } from "../../../scenarios/plan/profile.ts";
import { membershipChanges } from "../../../scenarios/search/generate/short/random-changes.ts";
import { SimRandom } from "../../../sim/machine/random.ts";

const members = ["n1", "n2", "n3", "n4"];
const link = { minDelayMs: 0, maxDelayMs: 0, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 };
const cluster = {
  pace: profiles.sim.pace,
  members,
  spares: ["n5", "n6"],
  config,
  link,
  safetyMs: 12_000,
  callsUntilMs: 0,
};

function effectOf(fault: Fault): { readonly removals: number; readonly fewer: number } {
  if (fault.fault === "removeMember") return { removals: 1, fewer: 1 };
  if (fault.fault !== "changeMembers") return { removals: 0, fewer: 0 };
  const { remove, demote, add, promote } = fault;
  return { removals: remove.length, fewer: Math.max(0, remove.length + demote.length - add.length - promote.length) };
}

test("a removal leaves a majority, even if it takes effect last and no addition succeeded", () => {
  const margins = Array.from({ length: 200 }, (_, seed) => {
    const context = { ...cluster, world: "sim", random: new SimRandom(seed) } as const;
    const effects = membershipChanges(context, { quietMs: 500, lengthMs: 500 }).map(({ fault }) => effectOf(fault));
    const remaining = effects.reduce((voters, { fewer }) => voters - fewer, members.length);
    return effects
      .filter(({ removals }) => removals > 0)
      .map(({ removals, fewer }) => remaining + fewer - 2 * removals);
  });
  expect(Math.min(...margins.flat())).toBe(1);
});
