/*
 * Prints the runs of `faultline run`, writes their reports, and gives the exit code. Standard output has the runs that
 * count. With --json it has nothing else.
 */

import { dirname } from "node:path";
import { exitCodes } from "../../../reports/exit-code.ts";
import { exitCodeOfJudgement, headlineOf, jsonOfRun, linesOfProblems } from "../../../reports/explain/verdict.ts";
import { explain, type TestName, writeReport } from "../../../reports/files/program-failure.ts";
import { causeOf } from "../../../scenarios/findings/causes.ts";
import { faultTallyOf } from "../../../scenarios/findings/fault-tally.ts";
import { type JudgedRun, judge } from "../../../scenarios/findings/judgement.ts";
import { testedOf, testedText } from "../../../scenarios/history/tested.ts";
import { type AimedRunName, originOf } from "../../../scenarios/program/program-checks.ts";
import type { ProgramFailure } from "../../../scenarios/program/program-failure.ts";
import type { RunResult } from "../../../scenarios/run.ts";
import type { FinishedRun } from "../campaign.ts";
import { discardLogs } from "../real-world.ts";
import type { RunFlags } from "./options.ts";

const note = (text: string): void => void process.stderr.write(`${text}\n`);

export class RunPrinter {
  readonly #flags: RunFlags;
  readonly #test: TestName;
  readonly #judged: JudgedRun[] = [];
  /** The causes of the warnings so far. Each is explained once. */
  readonly #warned = new Set<string | undefined>();
  #faultsMade = 0;
  #hasNamedTarget = false;

  constructor(flags: RunFlags, test: TestName) {
    this.#flags = flags;
    this.#test = test;
  }

  readonly printRun = ({ run, aimed, selection, counts, faults, metFaults, warnings }: FinishedRun): void => {
    const { out, reportAll, json } = this.#flags;
    if (!this.#hasNamedTarget) note(`tested   ${testedText(testedOf(run))}`);
    this.#hasNamedTarget = true;
    const report = reportAll ? writeReport(run, { selection, out, test: this.#test }) : undefined;
    const texts = warnings.map(({ text }) => text);
    const word = warnings.length > 0 && !counts ? "warning" : run.verdict;
    if (counts || !json) this.#print(run, { aimed, word, faults, report, warnings: texts });
    if (counts) this.#count(run);
    if (counts && metFaults) this.#faultsMade += faultTallyOf(run.history).made;
    if (report !== undefined && !json) this.#say(`  report ${report}`);
    for (const warning of warnings) {
      const cause = causeOf(warning.run);
      if (this.#warned.has(cause)) note(`warning: ${warning.text.replace(/\n.*/s, "")}`);
      else note(`\nwarning: ${explain(warning, out, this.#test).message}\n`);
      this.#warned.add(cause);
    }
  };

  readonly printNote = (text: string): void => note(`note     ${text}`);

  /** @returns the exit code */
  printEnd(failure: ProgramFailure | undefined, situations: readonly string[], asksForFaults: boolean): number {
    const explained = failure && explain(failure, this.#flags.out, this.#test);
    if (failure !== undefined) {
      discardLogs(failure.run);
      this.#count(failure.run);
      this.#print(failure.run, {
        aimed: failure.aimed,
        word: failure.run.verdict,
        faults: failure.made.length,
        report: explained?.report,
        warnings: [],
      });
    }
    const faultsMade = this.#faultsMade;
    const judgement = judge({ runs: this.#judged, ...(asksForFaults && !failure ? { faultsMade } : undefined) });
    // The repeat of a warning has no run that counts.
    const isJudged = this.#judged.length > 0;
    for (const line of [...situations, ...(isJudged ? linesOfProblems(judgement) : [])]) this.#say(line);
    if (explained !== undefined) {
      const caveat = "\n\nThe repeat command makes the same faults. Timing is real, so the result can differ.";
      note(`\n${explained.message}${failure?.run.world === "real" ? caveat : ""}`);
    } else if (judgement.failed.length > 0) {
      this.#say("unknown  the verdict needs each situation that applies; leave one out with --ignore NAME");
    }
    if (this.#warned.size > 0) {
      const remedy =
        this.#flags.checks === undefined ? "; with --checks all, findings about the program fail the command" : "";
      this.#say(
        `warning  ${this.#warned.size} ${this.#warned.size === 1 ? "finding does" : "findings do"} not count${remedy}`,
      );
    }
    return isJudged ? exitCodeOfJudgement(judgement) : exitCodes.passed;
  }

  #count({ seed, world, checks, verdict }: RunResult): void {
    this.#judged.push({ scenario: this.#test.name, seed, world, checks, verdict });
  }

  #print(run: RunResult, { aimed, word, faults, report, warnings }: Line): void {
    const named = { ...run, ...originOf(aimed), scenario: this.#test.name };
    if (this.#flags.json) {
      const more = { ...(aimed && { situation: aimed }), ...(warnings.length > 0 && { warnings }) };
      process.stdout.write(`${JSON.stringify({ ...jsonOfRun(named, report && dirname(report)), ...more })}\n`);
      return;
    }
    this.#say(`${headlineOf(named, word)}, ${faults} ${faults === 1 ? "fault" : "faults"}`);
  }

  #say(line: string): void {
    (this.#flags.json ? process.stderr : process.stdout).write(`${line}\n`);
  }
}

interface Line {
  readonly aimed: AimedRunName | undefined;
  readonly word: string;
  readonly faults: number;
  readonly report: string | undefined;
  readonly warnings: readonly string[];
}
