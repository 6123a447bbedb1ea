/*
 * One run of a program: its request, its result, and the decision whether and how it has failed.
 */

import { assert } from "../../../core/index.ts";
import {
  type CheckResult,
  lackingResult,
  runCompleteCheck,
  unknownResult,
  type Violation,
} from "../../check/verdict.ts";
import type { Plan } from "../../plan/plan.ts";
import type { RunResult } from "../../verdict/run-result.ts";
import { tallyOfHistory } from "../../verdict/run-tally.ts";
import { faultsCheck, verdictOfRun } from "../../verdict/run-verdict.ts";
import { causeOf } from "../../verdict/signature/signatures.ts";
import { countsOf, skipText, sumCounts, type Tally } from "../../verdict/tally.ts";
import { sumUntested, type Untested } from "../../verdict/untested.ts";
import { isPairName } from "./aim/pairs.ts";
import type { MadeFault } from "./fault-driver.ts";
import type { ProgramFault } from "./faults.ts";
import { type AimedRunName, allFiles, allSituations, type ProgramChecks } from "./program-checks.ts";
import { operatorCaller, type ProgramFailure, programCheck } from "./program-failure.ts";
import { missedSituation } from "./program-tally.ts";
import { type Concern, programRules } from "./rules/concern.ts";
import { RunStopped } from "./run-errors.ts";
import type { Observation, ObserverSettings, Purpose } from "./run-observer.ts";

/** Plain data, so that it can go to another thread. */
export interface TrialRequest {
  /** The cluster and its checks. */
  readonly plan: Plan;
  readonly faults: readonly ProgramFault[];
  readonly purpose: Purpose;
  readonly observing: ObserverSettings;
  /** True: after the healing, the run waits until the program keeps the rules for programs, or has broken one. */
  readonly awaitsRecovery: boolean;
}

export interface PendingRun<Result> {
  readonly request: TrialRequest;
  /** The world sets it before it takes the next run. */
  result?: TrialResult<Result>;
}

export type Runs<Result, Value = void> = Generator<PendingRun<Result>, Value, undefined>;

export function* resultOf<Result>(request: TrialRequest): Runs<Result, TrialResult<Result>> {
  const pending: PendingRun<Result> = { request };
  yield pending;
  assert(pending.result !== undefined, "a world that takes the next run has executed the previous one");
  return pending.result;
}

export type ProgramOutcome<Result> = { readonly result: Result } | { readonly error: unknown };

export interface TrialResult<Result> {
  readonly outcome: ProgramOutcome<Result>;
  /** The faults of the plan that began before the program ended. */
  readonly faults: readonly ProgramFault[];
  /** Those faults and the program's own, with the times at which they began. */
  readonly made: readonly MadeFault[];
  readonly endedMs: number;
  readonly observation: Observation;
  readonly run: RunResult;
}

/** An error of a program. `place` tells errors with different causes apart, and `rule` names it in reports. */
export type ErrorDescription = Pick<Violation, "rule" | "text" | "place">;

export interface Failure extends Omit<TrialResult<unknown>, "outcome" | "observation"> {
  readonly text: string;
  readonly cause: unknown;
  /** The rule for programs that is broken. For an error of the program: one that may explain it. */
  readonly concern?: Concern;
}

export interface JudgedTrial {
  /** The run with its verdict. It is unknown if it missed its situation, left out a file, or ran no test and no call. */
  readonly run: RunResult;
  /** Undefined: the program returned, and all checks that count hold. */
  readonly failure: Failure | undefined;
  /** The findings of the ignored checks of the store. */
  readonly warnings: readonly Failure[];
}

export const hasSameCause = (first: Failure, other: Failure | undefined): other is Failure =>
  other !== undefined && causeOf(other.run) === causeOf(first.run);

/** A failure as a report takes it, with all its faults. */
export function unshrunk(
  failure: Failure,
  selection: string,
  aimed: AimedRunName | undefined,
): ProgramFailure & Failure {
  return { ...failure, faultsBefore: failure.faults.length, shrinking: "off", selection, ...(aimed && { aimed }) };
}

/** An error or a broken rule of the program becomes the first check of its failed run. */
export function judgeTrial(
  { outcome, observation, run: whole, ...rest }: TrialResult<unknown>,
  { ignored }: ProgramChecks,
  describe: (error: unknown) => ErrorDescription,
): JudgedTrial {
  const { findings, suspicions, situation } = observation;
  const stopped = "error" in outcome && outcome.error instanceof RunStopped ? outcome.error : undefined;
  // The verdict of all seeds counts the faults, because a short program can skip all of one seed.
  const ofMembers = whole.checks.filter(({ name }) => name !== faultsCheck);
  const counted = ofMembers.filter(({ name }) => !ignored.includes(name));
  if (stopped !== undefined && counted.every(({ verdict }) => verdict === "holds"))
    counted.push(unknownResult(runCompleteCheck, 0, stopped.message));
  const untested = sumUntested([...leftOutOf(whole, ignored), ...observation.faultsMet.unnoticed]);
  const tally = tallyOfProgram(whole, observation);
  const withChecks = (checks: readonly CheckResult[]): RunResult => ({
    ...whole,
    tally,
    ...verdictOfRun({ checks, history: whole.history, untested }),
  });
  const ofProgram = (described: ErrorDescription, cause: unknown, concern: Concern | undefined): Failure => {
    const [detail = ""] = described.text.split("\n");
    const violations = [{ ...described, calls: [], watches: [] }];
    const own: CheckResult = { name: programCheck, verdict: "violated", detail, violations, judged: 1 };
    const failed = withChecks([own, ...counted]);
    return { ...rest, text: described.text, cause, run: failed, ...(concern && { concern }) };
  };
  const ofRule = (concern: Concern): Failure => {
    const { rule, text } = concern;
    return ofProgram(
      { rule, text: `${rule}: ${text}\nusual repair: ${programRules[rule].repair}` },
      undefined,
      concern,
    );
  };
  const ofStore = (checks: readonly CheckResult[]): Failure | undefined => {
    const check =
      checks.find(({ verdict }) => verdict === "violated") ?? checks.find(({ verdict }) => verdict === "unknown");
    const text = `the check ${check?.name} is ${check?.verdict}: ${check?.violations[0]?.text ?? check?.detail}`;
    return check && { ...rest, text, cause: undefined, run: withChecks(checks) };
  };
  const [broken] = findings;
  const failure =
    "error" in outcome && stopped === undefined
      ? ofProgram(describe(outcome.error), outcome.error, findings[0] ?? suspicions.find(isTelling))
      : (ofStore(counted) ?? (broken && ofRule(broken)));
  if (failure !== undefined) return { run: failure.run, failure, warnings: [] };
  const warnings = [ofStore(ofMembers) ?? []].flat();
  const idle = observation.hasCalled ? [] : [lackingResult(programCheck, "the program never called the store")];
  // A correct program may offer no target after the first situation of a pair.
  if (situation?.miss === undefined || isPairName(situation.situation))
    return { run: withChecks([...counted, ...idle]), failure, warnings };
  const missed = unknownResult(allSituations, 0, `${situation.situation} was not reached: ${situation.miss}`);
  const run = withChecks([...counted, missed]);
  const named = { ...missedSituation(situation.situation, situation.miss), isRequired: true } as const;
  const renamed = run.untested?.map((entry) => (entry.name === allSituations ? named : entry)) ?? [];
  return { run: { ...run, untested: renamed }, failure, warnings };
}

/** What the world has left out. The entries about checks follow again from the checks that count. */
const leftOutOf = ({ untested = [] }: RunResult, ignored: readonly string[]): Untested[] =>
  untested
    .filter(({ kind }) => kind !== "check")
    .map(({ isRequired, ...entry }) =>
      isRequired && !(entry.kind === "file" && ignored.includes(allFiles)) ? { ...entry, isRequired } : entry,
    );

/** A lease that only waits for its next renewal explains nothing. */
const isTelling = ({ rule, expiry }: Concern): boolean => rule !== "leased-key-lost" || expiry !== undefined;

/** A fault counts only if the program can have noticed it. The command knows which kinds are possible. */
function tallyOfProgram({ history }: RunResult, { faultsMet: { kinds, unnoticed } }: Observation): Tally {
  // The final reads and the compactions are Faultline's own calls.
  const tally = tallyOfHistory(
    history.filter((it) => it.type !== "call" || (it.caller ?? operatorCaller) !== operatorCaller),
  );
  return { ...tally, faults: countsOf(kinds), skipped: sumCounts([tally.skipped, countsOf(unnoticed.map(skipText))]) };
}
