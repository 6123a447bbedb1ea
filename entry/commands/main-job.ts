/*
 * faultline all, which `npm start` runs: simulates every scenario, runs three drills on real processes, and writes one
 * report. It is in this folder because it needs both the simulator and the drills, which never import each other.
 */

import { Interruption } from "../../chaos/cluster/process/interruption.ts";
import { drillSideBySide, exitCodeOfDrillError, generateDrill } from "../../chaos/drill/record/drill-plans.ts";
import { parseTarget } from "../../chaos/drill/targets/parse-target.ts";
import { probeMachine } from "../../chaos/drill/targets/target.ts";
import { tableLines } from "../../core/text.ts";
import { newCommand, Progress, runVerb } from "../../reports/cli/command.ts";
import { defaultOut, flag } from "../../reports/cli/flags.ts";
import { chooseRuns, countOf, rangeFrom, rangeText, requireAtMost, type SeedRange } from "../../reports/cli/seeds.ts";
import { type JudgedCampaign, judgeCampaign } from "../../reports/explain/campaign/campaign.ts";
import type { ListedRun } from "../../reports/explain/campaign/causes.ts";
import { ToldCauses } from "../../reports/explain/campaign/causes.ts";
import { exitCodeOfJudgement, linesOfJudgement } from "../../reports/explain/verdict.ts";
import { writeCampaign } from "../../reports/files/campaign.ts";
import { tellCi } from "../../reports/files/ci.ts";
import { requireWritableDirectory } from "../../reports/files/output.ts";
import { explainedSummaryOf, summaryOf } from "../../reports/files/run-directory.ts";
import { countText, durationText } from "../../reports/html.ts";
import { simulatedScenarios } from "../../scenarios/catalog/index.ts";
import { tourScenarios } from "../../scenarios/catalog/search/tour.ts";
import { CoverageCounter } from "../../sim/campaign/coverage-counter.ts";
import { defaultJobs } from "../../sim/campaign/default-jobs.ts";
import { Pool } from "../../sim/campaign/pool.ts";
import type { RunTask } from "../../sim/campaign/worker.ts";
import { shrinkLimitsOf } from "../../sim/commands/choose-campaign.ts";
import { FailedRuns, type ShrinkLimits } from "../../sim/commands/failed-runs.ts";
import { shrinkSDefault } from "../../sim/commands/write-run-command.ts";
import { defaultMode } from "../../sim/scope.ts";
import { scenarioScope } from "../../sim/scopes.ts";

interface Flags {
  readonly seeds: SeedRange;
  readonly seed?: number;
  readonly out: string;
  readonly shrinkS?: number;
  readonly shrink: boolean;
}

const seedsDefault: SeedRange = { from: 1, to: 154 };
const seedsMax = 1_000_000;

/** @param argv after the command @returns the exit code of the process */
export function run(argv: readonly string[]): Promise<number> {
  const program = newCommand("faultline all")
    .description(
      "Simulates every scenario, then runs three drills on real processes: a killed leader, a leader that is " +
        "cut off, and a member that starts from an old copy of its disk. Writes one report.",
    )
    .addOption(
      flag("--seeds", "they are simulated, spread over the scenarios").default(seedsDefault, rangeText(seedsDefault)),
    )
    .addOption(flag("--seed", "the drills use it (default: the first of --seeds)"))
    .addOption(flag("--shrink-s", `for each cause (default: ${shrinkSDefault})`))
    .addOption(flag("--no-shrink"))
    .addOption(flag("--out").default(defaultOut));
  return runVerb(program, argv, mainJob);
}

async function mainJob(given: Flags): Promise<number> {
  requireAtMost(given.seeds, seedsMax, "use faultline sim");
  const seeds = rangeFrom(given.seed, given.seeds);
  const flags = { ...given, seeds, seed: seeds.from };
  requireWritableDirectory("--out", flags.out);
  const limits = shrinkLimitsOf(flags);
  const interruption = new Interruption();
  const { signal } = interruption;
  const rows: ListedRun[] = [];
  const planned = countOf(seeds) + tourScenarios.length;
  const counter = new CoverageCounter([]);
  let errorCode: number | undefined;
  let campaign: JudgedCampaign;
  try {
    await simulate({ ...flags, limits, counter }, signal, rows);
    if (!signal.aborted) await drill(flags, signal, rows);
  } catch (error) {
    errorCode = exitCodeOfDrillError(error, signal);
  } finally {
    interruption.close();
    campaign = judgeCampaign({ runs: rows, planned, coverage: counter.coverage, wasInterrupted: signal.aborted });
    process.stdout.write(`${tableOf(rows)}\n\nreport   ${writeCampaign(flags.out, campaign, "index.html")}\n`);
  }
  const { judgement } = campaign;
  for (const line of linesOfJudgement(judgement)) process.stderr.write(`${line}\n`);
  tellCi(flags.out, campaign);
  const code = exitCodeOfJudgement(judgement);
  return judgement.verdict === "violated" ? code : (errorCode ?? code);
}

async function simulate(
  flags: Flags & { readonly limits: ShrinkLimits; readonly counter: CoverageCounter },
  signal: AbortSignal,
  rows: ListedRun[],
): Promise<void> {
  const total = simulatedScenarios.length;
  const tasks = chooseRuns({ scenarios: simulatedScenarios, seeds: flags.seeds, shard: undefined }).map(
    ({ scenario, seed }): RunTask => ({ scope: scenarioScope, scenario: scenario.name, seed, variations: [] }),
  );
  const different = Math.min(tasks.length, total);
  process.stderr.write(
    `simulating ${countText(tasks.length)} runs of ${different === total ? "all" : `${different} of`} ${total} scenarios\n`,
  );
  const progress = new Progress();
  const jobs = defaultJobs();
  const pool = new Pool({ jobs, mode: defaultMode, signal, plannedRuns: tasks.length });
  const failed = new FailedRuns({ out: flags.out, mode: defaultMode, progress });
  try {
    for await (const finished of pool.run(tasks.map((task) => [task]))) {
      flags.counter.add(finished);
      const { result } = finished;
      const { plan } = result;
      if (plan === undefined) rows.push({ summary: summaryOf(result), directory: undefined });
      else failed.add({ ...result, plan }, false);
      progress.show(`${rows.length + failed.runs.length}/${tasks.length} runs simulated, ${failed.runs.length} failed`);
    }
    await failed.explain(flags.limits, signal);
  } finally {
    rows.push(...failed.runs);
    progress.clear();
    await pool.close();
  }
}

async function drill(flags: Flags & { readonly seed: number }, signal: AbortSignal, rows: ListedRun[]): Promise<void> {
  const target = parseTarget("faultline");
  if ("problem" in target) throw new Error(target.problem);
  const chosen = tourScenarios.map((scenario) => generateDrill(scenario, flags.seed));
  process.stderr.write(`drilling real processes: ${tourScenarios.map(({ name }) => name).join(", ")}\n`);
  const told = new ToldCauses();
  await drillSideBySide(chosen, {
    target,
    machine: await probeMachine(target, "proxy"),
    out: flags.out,
    signal,
    onRun: ({ run: result, directory }) => {
      rows.push({ summary: explainedSummaryOf(result), directory });
      if (result.verdict !== "holds") process.stderr.write(`${told.linesOf(result, directory).join("\n")}\n`);
    },
  });
}

/** A table with one line for each scenario, simulated and on real processes. */
function tableOf(rows: readonly ListedRun[]): string {
  const groups = new Map<string, ListedRun[]>();
  for (const row of rows) {
    const name = `${row.summary.world === "sim" ? "simulated" : "processes"}  ${row.summary.scenario}`;
    groups.set(name, [...(groups.get(name) ?? []), row]);
  }
  const cells = [...groups].map(([name, members]) => {
    const summaries = members.map(({ summary }) => summary);
    const sum = (value: (summary: (typeof summaries)[number]) => number): number =>
      summaries.reduce((total, summary) => total + value(summary), 0);
    return [
      name,
      String(summaries.length),
      String(summaries.filter(({ verdict }) => verdict === "holds").length),
      countText(sum(({ operations }) => operations)),
      durationText(sum(({ wallMs }) => wallMs)),
    ];
  });
  return tableLines([["world      scenario", "runs", "hold", "operations", "time"], ...cells], [1, 2, 3, 4]).join("\n");
}
