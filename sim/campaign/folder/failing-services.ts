/*
 * Finds the services that fail without any fault, also if the baseline ends too early to show it. A worker with a wrong
 * address may fail only after a timeout of two minutes.
 */

import { victimsOf } from "../../../scenarios/folder/folder.ts";
import { withCommands } from "../../../scenarios/folder/search/plans.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { FinishedTask } from "../pool.ts";
import { type FolderRuns, undecided } from "./folder-runs.ts";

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

  /** If a service has failed so far, a longer run without faults shows whether a fault was the reason. */
  async judge(finished: FinishedTask): Promise<FinishedTask> {
    if (this.baseline === undefined || this.#watchedMs >= Math.min(this.#suspectMs, watchedMsMax)) return finished;
    this.#watchedMs = Math.min(2 * this.#suspectMs, watchedMsMax);
    const calm = await this.#runs.one(withCommands(this.baseline, { pointsUntilMs: this.#watchedMs }));
    const failing = calm?.result.untested?.filter((it) => it.failingService) ?? [];
    if (failing.length === 0) return finished;
    this.#watchedMs = watchedMsMax;
    this.#runs.untested.push(...failing);
    // A worker that ends after each job, or when it is idle, may be correct.
    const steps = calm?.feedback?.survey?.points.filter(({ call, receiver }) =>
      call === "send" ? receiver : call !== "end",
    );
    const idle = victimsOf(this.#runs.folder).filter((name) => !steps?.some(({ node }) => node === name));
    const broken = failing.find((it) => idle.some((name) => name === it.failingService));
    if (broken !== undefined) return undecided(finished, `${broken.failingService} never works: ${broken.reason}`);
    return { ...finished, result: { ...finished.result, untested: [...(finished.result.untested ?? []), ...failing] } };
  }
}
