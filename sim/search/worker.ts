/*
 * Executes a batch of runs, usually on a worker thread. A task names only the scenario and the seeds, and a run whose
 * checks hold returns without its plan and history, so that little data crosses between threads.
 */

import { repeatLine } from "../../reports/explain/repeat-line.ts";
import { faultlineLine, flagsOfMode } from "../../reports/host/command-line.ts";
import { noLimitMs, runWithin, TimeLimitError } from "../../reports/host/cpu-limit/cpu-limit.ts";
import { beginSecrets, type Secrets } from "../../reports/host/secrets.ts";
import { builtInScenario } from "../../reports/load/built-in.ts";
import type { CompiledScenario } from "../../reports/load/compile.ts";
import { planOfFile, verifiedPlanOfFile } from "../../reports/load/load.ts";
import { faultCountsOf } from "../../scenarios/history/figures.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import { coreTarget, type Plan, traitsOfTarget } from "../../scenarios/plan/plan.ts";
import type { Inquiry, Survey } from "../../scenarios/targets/folder/search/points.ts";
import type { RunResult, Trace } from "../../scenarios/verdict/run-result.ts";
import { doubtsIn } from "../../scenarios/verdict/untested.ts";
import type { Launcher } from "../linux/ptrace/tracee.ts";
import type { ProgramUse } from "../linux/remembered/programs.ts";
import { planOf } from "../scopes/cluster/runner.ts";
import type { OnClock, RunMode, SimulatedRun, TraceOptions } from "../scopes/scope.ts";
import { scopes } from "../scopes/scopes.ts";
import { RememberedRuns, type Remembering } from "../targets/remembered-runs.ts";
import { guestScope, runOnGuests } from "../targets/scope.ts";
import type { GuestChoice } from "../targets/store/store-guests.ts";
import { storeTargetOf } from "../targets/store/store-target.ts";
import type { GuestSubject } from "../targets/subject.ts";
import { subjectOf } from "../targets/subject-of.ts";
import type { GuestTarget } from "../world/target.ts";
import { endlessRunOf } from "./endless-run.ts";
import type { ScenarioRecipe } from "./guided/guided-search.ts";
import { type Recording, record } from "./guided/point-recorder.ts";
import { pointsOf, type ReachedPoints } from "./guided/points.ts";
import { reportingProgress } from "./slow-runs.ts";

/** What a thread needs to generate and run one plan. */
export interface RunTask extends ScenarioRecipe {
  /** The file that defines the scenario; undefined for a built-in one. */
  readonly file?: CompiledScenario | undefined;
  /** The programs of the members. Undefined: Faultline's core. */
  readonly guest?: GuestTarget | undefined;
  /** With `guest`: runs in place of the plan of the seed. */
  readonly plan?: Plan;
  /** With `guest`: the result also has the messages and logs of the members. */
  readonly isExplained?: true;
  /** With `guest`: see {@link RunMode}. */
  readonly untilMs?: number | undefined;
  /** With a folder: what its search wants to know of the run. */
  readonly inquiry?: Inquiry | undefined;
  /** With a folder, unless the run is verified or explained. Absent: it shares no work with other runs. */
  readonly programs?: ProgramUse;
  /** With `guest`: replaces that part of the mode. */
  readonly verify?: boolean;
  /** Return plan and history even when all checks hold. */
  readonly keep?: boolean;
}
/** The tasks that travel to a thread in one message. */
export interface Batch {
  /** All of one scope. */
  readonly tasks: readonly RunTask[];
  readonly mode: RunMode;
  /** Absent: `programs` has no effect. */
  readonly remembering?: Remembering | undefined;
  /** The CPU time of one step. Absent: no limit. */
  readonly stepLimitMs?: number | undefined;
}
export interface TaskOutcome {
  readonly result: RunResult<AnyPlan | undefined>;
  readonly reached: ReachedPoints;
  /** Instead of points, for a run on a Go server. */
  readonly feedback?: {
    /** The assertions Sometimes and Reachable that it has met. */
    readonly points: readonly string[];
    readonly survey?: Survey | undefined;
  };
}
/** A mistake in a scenario file is a value, because an error loses its class between threads. */
export type Refusal = { readonly usageError: string };
export type BatchOutcome = readonly TaskOutcome[] | Refusal;

/** A plan for a simulated server, and the part of its trace that is wanted. */
export type TraceTask = { readonly plan: Plan } & Omit<TraceOptions, "debug" | "onDisks">;

/** Evaluates a store file for a caller whose own globals must not be replaced. */
export function loadStore(task: { readonly target: string; readonly choice: GuestChoice; readonly secrets: Secrets }) {
  beginSecrets(task.secrets);
  return storeTargetOf(task.target, task.choice).catch(usageErrorOf);
}

/** Makes the trace of a plan. */
export const runTrace = ({ plan, ...options }: TraceTask): Promise<Trace | Refusal> =>
  reportingProgress(plan, (onProgress) => guestScope.trace(plan, { ...options, onProgress })).catch(usageErrorOf);

/** @throws an error that names the scenario and the seed */
export const runBatch = (batch: Batch): BatchOutcome | Promise<BatchOutcome> =>
  batch.tasks[0]?.guest === undefined ? runOnCore(batch) : runInTurn(batch, batch.tasks[0].guest).catch(usageErrorOf);

/**
 * Plans all tasks, then simulates all, then checks all, so that the code of each phase stays in the CPU's caches. Larger
 * batches gain nothing more, because the garbage collector must copy their histories.
 */
export function runOnCore({ tasks, mode, stepLimitMs }: Batch): BatchOutcome {
  try {
    const planned = tasks.map((task) => ({ task, plan: forTask(task, () => planOfTask(task, mode)) }));
    const { runs, endless } = simulateWithin(stepLimitMs, planned, mode);
    const outcomes = runs.map(({ task, run, reached }) => {
      return { result: resultToSend(task, mode, forTask(task, run.check)), reached };
    });
    if (endless === undefined) return outcomes;
    const result = { ...endlessRunOf(endless), ...originOf(endless, mode) };
    const rest = scopes[endless.scope].isSmall
      ? []
      : runOnCore({ tasks: tasks.slice(runs.length + 1), mode, stepLimitMs });
    return "usageError" in rest ? rest : [...outcomes, { result, reached: { points: [], moments: [] } }, ...rest];
  } catch (error) {
    return usageErrorOf(error);
  }
}

async function runInTurn(batch: Batch, guest: GuestTarget): Promise<BatchOutcome> {
  const outcomes: TaskOutcome[] = [];
  for (const task of batch.tasks)
    outcomes.push(await runGuestTask(task, subjectOf(guest), batch).catch(failedAt(task)));
  return outcomes;
}

let rememberedRuns: RememberedRuns | undefined;

async function runGuestTask(
  task: RunTask,
  { planOf, searched }: GuestSubject,
  { mode, remembering }: Batch,
): Promise<TaskOutcome> {
  const { file, scenario, seed } = task;
  const generate = (): Plan =>
    file ? planOfFile(file, seed, planOf) : planOf(builtInScenario(scenario, searched), seed);
  const plan = task.plan ?? generate();
  const reached = { points: [], moments: [] };
  if (task.isExplained) {
    const result = await reportingProgress(plan, (onProgress) => guestScope.explain(plan, { ...mode, onProgress }));
    return { result, reached };
  }
  const { untilMs, programs, verify = mode.verify } = task;
  const { result, reached: feedback } = await reportingProgress(plan, (onProgress) => {
    const run = (launch?: Launcher) =>
      runOnGuests(plan, { ...mode, untilMs, verify, isAttempt: true, onProgress, launch }, task.inquiry);
    // Each run of another target has a new seed, so its programs would hardly repeat.
    if (programs === undefined || remembering === undefined || verify || !traitsOfTarget(plan.target).hasPoints)
      return run();
    rememberedRuns ??= new RememberedRuns();
    const tell = (remark: string) => onProgress({ phase: "start", atMs: 0, lines: [], remark });
    return rememberedRuns.make({ ...remembering, use: programs, run, tell });
  });
  return { result: resultToSend(task, mode, result), reached, feedback };
}

type Planned = readonly { readonly task: RunTask; readonly plan: object }[];

/** @returns the runs that have ended, and the task after them if one of its steps never ends */
function simulateWithin(stepLimitMs: number | undefined, planned: Planned, mode: RunMode) {
  const runs: Simulated[] = [];
  let steps = (): number => 0;
  const simulateAll = (): void => {
    for (const { task, plan } of planned) {
      const scope = scopes[task.scope];
      const recording: Recording = { moments: new Map(), now: () => 0 };
      const onClock: OnClock = (now, progress = now) => {
        recording.now = now;
        steps = progress;
      };
      const run = forTask(task, () => record(recording, () => scope.simulate(plan, mode, onClock)));
      runs.push({ task, run, reached: pointsOf(recording) });
      // A failure in a small scope ends the batch, because it also ends that scope.
      if (run.hasFailed && scope.isSmall) break;
    }
  };
  try {
    if (stepLimitMs === undefined) simulateAll();
    else runWithin({ cpuMs: stepLimitMs, realMs: noLimitMs }, simulateAll, () => runs.length * 2 ** 32 + steps());
    return { runs };
  } catch (error) {
    if (!(error instanceof TimeLimitError)) throw error;
    return { runs, endless: planned[runs.length]?.task };
  }
}

interface Simulated {
  readonly task: RunTask;
  readonly run: SimulatedRun<AnyPlan>;
  readonly reached: ReachedPoints;
}

const isForUser = (error: unknown): error is Error => error instanceof Error && error.name === "UsageError";

function usageErrorOf(error: unknown): Refusal {
  if (isForUser(error)) return { usageError: error.message };
  throw error;
}

const failedAt =
  ({ scenario, seed }: RunTask) =>
  (error: unknown): never => {
    if (isForUser(error)) throw error;
    throw new Error(`scenario ${scenario} with seed ${seed} cannot be run or checked`, { cause: error });
  };

function forTask<Result>(task: RunTask, work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    return failedAt(task)(error);
  }
}

function resultToSend(task: RunTask, mode: RunMode, run: RunResult<AnyPlan>): TaskOutcome["result"] {
  const isKept =
    task.keep === true || run.verdict !== "holds" || doubtsIn(run).length > 0 || run.excusedFailures !== undefined;
  const figures = run.history.length === 0 ? {} : { faultCounts: faultCountsOf(run.history) };
  return Object.assign(
    run,
    originOf(task, mode),
    isKept ? {} : { plan: undefined, history: [], ...(run.logLines && { logLines: undefined }), ...figures },
  );
}

function planOfTask(task: RunTask, { verify }: RunMode): object {
  if (task.file !== undefined) return (verify ? verifiedPlanOfFile : planOfFile)(task.file, task.seed, planOf);
  const scope = scopes[task.scope];
  return task.variations.reduce((draft, variation) => scope.vary(draft, variation), scope.generate(task));
}

/** Says how to repeat the run of a task, unless its scenario and seed are enough. */
export function originOf(task: RunTask, mode: RunMode): Pick<RunResult, "repeat" | "varied"> {
  const { scope, scenario, file, seed, variations, guest } = task;
  if (variations.length > 0) return { varied: true };
  const { hasPoints } = traitsOfTarget(guest ?? coreTarget);
  const builtIn = scopes[scope].isSmall ? ["--scope", scope] : hasPoints ? [] : [scenario];
  const source = file === undefined ? builtIn : ["--from", file.path];
  const subject = guest && subjectOf(guest);
  const target = subject === undefined ? [] : ["--target", subject.name, ...(subject.flags ?? [])];
  if (guest?.fileSystem !== undefined) target.push("--file-system", guest.fileSystem);
  const repeat = faultlineLine(
    ["sim", ...source, "--seed", String(seed), ...target, ...flagsOfMode(mode)],
    subject?.selection,
  );
  // All points of a folder have one seed, so only the plan repeats a single run.
  if (hasPoints) return { repeat, varied: true };
  return repeat === repeatLine({ scenario, seed, world: "sim", target: "faultline" }) ? {} : { repeat };
}
