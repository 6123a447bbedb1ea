/*
 * What a user can ask of the rules and situations for programs, in `faultline run` and in `simulate`.
 */

import { standardChecks } from "../../plan/checks.ts";
import { assertionsCheck } from "../../run/assertions.ts";
import type { RunResult } from "../../verdict/run-result.ts";
import type { Aim, Lessons } from "./aim/lessons.ts";
import { isPairName, nameOfAim, type PairName, pairsOf } from "./aim/pairs.ts";
import { isSituationName, type SituationName, situationNames, situations } from "./aim/situations.ts";
import { type ProgramRule, programRuleNames } from "./rules/concern.ts";

export interface ProgramChecks {
  /** The rules that the user wants tested, so the verdict needs the situations. Any rule fails a run unless it is ignored. */
  readonly enforced: readonly ProgramRule[];
  /** The user has listed them, instead of asking for all. Each must then have something to judge. */
  readonly areNamed: boolean;
  readonly ignored: readonly string[];
}

/** The name of the run without faults, from which the aimed ones learn. */
export const calmRun = "calm";
export type AimedRunName = SituationName | PairName | typeof calmRun;

export const isAimedRunName = (name: string): name is AimedRunName =>
  name === calmRun || isSituationName(name) || isPairName(name);

/** Names a run by its value of `FAULTLINE_SEED`, unless that is a seed. */
export function originOf(selection: string | undefined): Pick<RunResult, "origin"> {
  if (selection === calmRun) return { origin: "baseline run" };
  return isAimedRunName(selection ?? "") ? { origin: `situation ${selection}` } : {};
}

/** The calm run and the aimed ones have the cluster of this seed. */
export const aimedSeed = 1;
/** In the list of ignored names: no calm run and no situation. */
export const allSituations = "situations";

/** In that list: a Go package may lack files that it has on Linux. */
export const allFiles = "files";

/** The checks of the store that a program's history gets. */
export const storeCheckNames: readonly string[] = [...standardChecks, "locks"];
export const ignorableNames: readonly string[] = [
  ...programRuleNames,
  ...situationNames,
  allSituations,
  allFiles,
  assertionsCheck,
  ...storeCheckNames,
];

/** @param only the run that `FAULTLINE_SEED` names */
export function wantedAims({ aims }: Lessons, checks: ProgramChecks, only: AimedRunName | undefined): Aim[] {
  const isWanted = (name: SituationName): boolean =>
    !checks.ignored.includes(name) && (checks.enforced.length > 0 || !("isVariant" in situations[name]));
  if (only === undefined) return aims.filter(({ situation }) => isWanted(situation));
  return [...aims, ...pairsOf(aims)].filter((aim) => nameOfAim(aim) === only);
}
