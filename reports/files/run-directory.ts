/*
 * Writes the directory of a run: plan.json, history.jsonl, verdict.json, report.html, junit.xml, and
 * members/*.log of drills. A drill writes its history during the run, so that a crash of Faultline or of a check does
 * not lose it. `faultline report` writes the page and the JUnit file again from the other files.
 */

import { closeSync, existsSync, openSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { faultCountsOf, latencyOf } from "../../scenarios/history/figures.ts";
import type { HistoryEvent } from "../../scenarios/history/history.ts";
import { commandLog } from "../../scenarios/history/procedure.ts";
import { simulatesOwnCore, testedOf } from "../../scenarios/history/tested.ts";
import type { TraceEvent } from "../../scenarios/history/trace.ts";
import { type AnyPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import type { RecordedRun } from "../../scenarios/plan/plan.ts";
import { fromStored, planFileText, type StoredPlan, toStored } from "../../scenarios/plan/plan-format.ts";
import type { StepPlan } from "../../scenarios/plan/step-plan.ts";
import type { RunResult, RunSummary, Trace } from "../../scenarios/verdict/run-result.ts";
import { tallyOfRun } from "../../scenarios/verdict/run-tally.ts";
import { skippedOf } from "../../scenarios/verdict/untested.ts";
import { toolVersion } from "../../scenarios/version.ts";
import { type ExplainedSummary, explanationOf, furtherExplanationsOf } from "../explain/explanation.ts";
import { timedLineOf } from "../explain/history/log-steps.ts";
import { UsageError } from "../host/exit-code.ts";
import { createDirectory, replaceTextFile, writingTo } from "../host/output.ts";
import { readJsonFile } from "../host/text-file.ts";
import type { PicturedRun } from "../page/diagram/picture.ts";
import { drillTextOf, issueTextOf } from "../page/issue-text.ts";
import { pageOf } from "../page/page.ts";
import { junitOf } from "./junit.ts";
import { maskLogs } from "./mask-logs.ts";

/** What a directory can have besides its plan. Results come before their evidence, and are deleted in this order. */
const resultFiles = [
  ...["junit.xml", "report.html", "report.md", "verdict.json", "shrunk.json", "shrunk-run.json"],
  ...["members", "history.jsonl", "explanation.json", "trace.json", "cluster", "drill"],
  commandLog,
];

/** The content of explanation.json, which a small scope has in place of a history. */
export interface StepExplanation {
  /** The shrunk plan of a failed run; otherwise the plan itself. */
  readonly plan: AnyPlan;
  readonly trace: Trace;
}

/** The content of verdict.json. Its last two fields reveal the loss of other files; earlier releases wrote neither. */
export type StoredVerdict = ExplainedSummary & { readonly historyLines?: number; readonly hasTrace?: boolean };

/** The content of shrunk-run.json. */
export type StoredShrunk = RunResult<StoredPlan | StepPlan>;

/** What only the simulator can add to the files of a run. */
export interface SimulatedExtras {
  /** The run of the shrunk plan. */
  readonly shrunk?: RunResult<AnyPlan> | undefined;
  readonly steps?: StepExplanation | undefined;
  /** The script with which the page replays the run. */
  readonly simulator?: string;
}

export class RunDirectory {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  /**
   * Creates the directory and writes the plan. Deletes the results of an earlier run: if this one ends early, they would
   * be taken for its own.
   *
   * @throws UsageError if the directory cannot be written, or has files of these names that no run wrote
   */
  static create(path: string, plan: AnyPlan): RunDirectory {
    const earlier = resultFiles.map((name) => join(path, name)).filter(existsSync);
    if (earlier.length > 0 && !existsSync(join(path, "plan.json")))
      throw new UsageError(
        `${earlier[0]} would be replaced, but no run wrote it; move it aside, or give another --out`,
      );
    writingTo(path, () => {
      for (const file of earlier) rmSync(file, { recursive: true, force: true });
      createDirectory(path);
    });
    replaceTextFile(join(path, "plan.json"), planFileText(plan, process.versions.node));
    return new RunDirectory(path);
  }

  /** Returns the path for the log of a member's process, and creates its folder. */
  memberLog(member: string): string {
    writingTo(this.path, () => createDirectory(join(this.path, "members")));
    return join(this.path, "members", `${fileNameOf(member)}.log`);
  }

  /** Writes the logs that the trace of a simulated run contains. */
  writeLogs(trace: readonly TraceEvent[]): void {
    const lines = trace.filter(({ isLog }) => isLog);
    for (const member of new Set(lines.map(({ lane }) => lane))) {
      replaceTextFile(
        this.memberLog(member),
        lines.flatMap((line) => (line.lane === member ? `${timedLineOf(line)}\n` : [])),
      );
    }
  }

  /** Call it when the processes that write the logs have ended. */
  maskLogs(): void {
    for (const name of ["members", commandLog]) maskLogs(join(this.path, name));
  }

  openHistory(): HistoryWriter {
    return new HistoryWriter(join(this.path, "history.jsonl"));
  }

  /** Writes a complete history. The simulator holds it in memory until the run ends. */
  writeHistory(history: readonly HistoryEvent[]): void {
    replaceTextFile(join(this.path, "history.jsonl"), piecesOf(history));
  }

  /** Writes verdict.json, report.html and junit.xml, and what `faultline report` needs to write them again. */
  writeVerdict(run: PicturedRun, { shrunk, steps, simulator }: SimulatedExtras = {}): ExplainedSummary {
    const summary = explainedSummaryOf(run, shrunk);
    const write = (name: string, text: string): void => replaceTextFile(join(this.path, name), text);
    const stored: StoredVerdict = { ...summary, historyLines: run.history.length, hasTrace: run.trace !== undefined };
    if (steps !== undefined) write("explanation.json", indented(steps));
    if (run.trace !== undefined) write("trace.json", `${JSON.stringify(run.trace)}\n`);
    // The verdict follows its evidence, so a directory with a verdict is complete.
    write("verdict.json", indented(stored));
    write("report.html", pageOf(run, { shrunk, steps: steps?.trace, simulator }));
    const issue = (shrunk && issueTextOf(summary, shrunk)) ?? drillTextOf(summary);
    if (issue !== undefined) write("report.md", issue);
    write("junit.xml", junitOf([summary]));
    return summary;
  }
}

const indented = (value: unknown): string => `${JSON.stringify(value, undefined, 2)}\n`;

/** Characters in one write of a history. */
const pieceLength = 65_536;

function* piecesOf(history: readonly HistoryEvent[]): Iterable<string> {
  let piece = "";
  for (const event of history) {
    piece += `${JSON.stringify(event)}\n`;
    if (piece.length < pieceLength) continue;
    yield piece;
    piece = "";
  }
  yield piece;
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
    if (this.#pending.length >= pieceLength) this.flush();
  }

  flush(): void {
    if (this.#pending === "" || !this.#open) return;
    // On a full disk, `writeSync` would write a part and report no error.
    writeFileSync(this.#file, this.#pending);
    this.#pending = "";
  }

  close(): void {
    if (!this.#open) return;
    this.flush();
    this.#open = false;
    closeSync(this.#file);
  }
}

/** The result without plan, history and trace, which have their own files. */
export function summaryOf(run: Omit<RunResult, "plan"> & { readonly plan?: unknown }): RunSummary {
  const {
    plan: _plan,
    history,
    trace: _trace,
    logLines: _lines,
    projectFiles: _files,
    snapshots: _snapshots,
    ...rest
  } = run;
  const latency = run.world === "real" ? latencyOf(history) : undefined;
  const figures = history.length === 0 ? {} : { faultCounts: faultCountsOf(history), ...(latency && { latency }) };
  const skipped = simulatesOwnCore(run) ? [] : skippedOf(run.untested ?? []);
  const tally = run.scope === undefined && { tally: tallyOfRun(run) };
  return {
    ...rest,
    ...figures,
    ...tally,
    ...(skipped.length > 0 && { skipped }),
    tested: testedOf(run),
    tool: run.tool ?? toolVersion,
  };
}

/** @param shrunk the run of the shrunk plan, which is then the one explained */
export function explainedSummaryOf(run: PicturedRun, shrunk?: RunResult<AnyPlan>): ExplainedSummary {
  const { shrinking } = shrunk ?? run;
  const explanation = explanationOf(shrunk ?? run);
  const furtherExplanations = furtherExplanationsOf(run);
  return {
    ...summaryOf(run),
    ...(shrinking && { shrinking }),
    ...(explanation && { explanation }),
    ...(furtherExplanations && { furtherExplanations }),
  };
}

/** Returns the plan to write. For a simulated server, it adds the digest and the file hashes that a replay compares. */
export function recordedPlanOf({
  plan,
  digest,
  projectFiles,
}: { readonly plan: AnyPlan } & RecordedRun): AnyPlan & RecordedRun {
  if (!isGuestPlan(plan) || digest === undefined) return plan;
  return { ...plan, digest, ...(projectFiles && { projectFiles }) };
}

/** Writes shrunk.json, which is only the plan, and shrunk-run.json, from which reports explain the failure. */
export function writeShrunk(path: string, shrunk: RunResult<AnyPlan>): void {
  replaceTextFile(
    join(path, "shrunk-run.json"),
    `${JSON.stringify({ ...shrunk, plan: toStored(shrunk.plan), sources: undefined, snapshots: undefined, logLines: undefined })}\n`,
  );
  replaceTextFile(join(path, "shrunk.json"), planFileText(recordedPlanOf(shrunk), process.versions.node));
}

/** Undefined if the run was not shrunk. @throws UsageError when the file is not JSON */
export function readShrunk(path: string): RunResult<AnyPlan> | undefined {
  const file = join(path, "shrunk-run.json");
  const stored = existsSync(file) ? (readJsonFile(file) as StoredShrunk) : undefined;
  return stored && { ...stored, plan: fromStored(stored.plan) };
}

/** The name of a member or run as a file name: characters other than letters, digits, dot and dash become a dash. */
export const fileNameOf = (name: string): string =>
  name.replace(/[^A-Za-z0-9.-]+/g, "-").replace(/^\.+/, "") || "unnamed";
