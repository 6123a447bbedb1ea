/*
 * Which member a fault hits, and which faults count.
 */

import { describe, expect, test } from "vitest";
import { isPromised } from "../../../chaos/drill/faults/unpromised.ts";
import { Cluster } from "../../../chaos/drill/members/cluster.ts";
import { seededRandom } from "../../../chaos/member/random.ts";
import type { PlannedFault } from "../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import { checkEffect } from "../../../scenarios/run/faults/fault-effect.ts";
import { memberOfTarget } from "../../../scenarios/run/faults/fault-targets.ts";
import { drillPlanOf, etcdTarget, ownTarget } from "./drill-plan.ts";

describe("the check faults", () => {
  const now = at(0);
  const made = ({ fault }: PlannedFault) => ({ fault, result: { members: [], detail: "" } });
  const skipped = ({ fault }: PlannedFault) => ({ fault, result: { members: [], detail: "no", skipped: true } });

  test.each([
    now.healNetwork(),
    now.restart("all"),
    now.mendDisk("n1"),
    now.slowDisk("n1", 0),
    now.copyDisk("n1", "early"),
    now.links({ minDelayMs: 0, maxDelayMs: 0, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 }),
    now.interrupt({ after: "leaderElected", by: "kill" }),
  ])("does not count $fault.fault as a fault that was made", (harmless) => {
    expect(checkEffect([skipped(now.kill("n1")), made(harmless)])).toMatchObject([{ verdict: "unknown" }]);
  });

  test("has no objection to a run with one fault, or to a plan without faults", () => {
    expect(checkEffect([skipped(now.kill("n1")), made(now.pause("n1"))])).toEqual([]);
    expect(checkEffect([made(now.healAll())])).toEqual([]);
  });
});

test("only Faultline's member promises to survive an old disk", () => {
  expect(isPromised(drillPlanOf([at(0).copyDisk("n1", "early"), at(1).restoreDisk("early")], 10))).toBe(false);
  expect(isPromised(drillPlanOf([at(0).kill("n1")], 10))).toBe(true);
  expect([ownTarget, etcdTarget()].map(({ facilities }) => facilities.includes("ownMember"))).toEqual([true, false]);
});

test("the role follower names another member from fault to fault", () => {
  const options = { planned: [], random: seededRandom("followers"), signal: new AbortController().signal };
  const cluster = new Cluster({ names: ["n1", "n2", "n3"] }, { clients: [] }, { ...options, logFileOf: () => "" });
  const hit = Array.from({ length: 12 }, () => memberOfTarget("follower", cluster.candidates("n2")));
  expect(new Set(hit)).toEqual(new Set(["n1", "n3"]));
});
