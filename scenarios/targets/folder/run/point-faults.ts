/*
 * Counts the steps of each machine, and makes the faults that wait for one of them.
 */

import type { PointFault } from "../../../plan/folder-plan.ts";
import type { MakeFault } from "../../../run/server.ts";
import { sleep, Task, type Work, waitFor } from "../../../run/work.ts";
import type { TestFolder } from "../folder.ts";
import { aftermathMsOf, endOf, faultOf, lengthMsOf } from "./outages.ts";
import type { FolderWorld, Step } from "./port.ts";

/** The points of one phase of a run. */
export class PointFaults {
  readonly #during: PointFault["during"];
  readonly #waiting: Set<PointFault>;
  readonly #world: FolderWorld;
  readonly #makeFault: MakeFault;
  readonly #counts = new Map<string, number>();
  readonly #readCounts = new Map<string, number>();
  readonly #outages: Task[] = [];
  readonly #folder: TestFolder | undefined;
  /** Each ends the time for which a clock is wrong. */
  readonly #clockRepairs: (() => void)[] = [];

  constructor(
    during: PointFault["during"],
    faults: readonly PointFault[],
    world: FolderWorld,
    makeFault: MakeFault,
    folder?: TestFolder,
  ) {
    this.#folder = folder;
    this.#during = during;
    this.#waiting = new Set(faults);
    this.#world = world;
    this.#makeFault = makeFault;
  }

  /** Begins the wait of the faults that have a time. @param quietUntilMs a command may have stopped the faults */
  schedule(quietUntilMs: () => number): void {
    for (const fault of this.#waiting) {
      const { atUs } = fault;
      if (atUs === undefined) continue;
      this.#waiting.delete(fault);
      this.#outages.push(new Task(this.#outageAt(() => Math.max(atUs / 1_000, quietUntilMs()), fault)));
    }
  }

  /** A fault of this point takes effect before the method returns. */
  reach(node: string, step: Step): void {
    const isRead = step.call === "read";
    const counts = isRead ? this.#readCounts : this.#counts;
    const point = (counts.get(node) ?? 0) + 1;
    counts.set(node, point);
    this.#world.points?.onPoint({ ...step, node, during: this.#during, point, atMs: this.#world.nowMs() });
    for (const fault of this.#waiting) {
      const isDue = fault.point === point && isRead === (fault.by === "failedRead");
      if (fault.node !== node || (!isDue && step.call !== "end")) continue;
      this.#waiting.delete(fault);
      this.#outages.push(new Task(this.#outage(fault, step)));
    }
  }

  /** A command has stopped the faults. `healAll` repairs all of them but a wrong clock. */
  noteHealing(): void {
    for (const repair of this.#clockRepairs.splice(0)) this.#world.later(0, repair);
  }

  /** Waits for that time of the run, and for the end of all outages. */
  *linger(untilMs = 0): Work {
    const { nowMs, later } = this.#world;
    if (untilMs > nowMs()) yield* sleep(later, untilMs - nowMs());
    yield* Task.join(this.#outages);
  }

  /** Reaches the last point of these machines, and waits for all repairs. */
  end(nodes: readonly string[]): Work {
    for (const node of nodes) this.reach(node, { call: "end", subject: "" });
    return Task.join(this.#outages);
  }

  *#outageAt(dueMs: () => number, planned: PointFault): Work {
    const { nowMs, later } = this.#world;
    while (dueMs() > nowMs()) yield* sleep(later, dueMs() - nowMs());
    yield* this.#outage(planned, { call: "send", subject: "" });
  }

  *#outage(planned: PointFault, step: Step): Work {
    const { later } = this.#world;
    const fault = this.#folder && faultOf(planned, step, this.#folder);
    if (fault === undefined) return;
    const [lengthMs, aftermathMs] = [lengthMsOf(planned), aftermathMsOf(planned)];
    this.#world.points?.prepare?.(planned);
    yield* this.#makeFault(fault);
    yield* waitFor((done) => {
      later(lengthMs, done);
      if (planned.by === "clockJump") this.#clockRepairs.push(done);
    });
    const repair = endOf(fault);
    if (repair !== undefined) yield* this.#makeFault(repair);
    if (aftermathMs > 0) yield* sleep(later, aftermathMs);
  }
}
