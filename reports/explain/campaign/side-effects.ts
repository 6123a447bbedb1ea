/*
 * Finds the failures that are probably side effects of another. One bug can lose a write and also stall a node, and their
 * traits have nothing in common. A campaign still shows the link, because both occur in the same runs.
 */
import type { RunCause } from "../../../scenarios/run.ts";

/** The failures of a campaign that have similar traits. */
export interface Group {
  /** Without excused causes. An undecided run has none. */
  readonly causes: readonly RunCause[];
  /** The positions of the runs that show it, even as the consequence of another cause. */
  readonly runs: ReadonlySet<number>;
  /** Those of its runs that have no fault. */
  readonly runsWithoutFaults: readonly number[];
}

/** Runs with many faults trigger several bugs, so a long campaign shows a slight link between any two failures. */
const shareMin = 0.25;

/**
 * Returns the origin of each group that is a side effect. An origin is never a side effect itself.
 *
 * @param runsTotal includes the passed runs
 */
export function originsOfSideEffects(groups: readonly Group[], runsTotal: number): Map<Group, Group> {
  const newGroups = groups.filter(({ causes }) => causes.length > 0).sort((a, b) => b.runs.size - a.runs.size);
  const candidates = newGroups.filter((group) => !isWeak(group));
  const origins = new Map<Group, Group>();
  for (const group of newGroups.filter(isWeak)) {
    const [origin] = candidates
      .filter((other) => accompanies(group, other, runsTotal))
      .sort((a, b) => sharedRunsOf(group, b) - sharedRunsOf(group, a));
    if (origin === undefined) candidates.push(group);
    else origins.set(group, origin);
  }
  return origins;
}

/**
 * Whether it has only wrong reads, disagreements or halts about which the nodes show nothing. One fault can trigger two
 * bugs in the same runs, so a failure with evidence of its own keeps its entry. So do a busy loop and a loss.
 */
const isWeak = ({ causes }: Group): boolean =>
  causes.every(
    ({ traits, mechanism, check }) =>
      traits?.family !== undefined && mechanism === undefined && !["durable", "idle"].includes(check),
  );

/** Whether the groups share more runs than independent failures would, by at least one standard deviation. */
function accompanies(effect: Group, origin: Group, runsTotal: number): boolean {
  if (!effect.runsWithoutFaults.every((run) => origin.runs.has(run))) return false;
  const shared = sharedRunsOf(effect, origin);
  // Counts prove nothing if the origin fails almost every run. A loss can then explain a wrong read, but a leak cannot.
  if (shared === effect.runs.size && familyOf(effect) === familyOf(origin)) return true;
  const rate = origin.runs.size / runsTotal;
  const expected = rate * effect.runs.size;
  return shared >= shareMin * effect.runs.size && shared > expected + Math.sqrt(expected * (1 - rate));
}

const sharedRunsOf = (a: Group, b: Group): number => [...a.runs].filter((run) => b.runs.has(run)).length;

const familyOf = ({ causes }: Group) => causes[0]?.traits?.family;
