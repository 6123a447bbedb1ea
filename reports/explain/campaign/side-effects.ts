/*
 * Finds the failures that are probably side effects of another. One bug can lose a write and also stall a node, and their
 * traits have nothing in common. A campaign still shows the link, because both occur in the same runs.
 */

import { compareText } from "../../../scenarios/history/operations.ts";
import { lossChecks } from "../../../scenarios/plan/checks.ts";
import type { RunCause } from "../../../scenarios/verdict/run-result.ts";
import { storeChecks } from "../../../scenarios/verdict/signature/store-findings.ts";
import { conditions } from "../../../scenarios/workloads/conditions/conditions.ts";

/** The new failures of a campaign that have similar traits. */
export interface Group {
  readonly name: string;
  readonly causes: readonly RunCause[];
  /** The positions of the runs that show it, even as the consequence of another cause. */
  readonly runs: ReadonlySet<number>;
}

/** Ordered by the evidence that a failure gives about its bug. A group never joins one with less evidence. */
const grades = ["specific", "wrongRead", "plainHalt", "disagreement"] as const;
type Grade = (typeof grades)[number];

interface GradedGroup extends Group {
  readonly grade: Grade;
}

/** Maps the name of each side effect to the name of its origin. An origin is never a side effect itself. */
export function originsOfSideEffects(groups: readonly Group[]): Map<string, string> {
  const rankOf = ({ grade }: GradedGroup): number => grades.indexOf(grade);
  const sorted = groups
    .map((group) => ({ ...group, grade: gradeOf(group) }))
    .sort((a, b) => rankOf(a) - rankOf(b) || b.runs.size - a.runs.size || compareText(a.name, b.name));
  const candidates: Group[] = [];
  const origins = new Map<string, string>();
  for (const group of sorted) {
    const origin = candidates.find((other) => follows(group, other));
    if (origin === undefined) candidates.push(group);
    else origins.set(group.name, origin.name);
  }
  return origins;
}

/** Crashes, losses and busy loops are specific. A halt is specific if it has a logged error or a blocked function. */
function gradeOf({ causes }: Group): Grade {
  const isSpecific = ({ traits, mechanism, check }: RunCause): boolean =>
    traits?.family === undefined || mechanism !== undefined || lossChecks.includes(check) || check === "idle";
  if (causes.some(isSpecific)) return "specific";
  if (causes.some(isOfData)) return "wrongRead";
  return causes.every(({ check }) => check === conditions.name) ? "disagreement" : "plainHalt";
}

/** One fault can trigger two bugs in the same runs, so a specific failure always keeps its entry. */
function follows({ grade, runs }: GradedGroup, origin: Group): boolean {
  // The origin cannot explain a run that lacks it.
  if (grade === "specific" || ![...runs].every((run) => origin.runs.has(run))) return false;
  // A hang beside a crash is often a second bug, so neither may occur alone.
  return isUsualEffect(grade, origin) || (grade !== "wrongRead" && runs.size === origin.runs.size);
}

/** Wrong data leads to wrong reads, and a halt leads to further halts. Both make nodes disagree. */
const isUsualEffect = (grade: Grade, { causes }: Group): boolean =>
  (grade !== "plainHalt" && causes.some(isOfData)) ||
  (grade !== "wrongRead" && causes.some(({ traits }) => traits?.family === "halt"));

const isOfData = ({ traits, check }: RunCause): boolean => traits?.family === "data" || storeChecks.includes(check);
