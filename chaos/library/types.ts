/*
 * The options and the results of `runScenario`, `replayPlan` and `replayKnown`.
 */
import type { CheckResult, VerdictWord } from "../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../scenarios/history/history.ts";
import type { ProgramFault } from "../../scenarios/targets/client/faults.ts";
import type { Untested } from "../../scenarios/verdict/untested.ts";

/** The second argument of `runScenario`. */
export interface RunScenarioOptions {
  /** "real": a drill on real processes. Default: "sim". */
  readonly world?: "sim" | "real";
  /** A number n means the seeds 1 to n. Default: 1. */
  readonly seeds?: number | readonly number[];
  /** Faults of members besides those of the scenario, for example from `faultPlan({ clients: false })`. */
  readonly faults?: readonly ProgramFault[];
  /** The server, as in `--target`. The simulator takes only a store file. Default: Faultline's member. */
  readonly target?: string;
  /**
   * How the simulator runs the nodes of a store file, as in `--guest`. Default: "process" for a file with `inProcess`,
   * "wasm" for Go packages, and "native" if the nodes cannot run that way.
   */
  readonly guest?: "process" | "wasm" | "native";
  /** The directory for drills and for failed simulations. Default: "reports/out". */
  readonly out?: string;
  /** Ends the runs early, and stops the processes of a drill. The promise is then rejected. */
  readonly signal?: AbortSignal;
}

/** One run of a scenario. */
export interface ScenarioRun {
  readonly scenario: string;
  readonly seed: number;
  readonly world: "sim" | "real";
  readonly verdict: VerdictWord;
  readonly checks: readonly CheckResult[];
  readonly history: readonly HistoryEvent[];
  /** An entry with `isWarning` is a written fault that did nothing. */
  readonly untested: readonly Untested[];
  /** A hash of all events of a simulated run. */
  readonly digest: string | undefined;
  /** The path of its page. Undefined for a simulated run that has not failed. */
  readonly report: string | undefined;
  /** For a failed run: its steps and the command that repeats it, as the command line prints them. */
  readonly failure: string | undefined;
}

/** The second argument of `replayPlan` and `replayKnown`. */
export interface ReplayOptions {
  /** The server or the folder, as in `--target`. Default: that of the plan. */
  readonly target?: string;
  /** The directory for failed runs. Default: "reports/out". */
  readonly out?: string;
  /** Ends the replay early. The promise is then rejected. */
  readonly signal?: AbortSignal;
}

/** The run of a kept plan: the first of its schedules that fails, or else one that holds. */
export interface ReplayedRun extends ScenarioRun {
  /** The path of the plan that gave this run. It can be a plan from before shrinking. */
  readonly plan: string;
  /** The number of schedules that have run. It is 1 if the plan fails at once, or repeats its recorded run exactly. */
  readonly schedules: number;
  /** Set if the plan shows no failure, but was recorded on another simulated machine. It may then miss its bug. */
  readonly recordedOnMachine?: number;
}
