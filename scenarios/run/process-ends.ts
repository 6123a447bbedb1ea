/*
 * Counts the starts and ends of all processes of a run, from its first start to its last check. Each end is a violation,
 * or has one of the excuses in process-exit.ts.
 */

import type { Exit } from "./exit.ts";
import { type EndedProcess, type ExitReason, isCrash, reasonOfExit } from "./process-exit.ts";

export const stayUpCheck = "members-stay-up";

/** How a process has ended. */
export interface End extends Exit {
  readonly reason: ExitReason;
  /** It had got SIGTERM. */
  readonly wasAsked: boolean;
  /** Its last lines. A killed process needs none. */
  readonly log: readonly string[];
}

/** Applies the rule of process-exit.ts to a process that has ended without a kill. */
export function endOf(exit: Exit, circumstances: Omit<EndedProcess, keyof Exit>): End {
  const { log, wasAsked = false } = circumstances;
  const reason = reasonOfExit({ ...exit, ...circumstances });
  return { ...exit, reason, wasAsked, log };
}

/** The end of a node that Faultline has killed. */
export const killedBy = (cause: "SIGKILL" | "powerLoss"): End => ({
  status: cause === "powerLoss" ? { type: cause } : { type: "signal", signal: cause, sender: "faultline" },
  reason: "killed",
  wasAsked: false,
  log: [],
});

export class ProcessEnds {
  /** The nodes that have a process, according to the starts and ends so far. */
  readonly running = new Set<string>();
  readonly #crashed = new Set<string>();
  readonly #downByCrash = new Set<string>();

  started(name: string): void {
    this.running.add(name);
    this.#downByCrash.delete(name);
  }

  ended(name: string, { reason, wasAsked }: End): void {
    this.running.delete(name);
    if (!isCrash(reason) || wasAsked) return;
    this.#crashed.add(name);
    this.#downByCrash.add(name);
  }

  /** The nodes that have not been started since their crash. */
  get downByCrash(): readonly string[] {
    return [...this.#downByCrash];
  }

  /** Whether a node has crashed in this run, also if it runs again. */
  get hasCrashes(): boolean {
    return this.#crashed.size > 0;
  }

  /** Whether the node has crashed, and is still down. */
  hasCrashed(name: string): boolean {
    return !this.running.has(name) && this.#crashed.has(name);
  }
}
