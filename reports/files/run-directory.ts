/*
 * Reads and writes the directory of a run: plan.json, history.jsonl, verdict.json, report.html, junit.xml, and
 * members/*.log of drills. A drill writes its history during the run, so that a crash of Faultline or of a check does
 * not lose it. `faultline report` writes the page and the JUnit file again from the other files.
 */

import { closeSync, existsSync, mkdirSync, openSync, rmSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { eventOf } from "../../scenarios/check/formats/faultline.ts";
import type { HistoryEvent } from "../../scenarios/history/history.ts";
import { JsonRecords } from "../../scenarios/history/text/json-records.ts";
import { FormatError } from "../../scenarios/history/text/records.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { serialisePlan } from "../../scenarios/plan/plan-format.ts";
import type { RunResult, RunSummary } from "../../scenarios/run.ts";
import { UsageError } from "../exit-code.ts";
import { type ExplainedSummary, explanationOf } from "../explain/explanation.ts";
import { junitOf } from "../page/junit.ts";
import { pageOf } from "../page/page.ts";
import { readJsonFile, readTextFile } from "./text-file.ts";

/** Written to verdict.json and to the results of shards. Shards of different versions cannot be merged. */
export const toolVersion = "faultline 0.1.0";

/** What a directory of any scope has besides its plan, once its run is checked and shrunk. */
export const resultFiles = ["verdict.json", "report.html", "junit.xml", "shrunk.json", "shrunk-run.json"];

export class RunDirectory {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  /**
   * Creates the directory and writes the plan. Deletes the results of an earlier run: if this one ends early, they would
   * be taken for its own.
   */
  static create(path: string, plan: Plan): RunDirectory {
    for (const name of ["members", "history.jsonl", ...resultFiles]) {
      rmSync(join(path, name), { recursive: true, force: true });
    }
    mkdirSync(join(path, "members"), { recursive: true });
    writeFileSync(join(path, "plan.json"), serialisePlan(plan));
    return new RunDirectory(path);
  }

  /** Path of the log of a member's process. */
  memberLog(member: string): string {
    return join(this.path, "members", `${fileNameOf(member)}.log`);
  }

  openHistory(): HistoryWriter {
    return new HistoryWriter(join(this.path, "history.jsonl"));
  }

  /** Writes a complete history. The simulator holds it in memory until the run ends. */
  writeHistory(history: readonly HistoryEvent[]): void {
    const writer = this.openHistory();
    for (const event of history) writer.append(event);
    writer.close();
  }

  /** Writes verdict.json, report.html and junit.xml. @param shrunk the run of the shrunk plan */
  writeVerdict(run: RunResult, shrunk?: RunResult<AnyPlan>): ExplainedSummary {
    const summary = explainedSummaryOf(run, shrunk);
    writeFileSync(join(this.path, "verdict.json"), `${JSON.stringify(summary, undefined, 2)}\n`);
    writeFileSync(join(this.path, "report.html"), pageOf(run));
    writeFileSync(join(this.path, "junit.xml"), junitOf([summary]));
    return summary;
  }
}

/** Appends events as JSON lines. Writes to the file after each 64 KiB and at `flush`. */
export class HistoryWriter {
  readonly #file: number;
  #pending = "";
  #open = true;

  constructor(path: string) {
    this.#file = openSync(path, "w");
  }

  append(event: HistoryEvent): void {
    this.#pending += `${JSON.stringify(event)}\n`;
    if (this.#pending.length >= 65_536) this.flush();
  }

  flush(): void {
    if (this.#pending === "" || !this.#open) return;
    writeSync(this.#file, this.#pending);
    this.#pending = "";
  }

  close(): void {
    if (!this.#open) return;
    this.flush();
    this.#open = false;
    closeSync(this.#file);
  }
}

/** The result without plan and history, which have their own files. */
export function summaryOf(run: RunResult<unknown>): RunSummary {
  const { plan: _plan, history: _history, ...rest } = run;
  return { ...rest, tool: toolVersion };
}

/** The content of verdict.json. @param shrunk the run of the shrunk plan, which is then the one explained */
export function explainedSummaryOf(run: RunResult<AnyPlan>, shrunk?: RunResult<AnyPlan>): ExplainedSummary {
  return { ...summaryOf(run), ...explanationFieldsOf(shrunk ?? run) };
}

export function explanationFieldsOf(told: RunResult<AnyPlan>): Pick<ExplainedSummary, "explanation" | "shrinking"> {
  const { shrinking } = told;
  const explanation = explanationOf(told);
  return { ...(shrinking && { shrinking }), ...(explanation && { explanation }) };
}

/** Writes shrunk.json, which is only the plan, and shrunk-run.json, from which reports explain the failure. */
export function writeShrunk(path: string, shrunk: RunResult<AnyPlan>): void {
  writeFileSync(join(path, "shrunk.json"), serialisePlan(shrunk.plan));
  writeFileSync(join(path, "shrunk-run.json"), `${JSON.stringify(shrunk)}\n`);
}

/** Undefined if the run was not shrunk. @throws UsageError when the file is not JSON */
export function readShrunk(path: string): RunResult<AnyPlan> | undefined {
  const file = join(path, "shrunk-run.json");
  return existsSync(file) ? readJson(file) : undefined;
}

/** @throws UsageError when a file is missing or malformed */
export function readRunDirectory(path: string): RunResult {
  const {
    tool: _tool,
    explanation: _told,
    shrinking: _shrunk,
    ...summary
  } = readJson<ExplainedSummary>(join(path, "verdict.json"));
  if (typeof summary.scenario !== "string" || !Array.isArray(summary.checks)) {
    throw new UsageError(`${join(path, "verdict.json")} is not the verdict of a run; give the directory of a run`);
  }
  return {
    ...summary,
    plan: readJson<Plan>(join(path, "plan.json")),
    history: readHistoryFile(join(path, "history.jsonl")),
  };
}

/** Ignores an incomplete last line, which a crash can leave. @throws UsageError for any other malformed line */
function readHistoryFile(path: string): HistoryEvent[] {
  const history: HistoryEvent[] = [];
  try {
    new JsonRecords((fields, line) => history.push(eventOf(fields, line))).read(readTextFile(existing(path)), true);
  } catch (error) {
    if (!(error instanceof FormatError)) throw error;
    if (!error.isTruncated) throw new UsageError(`${path} is not a valid history: ${error.message}`);
  }
  return history;
}

export const readJson = <Shape>(path: string): Shape => readJsonFile(existing(path)) as Shape;

function existing(path: string): string {
  if (!existsSync(path)) throw new UsageError(`${path} does not exist; give the directory of a run`);
  return path;
}

/** The name of a member or run as a file name: characters other than letters, digits, dot and dash become a dash. */
export const fileNameOf = (name: string): string =>
  name.replace(/[^A-Za-z0-9.-]+/g, "-").replace(/^\.+/, "") || "unnamed";

/** The name of the directory of a simulated run. */
export const runNameOf = ({
  scenario,
  seed,
  known,
  varied,
}: Pick<RunResult, "scenario" | "seed" | "known" | "varied">): string =>
  fileNameOf(known === undefined ? `${scenario}-${seed}${varied ? "-varied" : ""}` : `known-${known}`);
