/*
 * Counts the steps of each machine, and makes the faults that wait for one of them.
 */

import { unreachable } from "../../../core/index.ts";
import type { MakeFault } from "../../drive/server.ts";
import { sleep, Task, type Work } from "../../drive/work.ts";
import { type Fault, repairOf } from "../../plan/faults.ts";
import type { PointFault } from "../../plan/folder-plan.ts";
import type { FolderWorld, Step } from "./port.ts";

/** A machine or a service is down for this time. */
export const restartMs = 1_000;
/** Each other fault lasts for this time, which exceeds the usual timeouts. */
const outageMs = 10_000;

/** Whether the fault ends the processes of its machine. */
export const isCrash = ({ by }: Pick<PointFault, "by">): boolean => by === "kill" || by === "powerLoss";

/** Whether the fault makes calls to a disk fail. */
export const isDiskError = ({ by }: Pick<PointFault, "by">): boolean =>
  by === "failedWrite" || by === "failedSync" || by === "fullDisk";

/** The points of one phase of a run. */
export class PointFaults {
  readonly #during: PointFault["during"];
  readonly #waiting: Set<PointFault>;
  readonly #world: FolderWorld;
  readonly #makeFault: MakeFault;
  readonly #counts = new Map<string, number>();
  readonly #outages: Task[] = [];

  constructor(during: PointFault["during"], faults: readonly PointFault[], world: FolderWorld, makeFault: MakeFault) {
    this.#during = during;
    this.#waiting = new Set(faults);
    this.#world = world;
    this.#makeFault = makeFault;
  }

  /** A fault of this point takes effect before the method returns. */
  reach(node: string, step: Step): void {
    const point = (this.#counts.get(node) ?? 0) + 1;
    this.#counts.set(node, point);
    this.#world.points?.onPoint({ ...step, node, during: this.#during, point });
    for (const fault of this.#waiting) {
      if (fault.node !== node || (fault.point !== point && step.call !== "end")) continue;
      this.#waiting.delete(fault);
      this.#outages.push(new Task(this.#outage(fault)));
    }
  }

  /** Reaches the last point of these machines, and waits for all repairs. */
  end(nodes: readonly string[]): Work {
    for (const node of nodes) this.reach(node, { call: "end", subject: "" });
    return Task.join(this.#outages);
  }

  *#outage(planned: PointFault): Work {
    const fault = faultOf(planned);
    this.#world.points?.prepare?.(planned);
    yield* this.#makeFault(fault);
    yield* sleep(this.#world.later, isCrash(planned) ? restartMs : outageMs);
    const repair = repairOf(fault);
    if (repair !== undefined) yield* this.#makeFault(repair);
  }
}

function faultOf({ by, node: target }: PointFault): Fault {
  switch (by) {
    case "kill":
    case "powerLoss":
      return { fault: "kill", target, powerLoss: by === "powerLoss" };
    case "failedWrite":
      return { fault: "failFile", target, call: "any", file: "any", error: "EIO", persistent: false };
    case "failedSync":
      return { fault: "failSync", target, persistent: false };
    case "fullDisk":
      return { fault: "fillDisk", target };
    case "partition":
      return { fault: "isolate", target };
    case "pause":
      return { fault: "pause", target };
    default:
      return unreachable(by);
  }
}
