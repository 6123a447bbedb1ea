/*
 * Validates the arguments of `runScenario` and of replays, and generates plans. A seed has the same plan as on the command line.
 */

import { seededRandom } from "../../chaos/member/random.ts";
import { scenarios } from "../../scenarios/catalog/index.ts";
import { namedFaultsOf } from "../../scenarios/catalog/named-faults.ts";
import type { Fault, PlannedFault } from "../../scenarios/plan/faults/faults.ts";
import { needsSimulator } from "../../scenarios/plan/faults/interrupt-faults.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { GenerationContext, Scenario } from "../../scenarios/plan/scenario.ts";
import { scenarioOfValue } from "../../scenarios/search/authoring/define-scenario.ts";
import { type Generate, writtenPlanOf } from "../../scenarios/search/authoring/written-plan.ts";
import type { NamedFaults } from "../../scenarios/search/fit-plan.ts";
import { generatePlan } from "../../scenarios/search/generate/generate-plan.ts";
import {
  either,
  listOf,
  name,
  objectOf,
  oneOfTexts,
  requireShape,
  type Shape,
  wholeNumber,
} from "../../scenarios/shape.ts";
import { didYouMean } from "../../scenarios/similar-names.ts";
import { isMemberFault, memberRepairOf, type ProgramFault } from "../../scenarios/targets/client/faults.ts";
import { namesStore } from "../../scenarios/targets/store/store-name.ts";
import { whyNotOnCore } from "../../sim/scopes/cluster/faults.ts";
import { planOf } from "../../sim/scopes/cluster/runner.ts";
import { plannedFaultShape } from "../../sim/targets/client/fault-shapes.ts";
import { hasNamedKinds, isGenerated, membersOfGenerated } from "../../sim/targets/client/properties/generated.ts";
import { whyNotOnGuests } from "../../sim/world/profile.ts";
import type { ReplayOptions, RunScenarioOptions } from "./types.ts";

const signal: Shape = (value, place) =>
  value instanceof AbortSignal
    ? undefined
    : { place, problem: "it is no AbortSignal", remedy: "give the signal of an AbortController" };

/** The result keeps the history of each run. */
const seedsMax = 1_000;

const optionsShape = objectOf({}, {
  world: oneOfTexts(["sim", "real"]),
  seeds: either(
    { yes: listOf(wholeNumber({ min: 0, max: 2 ** 32 - 1 })), no: wholeNumber({ min: 1, max: seedsMax }) },
    (value) => Array.isArray(value) && value.length > 0,
  ),
  faults: listOf(plannedFaultShape),
  target: name,
  guest: oneOfTexts(["process", "wasm", "native"]),
  out: name,
  signal,
} satisfies { readonly [Field in keyof RunScenarioOptions]-?: Shape });

const replayOptionsShape = objectOf({}, { target: name, out: name, signal } satisfies {
  readonly [Field in keyof ReplayOptions]-?: Shape;
});

/** @throws TypeError that names the wrong argument */
export function requireReplayArguments(path: string, options: ReplayOptions): void {
  requireShape(name, path, "path");
  requireShape(replayOptionsShape, options, "options");
}

const generateDrill: Generate = (scenario, seed) =>
  generatePlan(scenario, { seed, random: seededRandom(String(seed)), world: "real" });

/** How a simulated store file gets its plans. */
export interface PlanSource {
  readonly nodes: number;
  planOf(scenario: Scenario, seed: number, named?: NamedFaults): Plan;
  /** The scenario of its search. */
  readonly searched: Scenario;
  /** Returns the fault, a kill for a power loss that the file excludes, or undefined if the store cannot have it. */
  allowed(fault: Fault): Fault | undefined;
  /** Whether the file would allow that fault if it had `isLeader`. */
  admitsWithLeader(fault: Fault): boolean;
}

/** @throws TypeError that names the wrong option */
export function requireOptions(options: RunScenarioOptions): void {
  requireShape(optionsShape, options, "options");
  const { world = "sim", target, guest } = options;
  if (guest !== undefined && (world === "real" || target === undefined))
    throw new TypeError("options.guest: it applies only to a store file in the simulator; remove it");
  if (world === "sim" && target !== undefined && !namesStore(target))
    throw new TypeError(
      'options.target: the simulator takes only a store file here; add world: "real", or use faultline sim --target',
    );
}

/** Yields one plan for each seed. @param options valid ones @throws TypeError that names the wrong argument */
export function* plansOf(given: Scenario | string, options: RunScenarioOptions, store?: PlanSource): Generator<Plan> {
  const { world = "sim", seeds = 1, faults } = options;
  const chosen = typeof given === "string" ? builtIn(given, store) : scenarioOfValue(given);
  const lack = store && whyNotOnGuests(chosen);
  if (lack !== undefined) throw new TypeError(`options.target: ${chosen.name} does not run on a store file: ${lack}`);
  if (store === undefined && !chosen.worlds.includes(world))
    throw new TypeError(`options.world: ${chosen.name} does not run in "${world}"; give "${chosen.worlds[0]}"`);
  const members = membersOfGenerated(faults);
  if (store !== undefined && members !== undefined && members !== store.nodes)
    throw new TypeError(
      `options.faults: they are for ${members} nodes, but the store file has ${store.nodes}; give faultPlan members: ${store.nodes}`,
    );
  const scenario =
    faults === undefined ? chosen : withFaults(chosen, faults, (fault) => possibleFaultOf(fault, options, store));
  const generate = store?.planOf ?? (world === "sim" ? planOf : generateDrill);
  const isWritten = typeof given !== "string" || faults !== undefined;
  for (const seed of typeof seeds === "number" ? Array.from({ length: seeds }, (_, at) => at + 1) : seeds)
    yield isWritten
      ? writtenPlanOf(scenario, seed, generate)
      : (store?.planOf(scenario, seed, namedFaultsOf(scenario)) ?? generate(scenario, seed));
}

/**
 * Adapts a fault of `faultPlan`, which cannot know the target. A kind that its user has named stays as it is, so a store
 * that excludes it refuses the plan.
 */
function possibleFaultOf(fault: Fault, { world, faults }: RunScenarioOptions, store: PlanSource | undefined) {
  if (store === undefined) return (world === "real" ? needsSimulator(fault) : whyNotOnCore(fault)) ? undefined : fault;
  const allowed = store.allowed(fault);
  return hasNamedKinds(faults) && (allowed !== undefined || !store.admitsWithLeader(fault)) ? fault : allowed;
}

function builtIn(wanted: string, store: PlanSource | undefined): Scenario {
  if (wanted === store?.searched.name) return store.searched;
  const found = scenarios.find((scenario) => scenario.name === wanted);
  if (found !== undefined) return found;
  const names = scenarios.map((scenario) => scenario.name);
  const remedy = didYouMean(wanted, names, "give a name from faultline list scenarios, or the result of scenario()");
  throw new TypeError(`runScenario has no scenario "${wanted}"; ${remedy}`);
}

/** Leaves out short runs, which would end before most of the faults. */
function withFaults(
  { shortRun: _, ...scenario }: Scenario,
  further: readonly ProgramFault[],
  possible: (generated: Fault) => Fault | undefined,
): Scenario {
  if (scenario.variant !== undefined)
    throw new TypeError(
      `options.faults: ${scenario.name} chooses all its faults by the seed; use another scenario, such as steady`,
    );
  const adapted = ([first, ...repairs]: PlannedFault[]): PlannedFault[] => {
    const fault = first && possible(first.fault);
    return first === undefined || fault === undefined
      ? []
      : [{ ...first, fault }, ...repairs].map((it) => ({ ...it, isRandom: true }));
  };
  const added = further.map(withRepair).flatMap((pair) => (isGenerated(further) ? adapted(pair) : pair));
  const faults = (context: GenerationContext): PlannedFault[] => {
    const late = further.find(({ atMs }) => atMs >= context.safetyMs);
    if (late !== undefined)
      throw new TypeError(
        `options.faults: ${late.atMs} ms is not before the end of the scenario at ${context.safetyMs} ms; move the fault, or give faultPlan that durationMs`,
      );
    return [...(typeof scenario.faults === "function" ? scenario.faults(context) : scenario.faults), ...added];
  };
  return { ...scenario, faults };
}

function withRepair({ atMs, fault, forMs, when }: ProgramFault, position: number): PlannedFault[] {
  const place = `options.faults[${position}]`;
  if (when !== undefined) throw new TypeError(`${place}.when: only simulate has this field; use at().interrupt()`);
  if (!isMemberFault(fault))
    throw new TypeError(
      `${place}: only simulate has the fault ${fault.fault}; remove it, or give faultPlan clients: false`,
    );
  if (forMs === undefined) return [{ atMs, fault }];
  const repair = memberRepairOf(fault);
  if (repair === undefined) throw new TypeError(`${place}: ${fault.fault} has no automatic repair; remove its forMs`);
  const own = "target" in repair && "target" in fault ? { ...repair, target: fault.target } : repair;
  // A run recognizes a planned fault by its object, which the user may have given twice.
  return [
    { atMs, fault: { ...fault }, pair: position },
    { atMs: atMs + forMs, fault: own, isRandom: true, pair: position },
  ];
}
