/*
 * The result of a run as lines for a terminal, as a JSON object and as an exit code.
 */

import { asPassed, expectationText, verdictForCommand } from "../../scenarios/check/expected-violation.ts";
import type { CheckResult, VerdictWord } from "../../scenarios/check/verdict.ts";
import { accountOfRun } from "../../scenarios/findings/account.ts";
import { harmsOf, shrunkCauseOf, toldCausesOf } from "../../scenarios/findings/causes.ts";
import type { Judgement } from "../../scenarios/findings/judgement.ts";
import type { FaultEvent, HistoryEvent } from "../../scenarios/history/history.ts";
import {
  isOwnTarget,
  ranCommands,
  ranOnNodes,
  testedByAll,
  testedOf,
  testedText,
} from "../../scenarios/history/tested.ts";
import { programCheck } from "../../scenarios/program/program-failure.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { namesStore } from "../../scenarios/store/store-name.ts";
import { toolVersion } from "../../scenarios/version.ts";
import { faultlineLine } from "../command-line.ts";
import { exitCodes } from "../exit-code.ts";
import { amountText, countText, durationText } from "../html.ts";
import { linesOfAccount } from "./account-text.ts";
import { countOfDoubts, linesOfDoubts } from "./doubt-text.ts";
import { drillTrialText } from "./drill-trial.ts";
import { type ExplainableRun, type Explanation, explanationOf, linesOfExplanation, shortened } from "./explanation.ts";
import { groupBy } from "./groups.ts";
import { repeatLine, slipText } from "./repeat-line.ts";
import { linesOfUntestedCount, linesOfUntestedReasons, untoldOf } from "./untested-text.ts";

export const linesOfHarms = (harms: readonly string[]): string[] => harms.map((harm) => `  with     ${harm}`);

/** Only "holds" passes; "unknown" fails. */
export const exitCodeOfVerdict = (verdict: VerdictWord): number =>
  verdict === "holds" ? exitCodes.passed : exitCodes.failed;

const exitCodeOfUnknown = {
  runs: exitCodes.failed,
  shards: exitCodes.usage,
  machine: exitCodes.broken,
  signal: exitCodes.interrupted,
} as const;

/** The exit code of a command. A violation outranks an interruption. */
export const exitCodeOfJudgement = ({ verdict, unknownBy }: Judgement): number =>
  unknownBy === undefined ? exitCodeOfVerdict(verdict) : exitCodeOfUnknown[unknownBy];

/** One line for each reason other than a failed run for which a command has not passed. */
export const linesOfProblems = ({ problems }: Judgement): string[] =>
  problems.map(({ verdict, text }) => `${verdict.padEnd(8)} ${text}`);

/** A sentence for violated drills of other servers with etcd's API, which a reader may take for Faultline's own member. */
export function findingOf({
  verdict,
  world,
  target,
  checks,
}: Pick<RunResult, "verdict" | "world" | "target" | "checks">): string | undefined {
  // The failure of a user's program says nothing about the members.
  if (checks.every((check) => check.name === programCheck || check.verdict !== "violated")) return undefined;
  if (verdict !== "violated" || world !== "real" || isOwnTarget(target) || namesStore(target)) return undefined;
  if (ranOnNodes({ world, target })) return "this is how your cluster behaves under these faults";
  return `this is how ${target} itself behaves in this run; no Faultline member took part`;
}

export interface FaultRow {
  readonly atMs: number;
  readonly fault: string;
  readonly member: string;
  readonly result: "done" | "skipped";
  readonly detail: string;
}

/** The faults of a history, for the JSON object and the fault table. */
export function faultRows(history: readonly HistoryEvent[]): FaultRow[] {
  return history
    .filter((event): event is FaultEvent => event.type === "fault")
    .map(({ atMs, fault, members, result, detail }) => ({ atMs, fault, member: members.join(","), result, detail }));
}

/** Violated checks first, then unknown ones, then those that hold; each group in the order the checks ran. */
export function worstFirst(checks: readonly CheckResult[]): CheckResult[] {
  return (["violated", "unknown", "holds"] as const).flatMap((word) =>
    checks.filter(({ verdict }) => verdict === word),
  );
}

/**
 * The JSON object that `--json` prints for a run. Only a drill has `target`, `network`, `faults` and `unavailableMs`;
 * only a simulated run has `digest`, `events` and `simulatedMs`.
 *
 * @param runDirectory undefined if the run was not kept
 */
export function jsonOfRun(
  run: Omit<RunResult, "plan">,
  runDirectory: string | undefined,
): { readonly [field: string]: unknown } {
  return {
    scenario: run.scenario,
    seed: run.seed,
    ...(run.scope === undefined ? {} : { scope: run.scope }),
    ...(run.varied === undefined ? {} : { varied: run.varied }),
    ...(run.limit === undefined ? {} : { limit: run.limit }),
    ...(run.lossUndone ? { lossUndone: run.lossUndone } : {}),
    ...(run.known === undefined ? {} : { known: run.known }),
    ...(run.causes && {
      causes: run.causes.map(({ cause, known, follows, mechanism }) => ({
        cause,
        isKnown: known !== undefined,
        follows,
        mechanism,
      })),
    }),
    ...(run.digest === undefined ? {} : { digest: run.digest }),
    ...(run.world === "real" ? { target: run.target, network: run.network ?? "proxy" } : {}),
    tested: testedOf(run),
    verdict: verdictForCommand(run),
    checks: run.checks.map(asPassed).map(({ name, verdict, detail, meant }) => {
      return { name, verdict, detail, ...(meant === undefined ? {} : { meant }) };
    }),
    ...accountOfRun(run),
    ...(run.tests && { tests: run.tests }),
    ...(run.world === "real" ? { faults: faultRows(run.history), unavailableMs: run.unavailableMs ?? null } : {}),
    ...(run.events === undefined ? {} : { events: run.events }),
    ...(run.simulatedMs === undefined ? {} : { simulatedMs: run.simulatedMs }),
    wallMs: run.wallMs,
    operations: run.operations,
    run: runDirectory ?? null,
    tool: toolVersion,
  };
}

/** The verdict of a run, its origin and its size. */
export function headlineOf(run: Omit<RunResult, "plan" | "history">, word: string = run.verdict): string {
  const { origin = `seed ${run.seed}` } = run;
  const calls = ranCommands(run) ? "" : `${amountText(run.operations, "operation")}, `;
  const size =
    run.scope === undefined ? `${calls}${amountText(run.checks.length, "check")}` : amountText(run.operations, "step");
  const gap =
    run.unavailableMs === undefined
      ? ""
      : `, longest time without an acknowledged write ${durationText(run.unavailableMs)}`;
  return `${word.padEnd(8)} ${run.scenario} ${origin}${run.varied && !ranCommands(run) ? ", varied," : ""} on ${run.target}: ${[size, ...countOfDoubts(run)].join(", ")}, ${durationText(run.wallMs)}${gap}`;
}

/** The explanation of the first violation, and one line for each other violated check and each reason of `unknown`. */
function linesOfChecks({ checks, shrinking }: ExplainableRun, explanation: Explanation | undefined): string[] {
  const [, ...also] = checks.filter(({ verdict }) => verdict === "violated");
  const undecided = checks.filter(({ verdict }) => verdict === "unknown");
  // A violation leaves other checks without the order of writes that they need.
  const reasonOf = ({ name, detail }: CheckResult): string =>
    explanation === undefined || name === "faults" ? detail : "see the report";
  return [
    ...(explanation === undefined ? [] : linesOfExplanation(explanation)),
    ...also.map(
      ({ name, detail }) => `  violated ${name}: ${shortened(detail)}${shrinking ? " (before shrinking)" : ""}`,
    ),
    ...groupBy(undecided, reasonOf).map(
      ([reason, group]) => `  unknown ${group.map(({ name }) => name).join(", ")}: ${reasonText(reason)}`,
    ),
  ];
}

const reasonLinesMax = 12;

/** The first line of a reason can be a client's error. The next ones then say which node was not ready, and the remedy. */
const reasonText = (reason: string): string =>
  reason
    .split("\n", reasonLinesMax)
    .map((line) => shortened(line))
    .join("\n    ");

/** One line for each program that these runs tested. */
export const linesOfTested = (runs: Parameters<typeof testedByAll>[0]): string[] =>
  testedByAll(runs).map((tested) => `  tested   ${testedText(tested)}`);

/** The result of a command with one run: its verdict, the explanation of a failure, its page, and what it did not test. */
export function linesOfRun(run: ExplainableRun, runDirectory: string | undefined): string[] {
  const { account, untested } = accountOfRun(run);
  const reasons = linesOfUntestedReasons({
    verdict: run.verdict,
    untested: untoldOf({ ...run, untested }),
    problems: [],
  });
  const finding = findingOf(run);
  return [
    ...linesOfFinding(run, runDirectory, [
      ...(finding === undefined ? [] : [`  finding  ${finding}`]),
      ...[...(account.runs === 0 ? [] : linesOfAccount(account)), ...reasons].map((line) => `  ${line}`),
      ...linesOfTested([run]),
    ]),
    ...linesOfDoubts(run),
    ...linesOfUntestedCount(untested),
  ];
}

/** The verdict of a run and the explanation of its failure. @param details they precede its command and its page */
export function linesOfFinding(
  run: ExplainableRun,
  runDirectory: string | undefined,
  details: readonly string[] = [],
): string[] {
  const explanation = explanationOf(run);
  const lines = [headlineOf(run), ...linesOfChecks(run, explanation)];
  if (expectationText(run) !== undefined) lines.push(`  expected ${expectationText(run)}`);
  if (run.limit !== undefined) lines.push(`  limit    the run ended early: ${run.limit}`);
  if (run.lossUndone) lines.push("  undone   a member got its lost state back, because no answer revealed the loss");
  if (run.known !== undefined) lines.push(`  known    ${run.known}`);
  const { causes = [] } = run;
  for (const { cause, known } of toldCausesOf(causes)) {
    const told = shrunkCauseOf(cause, run);
    lines.push(
      `  ${known === undefined ? "new     " : "known   "} ${told}`,
      ...(told === cause ? [] : [`  was      ${cause} (before shrinking)`]),
      ...linesOfHarms(harmsOf(cause, [causes])),
    );
  }
  if (run.shrinking !== undefined && explanation !== undefined) {
    const { parts, partsBefore } = run.shrinking;
    const change =
      parts === partsBefore ? "no part was removed" : `from ${countText(partsBefore)} to ${amountText(parts, "part")}`;
    lines.push(`  shrunk   ${change}: ${explanation.repeat}`);
  }
  if (run.shrinking?.cause !== undefined) {
    const found = runDirectory === undefined ? repeatLine(run) : faultlineLine(["replay", `${runDirectory}/plan.json`]);
    lines.push(`  confirm  ${slipText(`the found plan: ${found}`)}`);
  }
  if (run.drill !== undefined) lines.push(`  drill    ${drillTrialText(run.drill)}`);
  const { failed, of = 0 } = run.reduced ?? {};
  if (of > 0) lines.push(`  repeats  ${failed} of ${amountText(of, "time")}`);
  lines.push(...details);
  if (run.verdict !== "holds") lines.push(`  repeat   ${repeatLine(run)}`);
  if (runDirectory !== undefined) lines.push(`  report   ${runDirectory}/report.html`);
  return lines;
}
