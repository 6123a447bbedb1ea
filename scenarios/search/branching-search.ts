/*
 * The search of a world whose runs repeat exactly. It keeps the runs that have reached a landmark, and spends a part of its
 * runs on branches at the rarest ones. A branch that reaches further is kept too. The other runs are new seeds.
 * Source: the preference of libFuzzer for rare features (Böhme et al., "Boosting fuzzer efficiency", 2020).
 */
import type { Random } from "../../core/index.ts";
import { generatePlan, variantStreamOf } from "../generate/generate-plan.ts";
import type { Plan } from "../plan/plan.ts";
import { someOf, withProbability } from "../random-values.ts";
import { type Branch, branchOf } from "./branch.ts";
import { firstNameOf, type Landmark } from "./landmarks.ts";
import { PlanSearch, type PlanSearchOptions } from "./plan-search.ts";

/** Generates a plan: that of a seed, changed by each branch in turn. */
export interface Descent {
  readonly seed: number;
  readonly branches: readonly Branch[];
}

/** A run that the search asks for. */
export interface SearchedRun extends Descent {
  readonly plan: Plan;
}

/** A run that has reached a landmark. */
interface Visit {
  readonly descent: Descent;
  readonly landmark: Landmark;
  /** Of a branch there, in about the CPU time of a call. */
  readonly cost: number;
}

interface Known {
  /** The runs that have reached the landmark. */
  runs: number;
  /** A sample of those runs. */
  readonly visits: Visit[];
}

const visitsMax = 6;
/** Each branch makes a run longer. */
const branchesMax = 3;
/** Earlier landmarks belong to the calm cluster. */
const firstMs = 100;
/** This share of the branches begins at a change of a file that has had none. A server has only dozens of such changes. */
const untriedPercent = 50;
const inheritedPercent = 30;
const savedMax = 100;

export class BranchingSearch {
  readonly #options: PlanSearchOptions;
  readonly #seeds: PlanSearch;
  readonly #random: Random;
  readonly #inherited: Descent[];
  /** By the name of the landmark. */
  readonly #known = new Map<string, Known>();
  /** The number of branches at each landmark. Its first, second and third occurrence count together. */
  readonly #branches = new Map<string, number>();
  /** One unusual event, such as a start with an empty disk, gives a run dozens of rare landmarks. */
  readonly #branchesOfSeed = new Map<number, number>();
  #runs = 0;

  /** @param inherited what other searches have saved. It runs again, because the server may have changed */
  constructor(options: PlanSearchOptions, inherited: readonly Descent[] = []) {
    this.#options = options;
    this.#seeds = new PlanSearch(options);
    this.#random = options.randomOf(options.firstSeed).fork("branches");
    this.#inherited = [...inherited];
  }

  /** The runs that have reached the rarest landmarks, the rarest first. */
  get learned(): readonly Descent[] {
    const rarest = [...this.#known.values()].sort((a, b) => a.runs - b.runs);
    return [...new Set(rarest.flatMap(({ visits: [first] }) => first?.descent ?? []))].slice(0, savedMax);
  }

  /** It depends only on the options and on the calls of `learn` so far. */
  next(): SearchedRun {
    const { afterRuns, percent } = this.#options.scenario.branches;
    const random = this.#random;
    this.#runs += 1;
    const inherits = withProbability(random, inheritedPercent);
    const branches = withProbability(random, percent) && this.#runs > afterRuns;
    const descent = (inherits ? this.#inherited.shift() : undefined) ?? (branches ? this.#branch() : undefined);
    if (descent !== undefined) return { ...descent, plan: this.#planOf(descent) };
    const plan = this.#seeds.next();
    return { seed: plan.seed, branches: [], plan };
  }

  /** @param isViolated the branches of such a run would mostly find its bug again */
  learn({ plan, ...descent }: SearchedRun, landmarks: readonly Landmark[], isViolated: boolean): void {
    const isKept = !isViolated && descent.branches.length < branchesMax && this.#branchingOf(descent) !== undefined;
    // Until then a branch is the run that it comes from.
    const sharedUntilMs = descent.branches.at(-1)?.atMs ?? -1;
    const callsMs = plan.clients.flatMap(({ calls }) => calls.map(({ atMs }) => atMs));
    const costUntil = (untilMs: number): number => untilMs / 200 + callsMs.filter((ms) => ms <= untilMs).length;
    const counted = new Set<string>();
    for (const landmark of landmarks) {
      const { name, atMs } = landmark;
      if (atMs <= sharedUntilMs || atMs >= plan.phases.safetyMs || counted.has(name)) continue;
      counted.add(name);
      const known = this.#known.get(name) ?? { runs: 0, visits: [] };
      this.#known.set(name, known);
      known.runs += 1;
      if (!isKept || atMs < firstMs) continue;
      // A branch makes the whole run again, and the part before its landmark shows nothing new.
      const cost = 40 + costUntil(plan.phases.safetyMs - 1) + costUntil(atMs);
      const position = known.visits.length < visitsMax ? known.visits.length : this.#random.below(visitsMax);
      known.visits[position] = { descent, landmark, cost };
    }
  }

  /**
   * Each kind gets a third of the other branches, because a server has far more lines than steps of files. A landmark is chosen
   * the more often, the fewer runs have reached it, the fewer branches have begun there and in that seed, and the cheaper its run is.
   */
  #branch(): Descent | undefined {
    const random = this.#random;
    const all = [...this.#known.values()].flatMap((known) =>
      someOf(random, known.visits, 1).map((visit) => {
        const branches = this.#branches.get(firstNameOf(visit.landmark)) ?? 0;
        const ofSeed = this.#branchesOfSeed.get(visit.descent.seed) ?? 0;
        return { visit, branches, weight: 1 / (Math.sqrt(known.runs) * (1 + branches) * (1 + ofSeed) * visit.cost) };
      }),
    );
    const [kind] = someOf(random, [...new Set(all.map(({ visit }) => visit.landmark.kind))], 1);
    const untried = all.filter(({ visit, branches }) => visit.landmark.kind === "file" && branches === 0);
    const takesUntried = withProbability(random, untriedPercent) && untried.length > 0;
    const offers = takesUntried ? untried : all.filter(({ visit }) => visit.landmark.kind === kind);
    let rest = (offers.reduce((sum, { weight }) => sum + weight, 0) * random.nextUint32()) / 2 ** 32;
    for (const { visit, branches, weight } of offers) {
      rest -= weight;
      if (rest >= 0) continue;
      const { descent, landmark } = visit;
      const { member, site } = landmark;
      const call = branches === 0 ? landmark.call : undefined;
      this.#branches.set(firstNameOf(landmark), branches + 1);
      this.#branchesOfSeed.set(descent.seed, 1 + (this.#branchesOfSeed.get(descent.seed) ?? 0));
      const branch = {
        atMs: Math.floor(landmark.atMs),
        member,
        kind: landmark.kind,
        site,
        call,
        seed: random.nextUint32(),
      };
      return { seed: descent.seed, branches: [...descent.branches, branch] };
    }
    return undefined;
  }

  #branchingOf({ seed }: Descent) {
    const { scenario, profile, randomOf } = this.#options;
    return scenario.branchingOf(variantStreamOf(scenario, randomOf(seed)), profile);
  }

  /** An inherited branch is left out if the seed has another plan now, in which it has no place. */
  #planOf(descent: Descent): Plan {
    const { scenario, profile, randomOf } = this.#options;
    const { seed, branches } = descent;
    const branching = this.#branchingOf(descent);
    return branches.reduce(
      (plan, branch) =>
        branching !== undefined && plan.members.some(({ name }) => name === branch.member)
          ? branchOf(plan, branch, { branching, profile, random: randomOf(branch.seed) })
          : plan,
      generatePlan(scenario, { seed, random: randomOf(seed), world: profile }),
    );
  }
}
