import type { DirectoryNode } from "../../scenarios/disk/file-tree.ts";
import type { MemberSnapshot, TraceEvent } from "../../scenarios/history/trace.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import type { ScopeName } from "../../scenarios/plan/step-plan.ts";
import type { Attempts, SmallestPlan } from "../../scenarios/search/shrink/smallest-plan.ts";
import type { ValidationIssue } from "../../scenarios/shape.ts";
import type { RunResult, Trace } from "../../scenarios/verdict/run-result.ts";

/** What commands do with a plan. `Kind` is the type of the plans. A store's client makes a run asynchronous. */
export interface PlanScope<Kind extends AnyPlan = AnyPlan> {
  /** A small scope has no clients, no scenarios and no timeline. One of its runs takes milliseconds. */
  readonly isSmall: boolean;
  /** Simulates the plan and checks the run. */
  run(plan: Kind, mode?: RunMode): RunResult<Kind> | Promise<RunResult<Kind>>;
  /** The number of parts that {@link shrink} can remove. */
  sizeOf(plan: Kind): number;
  /**
   * The attempts depend only on the plan and on their results.
   *
   * @param failedRun returns the run of the smallest plan so far
   */
  shrink(smallest: SmallestPlan<Kind>, failedRun: () => RunResult<Kind>): Attempts<Kind>;
  /** As {@link run}, but the result also has what only the simulator can tell about a failure. */
  explain(plan: Kind, mode?: RunMode): RunResult<Kind> | Promise<RunResult<Kind>>;
  /** Runs the plan and describes each of its events. */
  trace(plan: Kind, options: TraceOptions): Trace | Promise<Trace>;
  /**
   * For members that may have several bugs at once: returns the run with the finding of the lowest rank first, and with
   * its `causes`. Undefined if no finding has a finite rank. Absent: the first violation is the cause of a run.
   */
  focus?(
    run: RunResult<Kind>,
    rankOf: (cause: string, group: string | undefined) => number,
  ): RunResult<Kind> | undefined;
  /** The first mistake in a plan file that `parseAnyPlan` cannot find, because only the scope knows its steps. */
  issueOf?(plan: Kind): ValidationIssue | undefined;
}

/**
 * A scope of Faultline's own core. `Draft` is a plan that need not be written out yet: a small scope chooses each step
 * from the state of its members, so its plan is complete only after a run.
 */
export interface Scope<Kind extends AnyPlan = AnyPlan, Draft = object> extends PlanScope<Kind> {
  readonly name: ScopeName;
  /** The scenario whose runs {@link vary} accepts. A small scope uses its own name. */
  readonly variedScenario: string;
  /** @throws Error if no built-in scenario has this name */
  generate(origin: { readonly scenario: string; readonly seed: number }): Draft;
  /** Returns a draft whose run is the same up to the variation, and then meets other faults. */
  vary(draft: Draft, variation: Variation): Draft;
  run(plan: Kind | Draft, mode?: RunMode): RunResult<Kind>;
  explain(plan: Kind, mode?: RunMode): RunResult<Kind>;
  trace(plan: Kind, options: TraceOptions): Trace;
  /** The first half of {@link run}, for callers that simulate many plans before they check any. */
  simulate(plan: Kind | Draft, mode: RunMode, onClock?: OnClock): SimulatedRun<Kind>;
  /** One step of a small scope's plan in plain words. */
  stepText?(step: unknown): string;
  /** As {@link explain}, with all events and with the members at each of them, for a replay. Recording does not change the run. */
  record(plan: Kind, mode: RunMode): Recording<Kind>;
}

/** After `at` steps, or milliseconds in a cluster, the run continues with the faults of another seed. */
export interface Variation {
  readonly at: number;
  readonly seed: number;
}

/** How thoroughly a run is checked. */
export interface RunMode {
  /** Run the plan twice and compare the runs. A cluster also encodes and decodes every message. */
  readonly verify: boolean;
  /** Check the internal state of members as well. Small scopes always do. */
  readonly invariants: boolean;
  /** A run on a Go server ends at this time. It can show a violation, but it cannot hold. */
  readonly untilMs?: number | undefined;
  /** Only the cause of a failure matters, so the simulator does not run on after a missed time limit. */
  readonly isAttempt?: true;
}
export const defaultMode: RunMode = { verify: false, invariants: true };

/** A run that has ended. It holds no reference to its world. */
export interface SimulatedRun<Kind> {
  /** True if the run has failed before any check of its history. */
  readonly hasFailed: boolean;
  check(): RunResult<Kind>;
}

export interface Recording<Kind> {
  readonly result: RunResult<Kind>;
  readonly trace: readonly TraceEvent[];
  /** The members after the events with that {@link TraceEvent.position}. */
  snapshotsAt(position: number): readonly MemberSnapshot[];
}

/** A small scope has no times and always checks its rules, so it ignores these options. */
export interface TraceOptions {
  readonly invariants: boolean;
  /** The simulated time at which the run stops. */
  readonly untilMs?: number | undefined;
  /** Only so many events are described: the last ones. */
  readonly eventsMax?: number | undefined;
  /** The Go process whose goroutines are printed at the end. */
  readonly stacksOf?: string | undefined;
  /** The native guest whose core files are written at the end. Without a directory, its processes stay, stopped. */
  readonly debug?: { readonly member: string; readonly directory?: string } | undefined;
  /** Receives the disk of each Go server at the end, by the name of its member. */
  readonly onDisks?: ((roots: ReadonlyMap<string, DirectoryNode>) => void) | undefined;
}

/**
 * @param now returns the current moment (see {@link Variation}), or 0 after the faults
 * @param progress returns another number after each step. Default: `now`
 */
export type OnClock = (now: () => number, progress?: () => number) => void;
