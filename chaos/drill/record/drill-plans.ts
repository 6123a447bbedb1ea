/*
 * Runs plans on real processes. Each gets a run directory and a verdict from the same checks as in the simulator.
 */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../../core/text.ts";
import type { FinishedRun } from "../../../reports/campaign/world.ts";
import type { ExplainedSummary } from "../../../reports/explain/explanation.ts";
import { fileNameOf, RunDirectory, summaryOf } from "../../../reports/files/run-directory.ts";
import { pathBesideFailures } from "../../../reports/files/run-path.ts";
import { faultlineLine } from "../../../reports/host/command-line.ts";
import { exitCodes } from "../../../reports/host/exit-code.ts";
import { masked } from "../../../reports/host/secrets.ts";
import { timeLimitOf } from "../../../reports/host/time-limit.ts";
import { scenarioNamed } from "../../../scenarios/catalog/index.ts";
import { combined } from "../../../scenarios/catalog/topics/combined.ts";
import { passes } from "../../../scenarios/check/expected-violation.ts";
import { lackingResult, resultOf, runCompleteCheck, unknownResult } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { unreported } from "../../../scenarios/history/operations.ts";
import { abilityNames } from "../../../scenarios/plan/faults/abilities.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import type { WorldProfile } from "../../../scenarios/plan/profile.ts";
import { profiles } from "../../../scenarios/plan/profile.ts";
import type { Scenario } from "../../../scenarios/plan/scenario.ts";
import { violationOfCrash } from "../../../scenarios/run/checks/crashes.ts";
import { statusText } from "../../../scenarios/run/exit.ts";
import { stayUpCheck } from "../../../scenarios/run/process-ends.ts";
import { isTimeUp } from "../../../scenarios/run/time-up.ts";
import { generatePlan } from "../../../scenarios/search/generate/generate-plan.ts";
import { possibilitiesOf } from "../../../scenarios/search/generate/recipe.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { withPossibilities } from "../../../scenarios/verdict/run-tally.ts";
import { verdictOfRun } from "../../../scenarios/verdict/run-verdict.ts";
import { ClusterError, OptionError } from "../../cluster/cluster-error.ts";
import { seededRandom } from "../../member/random.ts";
import type { Machine } from "../machine/abilities.ts";
import { ToolError } from "../machine/tools.ts";
import { StartCrash } from "../members/start-crash.ts";
import { callWithHistory } from "../observe/history-thread.ts";
import type { Target } from "../target.ts";
import { runDrill } from "../world/world.ts";
import { maskedFor, maskedRun } from "./masked-run.ts";
import type { Explain } from "./page-worker.ts";

/** A drill that has ended. Its directory has the plan, the history and the logs so far. */
export interface DrilledRun extends FinishedRun<Plan> {
  readonly run: RunResult;
  readonly directory: string;
  /** The members could not be started or reached. */
  readonly failure: ClusterError | undefined;
}

export interface DrillOptions {
  readonly target: Target;
  /** The kind of network and the supported faults. */
  readonly machine: Pick<Machine, "network" | "capabilities">;
  /** Parent of the run directories. */
  readonly out: string;
  /** Aborted: the current run ends in order, and no other starts. */
  readonly signal: AbortSignal;
}

/** Generates the plan of a drill from a scenario and a seed. */
export const generateDrill = (scenario: Scenario, seed: number, world: WorldProfile | "real" = "real"): Plan =>
  generatePlan(scenario, { seed, random: seededRandom(String(seed)), world });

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
function writing<Result>(out: string, body: () => Result): Result {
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
 * @param onEvent receives each event of the history when it happens
 * @throws OutputError, as do the methods of the result
 */
export async function drillOne(
  plan: Plan,
  options: DrillOptions,
  onEvent?: (event: HistoryEvent) => void,
): Promise<DrilledRun> {
  const { target, machine, out, signal } = options;
  const name = fileNameOf(
    `${plan.scenario}-${plan.seed}-${masked(target.shortName ?? target.name)}${networkSuffix(machine)}`,
  );
  const { directory, history } = writing(out, () => {
    const made = RunDirectory.create(pathBesideFailures(join(out, name), masked(target.name)), plan);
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
    const { failure: clusterFailure, ...checked } = await runWithControls({
      plan,
      target,
      ...machine,
      random: seededRandom(`${plan.seed}/world`),
      sink: (event) => {
        record(() => history.append(maskedFor(plan, event)));
        onEvent?.(event);
      },
      logFileOf: (member) => directory.memberLog(member),
      directory: directory.path,
      signal: AbortSignal.any([signal, failing.signal]),
    });
    record(() => history.close());
    const requireWritten = (): void => {
      if (failure !== undefined) throw failure;
    };
    // The campaign must learn of a violation, so it gets this error only when it asks for the directory.
    if (checked.verdict !== "violated") requireWritten();
    const { path } = directory;
    // The exit code of a violation outranks that of a failed repair.
    const isHalted = checked.cluster?.problem !== undefined && checked.verdict !== "violated";
    // The account also names the faults that the user's file allows, and that this machine cannot make.
    const profile = profileOf(options);
    const abilities = new Set([...profile.abilities, ...((target.searchScenario && target.possibleAbilities) ?? [])]);
    const possible = possibilitiesOf(target.searchScenario ?? combined, { ...profile, abilities });
    return {
      run: maskedRun(withPossibilities(checked, possible)),
      directory: path,
      failure: isHalted
        ? new ClusterError("the drill has stopped to protect the cluster; see its problem above")
        : clusterFailure,
      async keep(run) {
        requireWritten();
        const repeatPlan = repeatCommandOf(join(path, "plan.json"), options);
        const kept = { ...run, repeat: repeatOf(plan, options) ?? repeatPlan, repeatPlan };
        const summary = await explained(kept, path).catch((error: unknown) =>
          Promise.reject(asOutputError(out, error)),
        );
        return { summary, directory: path };
      },
      async discard(run) {
        requireWritten();
        writing(out, () => rmSync(path, { recursive: true }));
        return explained({ ...run, plan }, undefined);
      },
    };
  } finally {
    clearInterval(flush);
    record(() => directory.maskLogs());
    record(() => history.close());
  }
}

/** If the time limit has ended the run, this notes it for the report and returns true. Its directory must then stay. */
export function noteIfCutOff({ run, directory }: DrilledRun, options: DrillOptions): boolean {
  if (!isTimeUp(options.signal)) return false;
  const repeat = repeatCommandOf(join(directory, "plan.json"), options);
  timeLimitOf(options.signal)?.cutRuns.push({ name: `${run.scenario} seed ${run.seed}`, ranMs: run.wallMs, repeat });
  return true;
}

/** Returns undefined if the work fails because the time limit has ended its nodes. The campaign then reports the limit. */
export async function unlessCutOff<Result>(
  signal: AbortSignal,
  work: () => Promise<Result> | undefined,
): Promise<Result | undefined> {
  try {
    return isTimeUp(signal) ? undefined : await work();
  } catch (error) {
    if (isTimeUp(signal) && error instanceof ClusterError) return undefined;
    throw error;
  }
}

/** Returns the run's summary, and writes its results into the directory if there is one. */
async function explained(run: RunResult, directory: string | undefined): Promise<ExplainedSummary> {
  // Most runs of a search hold, and have nothing to explain.
  if (directory === undefined && passes(run)) return summaryOf(run);
  const { history, ...rest } = run;
  return callWithHistory<Explain>("page-worker", [history, rest, directory]);
}

/** A control run leaves only its logs. */
async function runWithControls(options: Parameters<typeof runDrill>[0]): ReturnType<typeof runOrFail> {
  const result = await runOrFail(options);
  const control = (plan: Plan): Promise<RunResult> =>
    runOrFail({ ...options, plan, sink: () => undefined, logFileOf: (name) => `${options.logFileOf(name)}.control` });
  return options.target.withControls?.(result, control) ?? result;
}

/** Runs the plan. If the cluster does not start, the result has no history and says why. */
async function runOrFail(
  options: Parameters<typeof runDrill>[0],
): Promise<RunResult & { readonly failure?: ClusterError }> {
  const { plan } = options;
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
      ...(error instanceof StartCrash
        ? resultOfCrash(error, options)
        : {
            history: [],
            ...verdictOfRun({ checks: [lackingResult(runCompleteCheck, error.message)], history: [] }),
            failure: error,
          }),
      wallMs: Math.round(performance.now() - beganMs),
      operations: 0,
    };
  }
}

/** As in the simulator, the history of a crash at the first start has only that crash. */
function resultOfCrash({ node, end }: StartCrash, { plan, target, sink }: Parameters<typeof runDrill>[0]) {
  const [{ scenario, seed }, members] = [plan, plan.members.map(({ name }) => name)];
  const history: HistoryEvent[] = [
    { type: "meta", format: 1, scenario, seed, world: "real", target: target.name, members, startRevision: unreported },
    { type: "life", atMs: 0, member: node, event: "ended", detail: statusText(end.status), byItself: true },
  ];
  for (const event of history) sink(event);
  const checks = [
    resultOf(stayUpCheck, [violationOfCrash({ node, end, atMs: 0 })], members.length, ""),
    unknownResult(runCompleteCheck, 0, `${node} crashed before the cluster served`),
  ];
  return { history, ...verdictOfRun({ checks, history }) };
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

/** Describes the target and its machine to the generators of plans. */
export const profileOf = ({ target, machine }: DrillOptions): WorldProfile => ({
  ...profiles.real,
  abilities: new Set([...abilityNames.filter((name) => "how" in machine.capabilities[name]), ...target.facilities]),
});
