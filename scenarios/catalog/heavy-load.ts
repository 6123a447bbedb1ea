/*
 * The load and the faults of the search on real processes, at a pace that suits the simulator. Each seed takes one of its
 * topics.
 */

import { scenario } from "../authoring/define-scenario.ts";
import { isRepair } from "../plan/faults.ts";
import type { Scenario } from "../plan/scenario.ts";
import { at } from "../plan/timeline.ts";
import { oneOf } from "../random-values.ts";
import { unvaried, variantOf } from "./search/search-scenario.ts";
import { searchTopics } from "./search/topics.ts";

export default scenario({
  ...unvaried,
  name: "heavy-load",
  why: "Bursts, large values, frequent compactions and unusual watchers must not break a cluster under rapid faults.",
  reaches: ["snapshot/installed", "watch/caught-up"],
  worlds: ["sim"],
  worldsWhy: "faultline drill --search-s runs its loads at full pace",
  variant: (random, { pace }) => {
    const topic = oneOf(random.fork("topic"), searchTopics).generate(random, pace);
    return { ...variantOf(topic, random, pace), faults: withTimedFault(topic.faults ?? []) };
  },
});

/** The topics also wait for moments that only a drill sees. A plan that only waits therefore gets a kill too. */
function withTimedFault(faults: Scenario["faults"]): Scenario["faults"] {
  return (context) => {
    const planned = typeof faults === "function" ? faults(context) : faults;
    const due = planned.filter(({ atMs, fault }) => atMs < context.safetyMs && !isRepair(fault));
    if (due.length === 0 || due.some(({ fault }) => fault.fault !== "interrupt")) return planned;
    return [...planned, at(context.safetyMs / 2).kill("n1"), at(context.safetyMs * 0.75).restart("n1")];
  };
}
