/*
 * Runs simulations, seed after seed, until one breaks a rule or a limit is reached. After the random steps of a run the
 * network heals, and the cluster must work again (healed-cluster.ts). A run of some hundred steps takes about a
 * millisecond.
 */
import { combine32 } from "../random.ts";
import { checkHealedCluster } from "./healed-cluster.ts";
import { defaultPlanOptions } from "./plan.ts";
import { reconnectFirstMember, restoreFirstMember } from "./restored-first-member.ts";
import { ruleOf } from "./rules.ts";
import { World } from "./world.ts";

export interface SearchOptions {
  readonly firstSeed: number;
  readonly runsMax: number;
}

export interface Finding {
  readonly seed: number;
  readonly rule: string;
  readonly text: string;
  /** Events until the rule was broken. */
  readonly events: number;
  /** Only for errors that are neither broken rules nor assertions of core. */
  readonly stack: string | undefined;
}

export interface SearchResult {
  readonly runs: number;
  readonly events: number;
  /** Hash over all events of all runs. */
  readonly digest: number;
  readonly finding: Finding | undefined;
}

export function search(options: SearchOptions): SearchResult {
  const { firstSeed, runsMax } = options;
  let events = 0;
  let digest = 0;
  let runs = 0;
  while (runs < runsMax) {
    const seed = firstSeed + runs;
    const world = new World(seed, defaultPlanOptions);
    const finding = runOne(world, seed);
    runs += 1;
    events += world.events;
    digest = combine32(digest, world.digest);
    if (finding !== undefined) return { runs, events, digest, finding };
  }
  return { runs, events, digest, finding: undefined };
}

/** Returns the plan of a seed, a line for each event of its run, and the broken rule if there is one. */
export function traceOf(seed: number): readonly string[] {
  const world = new World(seed, defaultPlanOptions);
  const lines = [JSON.stringify(world.plan, (_key, value) => (typeof value === "bigint" ? `n${value}` : value))];
  world.log = (line) => lines.push(line);
  const finding = runOne(world, seed);
  return finding === undefined ? lines : [...lines, `${finding.rule}: ${finding.text}`];
}

function runOne(world: World, seed: number): Finding | undefined {
  try {
    runPlan(world);
    return undefined;
  } catch (error) {
    const rule = ruleOf(error);
    const text = error instanceof Error ? error.message : String(error);
    const stack = rule === "exception" && error instanceof Error ? error.stack : undefined;
    return { seed, rule, text, events: world.events, stack };
  }
}

function runPlan(world: World): void {
  const { steps, restoresFirst, checksHealed } = world.plan;
  if (restoresFirst) restoreFirstMember(world);
  world.runSteps(restoresFirst ? steps >> 1 : steps);
  if (restoresFirst) reconnectFirstMember(world);
  else if (checksHealed) checkHealedCluster(world);
}
