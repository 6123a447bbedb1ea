/*
 * The messages between a report page and the simulator that it carries. The simulator runs in a worker of the browser,
 * and answers each request once, in order.
 */

import type { MemberSnapshot, TraceEvent } from "../history/trace.ts";
import type { AnyPlan } from "../plan/any-plan.ts";
import type { StoredPlan } from "../plan/plan-format.ts";
import type { ScopeName, StepPlan } from "../plan/step-plan.ts";
import type { RunResult } from "./run-result.ts";

/** A plan as its file has it, or the seed from which a scope generates it. `scenario` must be built in. */
export type ReplaySource =
  | { readonly plan: StoredPlan | StepPlan }
  | { readonly scope: ScopeName; readonly scenario: string; readonly seed: number };

/** Asks the simulator of a page for one run. */
export interface ReplayOrder {
  readonly source: ReplaySource;
  /** False if the run was made with `--without-invariants`. */
  readonly invariants?: boolean | undefined;
  /** True if the run was made with `--verify`. */
  readonly verify?: boolean | undefined;
}

/** A run that a button of a page opens. */
export interface OfferedRun extends ReplayOrder {
  /** The digest that the run had in Node. */
  readonly digest?: string | undefined;
  /** The page begins with the picture of this run, and opens it without a click. */
  readonly isPictured?: boolean;
}

export interface ReplayedRun {
  readonly result: RunResult<AnyPlan>;
  readonly trace: readonly TraceEvent[];
  /** In a small scope: each step of the plan in plain words. */
  readonly stepTexts: readonly string[];
}

/** `snapshots` refers to the last run. */
export type SimulatorRequest =
  { readonly type: "run"; readonly order: ReplayOrder } | { readonly type: "snapshots"; readonly position: number };

export type SimulatorReply =
  | { readonly type: "run"; readonly run: ReplayedRun }
  | { readonly type: "snapshots"; readonly members: readonly MemberSnapshot[] }
  | { readonly type: "error"; readonly message: string };
