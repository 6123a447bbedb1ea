/*
 * The cuts that apply to the plans of all simulated servers: fewer parts, fewer clients, and less time.
 */
import type { Plan } from "../../plan/plan.ts";
import { roundsOf } from "../../plan/rounds.ts";
import { someOf } from "../../random-values.ts";
import { type Cut, type Proposal, readableParts } from "./best-cuts.ts";
import { withNeededExercises } from "./exercise-cuts.ts";
import { type FailedPlan, idsOf, lateAudits, loadOf, without, withoutAudits } from "./failed-plan.ts";
import { type LikelyCuts, luck, type Removal } from "./likely-cuts.ts";
import { withAlikeClientsMerged } from "./made-plan.ts";
import { callsOf, sizeOf, withoutSpan } from "./shrink-plan.ts";
import { withTimedInterrupts } from "./simpler-faults.ts";
import { withoutBeginning, withoutIdleTime } from "./time-cuts.ts";

export function commonCuts(failed: FailedPlan, likely: LikelyCuts): Cut[] {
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
      { name, chance: luck, propose: () => proposalOf(likely.among(own)) },
      { name: `${name} group`, chance: luck, propose: () => proposalOf(likely.groupAmong(own)) },
    ];
  });
  const evidence = parts.filter(({ role }) => role === "evidence");
  const audits = (names: readonly string[]) => () => [withoutAudits(plan, failure, names)].find((it) => it !== plan);
  const bare = () => without(failed, idsOf(parts.filter(({ role }) => role !== "evidence")));
  return [
    ...ofFamilies,
    ...clientCuts(failed),
    ...beginningCuts(failed),
    { name: "evidence", chance: evidence.length > 1 ? 0.1 : 0.005, propose: bare },
    { name: "load", chance: evidence.length > 1 ? 0.15 : 0.04, propose: () => without(failed, idsOf(loadOf(failed))) },
    { name: "late audits", chance: 0.7, gain: 0.3, propose: audits(lateAudits) },
    { name: "majority", chance: 0.5, gain: 0.03, propose: audits(["majority"]) },
    { name: "idle time", chance: 0.6, propose: () => withoutIdleTime(plan) },
    { name: "end", chance: showsLate(failed) ? 0.2 : 0.03, isVaried: true, propose: () => withEarlierEnd(failed) },
    { name: "interrupts", chance: 0.6, gain: 0.06, propose: () => withTimedInterrupts(plan, failure) },
  ];
}

/** Many failures need only their last moments. A round is so short that it seldom has a beginning to lose. */
function beginningCuts({ plan, failure }: FailedPlan): Cut[] {
  return [500, 2_000, 4_000, 8_000].map((leadMs) => ({
    name: `last ${leadMs} ms`,
    chance: plan.audits?.includes("checkpoints") ? 0 : 0.25,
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

/** A call that hangs delays the later ones of its client. So merged clients make other cuts less likely, and come last. */
function clientCuts({ plan, failure, random }: FailedPlan): Cut[] {
  const share = Math.min(1, readableParts / (sizeOf(plan) - plan.clients.length)) ** 2;
  const merged = (count: number): Plan | undefined => {
    const givers = someOf(random, plan.clients, count);
    // A client with more calls is more likely to keep its member.
    const [call] = someOf(random, callsOf(givers), 1);
    const taker = givers.find(({ calls }) => calls.some((it) => it === call));
    if (taker === undefined || givers.some(({ user }) => user !== taker.user)) return undefined;
    const others = plan.clients.filter((it) => !givers.includes(it));
    return { ...plan, clients: [...others, { ...taker, calls: callsOf(givers) }] };
  };
  return [
    { name: "idle clients", chance: 0.9 * share, propose: () => withAlikeClientsMerged(plan, failure.history) },
    { name: "alike clients", chance: 0.4 * share, propose: () => withAlikeClientsMerged(plan, []) },
    { name: "all clients", chance: 0.2 * share, propose: () => merged(plan.clients.length) },
    { name: "two clients", chance: 0.7 * share, isVaried: true, propose: () => merged(2) },
  ];
}
