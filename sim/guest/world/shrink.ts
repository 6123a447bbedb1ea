/*
 * Shrinks a plan for Go servers. A run takes seconds, so the largest cuts come first. Each stall is then narrowed to
 * the functions that matter.
 */
import { cutPlan, shrinkPlan, shrinkSlowPlan } from "../../../scenarios/findings/shrink-plan.ts";
import type { Attempts, SmallestPlan } from "../../../scenarios/findings/smallest-plan.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { FaultOf } from "../../../scenarios/plan/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";

type HistoryOfSmallest = () => readonly HistoryEvent[];

/** Without writes after the faults, the check `progress` is undecided, so the plan could not hold on a repaired release. */
const probesKept = 12;
/** Writes count from this time after the faults on, because an election may make earlier ones fail. */
const probesFromMs = 5_000;
const probesOf = ({ clients, phases }: Plan): number =>
  clients
    .flatMap(({ calls }) => calls)
    .filter(({ atMs, operation }) => atMs >= phases.safetyMs + probesFromMs && operation.op === "put").length;

export function* shrinkOnGuests(smallest: SmallestPlan<Plan>, history: HistoryOfSmallest): Attempts<Plan> {
  const probesMin = Math.min(probesKept, probesOf(smallest.plan));
  function* keepingProbes(attempts: Attempts<Plan>): Attempts<Plan> {
    for (const attempt of attempts) if (probesOf(attempt.plan) >= probesMin) yield attempt;
  }
  yield* keepingProbes(cutPlan(smallest));
  yield* shrinkSlowPlan(smallest);
  yield* narrowStalls(smallest, history);
  yield* keepingProbes(shrinkPlan(smallest));
  yield* narrowStalls(smallest, history);
}

/** Bisects the sites at which goroutines have stalled. Most numbers of a range belong to no function. */
function* narrowStalls(smallest: SmallestPlan<Plan>, history: HistoryOfSmallest): Attempts<Plan> {
  for (const [position, { atMs, fault }] of smallest.plan.faults.entries()) {
    if (fault.fault !== "stall" || fault.firstSite === fault.lastSite) continue;
    const stalled = history().flatMap((event) => (event.type === "fault" ? (event.site ?? []) : []));
    let sites = [...new Set(stalled)].filter((site) => site >= fault.firstSite && site <= fault.lastSite);
    const planOf = (kept: readonly number[]): Plan => {
      const narrowed: FaultOf<"stall"> = { ...fault, firstSite: Math.min(...kept), lastSite: Math.max(...kept) };
      return { ...smallest.plan, faults: smallest.plan.faults.with(position, { atMs, fault: narrowed }) };
    };
    sites.sort((a, b) => a - b);
    if (sites.length === 1) yield* smallest.offer(planOf(sites));
    for (let cut = sites.length >> 1; cut > 0; cut = Math.min(cut, sites.length >> 1)) {
      if (yield* smallest.offer(planOf(sites.slice(cut)))) sites = sites.slice(cut);
      else if (yield* smallest.offer(planOf(sites.slice(0, -cut)))) sites = sites.slice(0, -cut);
      else cut >>= 1;
    }
  }
}
