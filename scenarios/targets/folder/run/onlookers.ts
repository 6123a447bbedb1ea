/*
 * Starts the commands anytime_ between two steps of a driver. The driver's thread waits, as on a busy machine. Without
 * that wait, a short inconsistency would be over before the check has loaded its program.
 */

import { sleep, Task, type Work } from "../../../run/work.ts";
import type { Untested } from "../../../verdict/untested.ts";
import type { FolderWorld } from "./port.ts";

/** A check may need a lock of the driver, so the wait is shorter than the usual timeouts of locks. */
const holdMsMax = 50;

/** What a run or a search lists if it has left out a point. */
export const missedOnlookers: Untested = {
  kind: "test",
  name: "anytime_ at each point",
  reason: "they started at only some points of a driver; --exhaustive starts them at all",
  isLasting: true,
};

/** Follows the steps of the drivers of one run. */
export class Onlookers {
  /** A driver that goes on beside a slow check can pass the other points. */
  untested: readonly Untested[] = [];
  readonly #points: ReadonlySet<number>;
  readonly #world: FolderWorld;
  readonly #check: () => Work<unknown>;
  readonly #tasks: Task[] = [];
  #state: "idle" | "holding" | "checking" | "ended" = "idle";
  #steps = 0;

  /** @param check runs the commands */
  constructor(points: readonly number[], world: FolderWorld, check: () => Work<unknown>) {
    this.#points = new Set(points);
    this.#world = world;
    this.#check = check;
  }

  /** A check that still runs is not started again. */
  noteStep(): void {
    if (this.#state !== "holding") this.#steps += 1;
    if (this.#state === "idle" && this.#points.has(this.#steps)) this.#tasks.push(new Task(this.#look()));
  }

  /** Waits for the last check. */
  *end(): Work {
    yield* Task.join(this.#tasks);
    this.#state = "ended";
  }

  *#look(): Work {
    const { later, points } = this.#world;
    const release = points?.holdThread?.();
    this.#state = "holding";
    let isOver = false;
    later(holdMsMax, () => {
      if (isOver) return;
      this.#state = "checking";
      if (this.#points.size > 1) this.untested = [missedOnlookers];
      release?.();
    });
    yield* sleep(later, 0);
    yield* this.#check();
    isOver = true;
    release?.();
    this.#state = "idle";
  }
}
