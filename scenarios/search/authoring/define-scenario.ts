/*
 * Completes a built-in scenario, or that of a user, with defaults. It validates the fields, because `--from` does not
 * check types. Faults, settings and operations are validated later, as parts of each generated plan.
 */
import { coveragePoints } from "../../../core/index.ts";
import { checkNames, standardChecks } from "../../plan/checks.ts";
import type { PlannedFault } from "../../plan/faults/faults.ts";
import { memberFlag } from "../../plan/plan-shape.ts";
import type { Scenario } from "../../plan/scenario.ts";
import { situations } from "../../plan/situations.ts";
import {
  aFunction,
  describeValue,
  either,
  isRecord,
  listOf,
  name,
  objectOf,
  oneOfTexts,
  requireShape,
  type Shape,
  trueOrFalse,
  wholeNumber,
  withExample,
} from "../../shape.ts";
import { didYouMean } from "../../similar-names.ts";
import type { FaultGenerator } from "./fault-kinds.ts";
import { workload } from "./workload.ts";

/** The argument of `scenario()`. Only the name is required. */
export interface ScenarioOptions extends Partial<Omit<Scenario, "name" | "faults" | "durationMs" | "asked">> {
  /** Names the scenario in results and run directories. */
  readonly name: string;
  /** Faults at fixed times from `at`, random ones from `faults`, or your own function of the seed's random stream. */
  readonly faults?: FaultGenerator | readonly (PlannedFault | FaultGenerator)[];
  /** Length of the phase with faults. Default: 30,000. */
  readonly durationMs?: number | Scenario["durationMs"];
}

/**
 * Defines a scenario for `faultline sim --from` and `faultline drill --from`. By default it has three voters, the
 * standard workload, no faults and the standard checks, and runs in both worlds.
 *
 * @throws TypeError that names the wrong field
 */
export function scenario(options: ScenarioOptions): Scenario {
  return scenarioOfValue(options);
}

/** As {@link scenario}, for the default export of a file. A complete scenario stays as it is. */
export function scenarioOfValue(value: unknown): Scenario {
  assertOptions(value);
  const { faults = [], durationMs = 30_000, ...given } = value;
  const durations = typeof durationMs === "number" ? { sim: durationMs, real: durationMs } : durationMs;
  return {
    why: "All checks hold.",
    worlds: ["sim", "real"],
    cluster: { voters: 3 },
    workload: workload(),
    checks: standardChecks,
    ...given,
    durationMs: durations,
    faults: typeof faults === "function" ? faults : generatorOf(faults, durations),
  };
}

function generatorOf(
  parts: readonly (PlannedFault | FaultGenerator)[],
  { sim, real }: Scenario["durationMs"],
): FaultGenerator {
  const longestMs = Math.max(real, ...[sim].flat());
  for (const [position, part] of parts.entries()) {
    if (typeof part === "function" || part.atMs < longestMs) continue;
    throw new TypeError(
      `scenario.faults[${position}]: ${part.atMs} ms is not before the end at ${longestMs} ms; move the fault, or raise durationMs`,
    );
  }
  return (context) => [
    ...parts.filter((part) => typeof part !== "function"),
    ...parts
      .filter((part) => typeof part === "function")
      .flatMap((generate, position) => generate({ ...context, random: context.random.fork(`part/${position}`) })),
  ];
}

const validatedInPlan: Shape = () => undefined;
const functionOr = (shape: Shape): Shape =>
  either({ yes: aFunction, no: shape }, (value) => typeof value === "function");
const oneOrMore = (shape: Shape): Shape =>
  either({ yes: listOf(shape), no: shape }, (value) => Array.isArray(value) && value.length > 0);
const timeMs = wholeNumber({ min: 0, max: 86_400_000 });
const coveragePoint: Shape = (value, place) => {
  if (typeof value === "string" && Object.hasOwn(coveragePoints, value)) return undefined;
  const otherwise = "write a name from core/coverage, such as snapshot/installed";
  const remedy = didYouMean(String(value), Object.keys(coveragePoints), otherwise);
  return { place, problem: `${describeValue(value)} is not a coverage point`, remedy };
};

const timedFault = withExample(
  objectOf({ atMs: timeMs, fault: validatedInPlan }),
  'at(2_000).kill("leader") for one fault, or faults(["partition"]) for random ones',
);
const plannedFault: Shape = (value, place) => {
  if (isRecord(value) && typeof value["healAll"] === "function")
    return { place, problem: "at() has only a time", remedy: 'add its fault, as in at(2_000).kill("leader")' };
  if (!isRecord(value) || !("forMs" in value)) return timedFault(value, place);
  const remedy = 'plan the repair as a further entry, such as at(4_000).restart("leader")';
  return { place: `${place}.forMs`, problem: "only the faults of runScenario and simulate have it", remedy };
};

const optionsShape = objectOf({ name }, {
  why: name,
  reaches: listOf(coveragePoint),
  worlds: withExample(listOf(oneOfTexts(["sim", "real"])), 'worlds: ["sim"]'),
  worldsWhy: name,
  ownMembersWhy: name,
  cluster: withExample(
    objectOf(
      { voters: oneOrMore(wholeNumber({ min: 1, max: 15 })) },
      {
        spares: oneOrMore(wholeNumber({ min: 0, max: 15 })),
        config: validatedInPlan,
        memberConfig: withExample(aFunction, "memberConfig: () => ({ tickMs: 50 })"),
        flags: functionOr(listOf(memberFlag)),
        swarm: trueOrFalse,
        clockOffsetMsMax: validatedInPlan,
      },
    ),
    "cluster: { voters: 3 }",
  ),
  link: validatedInPlan,
  workload: withExample(aFunction, 'workload: workload({ clients: 3 }), and import workload from "faultline"'),
  faults: functionOr(withExample(listOf(functionOr(plannedFault)), 'faults: [at(2_000).kill("leader")]')),
  killsSuffice: trueOrFalse,
  healAllAtOnce: functionOr(trueOrFalse),
  durationMs: either({ yes: objectOf({ sim: oneOrMore(timeMs), real: timeMs }), no: timeMs }, isRecord),
  shortRun: aFunction,
  variant: aFunction,
  settleMs: timeMs,
  awaitsRestarts: trueOrFalse,
  meets: listOf(oneOfTexts(Object.keys(situations))),
  checks: withExample(listOf(oneOfTexts(checkNames)), 'checks: ["linearizable"]'),
  meant: validatedInPlan,
} satisfies { readonly [Field in Exclude<keyof Scenario, "name" | "asked">]: Shape });

function assertOptions(value: unknown): asserts value is ScenarioOptions {
  requireShape(withExample(optionsShape, 'scenario({ name: "my-scenario" })'), value, "scenario");
}
