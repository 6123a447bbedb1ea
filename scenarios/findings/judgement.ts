/*
 * The verdict of a command: of one run, of many, of a search, of the merge of shards, or of the seeds of a program.
 * Exit codes, pages, JUnit files and the summaries for CI all show this one value.
 *
 * "holds" means that everything that was requested took place and was decided, and that no new violation was found.
 */
import { missingViolations } from "../check/expected-violation.ts";
import { flagsCheck } from "../check/flags.ts";
import { type CheckResult, type VerdictWord, worstVerdict } from "../check/verdict.ts";
import type { RunResult } from "../run.ts";

export type JudgedRun = Pick<RunResult, "scenario" | "checks" | "verdict" | "tooBusy" | "causes" | "wasRepeated">;

/** What a command has done, and what it was asked to do. */
export interface Work<Run extends JudgedRun = JudgedRun> {
  readonly runs: readonly Run[];
  /** Passed runs that are only counted. */
  readonly unlisted?: readonly { readonly runs: number }[];
  /** The number of runs that were requested. */
  readonly planned?: number;
  /** The shards without a result, out of `count`. */
  readonly missingShards?: { readonly numbers: readonly number[]; readonly count: number };
  /** One sentence for each scenario that missed its coverage points. */
  readonly missedPoints?: readonly string[];
  /** A search on real processes was asked for a time, and not for certain seeds. */
  readonly isSearch?: boolean;
  /** For a program that was to run under faults: the faults that all its seeds made. */
  readonly faultsMade?: number;
}

/** A reason other than a failed run for which the command has not passed. */
export interface Problem {
  readonly name: "unseen" | "complete" | "all shards" | "faults" | "flags";
  readonly verdict: "violated" | "unknown";
  readonly text: string;
}

export interface Judgement<Run extends JudgedRun = JudgedRun> {
  readonly verdict: VerdictWord;
  /** The runs that took place, and those of them that hold. */
  readonly total: number;
  readonly holding: number;
  /** The runs that do not hold, and have no excuse. */
  readonly failed: readonly Run[];
  /** The other runs that do not hold, each with the reason why the command can pass. */
  readonly excuses: ReadonlyMap<Run, string>;
  readonly problems: readonly Problem[];
  /**
   * Only if the verdict is unknown. "machine": a search or a busy machine left runs undecided, which is no result about
   * the members. "shards": all runs pass, but shards are missing. "runs": any other reason.
   */
  readonly unknownBy?: "machine" | "shards" | "runs";
}

export function judge<Run extends JudgedRun>(work: Work<Run>): Judgement<Run> {
  const { runs, unlisted = [], isSearch = false } = work;
  const total = unlisted.reduce((sum, totals) => sum + totals.runs, runs.length);
  const others = runs.filter(({ verdict }) => verdict !== "holds");
  const isMostlyDecided = 2 * others.filter(({ verdict }) => verdict === "unknown").length < total;
  const excuses = new Map<Run, string>();
  for (const run of others) {
    const excuse = run.verdict === "violated" ? knownCausesOf(run) : replacementOf(run, isSearch && isMostlyDecided);
    if (excuse !== undefined) excuses.set(run, excuse);
  }
  const failed = others.filter((run) => !excuses.has(run));
  const problems = problemsOf(work, total);
  const verdict = worstVerdict(["holds", ...[...failed, ...problems].map((it) => it.verdict)]);
  const judgement = { verdict, total, holding: total - others.length, failed, excuses, problems };
  if (verdict !== "unknown") return judgement;
  if (failed.length === 0 && problems.some(({ name }) => name === "all shards")) {
    return { ...judgement, unknownBy: "shards" };
  }
  const isMachine = isSearch || failed.some(({ tooBusy }) => tooBusy !== undefined);
  return { ...judgement, unknownBy: isMachine ? "machine" : "runs" };
}

/** One new cause fails the run, whatever else it shows. */
export function knownCausesOf({ causes = [] }: Pick<JudgedRun, "causes">): string | undefined {
  if (causes.length === 0 || causes.some(({ known }) => known === undefined)) return undefined;
  return `known cause: ${causes.map(({ cause }) => cause).join("; ")}`;
}

/**
 * Why other runs can stand in for an unknown one. A run that tested too little hides no violation. A run with an
 * undecided check can hide one, so only a repeat of the same plan replaces it.
 */
function replacementOf({ checks, wasRepeated }: JudgedRun, hasOtherRuns: boolean): string | undefined {
  if (wasRepeated) return "the machine was too busy, so the search ran this plan again";
  const unknown = checks.filter(({ verdict }) => verdict === "unknown");
  const isHarmless = unknown.length > 0 && unknown.every(testedTooLittle);
  return hasOtherRuns && isHarmless ? "the run tested too little, and most runs of the search were decided" : undefined;
}

const testedTooLittle = ({ name, judged, violations }: CheckResult): boolean =>
  violations.length === 0 && (judged === 0 || name === "situations");

function problemsOf(
  { runs, planned = 0, missingShards, missedPoints = [], faultsMade }: Work,
  total: number,
): Problem[] {
  const problems = [...missingViolations(runs), ...missedPoints].map(
    (text): Problem => ({ name: "unseen", verdict: "violated", text }),
  );
  const add = (name: Problem["name"], text: string): void => void problems.push({ name, verdict: "unknown", text });
  if (total < planned) {
    add("complete", `${planned - total} of ${planned} runs did not take place, because the command ended early`);
  } else if (total === 0) add("complete", "no run took place");
  if (missingShards !== undefined && missingShards.numbers.length > 0) add("all shards", shardsText(missingShards));
  // The run itself fails the command, unless it has a known cause.
  const flags = runs
    .flatMap(({ checks, causes }) => (causes === undefined ? [] : checks))
    .find(({ name }) => name === flagsCheck);
  if (flags !== undefined) add("flags", flags.detail);
  if (faultsMade === 0) add("faults", "faults were requested, but no seed made one; the program must run longer");
  return problems;
}

const shardsShownMax = 100;

function shardsText({ numbers, count }: NonNullable<Work["missingShards"]>): string {
  if (numbers.length === 1) return `shard ${numbers[0]} of ${count} is missing`;
  const more = numbers.length > shardsShownMax ? ` and ${numbers.length - shardsShownMax} more` : "";
  return `shards ${numbers.slice(0, shardsShownMax).join(", ")}${more} of ${count} are missing`;
}
