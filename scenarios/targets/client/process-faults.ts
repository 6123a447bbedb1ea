/*
 * Finds the process of a fault, makes the fault and records it. The messages of a paused process wait in its networks,
 * so a pause just before a request also holds that request.
 */
import { assert, unreachable } from "../../../core/index.ts";
import { type FaultTargets, recordFault, type TargetProcess, unknownName } from "./fault-targets.ts";
import type { ProcessFault } from "./faults.ts";

/** The states of a process in which each fault applies. */
const statesOf: { readonly [Name in ProcessFault["fault"]]: readonly TargetProcess["state"][] } = {
  killProcess: ["running", "paused"],
  restartProcess: ["killed", "exited"],
  pauseProcess: ["running"],
  resumeProcess: ["paused"],
  moveClock: ["running", "paused", "killed", "exited"],
  stallProcess: ["running", "paused"],
};

export class ProcessFaults {
  readonly #targets: FaultTargets;
  readonly #clockOffsetsMs = new Map<string, number>();

  constructor(targets: FaultTargets) {
    this.#targets = targets;
  }

  /**
   * Returns the name of the fault's process. An unknown name ends the run. A position or "self" gives a process only if
   * the fault applies to it.
   *
   * @param client the client whose message the fault has waited for
   */
  nameOf({ fault, process: wanted }: ProcessFault, client: string | undefined): string | undefined {
    const { processes, refuse } = this.#targets;
    if (typeof wanted === "string" && (wanted !== "self" || client === undefined)) {
      if (processes.has(wanted)) return wanted;
      refuse(unknownName(fault, "process", wanted, processes));
      return undefined;
    }
    const all = [...processes];
    const found =
      typeof wanted === "number" ? all[wanted % all.length] : all.find(([, { clients }]) => clients.has(client ?? ""));
    if (found === undefined) return undefined;
    const [name, { state, isIdle, stall }] = found;
    if (fault === "stallProcess" && stall === undefined) return undefined;
    return statesOf[fault].includes(state) && (isIdle !== true || client !== undefined) ? name : undefined;
  }

  /** Returns false if the fault is skipped. */
  make(fault: ProcessFault, name: string): boolean {
    const target = this.#targets.processes.get(name);
    assert(target !== undefined, "a process is never removed", name);
    const reason = obstacleOf(fault, name, target);
    if (reason !== undefined) {
      recordFault(this.#targets, fault.fault, "skipped", reason);
      return false;
    }
    recordFault(this.#targets, fault.fault, "done", name);
    this.#apply(fault, name, target);
    return true;
  }

  endStall(name: string): void {
    this.#targets.processes.get(name)?.stall?.(undefined);
  }

  /** Ends all stalls, sets all clocks right, resumes all paused processes, and restarts all killed ones. */
  heal(): void {
    for (const [name, { state }] of [...this.#targets.processes]) {
      this.endStall(name);
      const offsetMs = this.#clockOffsetsMs.get(name) ?? 0;
      if (offsetMs !== 0) this.make({ fault: "moveClock", process: name, byMs: -offsetMs }, name);
      if (state === "paused") this.make({ fault: "resumeProcess", process: name }, name);
      if (state === "killed") this.make({ fault: "restartProcess", process: name }, name);
    }
  }

  #apply(fault: ProcessFault, name: string, target: TargetProcess): void {
    const networks = [...target.clients].flatMap((client) => this.#targets.networks.get(client) ?? []);
    switch (fault.fault) {
      case "killProcess":
        target.kill();
        for (const network of networks) network.resume();
        return;
      case "restartProcess":
        target.restart();
        return;
      case "pauseProcess":
        target.pause();
        for (const network of networks) network.pause();
        return;
      case "resumeProcess":
        target.resume();
        // As in an event loop, overdue timers run before the process reads its sockets.
        this.#targets.later(1, () => {
          if (target.state !== "paused") for (const network of networks) network.resume();
        });
        return;
      case "moveClock":
        this.#clockOffsetsMs.set(name, (this.#clockOffsetsMs.get(name) ?? 0) + fault.byMs);
        target.moveClock?.(fault.byMs);
        return;
      case "stallProcess":
        target.stall?.(fault);
        return;
      default:
        unreachable(fault);
    }
  }
}

function obstacleOf({ fault }: ProcessFault, name: string, target: TargetProcess): string | undefined {
  if (fault === "moveClock" && target.moveClock === undefined) return `the clock of ${name} cannot be moved`;
  if (fault === "stallProcess" && target.stall === undefined) return `${name} is no Go package in virtual time`;
  return statesOf[fault].includes(target.state) ? undefined : `${name} is ${target.state}`;
}
