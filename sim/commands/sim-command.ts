/*
 * `faultline sim` runs scenarios with many seeds in the simulator. It prints the runs that fail, and a summary.
 */
import { createHash } from "node:crypto";
import { availableParallelism } from "node:os";
import { join, resolve } from "node:path";
import { Option } from "commander";
import { repeated, runVerb, wholeNumber } from "../../reports/command.ts";
import { UsageError } from "../../reports/exit-code.ts";
import { builtInScenario } from "../../reports/scenario-file/built-in.ts";
import { loadScenarioFiles, type ScenarioFile, verifiedPlanOfFile } from "../../reports/scenario-file/load.ts";
import { scenarios as allScenarios } from "../../scenarios/index.ts";
import type { Scenario } from "../../scenarios/scenario.ts";
import {
  type ChosenRun,
  chooseRuns,
  parseSeeds,
  parseShard,
  type SeedRange,
  type Shard,
  shardOfRunner,
} from "../campaign/selection.ts";
import type { RunTask } from "../campaign/worker.ts";
import { planOf } from "../runner.ts";
import { exhaust, smallScenarioHelp, statesMaxDefault } from "./exhaustive-command.ts";
import { searchRaft } from "./raft-scope-command.ts";
import { runCampaign } from "./run-campaign.ts";
import { defaultOut } from "./write-run-command.ts";

const shrinkSDefault = 60;

const raftSeedsDefault = "10000";

interface Flags {
  readonly scope?: "raft" | "cluster";
  readonly from?: readonly string[];
  readonly known?: string;
  readonly shrinkS?: number;
  readonly seed?: number;
  readonly seeds?: string;
  readonly jobs?: number;
  readonly shard?: string;
  readonly blob?: string;
  readonly verify?: true;
  readonly withoutInvariants?: true;
  readonly out?: string;
  readonly json?: true;
  readonly exhaustive?: true;
  readonly depth?: number;
  readonly statesMax?: number;
  readonly budgetS?: number;
}

export function run(argv: readonly string[]): Promise<number> {
  return runVerb("faultline sim", argv, (program, setExit) => {
    program
      .description(
        "Runs scenarios in the deterministic simulator. Exits with 1 when a check is violated.\n" +
          "With a range of seeds and several scenarios, each seed runs one scenario: seed s runs scenario s mod count.",
      )
      .argument("[scenario...]", "scenarios to run, as listed by `faultline list scenarios` (default: all)")
      .addOption(
        new Option(
          "--scope <scope>",
          `simulate whole clusters (default), or Raft alone with ${raftSeedsDefault} seeds by default`,
        ).choices(["cluster", "raft"]),
      )
      .option("--from <file>", "run the scenario that this .ts or .js file exports; may be repeated", repeated)
      .option(
        "--seed <n>",
        "run every chosen scenario with this seed (default: 1)",
        wholeNumber({ min: 0, max: 2 ** 40 }),
      )
      .option("--seeds <range>", "run a range of seeds: 2000 means 1..2000; 100..199")
      .option("--jobs <n>", "number of threads (default: one for each core)", wholeNumber({ min: 1, max: 1_024 }))
      .option("--shard <i/n>", "run only the seeds of shard i of n (default: from the variables of the CI runner)")
      .option("--blob <file>", "write the shard's results here, for faultline merge (default: <dir>/shard-i-of-n.json)")
      .option(
        "--known <dir>",
        "directory of known failures: run them first, and add new ones with their smallest plans",
      )
      .option(
        "--shrink-s <n>",
        `with --known: time limit for shrinking, in seconds (default: ${shrinkSDefault})`,
        wholeNumber({ min: 0, max: 86_400 }),
      )
      .option(
        "--verify",
        "run each plan twice side by side and fail when the runs differ; encode and decode every message",
      )
      .option(
        "--without-invariants",
        "check only what clients observe and whether members crash, not the members' internal state",
      )
      .option("--out <dir>", `write failed runs here, and a single run in any case (default: ${defaultOut})`)
      .option("--json", "print one JSON object for each run")
      .option("--exhaustive", "explore all interleavings of small scenarios (listed below) instead of random seeds")
      .option(
        "--depth <n>",
        "with --exhaustive: maximum number of steps of a path",
        wholeNumber({ min: 1, max: 1_000_000 }),
      )
      .option(
        "--states-max <n>",
        `with --exhaustive: maximum number of states, about 60 bytes each (default: ${statesMaxDefault})`,
        wholeNumber({ min: 1, max: 1_000_000_000 }),
      )
      .option(
        "--budget-s <n>",
        "with --exhaustive: time limit for each scenario, in seconds",
        wholeNumber({ min: 1, max: 1_000_000 }),
      )
      .addHelpText(
        "after",
        () =>
          `\nSmall scenarios, for --exhaustive:\n${smallScenarioHelp()}` +
          "A search that reaches a limit from the command line passes; one that reaches the default limit of states fails.\n" +
          "\nExamples:\n  faultline sim --seeds 2000\n  faultline sim leader-killed --seed 17 --verify\n" +
          "  faultline sim --from ./my-scenario.ts --seeds 200\n  faultline sim --exhaustive new-leader-reads\n",
      )
      .action(async (names: readonly string[], flags: Flags) => {
        const search = flags.exhaustive ? exhaustive : flags.scope === "raft" ? raftAlone : campaign;
        setExit(await search(names, flags));
      });
  });
}

const exhaustiveFlags = ["depth", "statesMax", "budgetS"] as const;
const clusterFlags = ["from", "known", "shrinkS", "jobs", "shard", "blob", "verify", "withoutInvariants"] as const;

/** @throws UsageError if one of these flags is given */
function refuse(flags: Flags, names: readonly (keyof Flags)[], text: (flag: string) => string): void {
  const given = names.find((name) => flags[name] !== undefined);
  if (given !== undefined) throw new UsageError(text(`--${given.replace(/[A-Z]/g, "-$&").toLowerCase()}`));
}

function raftAlone(names: readonly string[], flags: Flags): Promise<number> {
  if (names.length > 0) throw new UsageError(`--scope raft has no scenarios: leave ${names.join(" ")} out`);
  refuse(
    flags,
    [...clusterFlags, ...exhaustiveFlags],
    (flag) => `${flag} cannot be combined with --scope raft: leave one of them out`,
  );
  const seeds = seedsOf(flags.seed === undefined ? { seeds: raftSeedsDefault, ...flags } : flags);
  return searchRaft("seed" in seeds ? { from: seeds.seed, to: seeds.seed } : seeds, flags);
}

function exhaustive(names: readonly string[], flags: Flags): Promise<number> {
  refuse(
    flags,
    ["scope", "seed", "seeds", ...clusterFlags],
    (flag) => `${flag} applies to random seeds and cannot be combined with --exhaustive: leave one of them out`,
  );
  const { depth, statesMax, budgetS, json } = flags;
  return exhaust(names, {
    out: flags.out ?? defaultOut,
    ...(depth === undefined ? {} : { depth }),
    ...(statesMax === undefined ? {} : { statesMax }),
    ...(budgetS === undefined ? {} : { budgetS }),
    ...(json === undefined ? {} : { json }),
  });
}

async function campaign(names: readonly string[], flags: Flags): Promise<number> {
  refuse(flags, exhaustiveFlags, (flag) => `${flag} needs --exhaustive: add it, or leave ${flag} out`);
  if (flags.shrinkS !== undefined && flags.known === undefined) {
    throw new UsageError("--shrink-s needs --known: add it, or leave --shrink-s out");
  }
  if (flags.known !== undefined && resolve(flags.known) === resolve(flags.out ?? defaultOut)) {
    throw new UsageError(`--known ${flags.known} is also the directory of --out: give another one`);
  }
  const files = await loadScenarioFiles(flags.from ?? [], names);
  const named = [...names.map(builtInScenario), ...files.map(({ scenario }) => scenario)];
  named.forEach(requireSimulated);
  const scenarios = named.length > 0 ? named : allScenarios.filter(({ worlds }) => worlds.includes("sim"));
  const shard = shardOf(flags);
  const runs = chooseRuns({ scenarios, seeds: seedsOf(flags), shard });
  if (runs.length === 0 && flags.shard === undefined) {
    throw new UsageError(
      `no seed of --seeds ${flags.seeds} belongs to the shard of this machine: give more seeds, or add --shard 1/1 to run all of them here`,
    );
  }
  const left = scenariosWithoutRun(named, runs);
  if (left.length > 0 && shard === undefined) {
    process.stderr.write(`without a run, because each seed runs one scenario: ${left.join(", ")}\n`);
  }
  // Reports most mistakes in a file before any thread starts.
  for (const { scenario, compiled } of files) {
    const first = runs.find((run) => run.scenario === scenario);
    if (first !== undefined) verifiedPlanOfFile(compiled, first.seed, planOf);
  }
  const mode = { verify: flags.verify === true, invariants: flags.withoutInvariants !== true };
  const keep = runs.length === 1 && flags.out !== undefined;
  const tasks = runs.map(({ scenario, seed }): RunTask => {
    const file = files.find((one) => one.scenario === scenario)?.compiled;
    return { scenario: scenario.name, file, seed, keep, ...mode };
  });
  return runCampaign({
    tasks,
    mode,
    jobs: Math.min(flags.jobs ?? availableParallelism(), Math.max(1, tasks.length)),
    shard: shard && { ...shard, config: configOf(scenarios, files, flags), blob: blobPathOf(flags, shard) },
    known: flags.known,
    shrinkMs: (flags.shrinkS ?? shrinkSDefault) * 1_000,
    out: flags.out,
    json: flags.json === true,
  });
}

/** Describes the campaign. It includes a hash of each scenario file, so that shards of two versions cannot be merged. */
function configOf(scenarios: readonly Scenario[], files: readonly ScenarioFile[], flags: Flags): string {
  return [
    ...scenarios.map(({ name }) => name),
    ...files.map(({ compiled }) => `--from ${createHash("sha256").update(compiled.code).digest("hex").slice(0, 16)}`),
    `--seeds ${flags.seeds ?? flags.seed ?? 1}`,
    ...(flags.verify ? ["--verify"] : []),
    ...(flags.withoutInvariants ? ["--without-invariants"] : []),
  ].join(" ");
}

const blobPathOf = ({ blob, out }: Flags, { index, count }: Shard): string =>
  blob ?? join(out ?? defaultOut, `shard-${index}-of-${count}.json`);

/** The scenarios on the command line that no seed runs. */
function scenariosWithoutRun(named: readonly Scenario[], runs: readonly ChosenRun[]): readonly string[] {
  const withRun = new Set(runs.map(({ scenario }) => scenario.name));
  return named.map(({ name }) => name).filter((name) => !withRun.has(name));
}

function requireSimulated({ name, worlds, worldsWhy }: Scenario): void {
  if (worlds.includes("sim")) return;
  throw new UsageError(`scenario ${name} does not run in the simulator: ${worldsWhy ?? "use faultline drill"}`);
}

function seedsOf(flags: Flags): SeedRange | { readonly seed: number } {
  if (flags.seeds === undefined) return { seed: flags.seed ?? 1 };
  if (flags.seed !== undefined) throw new UsageError("give --seed or --seeds, not both");
  const range = parseSeeds(flags.seeds);
  if (range === undefined)
    throw new UsageError(`--seeds ${flags.seeds}: give a count like 2000 or a range like 100..199`);
  return range;
}

function shardOf(flags: Flags): Shard | undefined {
  if (flags.shard === undefined) {
    const shard = flags.seeds === undefined ? undefined : shardOfRunner(process.env);
    if (shard !== undefined) {
      const { index, count, runner } = shard;
      process.stderr.write(
        `shard ${index}/${count}, from the variables of ${runner}; --shard 1/1 runs all seeds here\n`,
      );
    }
    return shard;
  }
  const shard = parseShard(flags.shard);
  if (shard === undefined) throw new UsageError(`--shard ${flags.shard}: give a shard like 2/8, counted from 1`);
  return shard;
}
