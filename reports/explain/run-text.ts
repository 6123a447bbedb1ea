/*
 * The result of a command with one run, for a terminal.
 */

import { expectationText, passes } from "../../scenarios/check/expected-violation.ts";
import { testedByAll, testedText } from "../../scenarios/history/tested.ts";
import { presentMachine } from "../../scenarios/plan/machine-label.ts";
import { accountOfRun } from "../../scenarios/verdict/account.ts";
import { testedTooLittle } from "../../scenarios/verdict/command-verdict.ts";
import { hasOnlyDoubts } from "../../scenarios/verdict/run-verdict.ts";
import { amountText } from "../host/html.ts";
import { linesOfAccount } from "./account-text.ts";
import { shownChecksOf } from "./check-names.ts";
import { linesOfDoubts } from "./doubt-text.ts";
import { hasRecord, linesOfRecord } from "./drill-record.ts";
import type { ExplainableRun } from "./explanation.ts";
import { linesOfFinding } from "./failure-text.ts";
import { linesOfHeldInRun } from "./held-text.ts";
import { linesOfImpacts } from "./impact-table.ts";
import { details, indented, type Line, linesOfScreen, row } from "./screen.ts";
import { linesOfGaps, untoldOf } from "./untested-text.ts";
import { headlineOf } from "./verdict.ts";

/** What a command adds to the result of its run. */
export interface RunNotes {
  /** They precede the verdict. */
  readonly notes?: readonly Line[];
  /** The command that accepts the failure. */
  readonly accept?: string | undefined;
}

/** @param directory undefined if the run was not kept */
export function linesOfRun(
  run: ExplainableRun,
  directory: string | undefined,
  { notes = [], accept }: RunNotes = {},
): Line[] {
  const { verdict } = run;
  const { account, untested } = accountOfRun(run);
  const isRecord = hasRecord([run]);
  return linesOfScreen({
    record: linesOfRecord([run]),
    failures:
      verdict === "holds" || hasOnlyDoubts(run)
        ? []
        : [[...linesOfFinding(run, directory), ...indented(row("accept", accept))]],
    summary: [
      ...(isRecord ? [] : linesOfTested([run])),
      ...details(linesOfHeldInRun(shownChecksOf(run), run.operations), verdict === "violated" && !isRecord),
      ...(account.runs === 0 ? [] : linesOfAccount(account, verdict)),
      ...(isRecord ? [] : linesOfImpacts(run)),
      ...linesOfGaps({ verdict, account, untested: untoldOf({ ...run, untested }) }),
      ...row(
        "limit",
        run.limit &&
          `the run reached a limit of recovery, and ${run.blocked ? "was only blocked" : "may have lost a write or a vote"}: ${run.limit}`,
      ),
      ...row("known", verdict === "holds" && run.known),
      ...row("tried", schedulesText(run)),
      ...row("note", otherMachineText(run)),
      ...row("expected", expectationText(run)),
      ...row("digest", run.digest && `${run.digest}${run.shrinking ? " (before shrinking)" : ""}`),
      ...linesOfDoubts(run),
      ...notes,
    ],
    verdict: headlineOf(run),
    page: directory && `${directory}/report.html`,
  });
}

/** Undefined if the plan has had only its own schedule. */
export function schedulesText(run: Pick<ExplainableRun, "schedules" | "verdict" | "checks">): string | undefined {
  const { schedules } = run;
  if (schedules === undefined) return undefined;
  const result = passes(run) || testedTooLittle(run) ? "none of them fails" : "the last one fails";
  return `${amountText(schedules, "schedule")} of the plan, and ${result}`;
}

/** Undefined unless a plan of another simulated machine shows no failure. */
export function otherMachineText({ recordedOnMachine }: Pick<ExplainableRun, "recordedOnMachine">): string | undefined {
  if (recordedOnMachine === undefined) return undefined;
  return `the plan was recorded on simulated machine ${recordedOnMachine}, and this is machine ${presentMachine}, so it may miss a bug that is still there; confirm a fix with a new search`;
}

/** One line for each program that these runs tested. For a folder, it adds only a hash to the line `world`. */
export const linesOfTested = (runs: Parameters<typeof testedByAll>[0], { hasWorldLine = true } = {}): Line[] =>
  testedByAll(runs).flatMap((tested) =>
    details(row("tested", testedText(tested)), hasWorldLine && tested.commands !== undefined),
  );
