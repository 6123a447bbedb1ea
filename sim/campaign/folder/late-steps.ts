/*
 * Gives points to the steps that services take while a check waits: slow jobs, retries and timers.
 *
 * A check that ran during an outage could fail without a bug. So the run is repeated with its checks put off until those
 * steps are over. Some checks cannot be put off, for example because their data expires; a run without faults shows that.
 */

import { resultOf, type Violation } from "../../../scenarios/check/verdict.ts";
import type { Untested } from "../../../scenarios/findings/untested.ts";
import { isDriver } from "../../../scenarios/folder/folder.ts";
import { commandsCheck } from "../../../scenarios/folder/run/command-check.ts";
import { isLong } from "../../../scenarios/folder/run/outages.ts";
import { withCommands } from "../../../scenarios/folder/search/plans.ts";
import type { Attempt, Reference } from "../../../scenarios/folder/search/service-agenda.ts";
import { type StepKind, stepKindsOf } from "../../../scenarios/folder/search/step-kinds.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { FinishedTask } from "../pool.ts";
import { type FolderRuns, pointsOf } from "./folder-runs.ts";

/** Without the checks, a step can come a little later. */
const marginMs = 2_000;
/** Each check must cope with the delay of a short outage. */
const usualDelayMs = 15_000;
const listedStepsMax = 5;

/** The kinds of steps in a finished run. */
export const kindsIn = ({ feedback }: FinishedTask): StepKind[] => [
  ...stepKindsOf(feedback?.survey?.points ?? []),
  ...stepKindsOf(feedback?.survey?.reads?.filter(({ during }) => during === "drivers") ?? []),
];

/** The time at which the points of a run have ended. */
export const endMsOf = (finished: FinishedTask): number => pointsOf(finished, "drivers").at(-1)?.atMs ?? 0;

const failuresIn = (finished: FinishedTask | undefined): readonly Violation[] =>
  finished?.result.checks.find(({ name }) => name === commandsCheck)?.violations ?? [];

const complaintOf = ({ rule, identity, trigger }: Violation): string =>
  `${rule}: ${identity?.replace(`, ${trigger}`, "")}`;

/** One for each command. */
export class LateSteps {
  readonly #runs: FolderRuns;
  readonly #untested = new Map<string, Untested>();
  /** The failures without any fault, by the end of the points. */
  readonly #controls = new WeakMap<Reference, Map<number, readonly Violation[]>>();
  /** Ctrl-C has cut off a run that a failure needs for its comparison. */
  #lacksControl = false;

  constructor(runs: FolderRuns) {
    this.#runs = runs;
  }

  get untested(): readonly Untested[] {
    return [...this.#untested.values()];
  }

  /** Runs the plan with points until the late steps of these kinds. Returns undefined if they have none. */
  async reach(plan: Plan, kinds: readonly StepKind[]): Promise<StepKind[] | undefined> {
    // Only the longer run tells a queue of slow jobs from a heartbeat: the jobs have no late steps there.
    const timesMs = kinds.flatMap(({ late }) => late.at(-1)?.atMs ?? []);
    if (timesMs.length === 0) return undefined;
    const pointsUntilMs = Math.ceil(timesMs.reduce((a, b) => Math.max(a, b))) + marginMs;
    const finished = await this.#runs.one(withCommands(plan, { pointsUntilMs }));
    if (finished === undefined) return undefined;
    const found = kindsIn(finished);
    const reached = new Set(found.filter(({ points }) => points.length > 0).map(({ name }) => name));
    for (const { name, late } of kinds) {
      if (late.length > 0 && !reached.has(name) && this.#untested.size < listedStepsMax)
        this.#note(name, "it occurs only while a check runs, so it gets no faults; let a driver cause it");
    }
    return found;
  }

  /** The search has seen late steps, and does not call `reach` for them. */
  noteUnreached(): void {
    this.#note(
      "late steps after a fault",
      "the default search gives only some of them a second fault; give --exhaustive",
    );
  }

  /** Removes the failures of commands that need no fault. Returns undefined if the run has no other violation. */
  async withOwnFailures(attempt: Attempt, finished: FinishedTask): Promise<FinishedTask | undefined> {
    const all = failuresIn(finished);
    if (all.length === 0) return finished;
    const ofDelay = (await this.#failuresByDelay(attempt.reference, endMsOf(finished))).map(complaintOf);
    const rest = all.filter((it) => !ofDelay.includes(complaintOf(it)));
    const left = rest.length === 0 ? rest : await this.#withoutMissingWork(attempt, finished, rest);
    const own = this.#lacksControl ? [] : left;
    if (own.length === all.length) return finished;
    const checks = finished.result.checks.flatMap((check) => {
      if (check.name !== commandsCheck) return check;
      return own.length === 0 ? [] : { ...check, ...resultOf(commandsCheck, own, check.judged, "") };
    });
    const isViolated = checks.some(({ verdict }) => verdict === "violated");
    return isViolated ? { ...finished, result: { ...finished.result, checks } } : undefined;
  }

  async #control(plan: Plan): Promise<FinishedTask | undefined> {
    const finished = await this.#runs.one(plan);
    this.#lacksControl ||= finished === undefined;
    return finished;
  }

  async #failuresByDelay(reference: Reference, endMs: number): Promise<readonly Violation[]> {
    const controls =
      this.#controls.get(reference) ?? new Map<number, readonly Violation[]>([[reference.endMs + usualDelayMs, []]]);
    this.#controls.set(reference, controls);
    if ([...controls].some(([ms, { length }]) => ms >= endMs && length === 0)) return [];
    const pointsUntilMs = 1_000 * Math.ceil(endMs / 1_000);
    const failures =
      controls.get(pointsUntilMs) ?? failuresIn(await this.#control(withCommands(reference.plan, { pointsUntilMs })));
    controls.set(pointsUntilMs, failures);
    const seconds = Math.round((pointsUntilMs - reference.endMs) / 1_000);
    for (const complaint of failures.map(complaintOf)) {
      const reason = `the checks fail if they begin ${seconds} s later (${complaint}); let their data last 15 minutes`;
      this.#note("long outages", reason, "test");
    }
    return failures;
  }

  /** A driver may give up in a long outage. A control run ends the drivers at that time, and shows which checks then fail. */
  async #withoutMissingWork(
    { reference, point, fault }: Attempt,
    { result }: FinishedTask,
    failures: readonly Violation[],
  ) {
    const driver = result.untested?.find(({ kind, name }) => kind === "test" && isDriver(name));
    if (driver === undefined || !isLong(fault)) return failures;
    const control = await this.#control(withCommands(reference.plan, { driversUntilMs: Math.floor(point.atMs) }));
    // The numbers count: a missing payment must not excuse a double one.
    const keyOf = (it: Violation): string => `${complaintOf(it)} ${it.message}`;
    const missed = failuresIn(control)
      .filter(({ identity = "" }) => !isDriver(identity))
      .map(keyOf);
    const own = failures.filter((it) => !missed.includes(keyOf(it)));
    const reason = "it gives up, and a check misses its later work; let the checks expect only confirmed work";
    if (own.length < failures.length) this.#note(`long outages under ${driver.name}`, reason, "test");
    return own;
  }

  #note(name: string, reason: string, kind: Untested["kind"] = "point"): void {
    if (!this.#untested.has(name)) this.#untested.set(name, { kind, name, reason, isLasting: true });
  }
}
