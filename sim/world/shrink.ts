/*
 * Shrinks a plan for guests. A run takes seconds, so the cuts with the highest expected gain come first, and a run ends
 * soon after the time at which the last one failed. The stalls, settings and values are simplified when few parts are left.
 *
 * An attempt looks for leaks only if the failure is a leak. A whole run confirms the result.
 */

import type { Random } from "../../core/index.ts";
import { findsHangs } from "../../scenarios/check/verdict.ts";
import type { Fault, FaultOf, PlannedFault } from "../../scenarios/plan/faults/faults.ts";
import { isMessageFault } from "../../scenarios/plan/faults/faults.ts";
import { type Plan, type PlannedStore, storeIn } from "../../scenarios/plan/plan.ts";
import { roundsOf } from "../../scenarios/plan/rounds.ts";
import { isInspection } from "../../scenarios/run/checks/table.ts";
import { etcdCuts } from "../../scenarios/search/shrink/etcd-cuts.ts";
import { fewerExercises } from "../../scenarios/search/shrink/exercise-cuts.ts";
import { type FailedPlan, failedPlanOf } from "../../scenarios/search/shrink/failed-plan.ts";
import { failureOf } from "../../scenarios/search/shrink/first-sign.ts";
import { LikelyCuts } from "../../scenarios/search/shrink/likely-cuts.ts";
import { BestCuts, type Cut, type Cuts, weightOf } from "../../scenarios/search/shrink/next-cut.ts";
import { partCuts } from "../../scenarios/search/shrink/part-cuts.ts";
import type { Failure } from "../../scenarios/search/shrink/plan-parts.ts";
import {
  lowerThresholds,
  resetOptions,
  shortenValues,
  simplifyCalls,
  simplifyLinks,
  sizeOf,
} from "../../scenarios/search/shrink/shrink-plan.ts";
import type { Attempts, SmallestPlan } from "../../scenarios/search/shrink/smallest-plan.ts";
import { storeCuts } from "../../scenarios/search/shrink/store-cuts.ts";
import { rescheduled, withPromptInterrupt } from "../../scenarios/search/shrink/time-cuts.ts";
import { type StoreFacts, takesCalls } from "../../scenarios/targets/store/facts.ts";
import { isPromised } from "../../scenarios/targets/store/search/repertoire.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { conditions } from "../../scenarios/workloads/conditions/conditions.ts";
import { SimRandom } from "../machine/random.ts";

/** Another schedule can show the violation so much later. */
const slackMs = 1_000;
/** The final reads wait for an election and a write, and must outlast the usual lag of a follower. */
const finalSlackMs = 6_000;
/** No plan lasts so long. A run with any such limit leaves out the search for leaks, which can repeat the plan three times. */
const wholePlanMs = 86_400_000;

export function* shrinkOnGuests(
  smallest: SmallestPlan<Plan>,
  failedRun: () => RunResult,
  factsOf: (store: PlannedStore) => StoreFacts,
): Attempts<Plan> {
  const { plan } = smallest;
  // A fault is identified by its object, which a scenario may use twice.
  smallest.plan = { ...plan, faults: plan.faults.map((planned) => ({ ...planned, fault: { ...planned.fault } })) };
  const store = storeIn(plan);
  const shrinking = new GuestShrinking(smallest, failedRun, store && factsOf(store));
  for (const attempt of shrinking.attempts()) {
    attempt.untilMs = shrinking.endMsOf(attempt.plan);
    yield attempt;
  }
}

class GuestShrinking {
  readonly #smallest: SmallestPlan<Plan>;
  readonly #failedRun: () => RunResult;
  /** Undefined for etcd. */
  readonly #store: StoreFacts | undefined;
  /** The plan before shrinking. */
  readonly #found: Plan;
  /** The failure shows only while the world inspects the nodes after the plan. */
  readonly #needsInspection: boolean;
  readonly #random: Random;
  readonly #likely: LikelyCuts;
  #last: { readonly plan: Plan; readonly failure: Failure } | undefined;
  /** How often each plan has lost its cause without the parts that follow the violation. */
  readonly #restMisses = new Map<Plan, number>();

  constructor(smallest: SmallestPlan<Plan>, failedRun: () => RunResult, store: StoreFacts | undefined) {
    this.#smallest = smallest;
    this.#failedRun = failedRun;
    this.#store = store;
    this.#found = smallest.plan;
    this.#random = new SimRandom(smallest.plan.seed).fork("shrink");
    this.#likely = new LikelyCuts(this.#random);
    const { violation, check } = this.#failure();
    const isAfterPlan = (violation?.endedAtMs ?? violation?.atMs ?? 0) >= (failedRun().simulatedMs ?? Infinity);
    this.#needsInspection = isAfterPlan || isInspection(check);
  }

  *attempts(): Attempts<Plan> {
    const smallest = this.#smallest;
    yield* this.#singleMessages();
    const best = new BestCuts(smallest, this.#cuts, this.#random);
    yield* smallest.repeat(
      () => best.attempts(),
      () => narrowStalls(smallest, this.#failure),
      () => promptInterrupts(smallest, this.#failure),
      lowerThresholds,
      fewerExercises,
    );
    // The page of a short run needs each change of a role.
    const { asksSeldom, ...asking } = smallest.plan;
    if (asksSeldom) yield* smallest.offer(asking, rescheduled(asking, this.#random));
    yield* smallest.repeat(simplifyLinks, dropHazards, resetOptions, shortenValues, simplifyCalls);
  }

  /**
   * Replaces the faults that hit a share of the messages by one fault for each hit, which gives the same run. The other cuts
   * come first, because a changed schedule sends other messages, and a fault of one message then misses.
   */
  *#singleMessages(): Attempts<Plan> {
    const smallest = this.#smallest;
    if (!hitsShareOfMessages(smallest.plan)) return;
    const withHits = (hits: readonly PlannedFault[]): Plan | undefined => {
      const faults = [...smallest.plan.faults.filter(({ fault }) => !isMessageFault(fault)), ...hits];
      const plan = { ...smallest.plan, faults: faults.toSorted((a, b) => a.atMs - b.atMs) };
      return sizeOf(plan) <= sizeOf(this.#found) ? plan : undefined;
    };
    if (yield* smallest.offer(withHits([]))) return;
    yield* new BestCuts(smallest, this.#cuts, this.#random).attempts();
    const { messageHits: hits = [] } = this.#failedRun();
    const { shownMs = Infinity } = this.#failure();
    if (hitsShareOfMessages(smallest.plan))
      yield* smallest.offer(withHits(hits.filter(({ atMs }) => atMs <= shownMs)), withHits(hits));
  }

  /** Undefined: the violation needs the inspection after the plan. */
  endMsOf(plan: Plan): number | undefined {
    const { history, shownMs: signMs } = this.#failure();
    if (this.#needsInspection) return undefined;
    const finalMs = history.filter((it) => it.type === "phase").find(({ phase }) => phase === "final")?.atMs;
    const check = this.#failedRun().checks.find(({ verdict }) => verdict === "violated");
    // After a halt, each member uses up the time limit of the final reads, which are no part of that failure.
    const isHalt = check?.name === "progress";
    // These checks fail only when their time limit has passed, which is long after the call that they name.
    if (!isHalt && check !== undefined && (findsHangs(check) || check.name === conditions.name)) return wholePlanMs;
    const shownMs = isHalt ? (finalMs ?? signMs) : signMs;
    const failed = this.#smallest.plan;
    // No plan says how long its checkpoints take.
    if (this.#restMisses.has(failed) || shownMs === undefined || roundsOf(plan).length > 1) return wholePlanMs;
    const { safetyMs, progressBoundMs } = plan.phases;
    // The final reads of a store can take the place of a read that a cut has removed.
    const needsFinal = shownMs > (finalMs ?? Infinity) || this.#store !== undefined;
    const lateMs = Math.ceil(Math.max(0, shownMs - failed.phases.safetyMs));
    return safetyMs + lateMs + (needsFinal ? Math.max(finalSlackMs, progressBoundMs >> 3) : slackMs);
  }

  readonly #failure = (): Failure => {
    const { plan } = this.#smallest;
    if (this.#last?.plan === plan) return this.#last.failure;
    const store = this.#store;
    const calledNames = store && plan.members.flatMap(({ name }, node) => (takesCalls(store, node) ? name : []));
    // The run has only a copy of the plan if another thread has made it.
    this.#last = { plan, failure: { ...failureOf({ ...this.#failedRun(), plan }), calledNames } };
    return this.#last.failure;
  };

  readonly #cuts = (): Cuts => {
    const [{ plan }, store, likely] = [this.#smallest, this.#store, this.#likely];
    const failed = failedPlanOf(plan, this.#failure(), this.#random, this.#restMisses.get(plan) ?? 0);
    const means = store && { operations: store.operations ?? [], allows: (it: Fault) => isPromised(it, store) };
    const own = means ? storeCuts({ ...failed, ...means }) : etcdCuts(failed, this.#found);
    likely.forget();
    return { used: failed.plan, cuts: [this.#restCut(failed), ...own, ...partCuts(failed, likely)] };
  };

  /** Removes the parts after the violation. All other cuts assume that the failure does not need them. */
  #restCut({ whole, plan }: FailedPlan): Cut {
    const onMiss = (): void => {
      this.#restMisses.set(whole, 1 + (this.#restMisses.get(whole) ?? 0));
    };
    const gain = Math.log(weightOf(whole) / weightOf(plan));
    return { name: "rest", probability: 0.7, gain, isPremise: true, propose: () => ({ plan, probability: 1, onMiss }) };
  }
}

const hitsShareOfMessages = ({ faults }: Plan): boolean =>
  faults.some(({ fault }) => "forMs" in fault && isMessageFault(fault));

function* promptInterrupts(smallest: SmallestPlan<Plan>, failure: () => Failure): Attempts<Plan> {
  for (const position of smallest.plan.faults.keys()) {
    yield* smallest.offer(...withPromptInterrupt(smallest.plan, position, failure()));
  }
}

/** Bisects the sites at which goroutines have stalled. Most numbers of a range belong to no function. */
function* narrowStalls(smallest: SmallestPlan<Plan>, failure: () => Failure): Attempts<Plan> {
  for (const [position, { atMs, fault }] of smallest.plan.faults.entries()) {
    if (fault.fault !== "stall" || fault.firstSite === fault.lastSite) continue;
    const stalled = failure().history.flatMap((event) => (event.type === "fault" ? (event.site ?? []) : []));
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

/** The report names the hazards that stay. */
function* dropHazards(smallest: SmallestPlan<Plan>): Attempts<Plan> {
  const { hazards: all = [], ...plain } = smallest.plan;
  if (all.length === 0 || (yield* smallest.offer(plain)) || all.length === 1) return;
  for (const name of all) {
    const { hazards = [] } = smallest.plan;
    yield* smallest.offer({ ...smallest.plan, hazards: hazards.filter((other) => other !== name) });
  }
}
