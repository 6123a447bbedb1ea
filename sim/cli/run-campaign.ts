/*
 * The stages of `faultline sim`: the trial of a store, the known failures, the seeds, and then a search.
 */

import { join } from "node:path";
import { budgetText } from "../../reports/campaign/budget.ts";
import { runCampaign } from "../../reports/campaign/campaign.ts";
import { defaultOut } from "../../reports/campaign/flags.ts";
import { newSeeds, withSearchLimit } from "../../reports/campaign/longer-search.ts";
import { trialStages, type WarnedTrial } from "../../reports/campaign/trial.ts";
import type { RunSink, Stage } from "../../reports/campaign/world.ts";
import type { JudgedCampaign } from "../../reports/explain/campaign/campaign.ts";
import { rarestFirst } from "../../reports/explain/campaign/coverage.ts";
import { row } from "../../reports/explain/screen.ts";
import { KnownCauses } from "../../reports/files/known-causes.ts";
import { type KnownFailures, openKnownFailures } from "../../reports/files/known-failures.ts";
import { withAbortSignal } from "../../reports/host/abort-signal.ts";
import { faultlineLine } from "../../reports/host/command-line.ts";
import { countText } from "../../reports/host/html.ts";
import { printNote } from "../../reports/host/print.ts";
import { type CutRun, marginSOf, TimeLimit, timeLimitOf } from "../../reports/host/time-limit.ts";
import { runCompleteCheck } from "../../scenarios/check/verdict.ts";
import { ownMember, testedText } from "../../scenarios/history/tested.ts";
import { type AnyPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { storeIn, traitsOfTarget } from "../../scenarios/plan/plan.ts";
import type { ScopeName } from "../../scenarios/plan/step-plan.ts";
import { hangsBusily, hasExceededBudget } from "../../scenarios/run/budget/excess.ts";
import { sufficientRuns } from "../../scenarios/verdict/account.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { scopes } from "../scopes/scopes.ts";
import { CoverageCounter } from "../search/coverage-counter.ts";
import { FailureExchange } from "../search/failure-exchange.ts";
import type { PointSearchOptions } from "../search/folder/folder-runs.ts";
import { arePointsRecorded } from "../search/guided/points.ts";
import { PointSearch } from "../search/point-search.ts";
import { type FinishedTask, Pool } from "../search/pool.ts";
import { storeTargetOf } from "../targets/store/store-target.ts";
import { subjectOf } from "../targets/subject-of.ts";
import type { GuestTarget } from "../world/target.ts";
import { firstRuns, searchOf } from "./campaign-search.ts";
import { type Campaign, type ChosenSearch, sufficientRunsOf } from "./choose-campaign.ts";
import { keepCutBatch } from "./cut-runs.ts";
import { tryTarget } from "./simulated-trial.ts";
import { SimulatedWorld } from "./simulated-world.ts";
import { replayLine } from "./write-run-command.ts";

/** What a command adds to the search of a folder that it has generated. */
export interface FolderHooks {
  /** Gets each run without faults, and may refuse it with a UsageError. */
  readonly onBaseline: NonNullable<PointSearchOptions["onBaseline"]>;
  /** Returns lines that precede the verdict. */
  view?(campaign: JudgedCampaign): readonly string[];
}

/** @param argv the arguments of the command @returns the exit code */
export const simulate = (campaign: Campaign, argv: readonly string[], hooks?: FolderHooks): Promise<number> =>
  withAbortSignal((signal) =>
    new Simulation(campaign, campaign.flags.searchS ? new TimeLimit(signal).signal : signal, hooks).run(argv),
  );

class Simulation {
  /** Its target gets what the trial has learned. */
  #campaign: Campaign;
  readonly #signal: AbortSignal;
  readonly #known: KnownFailures | undefined;
  readonly #exchange: FailureExchange | undefined;
  readonly #counter: CoverageCounter;
  readonly #world: SimulatedWorld;
  readonly #pool: Pool;
  readonly #hooks: FolderHooks | undefined;
  #points: PointSearch | undefined;

  constructor(campaign: Campaign, signal: AbortSignal, hooks?: FolderHooks) {
    const { scenarios, mode, jobs, guest, shrinking } = campaign;
    const { known, out = defaultOut } = campaign.flags;
    this.#campaign = campaign;
    this.#signal = signal;
    this.#hooks = hooks;
    this.#known = openKnownFailures({ known });
    const exchange =
      this.#known && new FailureExchange(this.#known, mode, guest && subjectOf(guest).name, campaign.flags.guest);
    this.#exchange = exchange;
    this.#counter = new CoverageCounter(scenarios, guest === undefined);
    this.#pool = new Pool({
      ...{ jobs, mode, signal, areRunsLong: guest !== undefined },
      onCutOff: (tasks, ranMs) =>
        this.#noteCut({ ...keepCutBatch(tasks, { out, mode, slowRuns: this.#pool.slowRuns }), ranMs }),
    });
    this.#world = new SimulatedWorld({
      ...{ out, mode, signal, drills: shrinking.drills },
      searchPool: this.#pool,
      shrinkJobs: guest === undefined ? 1 : jobs,
      known: exchange && { exchange, runs: shrinking.cause.runs },
    });
  }

  async run(argv: readonly string[]): Promise<number> {
    const { search, guest, firstSeed, seeds, shrinking, shard, flags } = this.#campaign;
    const { excuse, accepted, out, verbose, json = false, searchS, shrinkS } = flags;
    const causes = openKnownFailures({ excuse, accepted });
    const length = search && (budgetText(search.budget) || (search.isExhaustive ? "all points" : undefined));
    const tested = guest && subjectOf(guest);
    const subject = {
      name: `${tested?.title ?? tested?.name ?? testedText(ownMember)}, simulated`,
      seeds: `${length === undefined ? "" : `a search of ${length} `}from seed ${firstSeed}`,
    };
    if (searchS)
      printNote(`${subject.seeds}, then up to ${marginSOf({ searchS, shrinkS })} s to finish runs and shrink failures`);
    const world = this.#world;
    const { slowRuns } = this.#pool;
    // A pipeline can ask for hours of seeds before a short search. All of them must run, so the time begins after them.
    if (seeds.count === 0) this.#startTime();
    try {
      const stages: Stage[] = [
        ...trialStages(await this.#runTrial(), world),
        { world, extent: this.#exchange?.knownNames.length ?? 0, run: (sink) => this.#runKnown(sink, causes) },
        { world, extent: seeds.count, run: (sink) => this.#runSeeds(sink) },
        ...(seeds.count === 0 ? [] : [{ world, extent: 0, run: async () => this.#startTime() }]),
        ...(search === undefined
          ? []
          : [
              {
                world,
                extent: search,
                run: (sink: RunSink) => this.#search(sink, search),
                progress: () => this.#points?.progress,
              },
            ]),
        // Abandoned runs must not go on beside the shrinking.
        { world, extent: 0, run: () => (this.#mayKeepThreads ? world.adopt(this.#pool) : this.#pool.close()) },
      ];
      return await runCampaign({
        shard: shard && shardOf(shard, this.#campaign.guest),
        ...{ stages, subject, shrinking, out, json, causes, known: this.#known, signal: this.#signal },
        verbose,
        coverage: () => ({ ...this.#counter.coverage, ...(this.#points && { tried: this.#points.tried }) }),
        namedScenarios: { names: this.#campaign.namedScenarios },
        neededRuns: neededRunsOf(this.#campaign),
        longerSearch: () => {
          const words = withSearchLimit(argv, sufficientLimitOf(this.#campaign));
          return words && faultlineLine(["sim", ...words], guest && subjectOf(guest).selection);
        },
        activity: slowRuns.activity,
        view: ({ campaign }) => [
          ...this.#linesOfPoints(),
          ...(this.#hooks?.view?.(campaign) ?? []),
          ...(campaign.wasInterrupted ? slowRuns.write(out ?? defaultOut) : []),
        ],
      });
    } finally {
      await this.#pool.close();
      await world.close();
    }
  }

  /** The search of a folder can be as short as the start of a thread. At a time limit, this pool would report cut runs. */
  get #mayKeepThreads(): boolean {
    return this.#points !== undefined && this.#campaign.flags.searchS === undefined && this.#pool.isIdle;
  }

  #startTime(): void {
    const { searchS, shrinkS } = this.#campaign.flags;
    if (searchS !== undefined) timeLimitOf(this.#signal)?.start({ searchS, shrinkS });
  }

  #noteCut(run: CutRun): void {
    timeLimitOf(this.#signal)?.cutRuns.push(run);
  }

  async #runTrial(): Promise<WarnedTrial | undefined> {
    const { guest: given, flags } = this.#campaign;
    if (given === undefined) return undefined;
    const { guest, warned } = await tryTarget(given, {
      pool: this.#pool,
      world: this.#world,
      fallBack: flags.guest === undefined ? (target, need) => storeTargetOf(target, { need }) : undefined,
    });
    this.#campaign = { ...this.#campaign, guest };
    return warned;
  }

  async #runKnown(sink: RunSink, causes: KnownFailures | undefined): Promise<void> {
    const { mode, guest, flags } = this.#campaign;
    const { known = "", out = defaultOut } = flags;
    const target = guest && subjectOf(guest).name;
    const onCutOff = (file: string, ranMs: number): void =>
      this.#noteCut({ name: "the run of a known failure", ranMs, repeat: replayLine(file, mode, target) });
    const means = { signal: this.#signal, pool: this.#world.pool, onCutOff };
    for await (const result of this.#exchange?.runKnown(means, causes && new KnownCauses(causes, out)) ?? []) {
      const passed = { plan: undefined, history: [], repeat: replayLine(join(known, result.known), mode, target) };
      await sink.add(this.#world.finished(result.verdict === "holds" ? { ...result, ...passed } : result));
    }
    await this.#world.close();
  }

  /** A small scope ends at its first failure, because one bug often fails thousands of its seeds. */
  async #runSeeds(sink: RunSink): Promise<void> {
    const { scope, batches } = this.#campaign.seeds;
    const { guest } = this.#campaign;
    const ended = new Set<ScopeName>();
    function* remaining() {
      for (const batch of batches) {
        if (batch.some((task) => ended.has(task.scope))) continue;
        yield guest === undefined ? batch : batch.map((task) => ({ ...task, guest }));
      }
    }
    // With its second argument, the pool also gives the runs that have ended behind a slow one at Ctrl-C.
    for await (const finished of this.#pool.run(remaining(), () => false)) {
      const { task, result } = finished;
      if (ended.has(task.scope)) continue;
      // Runs of other scopes are results only if they fail, so that `--seeds N` gives N results.
      if (task.scope !== scope && result.verdict === "holds") this.#counter.add(finished);
      else if ((await this.#add(finished, sink)) && scopes[task.scope].isSmall) ended.add(task.scope);
      if (ended.has(scope)) return;
    }
  }

  async #search(sink: RunSink, options: ChosenSearch): Promise<void> {
    const { guest } = this.#campaign;
    if (guest && traitsOfTarget(guest).hasPoints) return this.#searchPoints(sink, guest, options);
    const search = searchOf(options, this.#campaign);
    let [runaways, loops] = [0, 0];
    for await (const finished of this.#pool.run(firstRuns(search.batches, options.budget.runs), sink.isOver)) {
      search.learn?.(finished);
      if ((await this.#add(finished, sink)) && !options.keepsGoing) break;
      runaways = hasExceededBudget(finished.result) ? runaways + 1 : 0;
      loops += Number(hasLooped(finished.result));
      if (runaways === runawaysMax || loops === runawaysMax) {
        const reason = loops === runawaysMax ? "have met an endless loop" : "in a row have exceeded a budget";
        tellEnd(`${runawaysMax} runs ${reason}`);
        break;
      }
    }
    search.save?.();
  }

  async #searchPoints(sink: RunSink, guest: GuestTarget, { budget, isExhaustive }: ChosenSearch): Promise<void> {
    const { firstSeed, lastSeed, shard = { index: 1, count: 1 }, mode } = this.#campaign;
    this.#points = new PointSearch({
      guest,
      pool: this.#pool,
      seeds: { from: firstSeed, to: lastSeed },
      shard,
      hasBudget: Number.isFinite(Math.min(budget.ms, budget.runs)),
      isExhaustive,
      isOver: () => sink.isOver(),
      takesShortCuts: !mode.verify,
      onBaseline: (finished, ...rest) => {
        this.#hooks?.onBaseline(finished, ...rest);
        this.#counter.addFiles(finished.result);
      },
    });
    let runs = 0;
    for await (const finished of this.#points.runs()) {
      const isNew = await this.#add(finished, sink);
      if (isNew) this.#points.noteFinding();
      if (++runs >= budget.runs || sink.isOver()) return;
      // Hundreds of other points would repeat it.
      if (hasExceededBudget(finished.result)) return tellEnd("a run has exceeded a budget");
      if (isNew && hangsBusily(finished.result)) return tellEnd("a command hangs in a costly loop");
    }
  }

  /** @returns whether the run has a new violation */
  async #add(finished: FinishedTask, sink: RunSink): Promise<boolean> {
    const { task, result } = finished;
    this.#counter.add(finished);
    const isOnlyRun = this.#campaign.seeds.count === 1 && this.#campaign.search === undefined;
    // One seed has many varied runs, such as those at the points of a folder.
    const isWanted = !result.varied && (task.keep || (isOnlyRun && result.verdict !== "holds"));
    const fails = await sink.add(this.#world.finished(result, isWanted));
    if (fails) this.#exchange?.add(result);
    return fails;
  }

  #linesOfPoints(): string[] {
    const { flags, guest } = this.#campaign;
    if (!arePointsRecorded && guest === undefined)
      return row("note", "no coverage was recorded, because the bundles are outdated; run: npm run build");
    const listed = flags.points ? rarestFirst(this.#counter.coverage) : [];
    return listed.map(({ name, meaning, runs }) => `${countText(runs).padStart(9)} runs  ${name}: ${meaning}`);
  }
}

/** The trial may have changed the kind of guest, and shards with different kinds must not be merged. */
const shardOf = ({ configWith, ...shard }: NonNullable<Campaign["shard"]>, guest: GuestTarget | undefined) => ({
  ...shard,
  config: configWith(guest),
});

/** A search ends after this many runs in a row exceed a budget. They are costly, and it can no longer hold. */
const runawaysMax = 2;
/** A run of a user's core stays incomplete only if a callback loops. */
const hasLooped = ({ plan, checks }: RunResult<AnyPlan | undefined>): boolean =>
  isGuestPlan(plan) && storeIn(plan)?.isCore === true && checks.some(({ name }) => name === runCompleteCheck);
const tellEnd = (reason: string): void => void process.stderr.write(`the search ends early, because ${reason}\n`);

/** A folder needs all points of the same seeds. If the usual limit has not sufficed, the user's own is doubled. */
function sufficientLimitOf({ guest, search, firstSeed, flags }: Campaign): string[] {
  const { searchS = 0, searchRuns = 0 } = flags;
  const seeds = newSeeds(search?.firstSeed ?? firstSeed, flags.seeds);
  const beyond = (given: number, usual: number): string => String(given < usual ? usual : 2 * given);
  // Most runs on the core are of small scopes, so their number says little.
  if (guest === undefined) return ["--search-s", beyond(searchS, 600), ...seeds];
  return traitsOfTarget(guest).hasPoints
    ? ["--exhaustive"]
    : ["--search-runs", beyond(searchRuns, sufficientRunsOf(guest)), ...seeds];
}

/** A search of only small scopes has no sufficient length, and a folder needs only its points. */
function neededRunsOf({ guest, search }: Campaign): number {
  if (guest === undefined) return search?.scopes.every((name) => scopes[name].isSmall) ? 0 : sufficientRuns;
  return traitsOfTarget(guest).hasPoints ? 0 : sufficientRunsOf(guest);
}
