/*
 * The plan of each seed of a program: its cluster, its faults, and the selection of some of them that repeats a failure.
 */

import type { Random } from "../../../../core/index.ts";
import {
  coreTarget,
  type Plan,
  type PlannedBuild,
  type PlannedMember,
  planFormat,
  planVersion,
} from "../../../plan/plan.ts";
import { enablesV2 } from "../../../plan/plan-shape.ts";
import { oneOf } from "../../../random-values.ts";
import { isMemberFault, type ProgramFault } from "../faults.ts";
import { storeCheckNames } from "../program-checks.ts";
import { programScenario } from "../program-cluster.ts";
import { generateProgramFaults, type ProgramFaultKind } from "./program-faults.ts";

/** The settings that decide the plan of a seed. */
export interface PlanSettings {
  /** Returns the root of a seed's random numbers. */
  readonly randomOf: (seed: number) => Random;
  /** Positions of the faults that the environment selects; undefined: all. */
  readonly selected: readonly number[] | undefined;
  readonly members: number;
  readonly memberConfig: PlannedMember["config"];
  /** Further flags of real members. */
  readonly memberFlags?: readonly string[];
  /** False: the members are real processes. */
  readonly isSimulated: boolean;
  /** The members store the data of API v2 in keys, if a flag enables that API. */
  readonly keepsV2InKeys: boolean;
  /** Given: the simulated members are these builds of etcd. */
  readonly builds?: readonly PlannedBuild[];
  readonly kinds: readonly ProgramFaultKind[];
  readonly planned: readonly ProgramFault[];
  readonly faultsForMs: number;
}

export const dayMs = 86_400_000;

const namesOf = ({ members }: PlanSettings): string[] =>
  Array.from({ length: members }, (_none, slot) => `n${slot + 1}`);

export const memberFaultsOf = (faults: readonly ProgramFault[]): Plan["faults"] =>
  faults.flatMap(({ atMs, fault }) => (isMemberFault(fault) ? [{ atMs, fault }] : [])).sort((a, b) => a.atMs - b.atMs);

/** Returns all faults of the seed. They are the same for all targets. */
export function faultsOf(settings: PlanSettings, seed: number, { isComplete = false } = {}): readonly ProgramFault[] {
  const { kinds, planned, faultsForMs: untilMs } = settings;
  const random = settings.randomOf(seed).fork("program/faults");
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
    positions.push(
      all.findIndex((other, at) => !positions.includes(at) && JSON.stringify(fault) === JSON.stringify(other)),
    );
  }
  return positions.sort((a, b) => a - b);
}

/** The history lacks the writes of API v2, and most checks need all writes of keys. */
export const hidesWrites = ({ keepsV2InKeys, memberFlags }: PlanSettings): boolean =>
  keepsV2InKeys && enablesV2(memberFlags);

/** Links lose nothing, so only the listed faults can explain a failure. */
export function planOf(settings: PlanSettings, seed: number, faults: readonly ProgramFault[]): Plan {
  const random = settings.randomOf(seed).fork("program/cluster");
  const { isSimulated } = settings;
  const [minDelayMs, maxDelayMs] = isSimulated ? [1, oneOf(random, [2, 5, 10, 20])] : [0, 0];
  const config = settings.memberConfig;
  const flags = settings.memberFlags?.length ? { flags: settings.memberFlags } : undefined;
  return {
    format: planFormat,
    version: planVersion,
    scenario: programScenario,
    seed,
    members: namesOf(settings).map((member) => ({
      name: member,
      config,
      clockOffsetMs: 0,
      clockDriftPpm: 0,
      ...flags,
    })),
    target: settings.builds ? { kind: "etcd", builds: settings.builds } : coreTarget,
    link: { minDelayMs, maxDelayMs, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 },
    syncMs: { min: 0, max: isSimulated ? oneOf(random, [1, 3, 10, 20]) : 0 },
    faults: memberFaultsOf(faults),
    clients: [],
    watches: [],
    // The fault phase lasts until the program ends. Its watches end with it, so none needs time to catch up.
    phases: { safetyMs: dayMs, progressBoundMs: Math.max(20_000, 200 * Number(config["tickMs"] ?? 0)), settleMs: 0 },
    checks: hidesWrites(settings) ? ["replicas", "progress"] : storeCheckNames,
  };
}
