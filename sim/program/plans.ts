/*
 * The plan of each seed of a program: its cluster, its faults, and the selection of some of them that repeats a failure.
 */
import { isDeepStrictEqual } from "node:util";
import { generateProgramFaults, type ProgramFaultKind } from "../../scenarios/generate/program-faults.ts";
import { standardChecks } from "../../scenarios/plan/checks.ts";
import { type Plan, planFormat, planVersion } from "../../scenarios/plan/plan.ts";
import { checkPlan } from "../../scenarios/plan/plan-format.ts";
import { isMemberFault, type ProgramFault } from "../../scenarios/program/faults.ts";
import { programScenario } from "../../scenarios/program/program-cluster.ts";
import { oneOf } from "../../scenarios/random-values.ts";
import { SimRandom } from "../random.ts";
import { MisuseError } from "./errors.ts";
import { dayMs, durationProblemOf } from "./fault-shapes.ts";
import { configOf, type MemberSettings } from "./member-settings.ts";
import type { SeedChoice } from "./seeds.ts";

/** The settings of `simulate` that decide the plan of a seed. */
export interface PlanSettings extends Pick<SeedChoice, "selected"> {
  readonly members: number;
  readonly memberSettings: MemberSettings;
  readonly target: "sim" | "faultline" | "etcd";
  readonly kinds: readonly ProgramFaultKind[];
  readonly planned: readonly ProgramFault[];
  readonly faultsForMs: number;
}

/** Checks what the shapes cannot: the names of members, and the limits of their settings. @throws MisuseError */
export function assertPlan(plan: Plan, faults: readonly ProgramFault[], place: string): void {
  const [problem] = faults.flatMap((fault) => durationProblemOf(fault) ?? []);
  if (problem !== undefined) throw new MisuseError(`${place}: ${problem}`);
  const reading = checkPlan({ ...plan, faults: memberFaultsOf(faults) });
  if (reading.ok) return;
  const named = reading.error.replace(/^plan\.faults\S*:/, `${place}:`);
  throw new MisuseError(named.replace(/^plan\.members\S*\.config/, "options.memberSettings"));
}

const namesOf = ({ members }: PlanSettings): string[] =>
  Array.from({ length: members }, (_none, slot) => `n${slot + 1}`);

const memberFaultsOf = (faults: readonly ProgramFault[]): Plan["faults"] =>
  faults.flatMap(({ atMs, fault }) => (isMemberFault(fault) ? [{ atMs, fault }] : [])).sort((a, b) => a.atMs - b.atMs);

/** Returns all faults of the seed. They are the same for all targets. */
export function faultsOf(settings: PlanSettings, seed: number, { isComplete = false } = {}): readonly ProgramFault[] {
  const { kinds, planned, faultsForMs: untilMs } = settings;
  const random = new SimRandom(seed).fork("program/faults");
  return generateProgramFaults(random, { seed, kinds, members: namesOf(settings), untilMs, planned, isComplete });
}

/** Returns the faults of the seed that `FAULTLINE_SEED` selects. */
export function selectedFaultsOf(settings: PlanSettings, seed: number): readonly ProgramFault[] {
  const { selected } = settings;
  if (selected === undefined) return faultsOf(settings, seed);
  return faultsOf(settings, seed, { isComplete: true }).filter((_fault, at) => selected.includes(at));
}

/**
 * Returns the value of `FAULTLINE_SEED` that repeats a run.
 *
 * @param shrunk its faults, if shrinking has chosen them
 */
export function selectionOf(settings: PlanSettings, seed: number, shrunk: readonly ProgramFault[] | undefined): string {
  const positions = shrunk ? positionsOf(shrunk, faultsOf(settings, seed, { isComplete: true })) : settings.selected;
  return positions === undefined ? `${seed}` : `${seed}:${positions.join(",") || "none"}`;
}

/** Two generated faults can be equal, and each then has a position of its own. */
function positionsOf(some: readonly ProgramFault[], all: readonly ProgramFault[]): readonly number[] {
  const positions: number[] = [];
  for (const fault of some) {
    positions.push(all.findIndex((other, at) => !positions.includes(at) && isDeepStrictEqual(fault, other)));
  }
  return positions.sort((a, b) => a - b);
}

/** Links lose nothing, so only the listed faults can explain a failure. */
export function planOf(settings: PlanSettings, seed: number, faults: readonly ProgramFault[]): Plan {
  const random = new SimRandom(seed).fork("program/cluster");
  const isSimulated = settings.target === "sim";
  const [minDelayMs, maxDelayMs] = isSimulated ? [1, oneOf(random, [2, 5, 10, 20])] : [0, 0];
  const config = configOf(settings.memberSettings);
  return {
    format: planFormat,
    version: planVersion,
    scenario: programScenario,
    seed,
    members: namesOf(settings).map((member) => ({ name: member, config, clockOffsetMs: 0, clockDriftPpm: 0 })),
    link: { minDelayMs, maxDelayMs, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 },
    syncMs: { min: 0, max: isSimulated ? oneOf(random, [1, 3, 10, 20]) : 0 },
    faults: memberFaultsOf(faults),
    clients: [],
    watches: [],
    // The fault phase lasts until the program ends. Its watches end with it, so none needs time to catch up.
    phases: { safetyMs: dayMs, progressBoundMs: Math.max(20_000, 200 * Number(config["tickMs"] ?? 0)), settleMs: 0 },
    checks: [...standardChecks, "locks"],
  };
}

/** Whether the verdict needs at least one fault in all seeds together. A user's own fault may wait in vain by design. */
export const asksForFaults = ({ kinds, selected }: PlanSettings): boolean => kinds.length > 0 && selected?.length !== 0;
