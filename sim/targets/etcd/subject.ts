/*
 * Simulated etcd as commands see it.
 */

import { scenarios } from "../../../scenarios/catalog/index.ts";
import { combined } from "../../../scenarios/catalog/topics/combined.ts";
import type { EtcdTarget } from "../../../scenarios/plan/plan.ts";
import type { Scenario } from "../../../scenarios/plan/scenario.ts";
import { advance } from "../../machine/watchdog.ts";
import { whyNotOnGuests, whyNotSimulated } from "../../world/profile.ts";
import { type Build, optionOfBuild } from "../../world/target.ts";
import { GuestWorld } from "../../world/world.ts";
import type { GuestSubject } from "../subject.ts";
import { areOwn, completedPlan, etcdPlanOf, profileOf, selectionOf, targetNameOf, withBuilds } from "./builds.ts";
import { etcd } from "./server.ts";

export const etcdSubject = ({ builds }: EtcdTarget<Build>): Omit<GuestSubject, "planOf"> => ({
  name: targetNameOf(builds),
  selection: selectionOf(builds),
  hashes: builds.map(optionOfBuild),
  profile: profileOf(builds),
  searched: combined,
  scenarios: () => scenarios.filter((scenario) => runsCompletely(scenario, areOwn(builds))),
  complete: (plan) => completedPlan(plan, builds),
  adopt: (plan) => withBuilds(plan, builds),
  run(plan, options, look) {
    const world = new GuestWorld(plan, etcd, options);
    try {
      world.start();
      const obstacle = advance(world);
      world.obstacle ??= obstacle;
      return look(world);
    } finally {
      world.close();
    }
  },
});

/** Whether all faults of the scenario can be made, without a second release. */
function runsCompletely(scenario: Scenario, isOwn: boolean): boolean {
  if (whyNotOnGuests(scenario) !== undefined) return false;
  const { faults } = etcdPlanOf(scenario, 1, []);
  return faults.every(({ fault }) => whyNotSimulated(fault, isOwn) === undefined && fault.fault !== "changeRelease");
}
