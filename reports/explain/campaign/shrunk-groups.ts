/*
 * Decides which causes a campaign reports as one bug. A large run names the nearest fault, which its bug may not need, so
 * the cause of a shrunk run is the better evidence. The groups change no verdict, and each cause needs its own excuse.
 */
import { groupOfCause, shrunkCauseOf, symptomOfCause } from "../../../scenarios/findings/causes.ts";
import { faultsNamedBy, namesFewerFaults, withoutTiming } from "../../../scenarios/findings/fault-evidence.ts";
import { storeChecks } from "../../../scenarios/findings/store-findings.ts";
import type { RunCause, RunSummary } from "../../../scenarios/run.ts";

/** Returns the group of each cause of these runs. */
export function groupsAfterShrinking(runs: readonly RunSummary[]): (cause: RunCause) => string {
  const shrunk = runs.filter(({ shrinking }) => shrinking !== undefined);
  const ofShrunk = groupsOfShrunk(shrunk);
  const moved = new Map([...ofShrunk].map(([cause, group]) => [groupOfCause(cause), group]));
  const shrunkGroupOf = (cause: RunCause): string | undefined =>
    ofShrunk.get(cause) ??
    moved.get(groupOfCause(cause)) ??
    [...ofShrunk.values()].find((group) => group === withoutTiming(cause.cause));
  // One bug can lose a write in each round, and each loss names another fault. Only the first cause of a run is shrunk.
  const firsts = new Set(runs.flatMap(firstCauseOf).map(groupOfCause));
  const groupsWith = (symptom: string | undefined, run: RunSummary): string[] =>
    run.causes?.flatMap((it) => (symptomOfCause(it, run) === symptom && shrunkGroupOf(it)) || []) ?? [];
  for (const run of shrunk.length === 0 ? [] : runs) {
    const ofData = run.causes?.filter(({ check, mechanism }) => storeChecks.includes(check) && !mechanism) ?? [];
    for (const cause of ofData.filter((it) => !firsts.has(it.cause) && shrunkGroupOf(it) === undefined)) {
      const symptom = symptomOfCause(cause, run);
      const loss = ofData.find((it) => isLossBehind(it, cause));
      const [group] = [run, ...shrunk].flatMap((each) => groupsWith(symptom, each));
      moved.set(cause.cause, (loss && shrunkGroupOf(loss)) ?? group ?? `unshrunk ${symptom}`);
    }
  }
  // Only some runs of a cause may show its mechanism.
  const mechanisms = new Map(
    runs.flatMap(({ causes = [] }) =>
      causes.flatMap(({ cause, mechanism }) => (mechanism ? [[cause, mechanism] as const] : [])),
    ),
  );
  return (cause) => shrunkGroupOf(cause) ?? cause.mechanism ?? mechanisms.get(cause.cause) ?? cause.cause;
}

/**
 * Two shrunk runs share a group if they have the same cause. Shrinking can fail to remove a fault, so a cause also joins one
 * that names only some of its faults. Shrinking itself would have accepted that one as the same bug.
 */
function groupsOfShrunk(shrunk: readonly RunSummary[]): Map<RunCause, string> {
  const own = shrunk.flatMap((run) => firstCauseOf(run).map((it) => [it, groupOfShrunk(it, run)] as const));
  const ofData = own.flatMap(([{ check }, group]) => (storeChecks.includes(check) ? group : []));
  const simplest = ofData.sort((a, b) => a.length - b.length);
  return new Map(own.map(([cause, group]) => [cause, simplest.find((it) => namesFewerFaults(it, group)) ?? group]));
}

/** The cause of the shrunk run, or its origin there. In a large run, a later write can hide the loss behind a stale read. */
const groupOfShrunk = ({ cause }: RunCause, run: RunSummary): string =>
  withoutTiming(run.shrinking?.follows ?? shrunkCauseOf(cause, run));

/** A lost write looks like a stale read if its key is written again. Both causes then name the same fault. */
const isLossBehind = (loss: RunCause, read: RunCause): boolean =>
  loss.check === "durable" &&
  read.check === "linearizable" &&
  faultsNamedBy(read.cause).some((fault) => faultsNamedBy(loss.cause).includes(fault));

const firstCauseOf = ({ causes = [] }: RunSummary): RunCause[] => causes.slice(0, 1);
