/*
 * Decides which smaller plan to try next, in a world whose runs are exact but slow. Each kind of cut proposes a plan, and
 * the one with the highest expected gain for its cost runs. A miss only lowers the probability of its kind, because any change
 * of a plan also changes the schedule, and can lose the failure by luck.
 */
import type { Random } from "../../../core/index.ts";
import type { Plan } from "../../plan/plan.ts";
import { someOf, withProbability } from "../../random-values.ts";
import { exerciseCountOf } from "./exercise-cuts.ts";
import { sizeOf } from "./shrink-plan.ts";
import type { Attempts, SmallestPlan } from "./smallest-plan.ts";
import { rescheduled } from "./time-cuts.ts";

/** One way to make a plan simpler. */
export interface Cut {
  /** Its misses count under this name, also for the later plans. */
  readonly name: string;
  /** The estimated probability that its first attempt keeps the failure. */
  readonly probability: number;
  /** The number of misses that divides the probability by eight. It is higher if the proposals differ more. Default: 2. */
  readonly patience?: number;
  /** The gain of a cut that is worth an attempt although it removes little. It must not apply to its own result. */
  readonly gain?: number;
  /** The other cuts assume that this one keeps the failure. After its miss, they are made again. */
  readonly isPremise?: true;
  /** Each call may return another plan. Undefined: the cut does not apply. */
  propose(): Plan | Proposal | undefined;
}

/** The plan of a cut that keeps estimates of its own. */
export interface Proposal {
  readonly plan: Plan;
  /** A factor for the probability of its cut. */
  readonly probability: number;
  onMiss(): void;
}

/** The cuts of one failed plan. */
export interface Cuts {
  /** The part of the plan that its run has used. Gains are relative to it. */
  readonly used: Plan;
  readonly cuts: readonly Cut[];
}

/** A plan with more parts is worth attempts that are far less likely. */
export const readableParts = 20;
/** The expected gain below which the shrinking ends. Removing one of 20 parts gains about 0.02. */
const gainMin = { readable: 0.004, large: 0.001 };
/** A smaller plan has another schedule, so each success forgives this share of the earlier misses. */
const forgiven = 0.15;

/** Keeps the misses of each kind of cut for one shrinking. */
export class BestCuts {
  readonly #smallest: SmallestPlan<Plan>;
  readonly #cutsOf: () => Cuts;
  readonly #random: Random;
  /** A simpler fault can have more parts, but no result may be larger than the first plan. */
  readonly #partsMax: number;
  readonly #misses = new Map<string, number>();

  /** @param cutsOf returns the cuts of the smallest plan so far */
  constructor(smallest: SmallestPlan<Plan>, cutsOf: () => Cuts, random: Random) {
    this.#smallest = smallest;
    this.#cutsOf = cutsOf;
    this.#random = random;
    this.#partsMax = sizeOf(smallest.plan);
  }

  /** Ends when no cut is worth an attempt. */
  *attempts(): Attempts<Plan> {
    while (yield* this.#cutOnce(this.#cutsOf()));
  }

  /** Returns true when the cuts must be made again, and false when none is worth an attempt. */
  *#cutOnce({ used, cuts }: Cuts): Attempts<Plan, boolean> {
    const smallest = this.#smallest;
    const worthwhile = sizeOf(smallest.plan) > readableParts ? gainMin.large : gainMin.readable;
    const bids = new Map(cuts.map((cut) => [cut, this.#bidOf(cut, used)]));
    for (;;) {
      const [best] = [...bids.values()]
        .flatMap((bid) => (bid !== undefined && bid.expectedGain >= worthwhile ? bid : []))
        .sort((a, b) => b.expectedGain / b.cost - a.expectedGain / a.cost);
      if (best === undefined) return false;
      const { cut, plan, onMiss } = best;
      const misses = this.#misses.get(cut.name) ?? 0;
      // The same schedule keeps the failure most often, unless it is the reason for the misses.
      const needsLuck =
        !cut.isPremise && (smallest.hasTried(plan) || (misses >= 1 && withProbability(this.#random, 20)));
      if (yield* smallest.offer(needsLuck ? rescheduled(plan, this.#random) : plan)) {
        for (const [name, count] of this.#misses) this.#misses.set(name, (1 - forgiven) * count);
        return true;
      }
      this.#misses.set(cut.name, misses + 1);
      onMiss?.();
      if (cut.isPremise) return true;
      // Otherwise one poor proposal would keep its cut from all further attempts.
      for (const other of [cut, ...someOf(this.#random, cuts, 2)]) bids.set(other, this.#bidOf(other, used));
    }
  }

  #bidOf(cut: Cut, used: Plan) {
    const proposed = cut.probability > 0 ? cut.propose() : undefined;
    if (proposed === undefined) return undefined;
    const misses = this.#misses.get(cut.name) ?? 0;
    const { plan, probability, onMiss } =
      "plan" in proposed ? proposed : { plan: proposed, probability: probabilityAfter(misses, cut), onMiss: undefined };
    if (sizeOf(plan) > this.#partsMax) return undefined;
    const gain = cut.gain ?? Math.log(weightOf(used) / weightOf(plan));
    return { cut, plan, onMiss, expectedGain: cut.probability * probability * gain, cost: costOf(plan) };
  }
}

/** Few failures end below this weight. Without this term, the emptiest plans would seem the best attempts. */
const usualWeight = 15;

/** The factor by which these misses lower the probability of a cut. */
const probabilityAfter = (misses: number, { patience = 2 }: Cut): number => (1 + misses / patience) ** -3;

/**
 * Shrinking minimizes this weight. A fault counts more than a call, because the other cuts miss less often without it. The length
 * and the exercises are no parts, but they slow down each attempt.
 */
export const weightOf = (plan: Plan): number =>
  usualWeight + sizeOf(plan) + 2 * plan.faults.length + plan.phases.safetyMs / 1_500 + 10 * exerciseCountOf(plan);

/** The cost of a run, relative to that of one call. */
const costOf = (plan: Plan): number =>
  80 + sizeOf(plan) + 3 * plan.faults.length + plan.phases.safetyMs / 130 + 50 * exerciseCountOf(plan);
