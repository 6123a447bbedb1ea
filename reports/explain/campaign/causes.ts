/*
 * Groups failed runs by their cause, so that each cause is told once.
 */

import { passes } from "../../../scenarios/check/expected-violation.ts";
import { severityOf } from "../../../scenarios/check/triggers.ts";
import { procedureEvent } from "../../../scenarios/history/procedure.ts";
import { ranCommands, simulatesOwnCore } from "../../../scenarios/history/tested.ts";
import { commandsCheck } from "../../../scenarios/targets/folder/run/command-check.ts";
import { countsAsFault } from "../../../scenarios/verdict/fault-tally.ts";
import type { RunCause, RunSummary } from "../../../scenarios/verdict/run-result.ts";
import {
  causeOf,
  harmsOf,
  shrunkCauseOf,
  toldCausesOf,
  withViolationFirst,
} from "../../../scenarios/verdict/signature/signatures.ts";
import { amountText, countText } from "../../host/html.ts";
import { type ExplainedSummary, firstViolationOf } from "../explanation.ts";
import { groupsOfCauses } from "./cause-groups.ts";
import { originsOfSideEffects } from "./side-effects.ts";

/** A run of a campaign. */
export interface ListedRun {
  readonly summary: ExplainedSummary;
  /** Undefined if the run was not kept. */
  readonly directory: string | undefined;
}

/** The runs of a campaign that have the same cause, or new causes that probably show one bug. */
export interface Cause {
  /** The cause of the example. */
  readonly key: string;
  /** Why its runs do not fail the command. */
  readonly excuse?: string | undefined;
  /** The causes that follow from it, and the others of its group with a run of each. Each has an excuse of its own. */
  readonly harms: readonly string[];
  /** One text for each group that has joined it as a side effect. Even short reports name these, because each can be a second bug. */
  readonly sideEffects: readonly string[];
  /** All its causes, with those that follow from them. To accept the entry, a user accepts each. */
  readonly causes: readonly RunCause[];
  /** How many causes it groups, without those that only follow from them. */
  readonly signatures: number;
  /** A run without any fault has shown it. */
  readonly needsNoFault: boolean;
  /** Among the runs with the mildest fault, the smallest that has an explanation. */
  readonly example: ListedRun;
  /** All runs of the cause, with the example. */
  readonly runs: readonly ListedRun[];
}

/** One cause in one run. */
interface Found extends Pick<Cause, "key" | "excuse"> {
  /** Undefined if the run is undecided, or has no list of causes. */
  readonly cause?: RunCause;
  /** The position of the run in its campaign. */
  readonly position: number;
  readonly group: string;
  readonly run: ListedRun;
  readonly causes: RunSummary["causes"];
}

const seedsShownMax = 12;

/** Equal for the runs of one cause and one scope. */
export const groupOf = (run: Pick<RunSummary, "checks" | "scope">): string => `${run.scope ?? ""} ${causeOf(run)}`;

/**
 * Violations come first, and excused causes last. Among them, those that need no fault come first, and then those with the
 * most runs. For the failures of the core, the shortest story comes first.
 *
 * @param how.isSeparate each cause stands alone, and as its run had it before shrinking
 */
export function causesOf(
  runs: readonly ListedRun[],
  excuses?: ReadonlyMap<RunSummary, string>,
  { isSeparate = false } = {},
): Cause[] {
  const groupOfTold = groupsOfCauses(runs.map(({ summary }) => summary));
  const found = runs.flatMap((run, position): Found | Found[] => {
    const { summary } = run;
    if (passes(summary)) return [];
    const { causes } = summary;
    const key = groupOf(summary);
    if (causes === undefined) return { run, position, key, group: key, excuse: excuses?.get(summary), causes };
    return toldCausesOf(causes).map((cause) => {
      const excuse = cause.known && `known cause: ${cause.cause}`;
      const group = isSeparate || excuse ? cause.cause : groupOfTold(cause);
      return { run: showing(run, cause), position, cause, key: cause.cause, group, excuse, causes };
    });
  });
  const groups = [...Map.groupBy(found, ({ group, excuse }) => `${group} ${excuse}`)].map(([, group]) => group);
  const causes = isSeparate
    ? groups.map((group) => toldTogether(group))
    : entriesOf(groups, runsByGroup(runs, groupOfTold));
  const rank = ({ example, excuse }: Cause): number =>
    (excuse ? 2 : 0) + (example.summary.verdict === "violated" ? 0 : 1);
  const stepsOf = causes.every(isOfCore) ? stepCountOf : () => 0;
  return causes.sort(
    (a, b) =>
      rank(a) - rank(b) ||
      stepsOf(a) - stepsOf(b) ||
      Number(b.needsNoFault) - Number(a.needsNoFault) ||
      b.runs.length - a.runs.length,
  );
}

/** Whether the entry is a failure of Faultline's own core, and not of a program that has used it. */
export const isOfCore = ({ example: { summary } }: Cause): boolean =>
  simulatesOwnCore(summary) && summary.tested?.command === undefined;

const stepCountOf = ({ example }: Cause): number =>
  example.summary.explanation?.steps.length ?? Number.MAX_SAFE_INTEGER;

/**
 * Returns the positions of the runs that show each group. A cause counts even if it follows from another, because such a run
 * is the best evidence for a link between two groups.
 */
function runsByGroup(runs: readonly ListedRun[], groupOfCause: (cause: RunCause) => string): Map<string, Set<number>> {
  const positions = new Map<string, Set<number>>();
  for (const [position, { summary }] of runs.entries()) {
    for (const group of summary.causes?.filter(({ known }) => known === undefined).map(groupOfCause) ?? [])
      positions.set(group, (positions.get(group) ?? new Set<number>()).add(position));
  }
  return positions;
}

/** Gives each group an entry, unless it is the side effect of another. */
function entriesOf(found: readonly (readonly Found[])[], runsOf: ReadonlyMap<string, ReadonlySet<number>>): Cause[] {
  const newGroups = found.flatMap((own) => {
    const { group: name, excuse } = bestOf(own);
    const runs = runsOf.get(name);
    if (runs === undefined || excuse !== undefined) return [];
    return { own, name, runs, causes: own.flatMap(({ cause }) => cause ?? []) };
  });
  const origins = originsOfSideEffects(newGroups);
  return found.flatMap((own) => {
    const { group } = bestOf(own);
    if (origins.has(group)) return [];
    const entry = toldTogether(
      own,
      newGroups.filter(({ name }) => origins.get(name) === group).map((it) => it.own),
    );
    return { ...entry, key: shrunkCauseOf(entry.key, entry.example.summary) };
  });
}

function toldTogether(own: readonly Found[], joined: readonly (readonly Found[])[] = []): Cause {
  const group = [...own, ...joined.flat()];
  const best = bestOf(own);
  const { key, excuse, run: example } = best;
  const byCause = Map.groupBy(group, (found) => found.key);
  const ofRuns = group.map(({ causes = [] }) => causes);
  const following = [...byCause.keys()].flatMap((cause) => harmsOf(cause, ofRuns)).filter((it) => !byCause.has(it));
  const shownName = shrunkCauseOf(key, example.summary);
  const ownNames = [key, shownName];
  const others = [...byCause].flatMap(([cause, all]) =>
    ownNames.includes(cause) ? [] : otherCauseText(all, shownName),
  );
  // A run with several of these causes counts once.
  const runs = new Map([...own, best].map(({ position, run }) => [position, run]));
  const needsNoFault = own.some(({ run }) => isViolatedWithoutFaults(run.summary));
  const harms = [...new Set(following), ...others];
  const sideEffects = joined.map((all) => otherCauseText(all, shownName));
  const all = new Map(ofRuns.flat().map((it) => [it.cause, it]));
  const causes = [...new Set([...byCause.keys(), ...following])].flatMap((name) => all.get(name) ?? []);
  return {
    key,
    excuse,
    causes,
    harms,
    sideEffects,
    signatures: byCause.size,
    needsNoFault,
    example,
    runs: [...runs.values()],
  };
}

/** Describes a further cause or group of an entry. Its number of runs and its shrunk result help the reader to see a second bug. */
function otherCauseText(all: readonly Found[], shownName: string): string {
  const { key, run } = bestOf(all);
  const { shrinking } = run.summary;
  const after = shrunkCauseOf(key, run.summary);
  const runs = new Set(all.map(({ position }) => position)).size;
  const signatures = new Set(all.map((found) => found.key)).size;
  const count = runs === 1 ? "" : `${runsAndSignaturesText({ runs, signatures })}, such as `;
  const size = shrinking === undefined ? "" : `, shrunk to ${amountText(shrinking.parts, "part")}`;
  // All runs at the points of a folder have the same seed.
  const name = (ranCommands(run.summary) && run.directory) || seedsText([run]);
  // The signature from before shrinking can name a fault that the failure does not need.
  if (after !== key && after === shownName) return `${key}, but only before shrinking (${count}${name}${size})`;
  return `${after} (${count}${name}${size}${after === key ? "" : `; before shrinking: ${key}`})`;
}

/** For example "3 runs with 2 signatures". */
export const runsAndSignaturesText = ({ runs, signatures }: { runs: number; signatures: number }): string =>
  `${amountText(runs, "run")}${signatures > 1 ? ` with ${amountText(signatures, "signature")}` : ""}`;

/** A summary has no counts of faults if its run has no history. A failed operation counts as skipped, but can cause a crash. */
const isViolatedWithoutFaults = ({ verdict, faultCounts, untested = [] }: ExplainedSummary): boolean =>
  verdict === "violated" &&
  faultCounts !== undefined &&
  !untested.some(({ kind, name }) => kind === "fault" && name === "operation") &&
  Object.keys(faultCounts).every((fault) => fault !== procedureEvent && !countsAsFault(fault, false));

const bestOf = (group: readonly Found[]): Found =>
  group.reduce((best, found) => (isBetterExample(found.run, best.run) ? found : best));

/** The run with only this one of its causes. If the run was explained for another, `furtherExplanations` has its steps. */
function showing({ summary, directory }: ListedRun, cause: RunCause): ListedRun {
  const { explanation, shrinking, drill, reduced, ...rest } = summary;
  const checks = withViolationFirst(summary.checks, cause.check, cause.position);
  const isExplained = firstViolationOf({ checks }) === firstViolationOf(summary);
  return { summary: { ...(isExplained ? summary : rest), checks, causes: [cause] }, directory };
}

function isBetterExample(run: ListedRun, other: ListedRun): boolean {
  const rank = ({ summary, directory }: ListedRun): number =>
    [
      summary.shrinking !== undefined,
      summary.reduced !== undefined,
      directory !== undefined && isViolatedWithoutFaults(summary),
      summary.explanation !== undefined && directory !== undefined,
      summary.explanation !== undefined || directory !== undefined,
      true,
    ].indexOf(true);
  const size = ({ summary }: ListedRun): number => summary.shrinking?.parts ?? summary.operations;
  const severity = ({ summary }: ListedRun): number => severityOf(summary.causes?.[0]);
  return (severity(run) - severity(other) || rank(run) - rank(other) || size(run) - size(other)) < 0;
}

/** For example "3 runs, also without any fault". The signature of a failed test command says itself which fault it needs. */
export const runsText = ({ runs, signatures, needsNoFault, example }: Cause): string =>
  [
    amountText(runs.length, "run"),
    ...(signatures > 1 ? [amountText(signatures, "signature")] : []),
    ...(needsNoFault && example.summary.causes?.[0]?.check !== commandsCheck ? ["also without any fault"] : []),
  ].join(", ");

/** All runs at the points of a folder have the same seed, so it names none of them. */
export const areAtPoints = (runs: readonly ListedRun[]): boolean =>
  runs.every(({ summary }) => summary.varied && ranCommands(summary));

/** `leader-killed 3, 17; steady 5; and 20 more`. */
export function seedsText(runs: readonly ListedRun[]): string {
  const seeds = [...Map.groupBy(runs.slice(0, seedsShownMax), ({ summary }) => summary.scenario)].map(
    ([scenario, group]) =>
      `${scenario} ${[...new Set(group.map(({ summary }) => summary.origin ?? summary.seed))].join(", ")}`,
  );
  const more = runs.length > seedsShownMax ? [`and ${countText(runs.length - seedsShownMax)} more`] : [];
  return [...seeds, ...more].join("; ");
}
