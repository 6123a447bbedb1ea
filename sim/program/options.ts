/*
 * The options of `simulate`: their validation, their defaults, and the plan that they give for a seed.
 */

import {
  clientFaultNames,
  generateProgramFaults,
  isMemberFault,
  mayHaveDuration,
  type ProgramFault,
  type ProgramFaultKind,
  programFaultKinds,
} from "../../scenarios/generate/program-faults.ts";
import { standardChecks } from "../../scenarios/plan/checks.ts";
import { faultShapes } from "../../scenarios/plan/faults.ts";
import { type Plan, planFormat, planVersion } from "../../scenarios/plan/plan.ts";
import { checkPlan } from "../../scenarios/plan/plan-format.ts";
import { programScenario } from "../../scenarios/program/program-cluster.ts";
import { seedVariable } from "../../scenarios/program/program-failure.ts";
import { oneOf } from "../../scenarios/random-values.ts";
import {
  byTag,
  either,
  isRecord,
  issueText,
  listOf,
  name,
  objectOf,
  oneOfTexts,
  type Shape,
  trueOrFalse,
  wholeNumber,
} from "../../scenarios/shape.ts";
import { SimRandom } from "../random.ts";
import { MisuseError } from "./errors.ts";

const targets = ["sim", "faultline", "etcd"] as const;

export interface SimulateOptions {
  /** The number of seeds, counted from 1, or the seeds themselves. Default: 1. */
  readonly seeds?: number | readonly number[];
  /** Default: 3. */
  readonly members?: number;
  /** Kinds of faults to generate, and faults with their times. Default: none. */
  readonly faults?: "all" | readonly (ProgramFaultKind | ProgramFault)[];
  /** Generated faults end within this time. Default: half of `limitMs`. */
  readonly faultsForMs?: number;
  /** A program that runs longer has failed. Default: 600,000. */
  readonly limitMs?: number;
  /** "faultline" and "etcd" run the program in real time against real processes. Default: "sim". */
  readonly target?: (typeof targets)[number];
  /** False: report a failed run with all its faults. Default: true. Runs on real processes are never shrunk. */
  readonly shrink?: boolean;
  /** The directory for reports. Default: "reports/out". */
  readonly out?: string;
  /** Ends the simulation early, for example when the test times out. */
  readonly signal?: AbortSignal;
}

export interface Settings extends Required<Omit<SimulateOptions, "seeds" | "faults" | "signal">> {
  readonly seeds: readonly number[];
  readonly kinds: readonly ProgramFaultKind[];
  readonly timed: readonly ProgramFault[];
  /** Positions of the faults that the environment selects; undefined: all. */
  readonly selected: readonly number[] | undefined;
  readonly signal: AbortSignal | undefined;
}

const isText = (value: unknown): boolean => typeof value === "string";
const natural = wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER });
const dayMs = 86_400_000;
/** Leaves time for the start of the cluster within the longest fault phase of a plan. */
const duration = wholeNumber({ min: 1, max: dayMs - 400_000 });
const clientFault = objectOf({ fault: name, client: either({ yes: name, no: natural }, isText) });
const fault = byTag("fault", {
  ...faultShapes,
  ...Object.fromEntries(clientFaultNames.map((faultName) => [faultName, clientFault])),
  compact: objectOf({ fault: name }),
});
const timedFault = objectOf({ atMs: wholeNumber({ min: 0, max: dayMs }), fault }, { forMs: duration });
const faultList = listOf(either({ yes: oneOfTexts(programFaultKinds), no: timedFault }, isText));
const signal: Shape = (value, place) =>
  isRecord(value) && "aborted" in value ? undefined : { place, problem: "is no AbortSignal", remedy: "give one" };
const optionsShape = objectOf(
  {},
  {
    seeds: either({ yes: listOf(natural), no: wholeNumber({ min: 1, max: 1_000_000 }) }, Array.isArray),
    members: wholeNumber({ min: 1, max: 9 }),
    faults: (value, place) => (value === "all" ? undefined : faultList(value, place)),
    faultsForMs: duration,
    limitMs: duration,
    target: oneOfTexts(targets),
    shrink: trueOrFalse,
    out: name,
    signal,
  },
);

/** @throws MisuseError that names the wrong option */
export function settingsOf(options: SimulateOptions): Settings {
  const given = isRecord(options) ? Object.entries(options).filter(([, value]) => value !== undefined) : undefined;
  const issue = optionsShape(given === undefined ? options : Object.fromEntries(given), "options");
  if (issue !== undefined) throw new MisuseError(issueText(issue));
  const { seeds = 1, members = 3, limitMs = 600_000, target = "sim", shrink = true, out = "reports/out" } = options;
  const faults = options.faults === "all" ? programFaultKinds : (options.faults ?? []);
  const settings: Settings = {
    members,
    limitMs,
    target,
    shrink,
    out,
    signal: options.signal,
    seeds: typeof seeds === "number" ? Array.from({ length: seeds }, (_none, position) => position + 1) : seeds,
    faultsForMs: options.faultsForMs ?? limitMs >> 1,
    kinds: faults.filter((item) => typeof item === "string"),
    timed: faults.filter((item) => typeof item !== "string"),
    selected: undefined,
    ...selectionOf(process.env[seedVariable] ?? ""),
  };
  if (settings.seeds.length === 0) throw new MisuseError("options.seeds: the list is empty; give at least one seed");
  assertTimedFaults(settings);
  return settings;
}

function assertTimedFaults(settings: Settings): void {
  const instant = settings.timed.find(({ fault, forMs }) => forMs !== undefined && !mayHaveDuration(fault));
  if (instant !== undefined) {
    throw new MisuseError(`options.faults: ${instant.fault.fault} has no automatic repair; remove its forMs`);
  }
  if (settings.timed.length === 0) return;
  const reading = checkPlan(planOf(settings, 1, settings.timed));
  if (!reading.ok) throw new MisuseError(reading.error.replace(/^plan\.faults\S*:/, "options.faults:"));
}

function selectionOf(text: string): Pick<Settings, "seeds" | "selected"> | undefined {
  if (text === "") return undefined;
  const [, seed, positions] = /^(\d{1,16})(?::(none|\d+(?:,\d+)*))?$/.exec(text.trim()) ?? [];
  if (seed === undefined) {
    throw new MisuseError(`${seedVariable}=${text} is not a seed; write 17, or 17:2,5 as a failure prints it`);
  }
  return { seeds: [Number(seed)], selected: positions === "none" ? [] : positions?.split(",").map(Number) };
}

const namesOf = ({ members }: Settings): string[] => Array.from({ length: members }, (_none, slot) => `n${slot + 1}`);

/** Returns all faults of the seed in the order of time. They are the same for all targets. */
export function faultsOf(settings: Settings, seed: number): readonly ProgramFault[] {
  const generation = { kinds: settings.kinds, members: namesOf(settings), untilMs: settings.faultsForMs };
  const generated = generateProgramFaults(new SimRandom(seed).fork("program/faults"), generation);
  return [...settings.timed, ...generated].sort((a, b) => a.atMs - b.atMs);
}

/** Members have etcd's defaults, and links lose nothing: only the listed faults can explain a failure. */
export function planOf(settings: Settings, seed: number, faults: readonly ProgramFault[]): Plan {
  const random = new SimRandom(seed).fork("program/cluster");
  const isSimulated = settings.target === "sim";
  const [minDelayMs, maxDelayMs] = isSimulated ? [1, oneOf(random, [2, 5, 10, 20])] : [0, 0];
  return {
    format: planFormat,
    version: planVersion,
    scenario: programScenario,
    seed,
    members: namesOf(settings).map((member) => ({ name: member, config: {}, clockOffsetMs: 0, clockDriftPpm: 0 })),
    link: { minDelayMs, maxDelayMs, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 },
    syncMs: { min: 0, max: isSimulated ? oneOf(random, [1, 3, 10, 20]) : 0 },
    faults: faults.flatMap(({ atMs, fault }) => (isMemberFault(fault) ? [{ atMs, fault }] : [])),
    clients: [],
    watches: [],
    // The fault phase lasts until the program ends. Its watches end with it, so none needs time to catch up.
    phases: { safetyMs: dayMs, progressBoundMs: 20_000, settleMs: 0 },
    checks: [...standardChecks, "locks"],
  };
}
