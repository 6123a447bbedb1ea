/*
 * Runs the campaign that `faultline sim` has chosen: known failures first, then the seeds, then a guided search. Writes
 * its reports and the result file of a shard.
 */

import { join } from "node:path";
import { budgetText } from "../../reports/campaign/budget.ts";
import { commitOf } from "../../reports/cli/commit.ts";
import { defaultOut } from "../../reports/cli/flags.ts";
import { exitCodes } from "../../reports/exit-code.ts";
import { type JudgedCampaign, judgeCampaign } from "../../reports/explain/campaign/campaign.ts";
import { type Coverage, linesOfCoverage, rarestFirst } from "../../reports/explain/campaign/coverage.ts";
import { listedRunsMax } from "../../reports/explain/campaign/totals.ts";
import { exitCodeOfJudgement, linesOfJudgement, linesOfProblems } from "../../reports/explain/verdict.ts";
import { blobVersion, removeBlob, writeBlob } from "../../reports/files/blob.ts";
import { writeCampaign } from "../../reports/files/campaign.ts";
import { tellCi } from "../../reports/files/ci.ts";
import { KnownCauses } from "../../reports/files/known-causes.ts";
import { type KnownFailures, lineOfFailure, openKnownFailures } from "../../reports/files/known-failures.ts";
import { readShrunk, toolVersion } from "../../reports/files/run-directory.ts";
import { countText } from "../../reports/html.ts";
import type { ScopeName } from "../../scenarios/plan/step-plan.ts";
import { withAbortSignal } from "../campaign/abort-signal.ts";
import { CoverageCounter } from "../campaign/coverage-counter.ts";
import { FailureExchange } from "../campaign/failure-exchange.ts";
import { type FinishedTask, Pool } from "../campaign/pool.ts";
import { arePointsRecorded } from "../campaign/search/points.ts";
import { subjectOf } from "../guest/subject-of.ts";
import { scopes } from "../scopes.ts";
import { searchOf } from "./campaign-search.ts";
import type { Campaign, ChosenSearch } from "./choose-campaign.ts";
import { runTrial } from "./guest-trial.ts";
import { type RunOrigin, Tally } from "./tally.ts";
import { replayLine, worldLine } from "./write-run-command.ts";

/** @returns the exit code */
export const runCampaign = (campaign: Campaign): Promise<number> =>
  withAbortSignal((signal) => new CampaignRunner(campaign, signal).run());

const print = (lines: readonly string[]): void => {
  for (const line of lines) process.stderr.write(`${line}\n`);
};

class CampaignRunner {
  readonly #campaign: Campaign;
  readonly #signal: AbortSignal;
  readonly #known: KnownFailures | undefined;
  readonly #excused: KnownCauses | undefined;
  readonly #exchange: FailureExchange | undefined;
  readonly #counter: CoverageCounter;
  readonly #tally: Tally;

  constructor(campaign: Campaign, signal: AbortSignal) {
    const { seeds, scenarios, mode, jobs, shard, known, excuse, accepted, json, guest, out = defaultOut } = campaign;
    this.#campaign = campaign;
    this.#signal = signal;
    this.#known = openKnownFailures({ known, excuse });
    const failures = known === undefined ? undefined : this.#known;
    const causes = openKnownFailures({ excuse, accepted });
    this.#excused = causes && new KnownCauses(causes, out);
    this.#exchange = failures && new FailureExchange(failures, mode, guest && subjectOf(guest).name);
    this.#counter = new CoverageCounter(scenarios, guest === undefined);
    const planned = seeds.count + (this.#exchange?.knownNames.length ?? 0);
    this.#tally = new Tally({
      planned,
      listedMax: Math.ceil(listedRunsMax / (shard?.count ?? 1)),
      out,
      json,
      mode,
      jobs,
      excused: this.#excused,
      searchesOn: campaign.search?.keepsGoing === true,
    });
  }

  async run(): Promise<number> {
    const { shard, search, guest, firstSeed } = this.#campaign;
    const signal = this.#signal;
    const length = search === undefined ? "" : `, a search of ${budgetText(search.budget)}`;
    print([`${worldLine(guest)}, from seed ${firstSeed}${length}`]);
    // An interrupted campaign writes no new file. The file of an earlier one would then be merged as its result.
    if (shard !== undefined) removeBlob(shard.blob);
    const shrinkEndMs = await this.#runAndExplain().catch((error: unknown) => {
      // A full disk must not hide what the campaign has found.
      this.#tally.failed.tell();
      throw error;
    });
    const { coverage } = this.#counter;
    const isComplete = !signal.aborted;
    this.#printCoverage(coverage);
    const { runs, unlisted, planned } = this.#tally;
    const judged = judgeCampaign({
      runs,
      unlisted,
      planned,
      coverage,
      isSearch: search !== undefined,
      wasInterrupted: !isComplete,
    });
    this.#writeResults(judged, coverage, isComplete);
    await this.#shrinkKnown(shrinkEndMs - performance.now());
    // Other shards may still be writing, so `faultline merge` settles their directory.
    if (shard === undefined)
      print([...(this.#known?.settle().map(lineOfFailure) ?? []), ...(this.#excused?.settleProposals() ?? [])]);
    // A shard without any seed has done all that it was asked to do.
    const isIdle = planned === 0 && isComplete;
    print(
      isIdle ? ["no seed belongs to this shard"] : (planned > 1 ? linesOfJudgement : linesOfProblems)(judged.judgement),
    );
    // The merge tells each cause once for all shards.
    if (shard === undefined) tellCi(this.#campaign.out ?? defaultOut, judged);
    return isIdle ? exitCodes.passed : exitCodeOfJudgement(judged.judgement);
  }

  /** @returns the end of the time for shrinking */
  async #runAndExplain(): Promise<number> {
    const { shrinking, jobs, mode, seeds, search, guest } = this.#campaign;
    const signal = this.#signal;
    const pool = new Pool({ jobs, mode, signal, plannedRuns: seeds.count, areRunsLong: guest !== undefined });
    try {
      if (guest !== undefined) await runTrial(subjectOf(guest), pool, this.#campaign.out ?? defaultOut);
      await this.#runKnown();
      await this.#runSeeds(pool);
      if (search !== undefined) await this.#search(pool, search);
    } finally {
      await pool.close();
    }
    // A job that is killed while it shrinks must not count as a missing shard.
    if (!signal.aborted && this.#tally.failed.runs.length > 0) this.#writeShard(this.#counter.coverage);
    const shrinkEndMs = performance.now() + shrinking.totalMs;
    await this.#tally.finish(shrinking, signal);
    return shrinkEndMs;
  }

  async #runKnown(): Promise<void> {
    const { known = "", mode, guest } = this.#campaign;
    const target = guest && subjectOf(guest).name;
    for await (const result of this.#exchange?.runKnown(this.#signal) ?? []) {
      const passed = { plan: undefined, history: [], repeat: replayLine(join(known, result.known), mode, target) };
      this.#tally.add(result.verdict === "holds" ? { ...result, ...passed } : result, "planned");
    }
  }

  /** A small scope ends at its first failure, because one bug often fails thousands of its seeds. */
  async #runSeeds(pool: Pool): Promise<void> {
    const { scope, batches } = this.#campaign.seeds;
    const ended = new Set<ScopeName>();
    function* remaining() {
      for (const batch of batches) if (!batch.some((task) => ended.has(task.scope))) yield batch;
    }
    for await (const finished of pool.run(remaining())) {
      const { task } = finished;
      if (ended.has(task.scope)) continue;
      const fails = this.#add(finished, task.scope === scope ? "planned" : "accompanying");
      if (fails && scopes[task.scope].isSmall) ended.add(task.scope);
      if (ended.has(scope)) return;
    }
  }

  async #search(pool: Pool, options: ChosenSearch): Promise<void> {
    const search = searchOf(options, this.#campaign);
    const endMs = performance.now() + options.budget.ms;
    this.#tally.beginSearch(options.budget);
    for await (const finished of pool.run(search.batches, () => performance.now() >= endMs)) {
      search.learn?.(finished);
      if (this.#add(finished, "searched") && !options.keepsGoing) break;
    }
    search.save?.();
  }

  /** Continues from the plans that were shrunk for their explanation. */
  async #shrinkKnown(budgetMs: number): Promise<void> {
    if (this.#exchange === undefined) return;
    for (const { directory } of this.#tally.failed.runs) {
      const shrunk = directory === undefined ? undefined : readShrunk(directory);
      if (shrunk !== undefined) this.#exchange.add(shrunk);
    }
    const budget = { ms: budgetMs, runs: this.#campaign.shrinking.cause.runs };
    await this.#exchange.shrink(budget, this.#signal, (name) => print([`shrink   ${name}`]));
  }

  /** @returns whether the run has a new violation */
  #add(finished: FinishedTask, origin: RunOrigin): boolean {
    this.#counter.add(finished);
    const fails = this.#tally.add(finished.result, origin);
    if (fails) this.#exchange?.add(finished.result);
    return fails;
  }

  #printCoverage(coverage: Coverage): void {
    const listed = this.#campaign.listsPoints ? rarestFirst(coverage) : [];
    print(listed.map(({ name, meaning, runs }) => `${countText(runs).padStart(9)} runs  ${name}: ${meaning}`));
    print(linesOfCoverage(coverage));
    if (!arePointsRecorded && this.#campaign.guest === undefined)
      print(["points   not recorded, because the bundles are outdated; run: npm run build"]);
  }

  /** Writes an overview page and a JUnit file with --out or after a failure, and the file of a shard unless it was interrupted. */
  #writeResults(judged: JudgedCampaign, coverage: Coverage, isComplete: boolean): void {
    const { out, shard, search } = this.#campaign;
    const { planned } = this.#tally;
    const hasFailure = this.#tally.failed.runs.length + judged.judgement.failed.length > 0;
    if ((out !== undefined || hasFailure) && (planned > 1 || search !== undefined)) {
      print([`report   ${writeCampaign(out ?? defaultOut, judged)}`]);
    }
    if (shard === undefined || !isComplete) return;
    this.#writeShard(coverage);
    print([`shard    ${shard.blob}`]);
  }

  #writeShard(coverage: Coverage): void {
    const { shard, search } = this.#campaign;
    const { runs, unlisted } = this.#tally;
    if (shard === undefined) return;
    const { index, count, config, blob } = shard;
    writeBlob(blob, {
      format: "faultline-shard",
      version: blobVersion,
      unlisted,
      ...(search !== undefined && { isSearch: true }),
      tool: toolVersion,
      commit: commitOf(),
      config,
      shard: { index, count },
      runs: runs.map(({ summary }) => summary),
      coverage,
    });
  }
}
