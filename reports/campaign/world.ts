/*
 * What the simulator and the drills supply to a campaign. A world runs plans, writes their directories and shrinks a
 * failed plan. The campaign decides which runs to keep and to shrink, and reports them.
 */
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import type { ListedRun } from "../explain/campaign/causes.ts";
import type { ExplainedSummary } from "../explain/explanation.ts";
import type { Progress } from "../host/command.ts";
import type { Budget } from "./budget.ts";

/** A run that has ended. The campaign calls one of its two methods, with the run in the order of its causes. */
export interface FinishedRun<Kind extends AnyPlan = AnyPlan> {
  /** A simulated run has no plan if it has passed, or if it never ended. */
  readonly run: RunResult<Kind | undefined>;
  /** It gets a directory even if it passes, or if its cause has enough of them. */
  readonly isWanted?: boolean;
  /** It repeats the plan of an earlier run, for which the machine was too busy. */
  readonly isRepeat?: boolean;
  keep(run: RunResult<Kind>): Promise<ListedRun>;
  discard(run: RunResult<Kind | undefined>): Promise<ExplainedSummary>;
}

/** A failed run that stands for its cause. */
export interface Failure<Kind extends AnyPlan = AnyPlan> {
  readonly run: RunResult<Kind>;
  readonly listed: ListedRun;
}

/** What a campaign does with a failed run after its search. */
export type FailureWork = "explanation" | "shrinking" | "drill";

/** `Kind` is the type of the plans that the world can run. */
export interface World<Kind extends AnyPlan = AnyPlan> {
  /** True if a plan determines its run. Then a run without a directory can be made again from its seed. */
  readonly repeatsExactly: boolean;
  /** The number of failures that can be shrunk at a time. */
  readonly shrinkJobs: number;
  /** The number of parts that shrinking can remove. */
  sizeOf(plan: Kind): number;
  /** Completes the directory of a new cause while the search goes on, if its page would otherwise say too little. */
  explainAtOnce?(failure: Failure<Kind>, progress: Progress): Promise<ListedRun>;
  /** Shrinks the plan within the budget, which may be empty, and rewrites the directory of the run. */
  shrink(failure: Failure<Kind>, budget: Budget, progress: Progress): Promise<ListedRun>;
  /** Follows the shrinking of all failures. @param leftMs the time for shrinking that they have not used */
  afterShrinking?(leftMs: number, progress: Progress): Promise<void>;
  /** Tries a shrunk failure in another world. This comes last, because real processes need a quiet machine. */
  confirm?(shrunk: ListedRun, progress: Progress): Promise<ListedRun>;
  /** The command that does this work on the failure in a directory. Undefined if there is no such command or work. */
  commandFor?(work: FailureWork, directory: string): string | undefined;
}

/** The limit of a search. */
export interface Search {
  readonly budget: Budget;
  /** False: it ends at its first new violation. */
  readonly keepsGoing: boolean;
}

/** Receives the runs of a stage. */
export interface RunSink<Kind extends AnyPlan = AnyPlan> {
  /** @returns whether the run has a new violation */
  add(finished: FinishedRun<Kind>): Promise<boolean>;
  /** True if no further run may begin. A stage counts the runs of its budget itself. */
  isOver(): boolean;
}

/** What a search knows about its own length. */
export interface StageProgress {
  /** For example "12 of 70 points". */
  readonly done: string;
  readonly leftMs: number;
  /** The first notice of a stage is printed as a line of its own. */
  readonly notice?: string;
}

/** A part of a campaign, with its own source of plans. */
export interface Stage<Kind extends AnyPlan = AnyPlan> {
  readonly world: World<Kind>;
  /** The number of runs that the user has asked for, or the limit of a search. */
  readonly extent: number | Search;
  /** Its runs have ended before the campaign began, so they count also after Ctrl-C. */
  readonly hasRun?: true;
  run(sink: RunSink<Kind>): Promise<void>;
  progress?(): StageProgress | undefined;
}
