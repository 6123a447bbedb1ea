/*
 * The failed runs of a campaign, by cause. The first few of each cause get a directory at once, so that a kill does not
 * lose them. At the end the smallest run of each cause is shrunk and told.
 */
import { join } from "node:path";
import type { Progress } from "../../reports/cli/command.ts";
import { causesOf, groupOf, type ListedRun, linesOfCause } from "../../reports/explain/campaign/causes.ts";
import { explanationOf } from "../../reports/explain/explanation.ts";
import { repeatLine } from "../../reports/explain/repeat-line.ts";
import { rewriteReport } from "../../reports/files/rewrite-report.ts";
import { runNameOf, summaryOf } from "../../reports/files/run-directory.ts";
import { simulatorScript } from "../../reports/page/scripts.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { tryAsDrill } from "../campaign/try-as-drill.ts";
import type { RunMode } from "../scope.ts";
import { scopeOf } from "../scope-of-plan.ts";
import { explainRun, replayLine, writeRun } from "./write-run-command.ts";

/** A directory can take megabytes, and one bug can fail thousands of seeds. */
export const directoriesPerCauseMax = 3;

/** Time limits for shrinking: of each cause, and of all together. */
export interface ShrinkLimits {
  readonly causeMs: number;
  readonly totalMs: number;
  /** The most drills in which a shrunk failure of etcd is tried. */
  readonly drills: number;
}

interface Group {
  count: number;
  /** The run with the fewest parts, and its position in the list of runs. */
  smallest: { readonly run: RunResult<AnyPlan>; readonly parts: number; readonly position: number };
}

export class FailedRuns {
  readonly #out: string;
  readonly #mode: RunMode;
  readonly #progress: Progress;
  readonly #groups = new Map<string, Group>();
  readonly runs: ListedRun[] = [];

  constructor({ out, mode, progress }: { readonly out: string; readonly mode: RunMode; readonly progress: Progress }) {
    this.#out = out;
    this.#mode = mode;
    this.#progress = progress;
  }

  /** @param isLast no run follows, so the failure needs no early notice */
  add(run: RunResult<AnyPlan | undefined>, isLast: boolean): ListedRun {
    const { plan } = run;
    if (plan !== undefined) return this.#addWithPlan({ ...run, plan }, isLast);
    // A run that never ended leaves no plan to keep or to shrink.
    const listed = { summary: summaryOf(run), directory: undefined };
    this.runs.push(listed);
    return listed;
  }

  #addWithPlan(given: RunResult<AnyPlan>, isLast: boolean): ListedRun {
    // A bug that shows in most runs must not hide a rare one.
    const failed = scopeOf(given.plan).focus?.(given, (cause) => this.#groups.get(cause)?.count ?? 0) ?? given;
    const path = join(this.#out, runNameOf(failed));
    // The seed does not repeat a plan that was shrunk or varied.
    const needsFile = failed.known !== undefined || failed.varied === true;
    const run = needsFile ? { ...failed, repeat: replayLine(path, this.#mode) } : failed;
    const count = this.#count(run);
    const isKept = needsFile || count <= directoriesPerCauseMax;
    const listed = isKept
      ? { summary: writeRun(path, run), directory: path }
      : { summary: summaryOf(run), directory: undefined };
    this.runs.push(listed);
    if (count === 1 && !isLast) {
      this.#progress.print([
        `found    ${explanationOf(listed.summary)?.name ?? "an undecided run"}: ${repeatLine(run)}`,
      ]);
    }
    return listed;
  }

  /** Shrinks and prints each cause. After an abort it only prints. */
  async explain({ causeMs, totalMs, drills }: ShrinkLimits, signal: AbortSignal): Promise<void> {
    const endMs = performance.now() + totalMs;
    let left = this.#groups.size;
    for (const { smallest } of this.#groups.values()) {
      const shrinkMs = Math.min(causeMs, (endMs - performance.now()) / left--);
      const directory = join(this.#out, runNameOf(smallest.run));
      const how = { mode: this.#mode, shrinkMs, progress: this.#progress, signal };
      const summary = await explainRun(directory, smallest.run, how);
      const drill = await tryAsDrill(directory, { ...how, attemptsMax: drills });
      if (drill !== undefined) rewriteReport(directory, simulatorScript(), { drill });
      this.runs[smallest.position] = { summary: { ...summary, ...(drill && { drill }) }, directory };
    }
    this.#progress.print(causesOf(this.runs).flatMap(linesOfCause));
  }

  /** @returns the number of runs of this cause so far */
  #count(run: RunResult<AnyPlan>): number {
    const candidate = { run, parts: scopeOf(run.plan).sizeOf(run.plan), position: this.runs.length };
    const key = run.causes?.[0]?.cause ?? groupOf(run);
    const group = this.#groups.get(key) ?? { count: 0, smallest: candidate };
    this.#groups.set(key, group);
    if (candidate.parts < group.smallest.parts) group.smallest = candidate;
    return ++group.count;
  }
}
