/*
 * Prints the runs of `faultline run`, writes their reports, and gives the exit code. With --json, standard output has only
 * the runs that count, so the last of them carries the result of the whole command.
 */

import { dirname } from "node:path";
import { linesOfProgramEnding } from "../../../reports/campaign/ending.ts";
import type { JsonOutput } from "../../../reports/campaign/json-output.ts";
import { type JudgedCampaign, judgeCampaign } from "../../../reports/explain/campaign/campaign.ts";
import type { ListedRun } from "../../../reports/explain/campaign/causes.ts";
import { explanationOf, shortened } from "../../../reports/explain/explanation.ts";
import { linesOfTests, summedTests, testCountsText } from "../../../reports/explain/program/test-results.ts";
import { linesOfTested } from "../../../reports/explain/run-text.ts";
import { details, type Line, row } from "../../../reports/explain/screen.ts";
import { exitCodeOfJudgement, headlineOf, jsonOfRun, linesOfPart } from "../../../reports/explain/verdict.ts";
import { writeCampaign } from "../../../reports/files/campaign.ts";
import {
  explain,
  marksOf,
  namedRun,
  reportPathOf,
  type TestName,
  writeReport,
} from "../../../reports/files/program-failure.ts";
import { summaryOf } from "../../../reports/files/run-directory.ts";
import { Progress } from "../../../reports/host/command.ts";
import { amountText } from "../../../reports/host/html.ts";
import { printResult } from "../../../reports/host/print.ts";
import type { FinishedRun } from "../../../scenarios/targets/client/campaign.ts";
import { type AimedRunName, originOf } from "../../../scenarios/targets/client/program-checks.ts";
import type { ProgramFailure } from "../../../scenarios/targets/client/program-failure.ts";
import type { ProgramTally } from "../../../scenarios/targets/client/program-tally.ts";
import { accountOfRun } from "../../../scenarios/verdict/account.ts";
import type { Work } from "../../../scenarios/verdict/command-verdict.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { causeOf } from "../../../scenarios/verdict/signature/signatures.ts";
import { totalOf } from "../../../scenarios/verdict/tally.ts";
import { discardLogs } from "../../targets/client/real-world.ts";
import type { RunFlags } from "./options.ts";

export interface Ending extends Pick<Work, "faultsMade" | "noFaultRemedy" | "untested" | "wasInterrupted"> {
  readonly failure?: ProgramFailure | undefined;
  /** The names of the situations. */
  readonly reached: readonly string[];
  readonly remarks?: ProgramTally["remarks"];
}

export class RunPrinter {
  /** Undefined before the end. */
  campaign: JudgedCampaign | undefined;
  readonly #flags: RunFlags;
  readonly #test: TestName;
  readonly #counted: ListedRun[] = [];
  /** The causes of the warnings so far. Each is explained once. */
  readonly #warned = new Set<string | undefined>();
  readonly #json: JsonOutput;
  readonly #omitsVerdict: boolean;
  /** Follows the tested program in the first line, until that is printed. */
  #origin: string | undefined;
  #found: ReturnType<typeof explain> | undefined;
  readonly #progress = new Progress();
  #activity = "running";

  /** @param omitsVerdict the caller prints the last lines */
  constructor(flags: RunFlags, test: TestName, json: JsonOutput, omitsVerdict = false) {
    this.#omitsVerdict = omitsVerdict;
    this.#json = json;
    this.#flags = flags;
    this.#test = test;
  }

  /** Also removes the logs of its members. */
  readonly printRun = ({ run, aimed, selection, counts, warnings }: FinishedRun): void => {
    const { out, reportAll, json } = this.#flags;
    const report = reportAll ? writeReport(run, { selection, out, test: this.#test }) : undefined;
    const texts = warnings.map(({ text }) => text);
    if (counts || !json) this.#print(run, { aimed, report, warnings: texts });
    if (counts) this.#count(run, selection, report);
    if (!json) this.#say(row("report", report));
    for (const warning of warnings) {
      const cause = causeOf(warning.run);
      if (this.#warned.has(cause)) this.#say(row("excused", warning.text.replace(/\n.*/s, "")));
      else this.#say(["", explain(warning, out, this.#test).message.replace(/^failure/, "excused"), ""]);
      this.#warned.add(cause);
    }
    discardLogs(run);
  };

  /** With --keep-going, for each failed run but the first, which comes last. */
  readonly printFurtherFailure = (failure: ProgramFailure, isNewCause: boolean): void => {
    const { run, aimed, selection } = failure;
    const { message, report } = isNewCause ? explain(failure, this.#flags.out, this.#test) : {};
    discardLogs(run);
    this.#print(run, { aimed, report, warnings: [] });
    this.#count(run, selection, report);
    if (message !== undefined) this.#say(["", message, ""]);
  };

  setFirstSeed(seed: number | undefined): void {
    this.#origin = seed === undefined ? "" : `from seed ${seed}`;
  }

  readonly printFault = (line: string): void => this.#note([line]);

  /** The calls and watches that the explanation of a failure will mark. */
  readonly marksOf = marksOf;

  readonly printNote = (text: string): void => this.#note(row("note", text));

  /** Prints the first failure and writes its page at once. The report at the end replaces that page. */
  printFound(failure: ProgramFailure): void {
    if (this.#found !== undefined) return;
    this.#found = explain(failure, this.#flags.out, this.#test);
    const { report } = this.#found;
    this.#note(
      row("found", `${explanationOf(failure.run)?.name ?? "a failure"}: ${report ?? shortened(failure.text)}`),
    );
  }

  printShrinking(): void {
    this.#activity = "trying fewer faults";
    this.#note([`trying fewer faults for at most ${this.#flags.shrinkS} s`]);
  }

  /** @returns the exit code */
  printEnd({ failure, reached, remarks, ...work }: Ending): number {
    const { json, reportAll, out } = this.#flags;
    if (failure !== undefined) this.#count(failure.run, failure.selection, undefined);
    const campaign = judgeCampaign({ ...work, runs: this.#counted });
    const { judgement } = campaign;
    const { message, report } = failure === undefined ? {} : this.#printFailure(failure, campaign);
    const last = this.#counted.at(-1);
    const runs = last && report ? this.#counted.with(-1, { ...last, directory: dirname(report) }) : this.#counted;
    this.campaign = { ...campaign, runs };
    if (message !== undefined) this.#say(["", message, ""]);
    this.#say(linesOfTests(summedTests(this.#counted.map(({ summary }) => summary))));
    // The report of a failure has the whole list already.
    const needsPage = failure === undefined && this.#counted.length > 0 && (reportAll || judgement.verdict !== "holds");
    const page = needsPage ? writeCampaign(reportPathOf(out, this.#test, "all"), campaign) : undefined;
    const lacksSituation =
      failure === undefined && judgement.untested.some(({ kind, isRequired }) => kind === "situation" && isRequired);
    const advice = failure === undefined && this.#warned.size === 0 ? (remarks?.advice ?? []) : [];
    const notes = [
      ...row("tried", reached.length > 0 && `situations: ${reached.join(", ")}`),
      ...row(
        "advice",
        lacksSituation && "the verdict needs each situation that applies; leave one out with --ignore NAME",
      ),
      ...row("excused", this.#warningsText()),
      ...(remarks?.warnings ?? []).flatMap((text) => row("note", `warning: ${text}`)),
      ...advice.flatMap((text) => row("advice", text)),
    ];
    this.#say(this.#omitsVerdict ? notes : linesOfProgramEnding(this.campaign, { notes, page }));
    this.#progress.clear();
    if (json) this.#json.conclude("command", judgement, page);
    return exitCodeOfJudgement(judgement);
  }

  /** Call this last, also after an error. */
  close(): void {
    this.#progress.clear();
  }

  #printFailure(failure: ProgramFailure, { judgement: { untested } }: JudgedCampaign): ReturnType<typeof explain> {
    const { run, aimed } = failure;
    const { message, report } = explain(
      { ...failure, run: { ...run, untested } },
      this.#flags.out,
      this.#test,
      this.#found?.report,
    );
    discardLogs(run);
    this.#print(run, { aimed, report, warnings: [] });
    return { message, report };
  }

  #warningsText(): string {
    const { size } = this.#warned;
    return size === 0 ? "" : `${size} ${size === 1 ? "finding does" : "findings do"} not count, because of --ignore`;
  }

  #count(run: RunResult, selection: string, report: string | undefined): void {
    const summary = summaryOf(namedRun(run, selection, this.#test));
    this.#counted.push({ summary, directory: report && dirname(report) });
  }

  #print(run: RunResult, { aimed, report, warnings }: PrintedRun): void {
    if (this.#origin !== undefined) this.#say(linesOfTested([run], this.#origin));
    this.#origin = undefined;
    const named = { ...run, ...originOf(aimed), scenario: this.#test.name };
    if (this.#flags.json) {
      const more = { ...(aimed && { situation: aimed }), ...(warnings.length > 0 && { warnings }) };
      this.#progress.clear();
      this.#json.add({ ...jsonOfRun(named, report && dirname(report)), ...more });
      this.#showProgress();
      return;
    }
    const faults = totalOf(accountOfRun(run).account.faults);
    const text = `${headlineOf(named)}, ${amountText(faults, "fault")}${testCountsText(run.tests)}`;
    this.#say(details(linesOfPart(text, run.verdict), run.verdict === "holds" && report === undefined));
  }

  #say(lines: readonly Line[]): void {
    this.#progress.clear();
    printResult(lines, this.#flags);
    this.#showProgress();
  }

  #note(lines: readonly string[]): void {
    this.#progress.print(lines);
    this.#showProgress();
  }

  #showProgress(): void {
    this.#progress.show(`${this.#activity}, ${amountText(this.#counted.length, "run")} done`, true);
  }
}

interface PrintedRun {
  readonly aimed: AimedRunName | undefined;
  readonly report: string | undefined;
  readonly warnings: readonly string[];
}
