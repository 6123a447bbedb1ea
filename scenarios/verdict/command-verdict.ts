/*
 * The verdict of a command: of one run, of many, of a search, of the merge of shards, or of the seeds of a program.
 * Exit codes, pages, JUnit files and the summaries for CI all show this one value.
 *
 * "holds" means that the requested runs took place and were decided, and that neither a new violation nor a doubt was
 * found. The account says what those runs have tried.
 */

import { counted } from "../../core/text.ts";
import {
  failsAsExpected,
  isExpected,
  missingViolations,
  passes,
  verdictForCommand,
} from "../check/expected-violation.ts";
import { type CheckResult, testedNamesOf, type VerdictWord, worstVerdict } from "../check/verdict.ts";
import { type Account, accountOf, type Extent } from "./account.ts";
import { missedFaultsOf, type NamedScenarios } from "./missed-faults.ts";
import type { RunSummary } from "./run-result.ts";
import { operationKind, tallyOfRun } from "./run-tally.ts";
import { sumCounts, sumTallies, type Tally } from "./tally.ts";
import { doubtOf, doubtsIn, doubtText, isCutOff, sumUntested, type Untested } from "./untested.ts";

export type JudgedRun = Pick<
  RunSummary,
  | "scenario"
  | "seed"
  | "world"
  | "checks"
  | "verdict"
  | "untested"
  | "tooBusy"
  | "causes"
  | "wasRepeated"
  | "isSample"
  | "tally"
  | "excused"
  | "excusedFailures"
  | "scope"
  | "known"
  | "repeat"
>;

/** Passed runs of one scenario that are only counted. */
export interface CountedRuns {
  readonly scenario: string;
  readonly runs: number;
  /** Those of them that have the violation which their scenario expects. */
  readonly expected?: number;
  /** The checks, and the parts of checks, that had evidence in one of them. */
  readonly testedChecks?: readonly string[];
  /** Absent in the shards of earlier releases. */
  readonly tally?: Tally | undefined;
  readonly untested?: readonly Untested[];
}

/** What a command has done, and what it was asked to do. */
export interface Work<Run extends JudgedRun = JudgedRun> extends Extent {
  readonly runs: readonly Run[];
  readonly unlisted?: readonly CountedRuns[];
  /** The number of runs that were requested. */
  readonly planned?: number;
  /** A signal ended the command before its runs or its time were over. */
  readonly wasInterrupted?: boolean;
  /** The shards without a result, out of `count`. */
  readonly missingShards?: { readonly numbers: readonly number[]; readonly count: number };
  /** One sentence for each scenario that missed its coverage points. */
  readonly missedPoints?: readonly string[];
  /** The command was asked for a time, and not for certain seeds. */
  readonly isSearch?: boolean;
  /** The built-in scenarios or the plan that the user has named. */
  readonly namedScenarios?: NamedScenarios | undefined;
  /** For a program that was to run under faults: the faults that all its seeds made. */
  readonly faultsMade?: number;
  /** What its user can do if that number is 0. */
  readonly noFaultRemedy?: string;
  /** What the command has left out, besides what its runs list. */
  readonly untested?: readonly Untested[];
}

/** A reason other than a failed run for which the command has not passed. */
export interface Problem {
  readonly name: "unseen" | "complete" | "all shards" | "faults" | "undecided" | "untested" | "doubt";
  readonly verdict: "violated" | "unknown";
  readonly text: string;
  /** That of its entry in the list of what was not tested, if it has one. */
  readonly reason?: string;
  /** For "undecided": the check, in a run whose violations have known causes. */
  readonly check?: CheckResult;
}

export interface Judgement<Run extends JudgedRun = JudgedRun> {
  readonly verdict: VerdictWord;
  /** The runs that took place, and those of them that hold. */
  readonly total: number;
  readonly holding: number;
  /** The runs whose only violation is the one that their scenario expects. They neither hold nor fail. */
  readonly expected: number;
  /** The runs that do not hold, and have no excuse. */
  readonly failed: readonly Run[];
  /** The other runs that do not hold, each with the reason why it does not fail the command. */
  readonly excuses: ReadonlyMap<Run, string>;
  readonly problems: readonly Problem[];
  readonly account: Account;
  /** All that the command did not test. A check is listed only if no run had evidence for it. */
  readonly untested: readonly Untested[];
  /**
   * Only if the verdict is unknown. "signal": the command was interrupted. "machine": a search on real processes, a
   * busy machine or the time limit left runs undecided, which is no result about the members. "shards": all runs pass, but
   * shards are missing. "runs": any other reason.
   */
  readonly unknownBy?: "signal" | "machine" | "shards" | "runs";
}

export function judge<Run extends JudgedRun>(given: Work<Run>): Judgement<Run> {
  const { runs, unlisted = [] } = given;
  const tallies = [...runs.map(tallyOfRun), ...unlisted.map(({ tally }) => tally)];
  const work = { ...given, untested: [...(given.untested ?? []), ...doubtsOfOperations(tallies)] };
  const total = unlisted.reduce((sum, counted) => sum + counted.runs, runs.length);
  const others = runs.filter((run) => !passes(run));
  const expected = unlisted.reduce(
    (sum, counted) => sum + (counted.expected ?? 0),
    runs.filter(failsAsExpected).length,
  );
  const undecidedOf = undecidedChecksIn(work);
  const excuses = new Map<Run, string>();
  const undecided: Problem[] = [];
  for (const run of others) {
    const open = undecidedOf(run);
    const excuse =
      verdictForCommand(run) === "violated" ? knownCausesOf(run) : open.length > 0 ? undefined : replacementOf(run);
    if (excuse === undefined) continue;
    excuses.set(run, excuse);
    undecided.push(...open.map((check) => undecidedProblemOf(run, check)));
  }
  const failed = others.filter((run) => !excuses.has(run));
  const gaps = gapsOf({ ...work, untested: [...work.untested, ...lacksOfNamed(work, failed)] }, total);
  const problems = [...unseenOf(work), ...gaps.map(({ problem }) => problem), ...undecided, ...doubtProblemsOf(work)];
  const verdict = worstVerdict(["holds", ...failed.map(verdictForCommand), ...problems.map((it) => it.verdict)]);
  const searchedRuns = total - runs.filter(({ known }) => known !== undefined).length;
  const accounted = accountOf({
    ...work,
    tallies,
    runs: total,
    searchedRuns: work.isSearch ? searchedRuns : undefined,
    untested: [...gaps.map(({ entry }) => entry), ...untestedOf(work, verdict)],
  });
  const judgement = {
    verdict,
    total,
    holding: total - others.length - expected,
    expected,
    failed,
    excuses,
    problems,
    ...accounted,
  };
  return verdict === "unknown" ? { ...judgement, unknownBy: unknownByOf(work, judgement) } : judgement;
}

/** One new cause fails the run, whatever else it shows. */
export function knownCausesOf({ causes = [] }: Pick<JudgedRun, "causes">): string | undefined {
  if (causes.length === 0 || causes.some(({ known }) => known === undefined)) return undefined;
  return `known cause: ${causes.map(({ cause }) => cause).join("; ")}`;
}

/** Such a run hides no violation, so other runs can stand in for it. */
export const testedTooLittle = ({ verdict, checks }: Pick<JudgedRun, "verdict" | "checks">): boolean =>
  verdictForCommand({ verdict, checks }) === "unknown" &&
  checks.every((check) => check.verdict === "holds" || isExpected(check) || check.lacksEvidence === true);

const replacementOf = ({ wasRepeated }: JudgedRun): string =>
  wasRepeated
    ? "the machine was too busy, so the search ran this plan again"
    : "the run tested too little, and another run had the evidence";

/**
 * Returns a function that gives the unknown checks of a run for which no other run stands in.
 *
 * An undecided check can hide a violation, so only a repeat of the same plan replaces it. A run that lacks evidence is
 * one sample of a search or a simulation. One run of its scenario with all evidence replaces it, and in a search one of
 * any scenario, unless the check is required. The same goes for the built-in scenarios on the core: with fresh seeds, a
 * rare plan has only faults that miss, such as the kill of a leader before the first election.
 */
function undecidedChecksIn({ runs, unlisted = [], isSearch = false }: Work): (run: JudgedRun) => CheckResult[] {
  const complete = new Set([...runs.filter((run) => unknownChecksOf(run).length === 0), ...unlisted].map(scenarioOf));
  return (run) => {
    if (run.wasRepeated) return [];
    const isReplaced = ({ lacksEvidence, isRequired }: CheckResult): boolean =>
      (lacksEvidence === true || isRequired === true) &&
      (isSearch || run.world === "sim") &&
      (complete.has(run.scenario) || ((isSearch || run.isSample === true) && isRequired !== true && complete.size > 0));
    return unknownChecksOf(run).filter((check) => !isReplaced(check));
  };
}

const scenarioOf = ({ scenario }: { readonly scenario: string }): string => scenario;

/** Without the checks that could not run because of a violation. Unless they are required, they are only listed. */
const unknownChecksOf = ({ checks }: JudgedRun): CheckResult[] =>
  checks.filter(
    ({ verdict, needs, isRequired, isPartlyUndecided }) =>
      isPartlyUndecided === true ||
      isRequired === true ||
      (verdict === "unknown" &&
        !checks.some((other) => other.name === needs && other.verdict === "violated" && !isExpected(other))),
  );

function undecidedProblemOf({ scenario, seed }: JudgedRun, check: CheckResult): Problem {
  const why = check.isPartlyUndecided ? "the calls beside its stale reads could not be decided" : check.detail;
  const text = `${scenario} seed ${seed} has a known cause, which does not excuse its unknown check ${check.name}: ${why}`;
  return { name: "undecided", verdict: "unknown", text, check };
}

const unseenOf = ({ runs, missedPoints = [] }: Work): Problem[] =>
  [...missingViolations(runs), ...missedPoints].map((text) => ({ name: "unseen", verdict: "violated", text }));

/** Faults and followers make most calls of an operation fail, but hardly ever this many in a row. */
const failedOperationsMax = 50;

/** For the operations of a store file that have not succeeded in any run. */
function doubtsOfOperations(tallies: readonly (Tally | undefined)[]): Untested[] {
  const calls = tallies
    .flatMap((tally) => Object.entries(tally?.calls ?? {}))
    .filter(([kind]) => kind.startsWith(operationKind("")));
  const working = new Set(calls.filter(([, { ok }]) => ok > 0).map(([kind]) => kind));
  const failures = sumCounts(calls.map(([kind, { failed, unknown }]) => ({ [kind]: failed + unknown })));
  return Object.entries(failures)
    .filter(([kind, count]) => !working.has(kind) && count > failedOperationsMax)
    .map(([kind, count]) =>
      doubtOf(`${kind} never succeeds`, `all its ${count} calls have failed; repair it, or remove it from operations`),
    );
}

/** The doubts of the command itself, such as those of its baseline run. A run with a doubt is unknown by its own check. */
function doubtProblemsOf({ runs, unlisted = [], ...work }: Work): Problem[] {
  const told = new Set(
    runs.flatMap((run) => (passes(run) || run.wasRepeated ? [] : doubtsIn(run).map((it) => it.name))),
  );
  // In the shards of earlier releases, a run with a doubt can hold.
  return sumUntested([work, ...runs.filter(passes), ...unlisted].flatMap(doubtsIn))
    .filter(({ name }) => !told.has(name))
    .map((doubt) => ({ name: "doubt", verdict: "unknown", text: doubtText(doubt) }));
}

/** A scenario with a failed run needs no further reason. */
function lacksOfNamed({ runs, unlisted = [], namedScenarios: named }: Work, failed: readonly JudgedRun[]): Untested[] {
  if (named === undefined) return [];
  return [...new Set(named.names)].flatMap((name) => {
    const isOwn = (it: { readonly scenario: string }): boolean => it.scenario === name;
    if (failed.some(isOwn)) return [];
    const [own, counted] = [runs.filter(isOwn), unlisted.filter(isOwn)];
    const tally = sumTallies([...own.map(tallyOfRun), ...counted.map((it) => it.tally)].flatMap((it) => it ?? []));
    return missedFaultsOf(name, { tally, untested: [...own, ...counted].flatMap((it) => it.untested ?? []) }, named);
  });
}

/** What the command was asked to do and did not, as a problem and as an entry of the list. */
function gapsOf(work: Work, total: number) {
  const { planned = 0, wasInterrupted, missingShards, faultsMade, noFaultRemedy, untested = [] } = work;
  const gapOf = (name: Problem["name"], entry: Untested, text = entry.reason) => ({
    problem: { name, verdict: "unknown", text, reason: entry.reason } satisfies Problem,
    entry: { ...entry, isRequired: true } satisfies Untested,
  });
  const gaps = untested
    .filter(({ isRequired, kind }) => isRequired && kind !== "doubt")
    .map((entry) =>
      isCutOff(entry)
        ? gapOf("complete", entry)
        : gapOf("untested", entry, `the ${entry.kind} ${entry.name} was not tested: ${entry.reason}`),
    );
  const missingRuns = missingRunsText(total, planned, wasInterrupted === true);
  // The time limit has its own entry for a search without a run.
  const isTold = planned === 0 && !wasInterrupted && gaps.some(({ entry }) => isCutOff(entry));
  if (missingRuns !== undefined && !isTold)
    gaps.push(gapOf("complete", { kind: "interruption", name: "runs", reason: missingRuns }));
  if (missingShards !== undefined && missingShards.numbers.length > 0)
    gaps.push(gapOf("all shards", { kind: "interruption", name: "shards", reason: shardsText(missingShards) }));
  if (faultsMade === 0) {
    const reason = `faults were requested, but no seed made one${noFaultRemedy === undefined ? "" : `; ${noFaultRemedy}`}`;
    gaps.push(gapOf("faults", { kind: "fault", name: "all faults", reason }));
  }
  return gaps;
}

function missingRunsText(total: number, planned: number, wasInterrupted: boolean): string | undefined {
  const why = wasInterrupted ? "was interrupted" : "ended early";
  if (total < planned)
    return `${planned - total} of ${counted(planned, "run")} did not take place, because the command ${why}`;
  if (wasInterrupted) return `the command was interrupted after ${total} ${total === 1 ? "run" : "runs"}`;
  return total === 0 ? "no run took place" : undefined;
}

function shardsText({ numbers, count }: NonNullable<Work["missingShards"]>): string {
  if (numbers.length === 1) return `shard ${numbers[0]} of ${count} is missing`;
  const missing = new Set(numbers);
  const firsts = numbers.filter((number) => !missing.has(number - 1));
  const lasts = numbers.filter((number) => !missing.has(number + 1));
  const ranges = firsts.map((first, at) => (lasts[at] === first ? first : `${first} to ${lasts[at]}`));
  return `shards ${ranges.join(", ")} of ${count} are missing`;
}

/** The most frequent first. A command that holds has replaced or excused all that its runs required. */
function untestedOf({ runs, unlisted = [], untested = [] }: Work, verdict: VerdictWord): Untested[] {
  const tested = new Set(unlisted.flatMap((counted) => counted.testedChecks ?? []));
  for (const { checks } of runs) for (const name of testedNamesOf(checks)) tested.add(name);
  // A busy machine can cause a doubt, so that of the repeated run counts.
  const ofRun = ({ untested = [], wasRepeated }: JudgedRun) =>
    untested.filter((it) => !wasRepeated || it.kind !== "doubt");
  const ofRuns = [...runs.flatMap(ofRun), ...unlisted.flatMap((counted) => counted.untested ?? [])]
    .filter(({ kind, name }) => kind !== "check" || !tested.has(name))
    .map(({ isRequired, ...entry }) => (isRequired && verdict !== "holds" ? { ...entry, isRequired } : entry));
  // Of equal doubts, the last one stays.
  const kept = runs.flatMap((run) =>
    run.repeat && !run.wasRepeated ? doubtsIn(run).map((it) => ({ ...it, replay: run.repeat })) : [],
  );
  const all = sumUntested([
    ...untested.filter((it) => !it.isRequired || it.kind === "doubt"),
    ...ofRuns,
    ...kept.reverse(),
  ]);
  return all.sort((a, b) => (b.count ?? 1) - (a.count ?? 1));
}

function unknownByOf(
  { runs, isSearch, wasInterrupted, untested = [] }: Work,
  { failed, problems, ...judgement }: Pick<Judgement, "failed" | "problems" | "untested">,
): NonNullable<Judgement["unknownBy"]> {
  if (wasInterrupted) return "signal";
  if (doubtsIn(judgement).length > 0 && failed.every(({ tooBusy }) => tooBusy === undefined)) return "runs";
  if (failed.length === 0 && problems.some(({ name }) => name === "all shards")) return "shards";
  if (failed.length === 0 && untested.some((it) => isCutOff(it) && it.isRequired)) return "machine";
  const isRealSearch = isSearch === true && runs.some(({ world }) => world === "real");
  return isRealSearch || failed.some(({ tooBusy }) => tooBusy !== undefined) ? "machine" : "runs";
}
