/*
 * Decides whether a fault explains an error, for the processes, threads and assertions of servers. The words of the error say
 * which evidence it needs. It is excused with that evidence, unproven if the evidence only makes the claim possible, and
 * otherwise a bug.
 */
import { diskWords, isBugKind, textsOf } from "../../history/logs/runtimes/expected.ts";
import type { Exception } from "../../history/logs/runtimes/runtime.ts";
import { type ExitStatus, isFault } from "../exit.ts";
import type { CallAges, Calls, Evidence } from "./evidence.ts";
import { type Claim, claimOf } from "./words.ts";

/** An error with all that its place knows about it. */
export interface Failure {
  /** Only if a process has ended with it. */
  readonly status?: ExitStatus;
  readonly exception?: Exception | undefined;
  /** The text of an error that need not be an exception. */
  readonly message?: string | undefined;
  /** It has ended a program that changes files. Such a program may give up with any words after a disk error. */
  readonly mayGiveUp?: boolean;
}

/** `by` is a few words under which results count the error. `doubt` says which evidence is missing. */
export type Ruling =
  | { readonly type: "bug" }
  | { readonly type: "excused"; readonly by: string }
  | { readonly type: "unproven"; readonly doubt: string };

/** A program reports an error within this time after its cause. */
const promptMs = 5_000;
/** An older fault explains no error. */
export const faultReachMs = 60_000;
/** The ends of a file and of a connection within this time can both be the cause. */
const togetherMs = 100;

const bug: Ruling = { type: "bug" };
/** The ruling on an error that a failed call to the disk explains. */
export const byDisk: Ruling = { type: "excused", by: "disk error" };
const byConnection: Ruling = { type: "excused", by: "broken connection" };
const unproven = (doubt: string): Ruling => ({ type: "unproven", doubt });

/** Whether it is a runtime error, a broken assertion or a sanitizer's report. No evidence excuses those. */
export const isBug = ({ status, exception }: Failure): boolean =>
  (status !== undefined && isFault(status)) || (exception !== undefined && isBugKind(exception));

/** Returns what the evidence makes of the error. */
export function rulingOn(failure: Failure, evidence: Evidence): Ruling {
  if (isBug(failure)) return bug;
  const { exception, message } = failure;
  const texts = message === undefined ? (exception ? textsOf(exception) : []) : [message];
  const claim = claimOf(texts);
  const rulings = [rulingOnDisk(texts, evidence), claim === undefined ? bug : rulingOnClaim(claim, failure, evidence)];
  if (failure.mayGiveUp && evidence.diskAgeMs <= faultReachMs)
    rulings.push(unproven("it follows an error of the disk, but does not name that error"));
  return rulings.find(({ type }) => type === "excused") ?? rulings.find(({ type }) => type === "unproven") ?? bug;
}

/** As `rulingOn`, for an error that only a disk can excuse. */
export function rulingOnDisk(texts: readonly string[], { diskAgeMs }: Evidence): Ruling {
  if (diskAgeMs > faultReachMs || !texts.some((text) => diskWords.test(text))) return bug;
  return diskAgeMs <= promptMs ? byDisk : unproven("the disk had been working again for several seconds");
}

function rulingOnClaim({ cause, isLoose }: Claim, { exception }: Failure, { calls, faultAgeMs }: Evidence): Ruling {
  // A goroutine changes its thread.
  const isShared = exception?.frames.some(({ file }) => file?.endsWith(".go"));
  const ruling =
    calls === undefined
      ? rulingByFaults(cause, faultAgeMs)
      : rulingByCalls(cause, faultAgeMs, isShared ? { ...calls, own: calls.family } : calls);
  // A server that panics with "not the leader" has a bug. Go's bare "EOF" counts only with the call that has met it.
  return !isLoose || (cause === "end" && ruling.type === "excused") ? ruling : bug;
}

function rulingByFaults(cause: Claim["cause"], faultAgeMs: number): Ruling {
  if (cause === "connection" && faultAgeMs <= promptMs) return byConnection;
  return unproven("a drill cannot see whether a connection has caused it; faultline sim can");
}

function rulingByCalls(cause: Claim["cause"], faultAgeMs: number, { own, family }: Calls): Ruling {
  const followsFault = faultAgeMs <= faultReachMs;
  if (
    cause === "end" &&
    own.fileEndAgeMs <= Math.min(promptMs, own.socketEndAgeMs, own.pipeEndAgeMs, own.answerAgeMs)
  ) {
    const isAmbiguous = Math.min(own.socketEndAgeMs, own.failureAgeMs) <= own.fileEndAgeMs + togetherMs;
    return isAmbiguous ? unproven("it follows both the end of a file and that of a connection") : bug;
  }
  const byTime =
    cause !== "timeout" || followsFault ? byConnection : unproven("a peer did not answer, without a recent fault");
  if (hasFailed(cause, own)) return byTime;
  if (cause !== "end" && (own.silenceAgeMs <= promptMs || isLast(own.silenceAgeMs, own))) {
    // A log line needs no answer.
    const isOneWay = cause === "timeout" && own.wait?.hasExpired === false;
    return isOneWay ? unproven("none of its calls on a socket had timed out") : byTime;
  }
  if (cause === "connection" && own.socketEndAgeMs <= promptMs) return byConnection;
  if (cause !== "timeout" && own.pipeEndAgeMs <= promptMs) return unproven("it follows the end of a pipe");
  if (own.usesSockets) return unproven("none of its calls on a socket had just failed");
  const isPassedOn = family.failureAgeMs <= promptMs || (cause !== "end" && family.isCaller && followsFault);
  return isPassedOn ? unproven("it has used no socket, but another thread may have passed the error on") : bug;
}

/** A retry loop may sleep once more before it gives up. */
const isLast = (ageMs: number, { answerAgeMs }: CallAges): boolean => ageMs <= Math.min(answerAgeMs, faultReachMs);

/** Whether a call has just had a result that leads to such an error. */
function hasFailed(cause: Claim["cause"], calls: CallAges): boolean {
  const { failureAgeMs, socketEndAgeMs, wait } = calls;
  if (cause === "end") return Math.min(socketEndAgeMs, failureAgeMs) <= promptMs;
  if (cause === "connection" && failureAgeMs <= promptMs) return true;
  return isLast(failureAgeMs, calls) && failureAgeMs <= (wait?.ageMs ?? Infinity);
}
