/*
 * The one rule for a process that ends without a kill, in every world with real programs. Each excuse names one
 * mechanism, and ends with its fault. Every other end is a crash.
 */

import { crashReasonIn } from "./crash-log.ts";
import { prematureJoin } from "./join-rules.ts";

export interface Pause {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** What a world knows about one process. All times are on one clock. */
export interface EndedProcess {
  readonly startedAtMs: number;
  readonly endedAtMs: number;
  readonly pauses: readonly Pause[];
  /** The last call to its disk that has really failed. It may be that of an earlier process. */
  readonly failedAtMs: number | undefined;
  /** No fault makes calls of its disk fail any more. */
  readonly isDiskRepaired: boolean;
  /** It began on files that a fault had damaged or deleted. */
  readonly isDamaged?: boolean;
  /** Its exit code is 0. */
  readonly reportsSuccess?: boolean;
  /** Its exit code says that it has met a bug. Only Faultline's member tells that from a failed disk. */
  readonly reportsBug?: boolean;
  readonly isRemoved?: boolean;
  readonly hasFailpoints?: boolean;
  /** An operator has added it to a running cluster. */
  readonly hasJoined?: boolean;
  /** Its last lines. */
  readonly log: readonly string[];
}

/**
 * "prematureJoin": the world starts the member again, up to a limit. "slowExit" is a crash, although a failed call
 * would explain it if the machine was too busy.
 */
export type ExitReason = "removal" | "failpoint" | "disk" | "damage" | "prematureJoin" | "slowExit" | "crash";

/** Time in which a program may stop because of a failed call, while its disk is still broken. */
export const stopsWithinMs = 5_000;
/** After the repair, only an exit that was already in progress is legal. */
export const exitTakesMsMax = 1_000;

export function reasonOfExit(ended: EndedProcess): ExitReason {
  if (ended.isRemoved === true) return "removal";
  if (ended.hasFailpoints === true && hasFailpointPanic(ended.log)) return "failpoint";
  // A program may decide to stop after an error. A nil pointer or a wrong index in Go is no such decision.
  const hasBug = ended.reportsBug === true || crashReasonIn(ended.log)?.startsWith("panic: runtime error: ");
  const ranMs = hasBug ? Number.POSITIVE_INFINITY : ranSinceFailureMs(ended);
  if (ranMs <= (ended.isDiskRepaired ? exitTakesMsMax : stopsWithinMs)) return "disk";
  // A server may find the damage at its start, or whenever it first reads that place. No repair ends this fault.
  if (ended.isDamaged === true && ended.reportsSuccess !== true) return "damage";
  if (ended.hasJoined === true && prematureJoin.test(crashReasonIn(ended.log) ?? "")) return "prematureJoin";
  return ranMs <= stopsWithinMs ? "slowExit" : "crash";
}

export const isCrash = (reason: ExitReason): boolean => reason === "crash" || reason === "slowExit";

export const hasFailpointPanic = (log: readonly string[]): boolean =>
  log.some((line) => line.includes("panic: failpoint panic"));

/** Infinite if no call of this process has failed. A paused process cannot end, so pauses do not count. */
function ranSinceFailureMs({ startedAtMs, endedAtMs, failedAtMs, pauses }: EndedProcess): number {
  if (failedAtMs === undefined || failedAtMs < startedAtMs) return Number.POSITIVE_INFINITY;
  const pausedMs = ({ fromMs, untilMs }: Pause): number => Math.max(0, untilMs - Math.max(fromMs, failedAtMs));
  return pauses.reduce((ranMs, pause) => ranMs - pausedMs(pause), endedAtMs - failedAtMs);
}

/** Collects the times that the rule needs, for the processes of one member. */
export class ProcessTimes {
  readonly #nowMs: () => number;
  #startedAtMs = 0;
  #pauses: Pause[] = [];
  #pausedAtMs = 0;
  isDiskRepaired = true;
  isDamaged = false;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  started(): void {
    this.#startedAtMs = this.#nowMs();
    this.#pauses = [];
  }

  paused(): void {
    this.#pausedAtMs = this.#nowMs();
  }

  resumed(): void {
    this.#pauses.push({ fromMs: this.#pausedAtMs, untilMs: this.#nowMs() });
  }

  /** The times of a process that ends now. */
  ended(): Pick<EndedProcess, "startedAtMs" | "endedAtMs" | "pauses" | "isDiskRepaired" | "isDamaged"> {
    const { isDiskRepaired, isDamaged } = this;
    return {
      startedAtMs: this.#startedAtMs,
      endedAtMs: this.#nowMs(),
      pauses: this.#pauses,
      isDiskRepaired,
      isDamaged,
    };
  }
}
