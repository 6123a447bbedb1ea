/*
 * Chooses the faults, calls and watches that a cut removes. It estimates for each part the odds that the failure needs it,
 * and takes those with the lowest odds. A miss raises the odds of its parts, so the cuts become smaller.
 *
 * Source: probabilistic delta debugging (Wang, Shen, Chen, Xiong, Zhang 2021), with a term for misses by luck.
 */

import type { Random } from "../../../core/index.ts";
import { isRepair } from "../../plan/faults/faults.ts";
import type { Part, PartId } from "./plan-parts.ts";

/** Parts to remove together. */
export interface Removal {
  readonly ids: ReadonlySet<PartId>;
  /** The probability that the failure needs none of them. */
  readonly probability: number;
  onMiss(): void;
}

interface Estimate extends Part {
  readonly odds: number;
}

/** The probability that a failure survives the removal of parts that it does not need. */
export const luck = 0.6;
/** How many parts of each family a failure is expected to need, apart from its evidence. */
const needed = { fault: 2, call: 2.5, watch: 0.2 } as const;
const oddsOfRoles = { evidence: 9, support: 1, unused: 0.02 };
/** Without its repair a fault lasts longer, which changes more than its removal. */
const oddsOfRepair = 1;

/** Keeps the odds of the parts for one shrinking. */
export class LikelyCuts {
  readonly #random: Random;
  /** The factor by which misses have raised the odds of each part. */
  readonly #blame = new Map<PartId, number>();

  constructor(random: Random) {
    this.#random = random;
  }

  /** Call it for each new plan. Some misses were bad luck, and do not apply to its schedule. */
  forget(): void {
    for (const [id, blame] of this.#blame) this.#blame.set(id, blame ** 0.85);
  }

  /** Returns the removal with the highest expected size. Noise lets each call choose others among similar parts. */
  among(parts: readonly Part[]): Removal | undefined {
    const sorted = this.#estimatesOf(parts)
      .map((part) => ({ part, rank: part.odds * (1 + this.#random.below(100) / 50) }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ part }) => part);
    let [best, probability] = [{ parts: 0, probability: 0 }, 1];
    for (const [position, { odds }] of sorted.entries()) {
      probability /= 1 + odds;
      if ((position + 1) * probability > best.parts * best.probability) best = { parts: position + 1, probability };
    }
    return best.parts === 0 ? undefined : this.#removalOf(sorted.slice(0, best.parts), best.probability);
  }

  /** As `among`, for a whole group, such as all reads or the calls of one client. */
  groupAmong(parts: readonly Part[]): Removal | undefined {
    const groups = new Map<string, Estimate[]>();
    for (const part of this.#estimatesOf(parts).filter(({ role }) => role !== "evidence" && role !== "support")) {
      for (const name of part.groups) groups.get(name)?.push(part) ?? groups.set(name, [part]);
    }
    return [...groups.values()]
      .filter(({ length }) => length > 1)
      .map((group) => {
        // The parts of a group are not independent, so their probabilities are only partly multiplied.
        const against = group.reduce((product, { odds }) => product * (1 + odds), 1);
        return this.#removalOf(group, against ** -0.8);
      })
      .sort((a, b) => b.ids.size * b.probability - a.ids.size * a.probability)[0];
  }

  #estimatesOf(parts: readonly Part[]): Estimate[] {
    const total = parts.reduce((sum, part) => (fixedOddsOf(part) === undefined ? sum + part.suspicion : sum), 0);
    return parts.map((part) => {
      const odds = fixedOddsOf(part) ?? (needed[part.family] * part.suspicion) / total;
      return { ...part, odds: odds * (this.#blame.get(part.id) ?? 1) };
    });
  }

  #removalOf(parts: readonly Estimate[], probability: number): Removal {
    const onMiss = (): void => {
      for (const { id, odds } of parts) {
        // Bayes' rule: without the need for this part, the miss needs another of these parts, or bad luck.
        const probabilityOfOthers = Math.min(1, probability * (1 + odds));
        this.#blame.set(id, (this.#blame.get(id) ?? 1) / (1 - luck * probabilityOfOthers));
      }
    };
    return { ids: new Set(parts.map(({ id }) => id)), probability, onMiss };
  }
}

function fixedOddsOf({ id, role }: Part): number | undefined {
  if (role !== undefined) return oddsOfRoles[role];
  return typeof id !== "string" && isRepair(id) ? oddsOfRepair : undefined;
}
