/*
 * The failed runs of a campaign, by cause. The first few of each cause get a directory at once, so that a kill does not
 * lose them. At the end the smallest run of each cause is shrunk and told. A run that `--excuse` knows is only counted.
 */

import { join } from "node:path";
import type { Budget } from "../../reports/campaign/budget.ts";
import type { Progress } from "../../reports/cli/command.ts";
import { causesOf, groupOf, type ListedRun, linesOfCauses } from "../../reports/explain/campaign/causes.ts";
import { explanationOf } from "../../reports/explain/explanation.ts";
import { repeatLine } from "../../reports/explain/repeat-line.ts";
import type { KnownCauses } from "../../reports/files/known-causes.ts";
import { rewriteReport } from "../../reports/files/rewrite-report.ts";
import { readShrunk, summaryOf } from "../../reports/files/run-directory.ts";
import { moveFailureAside, runNameOf } from "../../reports/files/run-path.ts";
import { simulatorScript } from "../../reports/page/scripts.ts";
import { findingsOf, focusedOn, groupOfCause, toldCausesOf } from "../../scenarios/findings/causes.ts";
import { knownCausesOf } from "../../scenarios/findings/judgement.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { Pool } from "../campaign/pool.ts";
import { tryAsDrill } from "../campaign/try-as-drill.ts";
import { isGuestPlan } from "../guest/world/target.ts";
import type { RunMode } from "../scope.ts";
import { scopeOf } from "../scope-of-plan.ts";
import { explainRun, replayLine, writeRun } from "./write-run-command.ts";

/** A directory can take megabytes, and one bug can fail thousands of seeds. */
export const directoriesPerCauseMax = 3;

/** The limits for shrinking: of each cause, and of all together. */
export interface ShrinkLimits {
  readonly cause: Budget;
  readonly totalMs: number;
  /** The most drills in which a shrunk failure of etcd is tried. */
  readonly drills: number;
}

export interface FailedRunsOptions {
  readonly out: string;
  readonly mode: RunMode;
  /** Threads for shrinking. Absent: 1. */
  readonly jobs?: number;
  readonly progress: Progress;
  /** The causes of `--excuse`. */
  readonly excused?: KnownCauses | undefined;
}

interface Group {
  count: number;
  /** The run with the fewest parts, and its position in the list of runs. */
  smallest: { readonly run: RunResult<AnyPlan>; readonly parts: number; readonly position: number };
}

export class FailedRuns {
  readonly #options: FailedRunsOptions;
  readonly #groups = new Map<string, Group>();
  readonly #told = new Set<string>();
  readonly runs: ListedRun[] = [];

  constructor(options: FailedRunsOptions) {
    this.#options = options;
  }

  /** @param isLast no run follows, so the failure needs no early notice */
  add(run: RunResult<AnyPlan | undefined>, isLast: boolean): ListedRun {
    const { plan } = run;
    const failed = plan && this.#withCauses({ ...run, plan });
    if (failed !== undefined && knownCausesOf(failed) === undefined) return this.#addNew(failed, isLast);
    // A run that never ended leaves no plan to keep or to shrink.
    const listed = { summary: summaryOf(failed ?? run), directory: undefined };
    this.runs.push(listed);
    return listed;
  }

  #withCauses(run: RunResult<AnyPlan>): RunResult<AnyPlan> {
    const { excused } = this.#options;
    // A bug that shows in most runs must not hide a rare one.
    const rankOf = (_cause: string, group: string | undefined): number =>
      group === undefined ? Number.MAX_SAFE_INTEGER : (this.#groups.get(group)?.count ?? 0);
    if (excused === undefined) return scopeOf(run.plan).focus?.(run, rankOf) ?? run;
    return focusedOn(run, rankOf, (finding) => excused.nameOf(finding)) ?? run;
  }

  #addNew(failed: RunResult<AnyPlan>, isLast: boolean): ListedRun {
    const { out, mode } = this.#options;
    const path = join(out, runNameOf(failed));
    // The seed does not repeat a plan that was shrunk or varied.
    const needsFile = failed.known !== undefined || failed.varied === true;
    const run = needsFile ? { ...failed, repeat: replayLine(path, mode) } : failed;
    const count = this.#count(run);
    const isKept = needsFile || count <= directoriesPerCauseMax;
    const position = this.runs.push({ summary: summaryOf(run), directory: undefined }) - 1;
    if (isKept) moveFailureAside(path, run);
    const listed = isKept
      ? { summary: writeRun(path, run), directory: path }
      : { summary: summaryOf(run), directory: undefined };
    this.runs[position] = listed;
    this.#storeCauses(run);
    if (count === 1 && !isLast) this.#tellFound(listed.summary, path);
    return listed;
  }

  /** The page of a run explains each of its causes. */
  #tellFound(summary: ListedRun["summary"], path: string): void {
    const causes: string[] = [];
    for (const it of toldCausesOf(summary.causes ?? [])) {
      if (it.known !== undefined || this.#told.has(groupOfCause(it))) continue;
      this.#told.add(groupOfCause(it));
      causes.push(it.cause);
    }
    if (summary.causes !== undefined && causes.length === 0) return;
    this.#options.progress.print([
      `found    ${explanationOf(summary)?.name ?? "an undecided run"}: ${repeatLine(summary)}`,
      ...causes.map((cause) => `  cause    ${cause}`),
      `  page     ${join(path, "report.html")}`,
    ]);
  }

  /** Adds the new causes of the run to those of `--excuse`, or gives them a smaller plan. */
  #storeCauses(run: RunResult<AnyPlan>): void {
    const { excused } = this.#options;
    if (excused === undefined) return;
    for (const finding of findingsOf(run)) if (excused.nameOf(finding) === undefined) excused.offer(finding, run.plan);
  }

  /** Prints each cause. It writes nothing, so it also works on a full disk. */
  tell(): void {
    this.#options.progress.print(linesOfCauses(causesOf(this.runs)));
  }

  /** Shrinks and prints each cause. After an abort it keeps the smallest plans so far. */
  async explain(limits: ShrinkLimits, signal: AbortSignal): Promise<void> {
    await this.#shrinkAll(limits, signal);
    // Drills come last, because they need a quiet machine.
    for (const { smallest } of this.#groups.values()) {
      const { summary, directory: path } = this.runs[smallest.position] ?? {};
      if (summary === undefined || path === undefined) continue;
      const drill = await tryAsDrill({ path, attemptsMax: limits.drills, progress: this.#options.progress, signal });
      if (drill === undefined) continue;
      rewriteReport(path, simulatorScript(), { drill });
      this.runs[smallest.position] = { summary: { ...summary, drill }, directory: path };
    }
    this.tell();
  }

  /** An attempt on etcd takes seconds, so several of its causes are shrunk at a time. */
  async #shrinkAll({ cause, totalMs }: ShrinkLimits, signal: AbortSignal): Promise<void> {
    const { out, mode, jobs: jobsMax = 1, progress, excused } = this.#options;
    const waiting = [...this.#groups.values()].map(({ smallest }) => smallest);
    const jobs = waiting.every(({ run }) => isGuestPlan(run.plan)) ? Math.min(jobsMax, waiting.length) : 1;
    const pool = jobs > 1 ? new Pool({ jobs, mode, signal, plannedRuns: 0, areRunsLong: true }) : undefined;
    const endMs = performance.now() + totalMs;
    const shrinkInTurn = async (): Promise<void> => {
      for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
        const shareMs = (endMs - performance.now()) / Math.ceil((waiting.length + 1) / jobs);
        const budget = { ...cause, ms: Math.min(cause.ms, shareMs) };
        progress.show(`shrinking and explaining cause ${this.#groups.size - waiting.length} of ${this.#groups.size}`);
        const directory = join(out, runNameOf(next.run));
        moveFailureAside(directory, next.run);
        const summary = await explainRun(directory, next.run, { mode, budget, progress, signal, pool });
        this.runs[next.position] = { summary, directory };
        const shrunk = excused && readShrunk(directory);
        if (shrunk !== undefined) this.#storeCauses(shrunk);
      }
    };
    await Promise.all(Array.from({ length: jobs }, shrinkInTurn)).finally(() => pool?.close());
  }

  /** @returns the number of runs of this cause so far */
  #count(run: RunResult<AnyPlan>): number {
    const candidate = { run, parts: scopeOf(run.plan).sizeOf(run.plan), position: this.runs.length };
    const [first] = run.causes ?? [];
    const key = first === undefined ? groupOf(run) : groupOfCause(first);
    const group = this.#groups.get(key) ?? { count: 0, smallest: candidate };
    this.#groups.set(key, group);
    if (candidate.parts < group.smallest.parts) group.smallest = candidate;
    return ++group.count;
  }
}
