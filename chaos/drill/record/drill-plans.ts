/*
 * Runs plans on real processes. Each gets a run directory and a verdict from the same checks as in the simulator.
 */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../../core/text.ts";
import { Progress } from "../../../reports/cli/command.ts";
import { faultlineLine } from "../../../reports/command-line.ts";
import { exitCodes } from "../../../reports/exit-code.ts";
import type { ExplainedSummary } from "../../../reports/explain/explanation.ts";
import { longestWriteGap } from "../../../reports/explain/history/summary.ts";
import type { KnownCauses } from "../../../reports/files/known-causes.ts";
import { fileNameOf, RunDirectory, summaryOf } from "../../../reports/files/run-directory.ts";
import { pathBesideFailures } from "../../../reports/files/run-path.ts";
import { scenarioNamed } from "../../../scenarios/catalog/index.ts";
import { lackingResult, runCompleteCheck } from "../../../scenarios/check/verdict.ts";
import { findingsOf, runCauseOf } from "../../../scenarios/findings/causes.ts";
import { verdictOfRun } from "../../../scenarios/findings/run-verdict.ts";
import { generatePlan } from "../../../scenarios/generate/generate-plan.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import type { WorldProfile } from "../../../scenarios/plan/profile.ts";
import type { Scenario } from "../../../scenarios/plan/scenario.ts";
import type { RunResult } from "../../../scenarios/run.ts";
import { ClusterError, OptionError } from "../../cluster/cluster-error.ts";
import { seededRandom } from "../../member/random.ts";
import type { Machine } from "../machine/abilities.ts";
import { ToolError } from "../machine/tools.ts";
import { callWithHistory } from "../observe/history-thread.ts";
import type { Target } from "../targets/target.ts";
import { runDrill } from "../world/world.ts";
import type { Explain } from "./page-worker.ts";

export interface DrilledRun {
  readonly run: RunResult;
  readonly summary: ExplainedSummary;
  /** The run directory. */
  readonly directory: string;
}
export interface DrillOptions {
  readonly target: Target;
  /** The kind of network and the supported faults. */
  readonly machine: Pick<Machine, "network" | "capabilities">;
  /** Parent of the run directories. */
  readonly out: string;
  /** Aborted: the current run ends in order, and no other starts. */
  readonly signal: AbortSignal;
  /** With it, a run has its `causes`, and its files say which of them are known. */
  readonly excused?: KnownCauses | undefined;
}

/** Generates the plan of a drill from a scenario and a seed. */
export const generateDrill = (scenario: Scenario, seed: number, world: WorldProfile | "real" = "real"): Plan =>
  generatePlan(scenario, { seed, random: seededRandom(String(seed)), world });

/**
 * Runs the plans at the same time, each on its own cluster, and reports them in order when all have ended. Several plans
 * need the network `proxy`.
 *
 * @throws ClusterError when members cannot be started or reached, after the reports; that of the first such plan
 * @throws OutputError when a run cannot be written
 */
export async function drillSideBySide(
  plans: readonly Plan[],
  options: DrillOptions & { readonly onRun: (done: DrilledRun) => void },
): Promise<void> {
  const progress = new Progress();
  const beganMs = performance.now();
  const [first] = plans;
  const what = plans.length === 1 ? `${first?.scenario} seed ${first?.seed}` : `${plans.length} drills`;
  const timer = setInterval(
    () => progress.show(`${what}: ${Math.round((performance.now() - beganMs) / 1_000)} s`),
    100,
  );
  const outcomes = await Promise.allSettled(plans.map((plan) => drillOne(plan, options)));
  clearInterval(timer);
  progress.clear();
  for (const outcome of outcomes) {
    if (outcome.status === "fulfilled") options.onRun(outcome.value);
  }
  for (const outcome of outcomes) {
    if (outcome.status === "rejected") throw outcome.reason;
    if (outcome.value.failure !== undefined) throw outcome.value.failure;
  }
}

/** Prints an error that ends a drill. @returns the exit code @throws the error if it is wrong usage or a bug of Faultline */
export function exitCodeOfDrillError(error: unknown, signal: AbortSignal): number {
  const isKnown = error instanceof ClusterError || error instanceof OutputError || error instanceof ToolError;
  if (!isKnown || error instanceof OptionError) throw error;
  process.stderr.write(`faultline: ${error.message}\n`);
  return signal.aborted ? exitCodes.interrupted : exitCodes.broken;
}

/** The run directory cannot be written. The current run has ended in order. */
export class OutputError extends Error {
  override readonly name = "OutputProblem";

  constructor(out: string, cause: unknown) {
    const reason = messageOf(cause);
    super(`the run cannot be written below ${out}: ${reason}; free some space, or choose another directory with --out`);
  }
}

/** @throws OutputError when `body` fails to write */
export function writing<Result>(out: string, body: () => Result): Result {
  try {
    return body();
  } catch (error) {
    throw asOutputError(out, error);
  }
}

function asOutputError(out: string, error: unknown): unknown {
  const cause = error instanceof Error ? (error.cause ?? error) : error;
  return cause instanceof Error && "code" in cause ? new OutputError(out, cause) : error;
}

/**
 * Runs one plan in a run directory of its own.
 *
 * @param hooks.keeps false: the directory of that run is deleted
 * @param hooks.onFinalReads called when the load and the faults are over
 * @returns `failure` if the members could not be started or reached
 * @throws OutputError
 */
export async function drillOne(
  plan: Plan,
  options: DrillOptions,
  hooks: { readonly keeps?: (run: RunResult) => boolean; readonly onFinalReads?: () => void } = {},
): Promise<DrilledRun & { readonly failure: ClusterError | undefined }> {
  const { target, machine, out, signal } = options;
  const name = fileNameOf(`${plan.scenario}-${plan.seed}-${target.shortName ?? target.name}${networkSuffix(machine)}`);
  const { directory, history } = writing(out, () => {
    const made = RunDirectory.create(pathBesideFailures(join(out, name), target.name), plan);
    return { directory: made, history: made.openHistory() };
  });
  const failing = new AbortController();
  let failure: unknown;
  const record = (body: () => void): void => {
    if (failure !== undefined) return;
    try {
      writing(out, body);
    } catch (error) {
      failure = error;
      failing.abort();
    }
  };
  const flush = setInterval(() => record(() => history.flush()), 100);
  try {
    const { failure: clusterFailure, ...checked } = await runOrFail(plan, {
      plan,
      target,
      ...machine,
      random: seededRandom(`${plan.seed}/world`),
      sink: (event) => {
        record(() => history.append(event));
        if (event.type === "phase" && event.phase === "final") hooks.onFinalReads?.();
      },
      logFileOf: (member) => directory.memberLog(member),
      directory: directory.path,
      signal: AbortSignal.any([signal, failing.signal]),
    });
    if (failure !== undefined) throw failure;
    const done = { directory: directory.path, failure: clusterFailure };
    if (hooks.keeps?.(checked) === false) {
      writing(out, () => rmSync(directory.path, { recursive: true }));
      return { ...done, run: checked, summary: await explained(checked, undefined) };
    }
    const gap = longestWriteGap(checked.history);
    const repeatPlan = repeatCommandOf(join(directory.path, "plan.json"), options);
    const run = withCauses(options.excused, {
      ...checked,
      repeat: repeatOf(plan, options) ?? repeatPlan,
      repeatPlan,
      ...(gap === undefined ? {} : { unavailableMs: Math.round(gap.toMs - gap.fromMs) }),
    });
    writing(out, () => history.close());
    const summary = await explained(run, directory.path).catch((error: unknown) =>
      Promise.reject(asOutputError(out, error)),
    );
    return { ...done, run, summary };
  } finally {
    clearInterval(flush);
    record(() => history.close());
  }
}

function withCauses(excused: KnownCauses | undefined, run: RunResult): RunResult {
  const causes = excused && findingsOf(run).map((finding) => runCauseOf(run, finding, excused.nameOf(finding)));
  return causes === undefined || causes.length === 0 ? run : { ...run, causes };
}

/** Returns the run's summary, and writes its results into the directory if there is one. */
async function explained(run: RunResult, directory: string | undefined): Promise<ExplainedSummary> {
  // Most runs of a search hold, and have nothing to explain.
  if (directory === undefined && run.verdict === "holds") return summaryOf(run);
  const { history, ...rest } = run;
  // The thread returns copies of the checks, but a finding refers to its violation by identity.
  return { ...(await callWithHistory<Explain>("page-worker", [history, rest, directory])), checks: run.checks };
}

/** Runs the plan. If the cluster does not start, the result has no history and says why. */
async function runOrFail(
  plan: Plan,
  options: Parameters<typeof runDrill>[0],
): Promise<RunResult & { readonly failure?: ClusterError }> {
  const beganMs = performance.now();
  try {
    return await runDrill(options);
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return {
      scenario: plan.scenario,
      seed: plan.seed,
      world: "real",
      target: options.target.name,
      tested: await options.target.tested(plan.members, []),
      ...(options.network === "netns" ? { network: options.network } : {}),
      plan,
      history: [],
      ...verdictOfRun({ checks: [lackingResult(runCompleteCheck, error.message)], history: [] }),
      wallMs: Math.round(performance.now() - beganMs),
      operations: 0,
      failure: error,
    };
  }
}

/** The command that repeats the run by its seed. Undefined for a plan from a file, and for the shorter ones of `all`. */
function repeatOf(plan: Plan, options: DrillOptions): string | undefined {
  const scenario = scenarioNamed(plan.scenario);
  const generated = scenario?.worlds.includes("real") ? serialisePlan(generateDrill(scenario, plan.seed)) : undefined;
  if (generated !== serialisePlan(plan)) return undefined;
  return drillLine([plan.scenario], options, ["--seed", String(plan.seed)]);
}

/** The command that runs this plan file on the same target and network. */
export const repeatCommandOf = (file: string, options: DrillOptions): string => drillLine(["--plan", file], options);

/** @param rest the seed, and flags that the plan does not hold */
export function drillLine(
  source: readonly string[],
  { target, machine }: DrillOptions,
  rest: readonly string[] = [],
): string {
  const network = machine.network === "netns" ? ["--network", "netns"] : [];
  const { target: name = target.name, options = [], environment } = target.selection ?? {};
  return faultlineLine(["drill", ...source, "--target", name, ...rest, ...network, ...options], environment);
}

const networkSuffix = ({ network }: DrillOptions["machine"]): string => (network === "netns" ? "-netns" : "");
