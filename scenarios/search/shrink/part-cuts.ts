/*
 * The cuts that apply to the plans of all simulated servers: fewer parts, fewer clients, and less time.
 */
import type { Plan } from "../../plan/plan.ts";
import { roundsOf } from "../../plan/rounds.ts";
import { someOf } from "../../random-values.ts";
import { clientCuts } from "./client-cuts.ts";
import { withNeededExercises } from "./exercise-cuts.ts";
import { type FailedPlan, idsOf, lateAudits, loadOf, without, withoutAudits } from "./failed-plan.ts";
import { type LikelyCuts, luck, type Removal } from "./likely-cuts.ts";
import type { Cut, Proposal } from "./next-cut.ts";
import { withoutSpan } from "./shrink-plan.ts";
import { withoutBeginning, withoutIdleTime } from "./time-cuts.ts";

/** @param likely keeps its estimates from plan to plan */
export function partCuts(failed: FailedPlan, likely: LikelyCuts): Cut[] {
  const { plan, parts, failure } = failed;
  const proposalOf = (removal: Removal | undefined): Proposal | undefined => {
    if (removal === undefined) return undefined;
    const rest = without(failed, removal.ids);
    if (rest === undefined) removal.onMiss();
    return rest && { ...removal, plan: rest };
  };
  const ofFamilies = (["fault", "call", "watch"] as const).flatMap((name): Cut[] => {
    const own = parts.filter(({ family }) => family === name);
    return [
      { name, probability: luck, propose: () => proposalOf(likely.among(own)) },
      { name: `${name} group`, probability: luck, propose: () => proposalOf(likely.groupAmong(own)) },
    ];
  });
  const evidence = parts.filter(({ role }) => role === "evidence");
  const audits = (names: readonly string[]) => () => [withoutAudits(plan, failure, names)].find((it) => it !== plan);
  const bare = () => without(failed, idsOf(parts.filter(({ role }) => role !== "evidence")));
  return [
    ...ofFamilies,
    ...clientCuts(failed),
    ...beginningCuts(failed),
    { name: "evidence", probability: evidence.length > 1 ? 0.1 : 0.005, propose: bare },
    {
      name: "load",
      probability: evidence.length > 1 ? 0.15 : 0.04,
      propose: () => without(failed, idsOf(loadOf(failed))),
    },
    { name: "late audits", probability: 0.7, gain: 0.3, propose: audits(lateAudits) },
    { name: "majority", probability: 0.5, gain: 0.03, propose: audits(["majority"]) },
    { name: "idle time", probability: 0.6, propose: () => withoutIdleTime(plan) },
    { name: "end", probability: showsLate(failed) ? 0.2 : 0.03, patience: 5, propose: () => withEarlierEnd(failed) },
  ];
}

/** Many failures need only their last moments. A round is so short that it seldom has a beginning to lose, but a storm is not. */
function beginningCuts({ plan, failure }: FailedPlan): Cut[] {
  const hasShortRounds = plan.audits?.includes("checkpoints") && !plan.features?.includes("rounds/storms");
  return [500, 2_000, 4_000, 8_000].map((leadMs) => ({
    name: `last ${leadMs} ms`,
    probability: hasShortRounds ? 0 : 0.25,
    propose: () => withoutBeginning(withNeededExercises(plan, failure), failure, leadMs),
  }));
}

const showsLate = ({ plan, failure }: FailedPlan): boolean => (failure.shownMs ?? Infinity) >= plan.phases.safetyMs;

/** Ends the fault phase at a random time. The run stays the same until then, so this cut needs little luck. */
export function withEarlierEnd({ plan, parts, random }: FailedPlan): Plan | undefined {
  const { safetyMs } = plan.phases;
  const faults = parts.filter(({ family, atMs }) => family === "fault" && atMs > (roundsOf(plan).at(-1)?.fromMs ?? 0));
  const evidence = parts.filter(({ role, atMs }) => role === "evidence" && atMs < safetyMs);
  const firstMs = Math.max(faults[0]?.atMs ?? 0, evidence[0]?.atMs ?? 0);
  const timesMs = parts.map(({ atMs }) => atMs).filter((ms) => firstMs < ms && ms < safetyMs);
  const later = timesMs.sort((a, b) => a - b).slice(Math.floor(timesMs.length / 3));
  return someOf(random, later, 1).map((fromMs) => withoutSpan(plan, { fromMs, toMs: safetyMs }))[0];
}
