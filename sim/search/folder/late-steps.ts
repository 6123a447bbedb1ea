/*
 * Gives points to the steps that services take while a check waits: slow jobs, retries and timers.
 *
 * A check that ran during an outage could fail without a bug. So the run is repeated with its checks put off until those
 * steps are over.
 */

import type { Plan } from "../../../scenarios/plan/plan.ts";
import { hasOnlySuite } from "../../../scenarios/targets/folder/folder.ts";
import { withCommands } from "../../../scenarios/targets/folder/search/plans.ts";
import { type StepKind, stepKindsOf } from "../../../scenarios/targets/folder/search/step-kinds.ts";
import type { FinishedTask } from "../pool.ts";
import type { FolderRuns } from "./folder-runs.ts";

/** Without the checks, a step can come a little later. */
const marginMs = 2_000;
const listedStepsMax = 5;

/** One for each command. */
export class LateSteps {
  readonly #runs: FolderRuns;

  constructor(runs: FolderRuns) {
    this.#runs = runs;
  }

  /** The kinds of steps in a finished run. No check of a suite waits for late ones. */
  kindsIn({ feedback }: FinishedTask): StepKind[] {
    const { points = [], reads = [] } = feedback?.survey ?? {};
    const kinds = [...stepKindsOf(points), ...stepKindsOf(reads.filter(({ during }) => during === "drivers"))];
    return hasOnlySuite(this.#runs.folder) ? kinds.map((kind) => ({ ...kind, late: [] })) : kinds;
  }

  /** Runs the plan with points until the late steps of these kinds. Returns undefined if they have none. */
  async reach(plan: Plan, kinds: readonly StepKind[]): Promise<StepKind[] | undefined> {
    // Only the longer run tells a queue of slow jobs from a heartbeat: the jobs have no late steps there.
    const timesMs = kinds.flatMap(({ late }) => late.at(-1)?.atMs ?? []);
    if (timesMs.length === 0) return undefined;
    const pointsUntilMs = Math.ceil(timesMs.reduce((a, b) => Math.max(a, b))) + marginMs;
    const finished = await this.#runs.one(withCommands(plan, { pointsUntilMs }));
    if (finished === undefined) return undefined;
    const found = this.kindsIn(finished);
    const reached = new Set(found.filter(({ points }) => points.length > 0).map(({ name }) => name));
    for (const { name, late } of kinds) {
      const listed = this.#runs.untested.filter(({ kind }) => kind === "point");
      if (late.length > 0 && !reached.has(name) && listed.length < listedStepsMax)
        this.#note(
          name,
          "it occurs only while a check runs, so it gets no faults; let the test cause it before its checks",
        );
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

  #note(name: string, reason: string): void {
    const { untested } = this.#runs;
    if (!untested.some((it) => it.name === name)) untested.push({ kind: "point", name, reason, isLasting: true });
  }
}
