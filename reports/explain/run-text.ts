/*
 * The result of a command with one run, for a terminal.
 */

import {
  expectationText,
  failsAsExpected,
  passes,
  verdictForCommand,
} from "../../scenarios/check/expected-violation.ts";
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
import { keptText, linesOfFinding } from "./failure-text.ts";
import { linesOfHeldInRun } from "./held-text.ts";
import { linesOfImpacts } from "./impact-table.ts";
import { details, type Line, linesOfScreen, row } from "./screen.ts";
import { linesOfGaps, untoldOf } from "./untested-text.ts";
import { headlineOf } from "./verdict.ts";

/** What a command adds to the result of its run. */
export interface RunNotes {
  /** They precede the verdict. */
  readonly notes?: readonly Line[];
  /** The command that accepts the failure. */
  readonly accept?: string | undefined;
  /** The time of the whole command, with builds and shrinking. The last line has it instead of that of the run. */
  readonly commandMs?: number | undefined;
}

/** @param directory undefined if the run was not kept */
export function linesOfRun(
  run: ExplainableRun,
  directory: string | undefined,
  { notes = [], accept, commandMs = run.wallMs }: RunNotes = {},
): Line[] {
  const { verdict } = run;
  const { account, untested } = accountOfRun(run);
  const isRecord = hasRecord([run]);
  // The command of a shrunk run repeats another plan, which has another digest.
  const digest = run.digest && run.shrinking === undefined ? `digest ${run.digest}` : undefined;
  return linesOfScreen({
    head: isRecord ? linesOfRecord([run]) : linesOfTested([run], digest),
    failures:
      verdict === "holds" || hasOnlyDoubts(run) ? [] : [[...linesOfFinding(run, directory), ...row("accept", accept)]],
    summary: [
      ...details(linesOfHeldInRun(shownChecksOf(run), run.operations), verdict === "violated" && !isRecord),
      ...(account.runs === 0 ? [] : linesOfAccount(account, verdict)),
      ...row("tried", schedulesText(run)),
      ...(isRecord ? [] : linesOfImpacts(run)),
      ...linesOfGaps({ verdict, account, untested: untoldOf({ ...run, untested }) }),
      ...row(
        "untested",
        run.limit &&
          `the run reached a limit of recovery, after which ${run.blocked ? "no progress is promised" : "a write or a vote may be lost"}: ${run.limit}`,
      ),
      ...row("note", verdict === "holds" && keptText(run)),
      ...row("note", otherMachineText(run)),
      ...row("note", expectationText(run)),
      ...linesOfDoubts(run),
      ...notes,
    ],
    page: directory && `${directory}/report.html`,
    verdict: verdictForCommand(run),
    figures: `${headlineOf({ ...run, wallMs: commandMs })}${failsAsExpected(run) ? ", violated as expected" : ""}`,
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

/** One line for each program that these runs tested. Its flags and the hash of its code are details. */
export function linesOfTested(runs: Parameters<typeof testedByAll>[0], extent?: string): Line[] {
  const worlds = new Set(runs.map(({ world }) => (world === "sim" ? "simulated" : "on real processes")));
  return testedByAll(runs).flatMap((tested) => {
    const isUnnamed = tested.commands !== undefined || (tested.version ?? tested.server ?? tested.store) === undefined;
    const name = isUnnamed ? (tested.command ?? tested.program) : testedText({ ...tested, flags: [] });
    return [
      ...row("run", [name, [...worlds].join(" and "), extent].filter(Boolean).join(", ")),
      ...details(row("", testedText(tested) !== name && testedText(tested))),
    ];
  });
}
