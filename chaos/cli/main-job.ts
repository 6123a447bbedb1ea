/*
 * faultline all, which `npm start` runs: simulates every scenario, runs three drills on real processes, and writes one
 * report. It is in this folder because it needs both the simulator and the drills, which never import each other.
 */

import { Interruption } from "../../chaos/cluster/process/interruption.ts";
import { exitCodeOfDrillError, generateDrill } from "../../chaos/drill/record/drill-plans.ts";
import { assert } from "../../core/index.ts";
import { tableLines } from "../../core/text.ts";
import { runCampaign } from "../../reports/campaign/campaign.ts";
import { defaultOut, flag } from "../../reports/campaign/flags.ts";
import { type ChosenRun, chooseRuns, requireAtMost, type SeedRange, seedsOf } from "../../reports/campaign/seeds.ts";
import type { RunSink, Stage } from "../../reports/campaign/world.ts";
import { madeFaultsText } from "../../reports/explain/account-text.ts";
import type { JudgedCampaign } from "../../reports/explain/campaign/campaign.ts";
import { details, row, rows } from "../../reports/explain/screen.ts";
import { newCommand, runVerb } from "../../reports/host/command.ts";
import { addHelp, type HelpText } from "../../reports/host/help.ts";
import { amountText, countText, durationText } from "../../reports/host/html.ts";
import { requireWritableDirectory } from "../../reports/host/output.ts";
import { simulatedScenarios } from "../../scenarios/catalog/index.ts";
import { tourScenarios } from "../../scenarios/catalog/topics/tour.ts";
import { failsAsExpected } from "../../scenarios/check/expected-violation.ts";
import { shrinkLimitsOf } from "../../sim/cli/choose-campaign.ts";
import { SimulatedWorld } from "../../sim/cli/simulated-world.ts";
import { shrinkSDefault } from "../../sim/cli/write-run-command.ts";
import { defaultMode } from "../../sim/scopes/scope.ts";
import { scenarioScope } from "../../sim/scopes/scopes.ts";
import { CoverageCounter } from "../../sim/search/coverage-counter.ts";
import { defaultJobs } from "../../sim/search/default-jobs.ts";
import { Pool } from "../../sim/search/pool.ts";
import type { RunTask } from "../../sim/search/worker.ts";
import { probeMachine } from "../drill/target.ts";
import { parseTarget } from "../targets/parse-target.ts";
import { plannedDrills } from "./drill/stages.ts";

interface Flags {
  readonly seeds?: SeedRange;
  readonly seed?: number;
  readonly out: string;
  readonly shrinkS?: number;
  readonly shrink: boolean;
  readonly verbose?: true;
}

const seedsMax = 1_000_000;

/** A cluster with its clients and proxies needs two cores. With fewer, its latencies would show the wait for a core. */
const drillsAtOnce = (): number => Math.max(1, Math.floor(defaultJobs() / 2));

const help: HelpText = { examples: ["faultline all", "faultline all --seeds 1000 --out reports/out/nightly"] };

/** @param argv after the command @returns the exit code of the process */
export function run(argv: readonly string[]): Promise<number> {
  const program = newCommand("faultline all")
    .description(
      "Simulates every scenario, then runs three drills on real processes: a killed leader, a leader that is " +
        "partitioned, and a member that starts from an old copy of its disk. Writes one report.",
    )
    .optionsGroup("Runs:")
    .addOption(flag("--seeds", "they are simulated, spread over the scenarios; the drills use the first"))
    .addOption(flag("--seed", "each scenario and each drill runs with it (default: 1)"))
    .optionsGroup("Output:")
    .addOption(flag("--out").default(defaultOut))
    .addOption(flag("--shrink-s", `the time applies to each failure signature (default: ${shrinkSDefault})`).hideHelp())
    .addOption(flag("--no-shrink"))
    .addOption(flag("--verbose"));
  addHelp(program, argv, help);
  return runVerb(program, argv, mainJob);
}

async function mainJob(flags: Flags): Promise<number> {
  if (flags.seeds !== undefined) requireAtMost(flags.seeds, seedsMax, "use faultline sim");
  const seeds = seedsOf(flags);
  const runs = chooseRuns({ scenarios: simulatedScenarios, seeds, shard: undefined });
  requireWritableDirectory("--out", flags.out);
  const { out } = flags;
  const interruption = new Interruption();
  const { signal } = interruption;
  const counter = new CoverageCounter([]);
  try {
    const target = parseTarget("faultline");
    assert(!("problem" in target), "Faultline's member is a target");
    const options = { target, machine: await probeMachine(target, "proxy"), out, signal };
    const plans = tourScenarios.map((scenario) => generateDrill(scenario, "seed" in seeds ? seeds.seed : seeds.from));
    process.stderr.write(
      `testing Faultline's etcd-compatible store: ${amountText(runs.length, "simulated run")}, then ${amountText(plans.length, "drill")} on real processes\n`,
    );
    return await runCampaign({
      stages: [simulatedSeeds(runs, out, counter, signal), plannedDrills(plans, options, { jobs: drillsAtOnce() })],
      ...{ shrinking: shrinkLimitsOf(flags), out, page: "index.html", json: false, signal },
      verbose: flags.verbose,
      viewsDrills: true,
      coverage: () => counter.coverage,
      view: ({ campaign }) => [...linesOfDrills(campaign), ...details(rows("tried", tableOf(campaign)))],
    });
  } catch (error) {
    return exitCodeOfDrillError(error, signal);
  } finally {
    interruption.close();
  }
}

function simulatedSeeds(runs: readonly ChosenRun[], out: string, counter: CoverageCounter, signal: AbortSignal): Stage {
  const batches = runs.map(({ scenario, seed }): RunTask[] => [
    { scope: scenarioScope, scenario: scenario.name, seed, variations: [] },
  ]);
  const world = new SimulatedWorld({ out, mode: defaultMode, signal });
  const caught = new Set<string>();
  const run = async (sink: RunSink): Promise<void> => {
    const pool = new Pool({ jobs: defaultJobs(), mode: defaultMode, signal });
    try {
      for await (const finished of pool.run(batches)) {
        counter.add(finished);
        // The overview links to the page of one expected violation of each scenario.
        const { result } = finished;
        const isWanted = failsAsExpected(result) && !caught.has(result.scenario);
        if (isWanted) caught.add(result.scenario);
        await sink.add(world.finished(result, isWanted));
      }
    } finally {
      await pool.close();
    }
  };
  return { world, extent: batches.length, run };
}

function linesOfDrills({ runs }: JudgedCampaign): string[] {
  const drills = runs.map(({ summary }) => summary).filter(({ world }) => world === "real");
  const cells = drills.map((run) => [
    run.scenario,
    run.verdict,
    madeFaultsText([run]),
    amountText(run.operations, "operation"),
    run.unavailableMs === undefined ? "" : `at most ${durationText(run.unavailableMs)} without a write`,
  ]);
  return tableLines(cells, [3]).flatMap((line) => row("tried", `drill ${line}`));
}

/** A table with one line for each scenario, simulated and on real processes. */
function tableOf({ runs, unlisted = [] }: JudgedCampaign): string[] {
  const all = [
    ...runs.map(({ summary }) => ({ ...summary, runs: 1 })),
    ...unlisted.map((totals) => ({ ...totals, world: "sim", verdict: "holds" })),
  ];
  const groups = [
    ...Map.groupBy(all, ({ world, scenario }) => `${world === "sim" ? "simulated" : "processes"}  ${scenario}`),
  ];
  const cells = groups.map(([name, group]) => {
    const sum = (value: (row: (typeof all)[number]) => number): number =>
      group.reduce((total, row) => total + value(row), 0);
    return [
      name,
      countText(sum((row) => row.runs)),
      countText(sum((row) => (row.verdict === "holds" ? row.runs : 0))),
      countText(sum(({ operations }) => operations)),
      durationText(sum(({ wallMs }) => wallMs)),
    ];
  });
  return tableLines([["world      scenario", "runs", "hold", "operations", "time"], ...cells], [1, 2, 3, 4]);
}
