/*
 * Loads the search and the simulator from the `dist` of a checkout, which may be that of the release 23efc57.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import type { GuestSubject } from "../../../sim/targets/subject.ts";
import { occasionIn } from "./sets.ts";

/** What the yardstick needs to know about a run. */
export interface Outcome {
  /** As the search has generated it, so it names no server. */
  readonly plan: Plan;
  readonly verdict: RunResult["verdict"];
  readonly causes: readonly string[];
  readonly occasions: readonly string[];
}

/** One store file in the simulator of a checkout. */
export interface Simulator {
  /** Returns a function that makes the next run of a new search. */
  search(firstSeed: number): () => Promise<Outcome>;
  /** Runs a plan of the search on the same file with other settings. */
  repeat(plan: Plan, target: string): Promise<Outcome>;
}

/** Builds the target, and runs its trial. */
export type Checkout = (target: string) => Promise<Simulator>;

/** The search of 23efc57, which learns from the landmarks of its runs. */
interface BranchingSearch {
  next(): { readonly plan: Plan };
  learn(run: object, landmarks: readonly object[], isViolated: boolean): void;
}

interface Feedback {
  readonly points?: unknown;
  readonly landmarks?: readonly { readonly name: string }[];
}

type Product = typeof import("../../../scenarios/run/logs/node-logs.ts") &
  typeof import("../../../scenarios/verdict/signature/signatures.ts") &
  typeof import("../../../scenarios/search/plan-search.ts") &
  typeof import("../../../sim/targets/guest-targets.ts") &
  typeof import("../../../sim/search/v8-flags.ts") &
  typeof import("../../../sim/targets/scope.ts") &
  typeof import("../../../sim/targets/subject-of.ts") &
  typeof import("../../../sim/world/target.ts") &
  typeof import("../../../sim/machine/random.ts") & {
    readonly BranchingSearch?: new (options: object) => BranchingSearch;
  };

const modules = [
  "scenarios/run/logs/node-logs",
  "scenarios/verdict/signature/signatures",
  "scenarios/search/branching-search",
  "scenarios/search/plan-search",
  "sim/targets/guest-targets",
  "sim/search/v8-flags",
  "sim/targets/scope",
  "sim/targets/subject-of",
  "sim/world/target",
  "sim/machine/random",
];

/** Its runs must not overlap. */
export async function loadCheckout(root: string): Promise<Checkout> {
  if (!existsSync(join(root, "dist"))) throw new Error(`${root} has no dist: run npm run build there`);
  // The sources decide, because `dist` keeps the output of deleted files.
  const present = modules.filter((path) => existsSync(join(root, `${path}.ts`)));
  const loaded = await Promise.all(present.map((path) => import(join(root, "dist", `${path}.js`))));
  const product: Product = Object.assign({}, ...loaded);
  product.setV8Flags();
  const occasions = collectOccasions(product);
  return (target) => simulatorOf(product, occasions, target);
}

/** A run returns its logs only if it is recorded, which would raise its cost. So this listens at the reader of the logs. */
function collectOccasions({ NodeLogs: { prototype } }: Product): Set<string> {
  const occasions = new Set<string>();
  const { read } = prototype;
  prototype.read = function (node, line, ...rest) {
    const bug = occasionIn(line);
    if (bug === undefined) read.call(this, node, line, ...rest);
    else occasions.add(bug);
  };
  return occasions;
}

async function simulatorOf(product: Product, occasions: Set<string>, correctTarget: string): Promise<Simulator> {
  const subjectOf = await subjectsAfterTrial(product, correctTarget);
  const correct = await subjectOf(correctTarget);

  async function run(plan: Plan, subject: GuestSubject): Promise<Outcome & { readonly reached: Feedback }> {
    occasions.clear();
    const mode = { verify: false, invariants: true, isAttempt: true } as const;
    const { result, reached } = await product.runOnGuests(subject.complete(plan), mode);
    const causes = product.findingsOf(result).map(({ cause }) => cause);
    return { plan, verdict: result.verdict, causes, occasions: [...occasions], reached };
  }

  return {
    repeat: async (plan, target) => run(plan, await subjectOf(target)),
    search(firstSeed) {
      const randomOf = (seed: number) => new product.SimRandom(seed);
      const options = { scenario: correct.searched, profile: correct.profile, firstSeed, seedStep: 1, randomOf };
      if (product.BranchingSearch === undefined) {
        const search = new product.PlanSearch(options);
        return () => run(search.next(), correct);
      }
      const search = new product.BranchingSearch(options);
      return async () => {
        const next = search.next();
        const outcome = await run(next.plan, correct);
        // A real server does not tell the search where its bugs are.
        const landmarks = outcome.reached.landmarks?.filter(({ name }) => !name.startsWith("occasion")) ?? [];
        search.learn(next, landmarks, outcome.verdict === "violated");
        return outcome;
      };
    },
  };
}

/** All targets get what the trial of the correct one has learned, so that their runs are equal until a bug acts. */
async function subjectsAfterTrial(product: Product, correctTarget: string) {
  async function guestOf(target: string) {
    const guest = await product.guestOfTarget(target);
    if (guest === undefined) throw new Error(`${target} is no simulated server`);
    return guest;
  }
  const trial = product.subjectOf(await guestOf(correctTarget)).trial?.();
  if (trial === undefined) throw new Error(`${correctTarget} is no store file`);
  const tried = await product.guestScope.explain(trial.plans[0]);
  const found = trial.judge(tried);
  if (found !== undefined) throw new Error(`${correctTarget} fails its trial: ${JSON.stringify(found)}`);

  const subjects = new Map<string, GuestSubject>();
  return async (target: string): Promise<GuestSubject> => {
    const known = subjects.get(target);
    if (known !== undefined) return known;
    const guest = await guestOf(target);
    const subject = product.subjectOf(tried.baseline ? product.afterTrial(guest, tried.baseline) : guest);
    subjects.set(target, subject);
    return subject;
  };
}
