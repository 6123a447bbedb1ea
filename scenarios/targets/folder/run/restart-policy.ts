/*
 * Decides whether Docker would start a container again that has exited by itself.
 *
 * Faultline acts as the operator of each container that one of its faults has ended or may end, and keeps starting it: its
 * start can fail only because another fault still keeps its database down. The order of the first starts is a race in
 * Docker, so Faultline starts a container again that fails there. If Docker would not, that is a doubt.
 */

import { type Fault, faultTable } from "../../../plan/faults/faults.ts";
import { isSuccess } from "../../../run/exit.ts";
import { doubtOf, type Untested } from "../../../verdict/untested.ts";
import type { TestFolder } from "../folder.ts";
import type { ServiceEnd } from "./service-ends.ts";

/** The remedy for a container that Docker leaves down. */
export const restartRemedyOf = (name: string): string =>
  `give ${name} \`restart: unless-stopped\` in the compose file, or let it try again instead of exiting`;

/** One for each run. */
export class RestartPolicy {
  /** By name: the doubts. */
  readonly untested = new Map<string, Untested>();
  readonly #folder: TestFolder;
  readonly #operated = new Set<string>();
  readonly #exits = new Map<string, number>();

  constructor(folder: TestFolder) {
    this.#folder = folder;
  }

  noteFault(fault: Fault): void {
    const { repair } = faultTable[fault.fault];
    if ("target" in fault && (repair === "restart" || repair === "mendDisk")) this.#operated.add(fault.target);
  }

  /** Takes an exit before the drivers. */
  noteEarlyExit(end: ServiceEnd): void {
    if (this.#restarts(end, 1)) return;
    const name = `${end.name} exits in its first start`;
    const reason =
      "Faultline has started it again, which Docker would not; give it `restart`, or let it depend on the health of the services that it needs";
    this.untested.set(name, doubtOf(name, reason));
  }

  /** Takes each later exit. */
  leavesDown(end: ServiceEnd): boolean {
    const exits = 1 + (this.#exits.get(end.name) ?? 0);
    this.#exits.set(end.name, exits);
    return !this.#operated.has(end.name) && !this.#restarts(end, exits);
  }

  #restarts({ name, status }: ServiceEnd, exits: number): boolean {
    const container = this.#folder.services.find((it) => it.name === name)?.container;
    if (container === undefined || container.restartsAlways) return true;
    return !isSuccess(status) && exits <= (container.failuresMax ?? 0);
  }
}
