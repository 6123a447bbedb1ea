/*
 * Finds the failures that are probably side effects of another. One bug can lose a write and also stall a node, and their
 * traits have nothing in common. A campaign still shows the link, because both occur in the same runs.
 */
import { storeChecks } from "../../../scenarios/findings/store-findings.ts";
import { compareText } from "../../../scenarios/history/operations.ts";
import type { RunCause } from "../../../scenarios/run.ts";
import { conditions } from "../../../scenarios/workload/conditions/conditions.ts";

/** The new failures of a campaign that have similar traits. */
export interface Group {
  readonly name: string;
  readonly causes: readonly RunCause[];
  /** The positions of the runs that show it, even as the consequence of another cause. */
  readonly runs: ReadonlySet<number>;
  /** Those of its runs that have no fault. */
  readonly runsWithoutFaults: readonly number[];
}

/** Ordered by the evidence that a failure gives about its bug. A group never joins one with less evidence. */
const grades = ["specific", "wrongRead", "plainHalt", "disagreement"] as const;
type Grade = (typeof grades)[number];

interface GradedGroup extends Group {
  readonly grade: Grade;
}

/**
 * Runs with many faults trigger several bugs, so a long campaign shows a slight link between any two failures. This bound
 * excludes such links. If a hang has 10 runs and would share 2 by chance, it must also share over a quarter of the other 8.
 */
const overlapMin = 0.25;

/**
 * Maps the name of each side effect to the name of its origin. An origin is never a side effect itself.
 *
 * @param runsTotal includes the passed runs
 */
export function originsOfSideEffects(groups: readonly Group[], runsTotal: number): Map<string, string> {
  const rankOf = ({ grade }: GradedGroup): number => grades.indexOf(grade);
  const sorted = groups
    .map((group) => ({ ...group, grade: gradeOf(group) }))
    .sort((a, b) => rankOf(a) - rankOf(b) || b.runs.size - a.runs.size || compareText(a.name, b.name));
  const candidates: Group[] = [];
  const origins = new Map<string, string>();
  for (const group of sorted) {
    const [origin] = candidates
      .filter((other) => canFollow(group, other) && accompanies(group, other, runsTotal))
      .sort((a, b) => sharedRunsOf(group, b) - sharedRunsOf(group, a));
    if (origin === undefined) candidates.push(group);
    else origins.set(group.name, origin.name);
  }
  return origins;
}

/** Crashes, losses and busy loops are specific. A halt is specific if it has a logged error or a blocked function. */
function gradeOf({ causes }: Group): Grade {
  const isSpecific = ({ traits, mechanism, check }: RunCause): boolean =>
    traits?.family === undefined || mechanism !== undefined || check === "durable" || check === "idle";
  if (causes.some(isSpecific)) return "specific";
  if (causes.some(isOfData)) return "wrongRead";
  return causes.every(({ check }) => check === conditions.name) ? "disagreement" : "plainHalt";
}

/** One fault can trigger two bugs in the same runs, so a specific failure always keeps its entry. */
function canFollow({ grade, runsWithoutFaults }: GradedGroup, origin: Group): boolean {
  if (grade === "specific" || (grade === "wrongRead" && !isUsualEffect(grade, origin))) return false;
  return runsWithoutFaults.every((run) => origin.runs.has(run));
}

/** Wrong data leads to wrong reads, and a halt leads to further halts. Both make nodes disagree. */
const isUsualEffect = (grade: Grade, { causes }: Group): boolean =>
  (grade !== "plainHalt" && causes.some(isOfData)) ||
  (grade !== "wrongRead" && causes.some(({ traits }) => traits?.family === "halt"));

const isOfData = ({ traits, check }: RunCause): boolean => traits?.family === "data" || storeChecks.includes(check);

/** Whether the groups share more runs than independent failures would. */
function accompanies(effect: GradedGroup, origin: Group, runsTotal: number): boolean {
  const [own, others, shared] = [effect.runs.size, origin.runs.size, sharedRunsOf(effect, origin)];
  const isUsual = isUsualEffect(effect.grade, origin);
  // Only some runs read the data in which nodes disagree, so a disagreement can be far more frequent than its origin.
  const sharedMax = isUsual && effect.grade === "disagreement" ? Math.min(own, others) : own;
  // The test below cannot succeed if one of the failures occurs in every run.
  if (isUsual && shared === sharedMax) return true;
  const expected = (own * others) / runsTotal;
  const deviation = Math.sqrt(expected * (1 - own / runsTotal) * (1 - others / runsTotal));
  // A hang beside a crash is often a second bug, so it needs more evidence.
  if (!isUsual && shared < 2 && own > 1) return false;
  return shared - expected > Math.max(isUsual ? deviation : 2 * deviation, overlapMin * (sharedMax - expected));
}

const sharedRunsOf = (a: Group, b: Group): number => [...a.runs].filter((run) => b.runs.has(run)).length;
