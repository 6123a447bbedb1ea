/*
 * Shrinks a plan for etcd against a stand-in for its runs.
 */
import { expect, test } from "vitest";
import { SmallestPlan } from "../../../scenarios/findings/smallest-plan.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { at } from "../../../scenarios/plan/timeline.ts";
import { shrinkOnGuests } from "../../../sim/guest/world/shrink.ts";
import { putsPlan } from "./puts-plan.ts";

const sites = Array.from({ length: 100 }, (_, number) => 1 + number ** 3);
const stalledIn = ({ faults }: Plan): number[] =>
  sites.filter((site) =>
    faults.some(({ fault }) => fault.fault === "stall" && site >= fault.firstSite && site <= fault.lastSite),
  );
const historyOf = (plan: Plan): HistoryEvent[] =>
  stalledIn(plan).map((site) => ({
    type: "fault",
    atMs: 0,
    fault: "stall",
    members: [],
    result: "done",
    detail: "",
    site,
  }));

test.each([[[27_001]], [[1_001, 1_729]]])("a stall is narrowed to the sites %j that the failure needs", (needed) => {
  const smallest = new SmallestPlan(putsPlan([], [at(0).stall("all", { byMs: 10 }), at(50).kill("n1")]));
  for (const attempt of shrinkOnGuests(smallest, () => historyOf(smallest.plan))) {
    attempt.fails = needed.every((site) => stalledIn(attempt.plan).includes(site));
  }
  expect(smallest.plan.faults).toMatchObject([{ fault: { firstSite: needed[0], lastSite: needed.at(-1) } }]);
  // The writes after the faults stay, so that the plan can hold on a repaired release.
  expect(smallest.plan.clients.flatMap(({ calls }) => calls)).toHaveLength(12);
});
