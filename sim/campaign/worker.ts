/*
 * Executes a batch of runs, usually on a worker thread. A task names only the scenario and the seeds, and a run whose
 * checks hold returns without its plan and history, so that little data crosses between threads.
 */
import { UsageError } from "../../reports/exit-code.ts";
import { shellWord } from "../../reports/explain/verdict.ts";
import type { CompiledScenario } from "../../reports/files/scenario-file/compile.ts";
import { planOfFile, verifiedPlanOfFile } from "../../reports/files/scenario-file/load.ts";
import { scenarioNamed } from "../../scenarios/catalog/index.ts";
import { varyPlan } from "../../scenarios/generate/vary-plan.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { SmallScopeName } from "../../scenarios/plan/step-plan.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { checkHistory, type EndedRun, planOf } from "../cluster/runner.ts";
import type { World } from "../cluster/world.ts";
import { SimRandom } from "../random.ts";
import { runSeed } from "../steps/run-steps.ts";
import { type RunMode, simulateCluster } from "./shrink-failure.ts";
import { smallScopes } from "../scopes.ts";
import type { ScenarioRecipe } from "./search/guided-search.ts";
import { type Recording, record } from "./search/point-recorder.ts";
import { pointsOf, type ReachedPoints } from "./search/points.ts";
import { stepResultOf } from "../steps/step-scope.ts";

export interface RunTask extends ScenarioRecipe {
  /** The file that defines the scenario; undefined for a built-in one. */
  readonly file?: CompiledScenario | undefined;
  /** Return plan and history even when all checks hold. */
  readonly keep?: boolean;
}
export interface Batch {
  /** All of one scope. */
  readonly tasks: readonly RunTask[];
  readonly mode: RunMode;
}
export interface TaskOutcome {
  readonly result: RunResult<AnyPlan | undefined>;
  readonly reached: ReachedPoints;
}
/** A mistake in a scenario file is a value, because an error loses its class between threads. */
export type BatchOutcome = readonly TaskOutcome[] | { readonly usageError: string };

/**
 * Runs the tasks. A failure in a small scope ends the batch, because it also ends that scope.
 *
 * @throws an error that names the scenario and the seed
 */
export function runBatch({ tasks, mode }: Batch): BatchOutcome {
  const scope = tasks[0]?.scope ?? "cluster";
  try {
    return scope === "cluster" ? runClusters(tasks, mode) : runSmallScope(scope, tasks, mode);
  } catch (error) {
    if (error instanceof UsageError) return { usageError: error.message };
    throw error;
  }
}

/**
 * Plans all tasks, then simulates all, then checks all, so that the code of each phase stays in the CPU's caches. Larger
 * batches gain nothing more, because the garbage collector must copy their histories.
 */
function runClusters(tasks: readonly RunTask[], mode: RunMode): readonly TaskOutcome[] {
  return tasks
    .map((task) => ({ task, plan: forTask(task, () => planOfTask(task, mode)) }))
    .map(({ task, plan }) => ({ task, ...forTask(task, () => simulateRecorded(plan, mode)) }))
    .map(({ task, ended, reached }) => {
      const run = forTask(task, () => checkHistory(ended));
      return { result: resultToSend(task, mode, run), reached };
    });
}

function simulateRecorded(plan: Plan, mode: RunMode): { readonly ended: EndedRun; readonly reached: ReachedPoints } {
  const recording: Recording = { moments: new Map(), now: () => 0 };
  const onWorld = (world: World): void => {
    recording.now = () => {
      const nextMs = Math.floor(world.timeUs / 1_000) + 1;
      return nextMs < plan.phases.safetyMs ? nextMs : 0;
    };
  };
  const ended = record(recording, () => simulateCluster(plan, mode, onWorld));
  return { ended, reached: pointsOf(recording) };
}

function runSmallScope(scope: SmallScopeName, tasks: readonly RunTask[], mode: RunMode): readonly TaskOutcome[] {
  const outcomes: TaskOutcome[] = [];
  for (const task of tasks) {
    let step = 0;
    const recording: Recording = { moments: new Map(), now: () => step };
    const onStep = (number = 0): void => {
      step = number;
    };
    const simulate = () => runSeed(smallScopes[scope], task.seed, { variations: task.variations, onStep });
    const run = forTask(task, () => record(recording, () => stepResultOf(simulate, mode.verify)));
    outcomes.push({ result: resultToSend(task, mode, run), reached: pointsOf(recording) });
    if (run.verdict !== "holds") break;
  }
  return outcomes;
}

function forTask<Result>({ scenario, seed }: RunTask, work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    if (error instanceof UsageError) throw error;
    throw new Error(`scenario ${scenario} with seed ${seed} cannot be run or checked`, { cause: error });
  }
}

function resultToSend(task: RunTask, mode: RunMode, run: RunResult<AnyPlan>): TaskOutcome["result"] {
  const isKept = task.keep === true || run.verdict !== "holds";
  return Object.assign(run, originOf(task, mode), isKept ? {} : { plan: undefined, history: [] });
}

function planOfTask({ scenario: name, file, seed, variations }: RunTask, { verify }: RunMode): Plan {
  if (file !== undefined) return (verify ? verifiedPlanOfFile : planOfFile)(file, seed, planOf);
  const scenario = scenarioNamed(name);
  if (scenario === undefined) throw new Error(`no scenario is named ${name}`);
  return variations.reduce(
    (plan, variation) => varyPlan(scenario, plan, { atMs: variation.at, random: new SimRandom(variation.seed) }),
    planOf(scenario, seed),
  );
}

function originOf(task: RunTask, { verify, invariants }: RunMode): Pick<RunResult, "repeat" | "varied"> {
  const { scope, scenario, file, seed, variations } = task;
  if (variations.length > 0) return { varied: true };
  const flags = `${verify ? " --verify" : ""}${invariants ? "" : " --without-invariants"}`;
  const builtIn = scope === "cluster" ? scenario : `--scope ${scope}`;
  const source = file === undefined ? builtIn : `--from ${shellWord(file.path)}`;
  return source === scenario && flags === "" ? {} : { repeat: `faultline sim ${source} --seed ${seed}${flags}` };
}
