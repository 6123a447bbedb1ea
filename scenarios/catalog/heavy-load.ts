/*
 * The load and the faults of the search on real processes, at a pace that suits the simulator. Each seed takes one of its
 * topics.
 */

import { isRepair, type PlannedFault } from "../plan/faults/faults.ts";
import { at } from "../plan/faults/timeline.ts";
import type { GenerationContext, Scenario } from "../plan/scenario.ts";
import { oneOf } from "../random-values.ts";
import { scenario } from "../search/authoring/define-scenario.ts";
import { unvaried, variantOf } from "./topics/search-scenario.ts";
import { searchTopics } from "./topics/topics.ts";

export default scenario({
  ...unvaried,
  name: "heavy-load",
  why: "Bursts, large values, frequent compactions and unusual watchers must not break a cluster under rapid faults.",
  reaches: ["snapshot/installed", "watch/caught-up"],
  worlds: ["sim"],
  worldsWhy: "faultline drill --search-s runs its loads at full pace",
  variant: (random, { pace }) => {
    const topic = oneOf(random.fork("topic"), searchTopics).generate(random, pace);
    return { ...variantOf(topic, random, pace), faults: onCore(withTimedFault(topic.faults ?? [])) };
  },
});

type FaultsOf = (context: GenerationContext) => readonly PlannedFault[];

/** The simulated core has no slow links, and no process whose orderly end could be checked. */
function onCore(faults: FaultsOf): FaultsOf {
  return (context) =>
    faults(context).flatMap((planned): PlannedFault[] => {
      const { fault } = planned;
      if (fault.fault === "shutDown") return [{ ...planned, fault: { fault: "terminate", target: fault.target } }];
      return fault.fault === "slowLinks" ? [] : [planned];
    });
}

/** The topics also wait for moments that only a drill sees. A plan that only waits therefore gets a kill too. */
function withTimedFault(faults: Scenario["faults"]): FaultsOf {
  return (context) => {
    const planned = typeof faults === "function" ? faults(context) : faults;
    const due = planned.filter(({ atMs, fault }) => atMs < context.safetyMs && !isRepair(fault));
    if (due.length === 0 || due.some(({ fault }) => fault.fault !== "interrupt")) return planned;
    return [...planned, at(context.safetyMs / 2).kill("n1"), at(context.safetyMs * 0.75).restart("n1")];
  };
}
