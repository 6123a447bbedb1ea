/*
 * Judges a command that has failed beside a fault. The first rule that applies decides:
 *
 * 1. A crash, a runtime error and a broken assertion are violations.
 * 2. The command is interrupted if it declares that it gave up, during a fault or its recovery.
 * 3. It is interrupted if a fault has hit its last request or its last work on files. early-report.ts judges its earlier lines.
 * 4. If the evidence leaves open whether a fault has caused the failure, that is a doubt.
 * 5. Each other failure is a violation.
 *
 * Words alone never make a command interrupted, apart from the declaration. After a disk error, its name tells a rollback
 * from a look at the data, because both read a file.
 */

import { diskWords } from "../../../history/logs/runtimes/expected.ts";
import { failsRead } from "../../../plan/faults/faults.ts";
import { type MadeFault, periodsOf } from "../../../run/excuses/evidence.ts";
import { type Failure, faultReachMs, isBug } from "../../../run/excuses/excuse.ts";
import { claimOf } from "../../../run/excuses/words.ts";
import { type ExitStatus, isCrashSignal, statusText } from "../../../run/exit.ts";
import { testMachine } from "../folder.ts";
import { hasAnswer, type Request, type Requests } from "../requests/requests.ts";
import { longOutagesAt } from "./long-outages.ts";
import { shortOutageMs } from "./outages.ts";
import type { Conduct } from "./port.ts";

/** All that is known about one failure. */
export interface FailedCommand extends Failure {
  readonly status: ExitStatus;
  readonly message: string;
  /** The end of its output. */
  readonly lines: readonly string[];
  /** For a failed test of a test runner. The last request cannot belong to an earlier one. */
  readonly test?: "last" | "earlier" | undefined;
  readonly isDriver: boolean;
  readonly startedMs: number;
  readonly atMs: number;
  readonly faults: readonly MadeFault[];
  /** The time after a fault within which the services must work again. */
  readonly recoveryMs: number;
  /** Absent in a drill, which sees no calls. */
  readonly requests?: Omit<Requests, "follow"> | undefined;
  /** "other": a call of its machine has failed, but none of its own. */
  readonly diskError?: Conduct["diskError"] | "other";
}

/** `by` is the name under which results count the interruption. `reason` ends with the remedy. */
export type Ruling =
  | { readonly type: "violation" }
  | { readonly type: "interrupted"; readonly by: string }
  | { readonly type: "doubt"; readonly reason: string };

/** EX_TEMPFAIL of sysexits.h. */
const gaveUpCode = 75;
/** A timeout within this time after a fault can be due to it, even if each request has got its answer. */
const promptMs = 5_000;
/** A service that has answered since the faults, and is then silent for this time, has lost the request. */
const answerMsMax = 20_000;

/** Test runners and scripts print their assertions in many forms. A file such as assert.log is none. */
export const brokenAssertion = /(?<![\w./-])assert(?:ion)?(?![\w./-])|Assertion(?:Failed)?Error/i;
/** They turn a doubt into a violation. The numbers of "503 instead of 200" are statuses. */
const wrongDataWords = /\b(?:twice|duplicated?|stale|mismatch|instead of(?! 20\d))(?![\w./-]\w|\w)/i;
const lossWords = /\b(?:lost|missing|corrupt(?:ed)?|damaged|wrong)(?![\w./-]\w|\w)/i;
/** A correct service can cause these complaints during a long outage, and while it catches up. */
const impatientWords =
  /time[d ]*out|deadline|\b(?:give|giving) up|\b(?:no|not|never)\b.*\b(?:within|in time|after \d+ ?(?:m?s|seconds|minutes|tries|attempts))|too long|\bstill (?:pending|queued|running|waiting)|unavailable|bad gateway|(?:error|status|code|http)\W+50[0234]\b|(?:session|token) (?:has |is )?expired|clock.*back|code 124\b/i;

const remedy = `let it exit with ${gaveUpCode} when it gives up, and print "assertion failed" for wrong data`;

/** Applies the rules at the top of this file. */
export function rulingOnCommand(command: FailedCommand): Ruling {
  const { faults, message, status, diskError } = command;
  // Storage engines abort on purpose when their disk fails.
  const isCrash = isBug(command) || (isCrashSignal(status) && diskError === undefined);
  if (faults.length === 0 || isCrash || brokenAssertion.test(message)) return { type: "violation" };
  const by = interruptionOf(command);
  // After a failed read, a correct program may call its data wrong.
  const mayAccuse = !faults.some(({ fault }) => failsRead(fault));
  const isAccused = wrongDataWords.test(message) && mayAccuse;
  const doubt = isAccused ? undefined : doubtAbout(command);
  // A clean-up can print its own error after an assertion. But a retry can also have overcome that assertion.
  const hasAsserted = !command.test && command.lines.some((line) => /assertion failed|AssertionError/i.test(line));
  if (hasAsserted && (by ?? doubt) !== undefined)
    return {
      type: "doubt",
      reason: "it has reported a broken assertion before this error; let it exit at that assertion",
    };
  if (by === "disk error" && !diskWords.test(message)) {
    // A program that has ignored the error can find the loss in a file that it has kept open, or in its memory.
    if (diskError === "reread")
      return {
        type: "doubt",
        reason: `it has read a file after a disk error, and does not name that error; ${remedy}`,
      };
    if (mayAccuse && reportsWrongData(message))
      return { type: "doubt", reason: `it reports wrong data, and not the disk error that it has met; ${remedy}` };
  }
  if (by !== undefined) return { type: "interrupted", by };
  if (hasGaveUpCode(status) && calmMsOf(command) <= faultReachMs)
    return { type: "doubt", reason: "it gave up after the recovery; if the services need longer, raise startMs" };
  return doubt === undefined ? { type: "violation" } : { type: "doubt", reason: `${doubt}; ${remedy}` };
}

/** Whether a line that no failed request explains says that data is wrong. */
export const reportsWrongData = (line: string): boolean =>
  (wrongDataWords.test(line) || lossWords.test(line)) && claimOf([line]) === undefined;

const hasGaveUpCode = (status: ExitStatus): boolean => status.type === "code" && status.code === gaveUpCode;

function interruptionOf(command: FailedCommand): string | undefined {
  const { status, message, diskError, requests, test, atMs } = command;
  const last = test === "earlier" ? undefined : requests?.last;
  const isDeclared = hasGaveUpCode(status) || /\bgave up\b/i.test(message);
  if (isDeclared && (diskError || isDisturbed(command, { fromMs: last?.fromMs ?? atMs, toMs: atMs }))) return "gave up";
  if (diskError === "last" || diskError === "reread") return "disk error";
  if (last === undefined || hasAnswer(last)) return undefined;
  // No fault explains a silence that outlasts the recovery.
  if (!isDisturbed(command, last.outcome === "unanswered" ? { ...last, fromMs: last.toMs } : last)) return undefined;
  return last.outcome === "refused" ? "refusal" : "broken connection";
}

/** Whether a fault or its recovery has been in progress at some time of that period. */
const isDisturbed = ({ faults, recoveryMs }: FailedCommand, period: Pick<Request, "fromMs" | "toMs">): boolean =>
  periodsOf(faults).some(({ fromMs, toMs }) => fromMs <= period.toMs && period.fromMs <= toMs + recoveryMs) ||
  longOutagesAt(period.fromMs, faults).length > 0;

function doubtAbout(command: FailedCommand): string | undefined {
  const { diskError, requests, faults, message, isDriver, startedMs, atMs } = command;
  if (diskError === "earlier")
    return "it has gone on after a disk error, so it may be reporting that error or wrong data";
  if (diskError === "other") return "a disk error has hit its machine, but none of its own calls has failed";
  const outages = longOutagesAt(atMs, faults);
  const hasWaited = outages.some((it) => atMs < it.toMs && atMs - Math.max(it.fromMs, startedMs) > shortOutageMs);
  const isRetried = hasRetried(command);
  const mayHaveWaited = !isRetried || requests?.isPolling;
  if (outages.length > 0 && (impatientWords.test(message) || (isDriver && hasWaited && mayHaveWaited)))
    return "it may only have stopped waiting in a long outage";
  if (mayHaveWaited && mayHaveTimedOut(command)) return "it reports a timeout, which a fault may have caused";
  // Even a retry can get a refusal, and the session tickets of TLS look like an answer.
  const isHidden = requests?.last?.outcome === "hidden" && isDisturbed(command, { ...requests.last, toMs: atMs });
  if (isHidden && (!isRetried || impatientWords.test(message) || message === statusText(command.status)))
    return "TLS or HTTP/2 hides whether its last request has succeeded";
  if (isRetried || !mayPassErrorOn(command)) return undefined;
  return requests
    ? "it reports an error of a connection or a disk, but no fault has hit its last request"
    : "a drill cannot see whether a fault has hit its last request";
}

/** Whether it has overcome the fault. With a second fault in progress, even the answer to a retry can be a refusal. */
function hasRetried({ requests, test, faults }: FailedCommand): boolean {
  if (requests?.retriedMs === undefined || test !== undefined) return false;
  const { retriedMs, failures, answeredMs, last } = requests;
  if (failures.some((it) => it === last || it.toMs <= answeredMs)) return false;
  const later = periodsOf(faults).filter(({ name, toMs }) => name !== "restart" && toMs >= retriedMs);
  return new Set(later.map(({ name, members }) => `${name} ${members}`)).size <= 1;
}

/** The time since the end of the last fault or restart. */
const calmMsOf = ({ faults, atMs }: FailedCommand): number =>
  atMs - Math.max(...periodsOf(faults).map(({ toMs }) => toMs));

/** If the services keep answering, a timeout means that work is lost. */
function mayHaveTimedOut(command: FailedCommand): boolean {
  const [{ message, requests, atMs }, calmMs] = [command, calmMsOf(command)];
  if (claimOf([message])?.cause !== "timeout" || calmMs > faultReachMs) return false;
  if (requests === undefined || calmMs <= promptMs) return true;
  const hasRecovered = requests.answeredMs > atMs - calmMs;
  return requests.failures.some((it) => !hasRecovered || it.toMs - Math.max(it.fromMs, atMs - calmMs) < answerMsMax);
}

/** A service can pass on the error of its own connection or disk, and a clean-up can follow a failed request. */
function mayPassErrorOn(command: FailedCommand): boolean {
  const { message, requests, faults } = command;
  const cause = claimOf([message])?.cause;
  const hasPeers = requests
    ? requests.last !== undefined
    : faults.some(({ result }) => result.members[0] !== testMachine);
  // Without a connection, the end of an input is that of a torn file.
  if (cause !== "connection" && !(cause === "end" && hasPeers) && !diskWords.test(message)) return false;
  return calmMsOf(command) <= faultReachMs || (requests?.failures.some((it) => isDisturbed(command, it)) ?? true);
}
