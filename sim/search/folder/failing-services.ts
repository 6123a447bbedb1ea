/*
 * Finds the services that fail without any fault, also if the baseline ends too early to show it. A worker with a wrong
 * address may fail only after a timeout of two minutes.
 */

import type { Plan } from "../../../scenarios/plan/plan.ts";
import { withCommands } from "../../../scenarios/targets/folder/search/plans.ts";
import type { FinishedTask } from "../pool.ts";
import type { FolderRuns } from "./folder-runs.ts";

/** The usual timeouts of a start end within this time. That of a TCP connection is 127 seconds. */
const watchedMsMax = 180_000;

/** One for each command. */
export class FailingServices {
  /** A plan without faults that has passed. */
  baseline: Plan | undefined;
  readonly #runs: FolderRuns;
  #watchedMs = 0;
  /** The length of the longest run that holds although a service has failed in it. */
  #suspectMs = 0;

  constructor(runs: FolderRuns) {
    this.#runs = runs;
  }

  /** Takes each run with faults. */
  note({ result: { verdict, simulatedMs = 0 }, feedback }: FinishedTask): void {
    if (verdict === "holds" && feedback?.survey?.hasServiceFailed)
      this.#suspectMs = Math.max(this.#suspectMs, simulatedMs);
  }

  /** If a service has failed so far, a longer run without faults shows whether it needs one. Returns that run if not. */
  async proof(): Promise<FinishedTask | undefined> {
    if (this.baseline === undefined || this.#watchedMs >= Math.min(this.#suspectMs, watchedMsMax)) return undefined;
    this.#watchedMs = Math.min(2 * this.#suspectMs, watchedMsMax);
    const calm = await this.#runs.one(withCommands(this.baseline, { pointsUntilMs: this.#watchedMs }));
    if (!calm?.result.untested?.some((it) => it.failingService)) return undefined;
    this.#watchedMs = watchedMsMax;
    return calm;
  }
}
