/*
 * The one rule for a process that ends without a kill, in every world with real programs. Each excuse names one
 * mechanism, and ends with its fault. Every other end is a crash.
 */

import { isInterruption } from "../history/logs/runtimes/expected.ts";
import type { Exception } from "../history/logs/runtimes/runtime.ts";
import { evidenceOf } from "./excuses/evidence.ts";
import { isBug, rulingOn } from "./excuses/excuse.ts";
import { type Exit, isCrashSignal, isFault, isOrderly, isSuccess } from "./exit.ts";
import { prematureJoin } from "./faults/join-rules.ts";
import { crashReasonIn, endingEntryIn, isRuntimeError } from "./logs/crash-log.ts";

export interface Pause {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** What a world knows about one process. All times are on one clock. */
export interface EndedProcess extends Pick<Exit, "status" | "isChild" | "isTool" | "calls"> {
  readonly startedAtMs: number;
  readonly endedAtMs: number;
  /** They include the stalls of its threads, and may overlap. */
  readonly pauses: readonly Pause[];
  /** The periods in which a slow disk has delayed a call, in the order of their ends. */
  readonly diskDelays?: readonly Pause[];
  /** The last call to its disk that has really failed. It may be that of an earlier process. */
  readonly failedAtMs: number | undefined;
  /** No fault makes calls of its disk fail any more. */
  readonly isDiskRepaired: boolean;
  /** It began on files that a fault had damaged or deleted. */
  readonly isDamaged?: boolean;
  /** It had got SIGTERM. */
  readonly wasAsked?: boolean;
  /** It had got SIGKILL, but has ended in another way. */
  readonly wasKilled?: boolean;
  /** The time that the server may need for an orderly stop. Absent: the defaults below. */
  readonly stopMs?: number | undefined;
  /** Its exit code says that it has met a bug. Only Faultline's member tells that from a failed disk. */
  readonly reportsBug?: boolean;
  readonly isRemoved?: boolean;
  /** It began on a disk that a fault had emptied, and was not yet seen to create its log. */
  readonly hasEmptyDisk?: boolean;
  /** It is a service of a Procfile, which is started again whenever it ends. */
  readonly isSupervised?: boolean;
  readonly hasFailpoints?: boolean;
  /** The check `leaks` has just let its clock skip an hour or more. */
  readonly hasSkippedTime?: boolean;
  /** An operator has added it to a running cluster. */
  readonly hasJoined?: boolean;
  /** Its last lines. */
  readonly log: readonly string[];
}

/** The ends that are no violation. */
type Excuse =
  /** Faultline has sent SIGKILL. */
  | "killed"
  /** A child has returned an exit code or was killed, which its parent must handle. */
  | "childEnd"
  /** It has ended without an error after SIGTERM. */
  | "stopped"
  /** It has reported an error after SIGTERM, as many servers do for their closed listener. `shutDown` forbids that. */
  | "errorAtStop"
  /** An operator has removed it from its cluster, or it refuses its wiped disk. */
  | "removal"
  | "failpoint"
  /** A service, or a node whose store file allows that, has given up. It is started again. */
  | "supervised"
  | "disk"
  | "damage"
  /** etcd has panicked because its leader remembers the log from before a restore. */
  | "staleSnapshot"
  /** Its watchdog takes the skipped time for a stall. */
  | "skippedTime"
  /** The world starts the member again, up to a limit. */
  | "prematureJoin"
  /** The run is unknown anyway: the cluster has not started, the simulator has met a limit, or a kill was ignored. */
  | "ownFailure";

/**
 * "lateExit" is a crash, although an error of the disk would excuse an earlier end. A busy machine may explain the delay
 * of a "slowExit".
 */
export type ExitReason = Excuse | "slowExit" | "lateExit" | "crash";

/** Time in which a program may stop because of a failed call, while its disk is still broken. */
export const stopsWithinMs = 5_000;
/** After the repair, only an exit that was already in progress is legal. */
export const exitTakesMsMax = 1_000;
/** An orderly exit syncs a few files. A process that makes more slow calls than this has gone on with its work. */
const exitCallsMax = 8;

/** What a process has left behind. */
type Remains = Pick<EndedProcess, "status" | "log" | "calls">;

/** Whether a process has ended by a runtime error such as SIGSEGV. No fault excuses that, and no store file allows it. */
export const hasEndedByBug = ({ status, log }: Remains): boolean =>
  isBug({ status, exception: endingEntryIn(log)?.exception });

/** Whether a process has ended by a signal such as SIGABRT, a runtime error, a panic or an uncaught exception. */
export function showsBug(ended: Remains): boolean {
  const { status, log } = ended;
  if (isCrashSignal(status)) return true;
  return mayFollowFromLog(status) && (isRuntimeError(log) || isUncaught(ended) || endsWithPanic(log));
}

/** Whether a panic, or an exception that nothing has caught, has ended the process. A broken connection does not count. */
function isUncaught(ended: Remains): boolean {
  const exception = endingEntryIn(ended.log)?.exception;
  if (exception === undefined || exception.ends === "unknown") return false;
  if (exception.kind === "panic" && exception.ends === "process") return true;
  return !mayBeOfConnection(exception, ended) && !isInterruption(exception);
}

/** Its calls decide that. The check of crashes adds the faults, to tell an excused end from an unproven one. */
const mayBeOfConnection = (exception: Exception, { calls }: Remains): boolean =>
  rulingOn({ exception }, evidenceOf({ calls }, [])).type !== "bug";

/** With GOTRACEBACK=none, a panic of Go has no stack. */
const endsWithPanic = (log: readonly string[]): boolean => endingEntryIn(log)?.lines[0].startsWith("panic: ") === true;

/** As `showsBug`, before a cluster serves. Many servers then report a wrong flag or a missing module by an exception. */
export const showsBugAtStart = ({ status, log }: Pick<EndedProcess, "status" | "log">): boolean =>
  (showsBug({ status, log }) && endingEntryIn(log)?.exception?.kind !== "error") || isFault(status);

/** An error in the log explains neither a success nor a signal such as SIGKILL. */
const mayFollowFromLog = (status: Exit["status"]): boolean => status.type !== "signal" && !isSuccess(status);

const isSentByOthers = (status: Exit["status"]): boolean =>
  status.type === "signal" && status.sender === "otherProcess";

/** A tool may report its failure by an exception. In Go and Rust, it may also panic about a refused connection. */
function isFailedTool(ended: Remains & Pick<Exit, "isTool">): boolean {
  const { isTool, status, log } = ended;
  const exception = isTool === true && status.type === "code" ? endingEntryIn(log)?.exception : undefined;
  return exception !== undefined && (exception.kind === "error" || mayBeOfConnection(exception, ended));
}

/** An exit code or an uncaught error, but no abort, and no panic that is not about a connection. */
export const hasGivenUp = (ended: Remains): boolean => !showsBug(ended) || isFailedTool({ ...ended, isTool: true });

export function reasonOfExit(ended: EndedProcess): ExitReason {
  const { status, log, wasAsked = false, stopMs } = ended;
  if (ended.isChild === true && (isSentByOthers(status) || !showsBug(ended) || isFailedTool(ended))) return "childEnd";
  if (wasAsked && isOrderly(status)) return "stopped";
  // A program may decide to stop after an error. A nil pointer or a wrong index is no such decision.
  if (hasEndedByBug(ended)) return "crash";
  if (ended.wasKilled === true) return "killed";
  if (ended.isRemoved === true || (ended.hasEmptyDisk === true && refusesEmptyDisk(log))) return "removal";
  if (ended.hasFailpoints === true && hasFailpointPanic(log)) return "failpoint";
  const ranMs = ended.reportsBug === true ? Number.POSITIVE_INFINITY : ranSinceFailureMs(ended);
  if (ranMs <= (stopMs ?? (ended.isDiskRepaired ? exitTakesMsMax : stopsWithinMs))) return "disk";
  // A server may find the damage at its start, or whenever it first reads that place. No repair ends this fault.
  if (ended.isDamaged === true && !isSuccess(status)) return "damage";
  if (ended.isSupervised === true && hasGivenUp(ended)) return "supervised";
  if (ended.hasSkippedTime === true) return "skippedTime";
  if (ended.hasJoined === true && prematureJoin.test(crashReasonIn(log) ?? "")) return "prematureJoin";
  if (wasAsked) return ended.reportsBug === true || showsBug(ended) ? "crash" : "errorAtStop";
  if (ranMs === Number.POSITIVE_INFINITY) return "crash";
  return ranMs <= (stopMs ?? 0) + stopsWithinMs ? "slowExit" : "lateExit";
}

/** The second message is that of a stock etcd which learns of its loss only from the leader's first heartbeat. */
const knownMember = /has already been bootstrapped|Was the raft log corrupted, truncated, or lost\?/;

/** Whether a member has ended because its cluster knows it, or because it cannot repeat its join. */
export const refusesEmptyDisk = (log: readonly string[]): boolean =>
  [knownMember, prematureJoin].some((refusal) => refusal.test(crashReasonIn(log) ?? ""));

export const isCrash = (reason: ExitReason): boolean => ["slowExit", "lateExit", "crash"].includes(reason);

export const hasFailpointPanic = (log: readonly string[]): boolean =>
  log.some((line) => line.includes("panic: failpoint panic"));

/** Infinite if no call of this process has failed. A paused process cannot end, so pauses do not count. */
function ranSinceFailureMs({ startedAtMs, endedAtMs, failedAtMs, pauses, diskDelays = [] }: EndedProcess): number {
  if (failedAtMs === undefined || failedAtMs < startedAtMs) return Number.POSITIVE_INFINITY;
  const waits = [...pauses, ...delaysOfExit(diskDelays.filter(({ untilMs }) => untilMs > failedAtMs))];
  let [ranMs, runsFromMs] = [0, failedAtMs];
  for (const { fromMs, untilMs } of waits.toSorted((a, b) => a.fromMs - b.fromMs)) {
    ranMs += Math.max(0, fromMs - runsFromMs);
    runsFromMs = Math.max(runsFromMs, untilMs);
  }
  return ranMs + Math.max(0, endedAtMs - runsFromMs);
}

/** Returns the delays of the first `exitCallsMax` calls. Parallel calls count as one. */
function delaysOfExit(delays: readonly Pause[]): Pause[] {
  let [calls, endMs] = [0, Number.NEGATIVE_INFINITY];
  return delays.filter(({ fromMs, untilMs }) => {
    if (fromMs >= endMs) [calls, endMs] = [calls + 1, untilMs];
    return calls <= exitCallsMax;
  });
}

/** Collects the times that the rule needs, for the processes of one member. */
export class ProcessTimes {
  readonly #nowMs: () => number;
  #startedAtMs = 0;
  #pauses: Pause[] = [];
  #diskDelays: Pause[] = [];
  #pausedAtMs = 0;
  isDiskRepaired = true;
  isDamaged = false;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  started(): void {
    this.#startedAtMs = this.#nowMs();
    this.#pauses = [];
    this.#diskDelays = [];
  }

  paused(): void {
    this.#pausedAtMs = this.#nowMs();
  }

  resumed(): void {
    this.#pauses.push({ fromMs: this.#pausedAtMs, untilMs: this.#nowMs() });
  }

  /** One of its threads sleeps from now on. It may be the one that would end the process. */
  stalled(durationMs: number): void {
    this.#pauses.push({ fromMs: this.#nowMs(), untilMs: this.#nowMs() + durationMs });
  }

  /** A slow disk has delayed one of its calls until now. */
  waitedForDisk(fromMs: number): void {
    this.#diskDelays.push({ fromMs, untilMs: this.#nowMs() });
  }

  /** The times of a process that ends now. */
  ended(): Pick<EndedProcess, "startedAtMs" | "endedAtMs" | "pauses" | "diskDelays" | "isDiskRepaired" | "isDamaged"> {
    const { isDiskRepaired, isDamaged } = this;
    return {
      startedAtMs: this.#startedAtMs,
      endedAtMs: this.#nowMs(),
      pauses: this.#pauses,
      diskDelays: this.#diskDelays,
      isDiskRepaired,
      isDamaged,
    };
  }
}
