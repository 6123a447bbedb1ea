/*
 * The campaign of `faultline sim`, `drill` and `all`: it runs its stages, shrinks one run of each cause, and writes the
 * results. After Ctrl-C, at its time limit or after an error, it still reports the runs so far, and a violation among
 * them decides the exit code.
 */

import { basename } from "node:path";
import { verdictForCommand } from "../../scenarios/check/expected-violation.ts";
import { isTimeUp } from "../../scenarios/run/time-up.ts";
import type { NamedScenarios } from "../../scenarios/verdict/missed-faults.ts";
import type { Untested } from "../../scenarios/verdict/untested.ts";
import { toolVersion } from "../../scenarios/version.ts";
import { type JudgedCampaign, judgeCampaign } from "../explain/campaign/campaign.ts";
import type { Coverage } from "../explain/campaign/coverage.ts";
import { listedRunsMax } from "../explain/campaign/totals.ts";
import { hasRecord } from "../explain/drill-record.ts";
import { linesOfImpacts } from "../explain/impact-table.ts";
import { type Line, row } from "../explain/screen.ts";
import { exitCodeOfJudgement, headlineOf, linesOfPart } from "../explain/verdict.ts";
import { blobVersion, removeBlob, writeBlob } from "../files/blob.ts";
import { writeCampaign } from "../files/campaign.ts";
import { tellCi } from "../files/ci.ts";
import { KnownCauses } from "../files/known-causes.ts";
import { type KnownFailures, linesOfNewFailures } from "../files/known-failures.ts";
import { Progress, roughTimeText } from "../host/command.ts";
import { commitOf } from "../host/commit.ts";
import { exitCodeOf, exitCodes } from "../host/exit-code.ts";
import { amountText, countText } from "../host/html.ts";
import { printResult } from "../host/print.ts";
import type { Shard } from "../host/shard.ts";
import { timeLimitOf } from "../host/time-limit.ts";
import type { Budget } from "./budget.ts";
import { entryOfCutRun, searchWithoutRun, shortenedSearch } from "./cut-off.ts";
import { type Ending, linesOfEnding } from "./ending.ts";
import { defaultOut } from "./flags.ts";
import { JsonLines } from "./json-lines.ts";
import { isFailure, RunList } from "./run-list.ts";
import { type ShrinkLimits, shrinkCauses } from "./shrinking.ts";
import type { FinishedRun, Stage, StageProgress } from "./world.ts";

/** What a command asks of its campaign. */
export interface CampaignOrder {
  readonly stages: readonly Stage[];
  readonly shrinking: ShrinkLimits;
  /** Undefined: the default directory, which gets an overview only after a search or a failure. */
  readonly out: string | undefined;
  readonly subject?: Ending["subject"];
  /** The file name of the overview. */
  readonly page?: string;
  /** The directory of `--excuse` or `--accepted`, and that of `--known`. */
  readonly causes?: KnownFailures | undefined;
  readonly known?: KnownFailures | undefined;
  /** `config` is equal for all shards of one campaign. `blob` is the path of the result file. */
  readonly shard?:
    | (Shard & { readonly config: string; readonly blob: string; readonly dateMs?: number | undefined })
    | undefined;
  /** As in `Work`. A shard has only some runs of each scenario, so it demands nothing of them. */
  readonly namedScenarios?: NamedScenarios;
  /** Whether standard output gets only JSON: an object for each run, or with `viewsJson` the one that `view` prints. */
  readonly json: boolean;
  readonly viewsJson?: true;
  /** Whether the text has the full account. */
  readonly verbose?: boolean | undefined;
  /** `view` describes each drill, so none gets a line when it ends. */
  readonly viewsDrills?: true;
  /** A user's command prints to the terminal, where the progress line would erase its questions. */
  readonly lendsTerminal?: boolean;
  /** If it has a time limit, the stages and the shrinking share that time. */
  readonly signal: AbortSignal;
  /** Says where a slow run is, for the progress line. */
  activity?(): string | undefined;
  /** What the stages have counted over all runs. Shards add it up. */
  coverage?(): Coverage;
  /** The length of a sufficient search, if the target determines it. */
  readonly neededRuns?: number | undefined;
  /** Returns the command for a sufficient search. @param runMs the time that this command has needed for each run */
  longerSearch?(runMs: number): string | undefined;
  /** Writes the command's own view of the result. @returns lines that precede the verdict */
  view?(result: CampaignResult): readonly Line[];
}

/** A campaign that has ended. */
export interface CampaignResult {
  readonly campaign: JudgedCampaign;
  /** The time of the runs, without shrinking. */
  readonly runsMs: number;
  /** For each cause: the time from the start to the end of its first run. */
  foundAfterMs(cause: string): number;
  /** The path of the overview, if there is one. */
  readonly page: string | undefined;
}

/** @returns the exit code @throws the error of a stage if no run has ended before it */
export const runCampaign = (order: CampaignOrder): Promise<number> => new Campaign(order).run();

class Campaign {
  readonly #order: CampaignOrder;
  readonly #out: string;
  readonly #excused: KnownCauses | undefined;
  readonly #list: RunList;
  readonly #progress = new Progress();
  readonly #beganMs = performance.now();
  readonly #counts = { done: 0, failed: 0, undecided: 0 };
  readonly #json = new JsonLines();
  readonly #cutOff: Untested[] = [];
  #longestRunMs: number | undefined;
  #hasSearched = false;
  /** All stages have ended, and neither a signal nor an error has ended one early. */
  #isFinished = false;
  #longerSearch: string | undefined;
  #error: { readonly thrown: unknown } | undefined;

  constructor(order: CampaignOrder) {
    const { out = defaultOut, causes, shard } = order;
    this.#order = order;
    this.#out = out;
    this.#excused = causes && new KnownCauses(causes, out);
    this.#list = new RunList(
      this.#progress,
      this.#excused,
      Math.ceil(listedRunsMax / (shard?.count ?? 1)),
      order.verbose,
    );
    // A campaign that is killed may write no new file. The file of an earlier one would then be merged as its result.
    if (shard !== undefined) removeBlob(shard.blob);
  }

  async run(): Promise<number> {
    const { stages, shard, signal } = this.#order;
    for (const stage of stages) await this.#unlessBroken(() => this.#runStage(stage));
    if (this.#error !== undefined && this.#counts.done + this.#list.runs.length === 0) throw this.#error.thrown;
    const runsMs = performance.now() - this.#beganMs;
    this.#longerSearch = this.#order.longerSearch?.(runsMs / Math.max(1, this.#counts.done));
    const wasInterrupted = signal.aborted && !isTimeUp(signal);
    for (const run of timeLimitOf(signal)?.cutRuns ?? []) this.#cutOff.push(entryOfCutRun(run, this.#longestRunMs));
    if (isTimeUp(signal) && !this.#hasSearched) this.#cutOff.push(searchWithoutRun);
    this.#isFinished = !wasInterrupted && this.#error === undefined;
    // A job that is killed while it shrinks must not count as a missing shard.
    if (this.#counts.failed + this.#counts.undecided > 0) this.#attempt(() => this.#writeShard());
    await this.#unlessBroken(async () => {
      this.#cutOff.push(...(await shrinkCauses(this.#list, { ...this.#order, progress: this.#progress })));
    });
    const campaign = this.#judge(wasInterrupted);
    const { page, notes } = this.#writeResults(campaign, runsMs);
    // A shard without any seed has done all that it was asked to do.
    const isIdle = shard !== undefined && campaign.planned === 0 && !campaign.isSearch && !wasInterrupted;
    const hasEndedEarly = this.#error !== undefined || (this.#counts.done < this.#askedRuns && !isTimeUp(signal));
    if (this.#order.json && !this.#order.viewsJson)
      this.#json.end(isIdle || hasEndedEarly ? undefined : campaign.judgement, page);
    // `faultline merge` has the commands for the signatures of shards.
    const acceptOf = shard === undefined ? this.#excused?.acceptCommands([this.#out]) : undefined;
    // The error comes first, so that the verdict is the last line.
    const errorCode = this.#error && exitCodeOf(this.#error.thrown);
    const hasError = errorCode !== undefined;
    // This clock starts with the process.
    const commandMs = performance.now();
    printResult(
      isIdle
        ? [...notes, ...row("note", "no seed belongs to this shard")]
        : linesOfEnding(campaign, { notes, commandMs, page, acceptOf, hasError, subject: this.#order.subject }),
      this.#order,
    );
    if (hasError && campaign.judgement.verdict !== "violated")
      return wasInterrupted && errorCode === exitCodes.broken ? exitCodes.interrupted : errorCode;
    return isIdle ? exitCodes.passed : exitCodeOfJudgement(campaign.judgement);
  }

  async #unlessBroken(step: () => void | Promise<void>): Promise<void> {
    try {
      if (this.#error === undefined) await step();
    } catch (thrown) {
      this.#error = { thrown };
    } finally {
      this.#progress.clear();
    }
  }

  /** Writes one result. The others may be on another disk, so an error does not stop them. */
  #attempt<Result>(write: () => Result): Result | undefined {
    try {
      return write();
    } catch (thrown) {
      this.#error ??= { thrown };
      return undefined;
    }
  }

  async #runStage(stage: Stage): Promise<void> {
    const { signal } = this.#order;
    if (signal.aborted && !stage.hasRun) return;
    const { extent } = stage;
    const search = typeof extent === "number" ? undefined : extent;
    const budget = typeof extent === "number" ? { ms: Infinity, runs: extent } : this.#withinLimit(extent.budget);
    const before = { ms: performance.now(), runs: this.#counts.done };
    const spent = (): Budget => ({ ms: performance.now() - before.ms, runs: this.#counts.done - before.runs });
    let hasFound = false;
    let lastEndMs = 0;
    let start: Budget | undefined;
    let notice: string | undefined;
    const timer = setInterval(() => {
      if (this.#order.lendsTerminal && process.stderr.isTTY) return;
      const own = stage.progress?.();
      // A folder knows its points once its services have started, and its runs without faults have ended.
      if (own !== undefined) start ??= spent();
      if (notice === undefined && own?.notice !== undefined) this.#progress.print([own.notice]);
      notice ??= own?.notice;
      this.#progress.show(
        progressText(
          budget,
          { ...spent(), lastEndMs, ...(start && { start }) },
          this.#counts,
          this.#order.activity?.(),
          own,
        ),
      );
    }, 250).unref();
    try {
      await stage.run({
        isOver: () => signal.aborted || spent().ms >= budget.ms || (hasFound && search?.keepsGoing === false),
        add: async (finished) => {
          const isNew = await this.#add(finished, stage);
          hasFound ||= isNew;
          lastEndMs = spent().ms;
          return isNew;
        },
      });
    } finally {
      clearInterval(timer);
    }
    if (search === undefined) return;
    this.#hasSearched = spent().runs > 0;
    const lostMs = search.budget.ms - spent().ms;
    if (spent().ms >= budget.ms && lostMs >= 1_000) this.#cutOff.push(shortenedSearch(lostMs));
  }

  #withinLimit(budget: Budget): Budget {
    return { ...budget, ms: Math.min(budget.ms, timeLimitOf(this.#order.signal)?.searchMsMax ?? Infinity) };
  }

  async #add(finished: FinishedRun, stage: Stage): Promise<boolean> {
    // Real runs are few and slow, so each gets a line.
    if (!stage.world.repeatsExactly && stage.extent !== 1 && !this.#order.viewsDrills) {
      const impacts =
        typeof stage.extent === "number" && !hasRecord([finished.run]) ? linesOfImpacts(finished.run) : [];
      this.#progress.print([...linesOfPart(headlineOf(finished.run), finished.run.verdict), ...impacts]);
    }
    const added = await this.#list.add(finished, stage);
    this.#counts.done += 1;
    this.#longestRunMs = Math.max(this.#longestRunMs ?? 0, finished.run.wallMs);
    if (added === undefined) return false;
    const { run, directory, error } = added;
    if (isFailure(run)) this.#counts[verdictForCommand(run) === "unknown" ? "undecided" : "failed"] += 1;
    if (this.#order.json && !this.#order.viewsJson)
      this.#json.print(run, directory, this.#counts.done >= this.#askedRuns);
    if (error !== undefined) throw error.thrown;
    const isNew = run.verdict === "violated" && isFailure(run);
    // A job that is killed later must still give this violation to `faultline merge`.
    if (isNew && this.#counts.failed === 1) this.#writeShard();
    return isNew;
  }

  /** The number of runs outside searches. */
  get #askedRuns(): number {
    return this.#order.stages.reduce((sum, { extent }) => sum + (typeof extent === "number" ? extent : 0), 0);
  }

  #judge(wasInterrupted: boolean): JudgedCampaign {
    const { stages, coverage } = this.#order;
    const { runs, unlisted } = this.#list;
    const isSearch = stages.some(({ extent }) => typeof extent !== "number");
    const planned = Math.max(this.#askedRuns, this.#counts.done + (this.#error !== undefined && isSearch ? 1 : 0));
    return judgeCampaign({
      runs,
      unlisted,
      planned,
      isSearch,
      longerSearch: this.#longerSearch,
      neededRuns: this.#order.neededRuns,
      shardCount: this.#order.shard?.count,
      namedScenarios: this.#order.shard === undefined ? this.#order.namedScenarios : undefined,
      wasInterrupted,
      untested: this.#cutOff,
      ...(coverage && { coverage: coverage() }),
    });
  }

  /** @returns the path of the overview, and a line for each other result */
  #writeResults(campaign: JudgedCampaign, runsMs: number): { page: string | undefined; notes: Line[] } {
    const { out, page: name, shard, causes, known, view } = this.#order;
    const { isSearch, planned = 0, judgement } = campaign;
    const hasPage = isSearch === true || (planned > 1 && (out !== undefined || judgement.failed.length > 0));
    const page = hasPage ? this.#attempt(() => writeCampaign(this.#out, campaign, name)) : undefined;
    const foundAfterMs = (cause: string): number => (this.#list.foundAtMs.get(cause) ?? this.#beganMs) - this.#beganMs;
    const settle = (): Line[] => {
      const settled = [causes, known].flatMap((directory) => directory?.settle() ?? []);
      return [
        ...linesOfNewFailures(settled),
        ...(this.#excused?.settleProposals() ?? []),
        ...(this.#excused?.linesOfUnmatched(campaign.runs, [this.#out]) ?? []),
      ];
    };
    const notes = [
      this.#attempt(() => view?.({ campaign, runsMs, foundAfterMs, page })),
      // Other shards may still be writing to those directories, so `faultline merge` settles them.
      this.#attempt(shard === undefined ? settle : () => this.#writeShard()),
    ].flatMap((lines) => lines ?? []);
    if (shard === undefined) tellCi(this.#out, campaign);
    return { page, notes };
  }

  /** @returns the line for its file */
  #writeShard(): Line[] {
    const { shard } = this.#order;
    // Before its first run, a shard may not know its `config` yet.
    if (shard === undefined || (!this.#isFinished && this.#counts.done === 0)) return [];
    const { runs, unlisted = [], coverage, isSearch } = this.#judge(false);
    writeBlob(shard.blob, {
      format: "faultline-shard",
      version: blobVersion,
      tool: toolVersion,
      commit: commitOf(),
      config: shard.config,
      dateMs: shard.dateMs,
      shard: { index: shard.index, count: shard.count },
      runs: runs.map(({ summary, directory }) => ({
        ...summary,
        ...(directory && { directoryName: basename(directory) }),
      })),
      unlisted,
      ...(coverage && { coverage }),
      ...(isSearch && { isSearch, neededRuns: this.#order.neededRuns, longerSearch: this.#longerSearch }),
      ...(this.#cutOff.length > 0 && { untested: this.#cutOff }),
      ...(!this.#isFinished && { isUnfinished: true }),
    });
    return row("wrote", `${shard.blob}, the ${this.#isFinished ? "" : "unfinished "}result of this shard`);
  }
}

/**
 * For example "12 of 50 runs, 1 failed, about 40 s left". All counts include the earlier stages. The pace is that of the
 * ended runs, so the time left falls during a long run. It leaves out the `start`, which precedes the first fault.
 */
export function progressText(
  budget: Budget,
  spent: Budget & { readonly lastEndMs: number; readonly start?: Budget },
  { done, failed, undecided }: { readonly done: number; readonly failed: number; readonly undecided: number },
  activity: string | undefined,
  own: StageProgress | undefined,
): string {
  const runs = Number.isFinite(budget.runs)
    ? `${countText(done)} of ${amountText(done - spent.runs + budget.runs, "run")}`
    : amountText(done, "run");
  const { start = { ms: 0, runs: 0 }, lastEndMs } = spent;
  const paceMs = (lastEndMs - start.ms) / (spent.runs - start.runs);
  const leftMs = Math.min(
    budget.ms - spent.ms,
    lastEndMs <= start.ms || spent.runs === start.runs
      ? Infinity
      : (budget.runs - spent.runs) * paceMs - (spent.ms - lastEndMs),
    own?.leftMs ?? Infinity,
  );
  const time =
    Number.isFinite(leftMs) && leftMs >= 1_000
      ? `about ${roughTimeText(leftMs)} left${leftMs === own?.leftMs ? " for those points" : ""}`
      : `after ${roughTimeText(spent.ms)}`;
  const results = `${failed} failed${undecided === 0 ? "" : `, ${undecided} undecided`}`;
  return `${own === undefined ? "" : `${own.done}, `}${runs}, ${results}, ${time}${activity === undefined ? "" : `; ${activity}`}`;
}
