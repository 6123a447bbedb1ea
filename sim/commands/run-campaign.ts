/*
 * Runs the campaign that `faultline sim` has chosen: known failures first, then the seeds. Writes its reports and the
 * result file of a shard.
 */
import { mkdirSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { writeCampaign } from "../../reports/campaign.ts";
import { exitCodes } from "../../reports/exit-code.ts";
import { runNameOf, toolVersion } from "../../reports/run-directory.ts";
import { writeBlob } from "../../reports/shards/blob.ts";
import { KnownFailures, lineOfFailure } from "../../reports/shards/known-failures.ts";
import { listedRunsMax } from "../../reports/shards/totals.ts";
import { shellWord } from "../../reports/verdict.ts";
import { missingViolations } from "../../scenarios/check/expected-violation.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { FailureExchange } from "../campaign/failure-exchange.ts";
import { runTasks } from "../campaign/pool.ts";
import type { Shard } from "../campaign/selection.ts";
import { type RunMode, type RunTask, runInMode } from "../campaign/worker.ts";
import { commitOf } from "./commit.ts";
import { Tally } from "./tally.ts";
import { defaultOut } from "./write-run-command.ts";

export interface Campaign {
  readonly tasks: readonly RunTask[];
  readonly mode: RunMode;
  readonly jobs: number;
  /** `config` is equal for all shards of one campaign. `blob` is the path of the result file. */
  readonly shard: (Shard & { readonly config: string; readonly blob: string }) | undefined;
  /** Directory of known failures. */
  readonly known: string | undefined;
  readonly shrinkMs: number;
  /** Undefined: failed runs go to the default directory, and no overview is written. */
  readonly out: string | undefined;
  readonly json: boolean;
}

/** @returns the exit code */
export async function runCampaign(campaign: Campaign): Promise<number> {
  const stop = new AbortController();
  const interrupt = (): void => stop.abort();
  process.once("SIGINT", interrupt);
  process.once("SIGTERM", interrupt);
  try {
    return await runUntil(stop.signal, campaign);
  } finally {
    process.removeListener("SIGINT", interrupt);
    process.removeListener("SIGTERM", interrupt);
  }
}

async function runUntil(signal: AbortSignal, campaign: Campaign): Promise<number> {
  const { tasks, mode, jobs, shard, json, out = defaultOut } = campaign;
  // An interrupted campaign writes no new file. The file of an earlier one would then be merged as its result.
  if (shard !== undefined) rmSync(shard.blob, { force: true });
  const known = campaign.known === undefined ? undefined : new KnownFailures(campaign.known);
  const exchange = known && new FailureExchange(known, (plan) => runInMode(plan, mode));
  const planned = tasks.length + (exchange?.knownNames.length ?? 0);
  const tally = new Tally({ planned, listedMax: Math.ceil(listedRunsMax / (shard?.count ?? 1)), out, json });
  await exchange?.runKnown(signal, (result, name) => tally.add(asKnown(result, name, campaign)));
  const onResult = (result: RunResult): void => {
    exchange?.add(result);
    tally.add(result);
  };
  await runTasks(tasks, { jobs, signal, onResult });
  tally.finish();
  writeResults(tally, planned, campaign);
  await exchange?.shrink(campaign.shrinkMs, signal, (name) => process.stderr.write(`shrink   ${name}\n`));
  // Other shards may still be writing, so `faultline merge` settles their directory.
  if (shard === undefined)
    for (const failure of known?.settle() ?? []) process.stderr.write(`${lineOfFailure(failure)}\n`);
  const unseen = missingViolations(tally.runs.map(({ summary }) => summary));
  for (const text of unseen) process.stderr.write(`violated ${text}\n`);
  if (tally.failed > 0 || unseen.length > 0) return exitCodes.failed;
  return signal.aborted ? exitCodes.interrupted : exitCodes.passed;
}

/** Marks the run of a known plan. Its seed does not repeat it, because the plan was shrunk. */
function asKnown(result: RunResult, name: string, { mode, known = "", out = defaultOut }: Campaign): RunResult {
  const marked = { ...result, known: name };
  const replay = (path: string) => `faultline replay ${shellWord(path)}${mode.verify ? " --verify" : ""}`;
  if (result.verdict === "holds") return { ...marked, history: [], repeat: replay(join(known, name)) };
  return { ...marked, repeat: replay(join(out, runNameOf(marked))) };
}

/** Writes an overview page and a JUnit file with --out, and the file of a shard if all of its runs took place. */
function writeResults({ runs, unlisted, done }: Tally, planned: number, { out, shard }: Campaign): void {
  if (out !== undefined && planned > 1) {
    process.stderr.write(`report   ${writeCampaign(out, runs, { planned, unlisted })}\n`);
  }
  if (shard === undefined || done < planned) return;
  const { index, count, config, blob } = shard;
  mkdirSync(dirname(blob), { recursive: true });
  writeBlob(blob, {
    format: "faultline-shard",
    ...(unlisted.length === 0 ? { version: 1 } : { version: 2, unlisted }),
    tool: toolVersion,
    commit: commitOf(),
    config,
    shard: { index, count },
    runs: runs.map(({ summary }) => summary),
  });
  process.stderr.write(`shard    ${blob}\n`);
}
