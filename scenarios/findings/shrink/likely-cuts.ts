/*
 * Chooses cuts for a world whose runs are exact but slow. The next cut is the one with the highest expected gain: its
 * size, times the probability that the failure needs none of its parts. A cut that loses the failure raises the
 * probabilities of its parts, so the cuts begin with almost the whole plan and become smaller.
 *
 * Source: probabilistic delta debugging (Wang, Shen, Chen, Xiong, Zhang 2021).
 */

import { isRepair } from "../../plan/faults.ts";
import type { Plan } from "../../plan/plan.ts";
import { roundsOf } from "../../plan/rounds.ts";
import { withRevisionsKept } from "./made-plan.ts";
import { type Failure, type Part, type PartId, partsOf, withoutParts } from "./plan-parts.ts";
import type { Attempts, SmallestPlan } from "./smallest-plan.ts";
import { schedulesOf } from "./time-cuts.ts";

interface Estimate extends Part {
  /** The odds that the failure needs the part. */
  readonly odds: number;
}

interface Cut {
  readonly parts: readonly Estimate[];
  readonly gain: number;
  readonly isGroup?: true;
}

/** How many parts of each family a failure is expected to need in each round, apart from its evidence. */
const neededAtFirst = { fault: 1.5, call: 2, watch: 0.2 } as const;
const oddsMin = { evidence: 9, support: 1 };
const unusedFactor = 0.05;
const missFactor = { alone: 8, together: 2.5 };

export class LikelyCuts {
  readonly #smallest: SmallestPlan<Plan>;
  readonly #failure: () => Failure;
  readonly #kept: ReadonlySet<PartId>;
  readonly #odds = new Map<PartId, number>();
  /** How often a cut that begins with this part has lost the failure. */
  readonly #misses = new Map<PartId, number>();

  /**
   * @param smallest no two of its faults may be the same object
   * @param failure returns that of the smallest plan so far
   * @param kept the parts that no cut removes
   */
  constructor(smallest: SmallestPlan<Plan>, failure: () => Failure, kept: ReadonlySet<PartId>) {
    this.#smallest = smallest;
    this.#failure = failure;
    this.#kept = kept;
  }

  /** Tries the best cut. Returns false if none is expected to gain as much as `gainMin` calls. */
  *tryNext(gainMin: number): Attempts<Plan, boolean> {
    const estimates = this.#estimates();
    const [cut] = cutsOf(estimates).sort((a, b) => b.gain - a.gain);
    const first = cut?.parts[0];
    if (cut === undefined || first === undefined || cut.gain < gainMin) return false;
    const rest = withoutParts(this.#smallest.plan, new Set(cut.parts.map(({ id }) => id)));
    const plan = rest && withRevisionsKept(rest, this.#failure().history);
    // The same schedule keeps the failure most often. A large cut is worth another one, and so is one that is tried again.
    const share = cut.parts.length / estimates.filter(({ family }) => family === first.family).length;
    const misses = this.#misses.get(first.id) ?? 0;
    const count = (cut.parts.length < 3 ? misses > 0 : share >= 0.4 && !cut.isGroup) ? 1 : 0;
    if (yield* this.#smallest.offer(plan, ...schedulesOf(plan, { first: misses + 1, count }))) return true;
    this.#misses.set(first.id, misses + 1);
    for (const { id, odds, role } of cut.parts) {
      this.#odds.set(
        id,
        (cut.parts.length === 1 ? missFactor.alone : missFactor.together) *
          (role === "unused" ? odds / unusedFactor : odds),
      );
    }
    return true;
  }

  #estimates(): Estimate[] {
    const parts = partsOf(this.#smallest.plan, this.#failure()).filter(({ id }) => !this.#kept.has(id));
    const rounds = roundsOf(this.#smallest.plan).length;
    const totals = { fault: 0, call: 0, watch: 0 };
    for (const { family, suspicion, role } of parts) if (role === undefined) totals[family] += suspicion;
    return parts.map((part) => {
      const { id, family, suspicion, role } = part;
      const share = suspicion / Math.max(suspicion, totals[family]);
      const odds = this.#odds.get(id) ?? rounds * neededAtFirst[family] * share;
      this.#odds.set(id, odds);
      if (role === "evidence" || role === "support") return { ...part, odds: Math.max(odds, oddsMin[role]) };
      return { ...part, odds: role === "unused" ? odds * unusedFactor : odds };
    });
  }
}

/** Faults go first while there are many calls, because any of these calls can then show the failure. */
function cutsOf(estimates: readonly Estimate[]): Cut[] {
  const ofFamily = (name: Part["family"]): Estimate[] => estimates.filter(({ family }) => family === name);
  const [faults, calls, watches] = [ofFamily("fault"), ofFamily("call"), ofFamily("watch")];
  const faultWeight = Math.min(30, Math.max(2, (2 * calls.length) / faults.length));
  // Without its repair a fault lasts longer, which changes more than its removal. So a repair is only cut alone.
  const repairs = faults.filter(({ id }) => typeof id !== "string" && isRepair(id));
  const harms = faults.filter((fault) => !repairs.includes(fault));
  return [
    ...cutsOfFamily(harms, (faultWeight * faults.length) / harms.length),
    ...cutsOfFamily(calls, 1),
    ...cutsOfFamily(watches, faultWeight),
    ...repairs.map((repair) => ({ parts: [repair], gain: 0.6 / (1 + repair.odds) })),
  ];
}

/** The parts with the lowest odds, and each group. Of equal parts the late ones go, whose removal changes less. */
function cutsOfFamily(parts: readonly Estimate[], weight: number): Cut[] {
  const sorted = parts.toSorted((a, b) => a.odds - b.odds || b.atMs - a.atMs);
  let [best, probability] = [{ count: 0, gain: 0 }, 1];
  for (const [position, { odds }] of sorted.entries()) {
    probability /= 1 + odds;
    const gain = (position + 1) * weight * probability;
    if (gain > best.gain) best = { count: position + 1, gain };
  }
  const groups = new Map<string, Estimate[]>();
  for (const part of sorted.filter(({ role }) => role !== "evidence" && role !== "support")) {
    for (const name of part.groups) groups.get(name)?.push(part) ?? groups.set(name, [part]);
  }
  const ofGroups = [...groups.values()].map((group) => {
    // The parts of a group are not independent, so their probabilities are only partly multiplied.
    const against = group.reduce((product, { odds }) => product * (1 + odds), 1) ** (group.length < 4 ? 1 : 0.8);
    return { parts: group, gain: (group.length * weight) / against, isGroup: true } as const;
  });
  return [{ parts: sorted.slice(0, best.count), gain: best.gain }, ...ofGroups];
}
