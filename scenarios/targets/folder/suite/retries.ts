/*
 * Finds the failed requests that a suite has repeated with success. Equal bytes do not prove that: after an honest error,
 * the next test sends the same handshake, login or clean-up. So the run without faults must confirm each retry:
 *
 * - The request succeeds as often as usual, so its repetition is not that of a later test.
 * - The usual requests follow it, up to an unusual answer or to the end. A test that has got the error skips some.
 * - If the client has added a request between the attempts, an unusual answer follows. A test that prints its state after
 *   an error adds requests too.
 */

import { faultTable } from "../../../plan/faults/faults.ts";
import { commandsIn, type Plan } from "../../../plan/plan.ts";
import { isCrash } from "../point-fault-table.ts";
import { hasAnswer, type LoggedRequest } from "../requests/requests.ts";
import { counterpartsOf, isBroken, isRetried, isSlow, kindOf, waitMsMin } from "./evidence.ts";

type Requests = readonly LoggedRequest[];

/** The requests of both passes of the run without faults. `second` is empty if a check replaces that pass. */
export interface UsualRequests {
  readonly first: Requests;
  readonly second: Requests;
}

interface RetryEvidence extends UsualRequests {
  /** Whether a ping or a read may lie between two attempts. */
  readonly mayAddRequests: boolean;
}

/** A longer answer can have an id or a time. */
const plainBodyBytesMax = 16;

/** A retry can have a new time or port. */
const keyOf = (request: LoggedRequest | undefined): string | undefined => request?.key.replace(/\d{5,}/g, "");

/** Whether a service loses its memory, which can explain a failure after a retry too. */
export const hasRestart = (plan: Plan): boolean =>
  commandsIn(plan).pointFaults.some((it) => isCrash(it) || it.by === "shutDown") ||
  plan.faults.some(({ fault }) => faultTable[fault.fault].harm.node === "down");

/**
 * Replaces all attempts of each such request with the successful one, which then begins with the first. A timeout stays,
 * because data may have expired meanwhile.
 *
 * @param broken those of the requests that a retry can make up for
 */
export function withoutRetries(requests: Requests, broken: Requests, usual: RetryEvidence): Requests {
  const failed = new Set(broken.filter(({ outcome, isHeld }) => outcome !== "unanswered" && !isHeld));
  const kept: LoggedRequest[] = [];
  let hasAdditions = false;
  let next = 0;
  for (const [position, request] of requests.entries()) {
    if (position < next) continue;
    if (!failed.has(request)) {
      kept.push(request);
      continue;
    }
    const later = requests.slice(position).filter((it) => !failed.has(it));
    const key = keyOf(usual.first[kept.length]);
    const retry = later.find((it) => keyOf(it) === key);
    // A connection can fail before the request is complete.
    if (retry === undefined || !hasAnswer(retry) || !key?.startsWith(keyOf(request) ?? "")) return requests;
    const countIn = (all: Requests): number => all.filter((it) => keyOf(it) === key).length;
    if (countIn(later) < countIn(usual.first.slice(kept.length))) return requests;
    const at = later.indexOf(retry);
    const additions = additionsAmong(later.slice(0, at), request, kept);
    const rest = { later: later.slice(at + 1), usuallyLater: usual.first.slice(kept.length + 1) };
    if (!additions.every((it) => usual.mayAddRequests && canPrepare(it, rest))) return requests;
    hasAdditions ||= additions.length > 0;
    kept.push({ ...retry, fromMs: request.fromMs, retryMs: retry.fromMs });
    next = requests.indexOf(retry) + 1;
  }
  return next > 0 && goesOnAsUsual(kept, usual, hasAdditions) ? kept : requests;
}

/**
 * Whether that error quotes a word by which the answer to a retry, or a later answer, differs from the usual one. A test
 * that repeats a request after an honest error sends the same bytes as a client that retries, but its error has no such word.
 *
 * @param requests the result of `withoutRetries`
 */
export function quotesAnswerOfRetry(error: string, requests: Requests, usual: Requests): boolean {
  const [quoted, from] = [new Set(error.match(/\w+/g)), requests.findIndex(isRetried)];
  const wordsOf = (it: LoggedRequest | undefined) => new Set(`${it?.status ?? ""} ${it?.body ?? ""}`.match(/\w+/g));
  const isQuoted = (it: LoggedRequest, at: number) =>
    !wordsOf(it).difference(wordsOf(usual[at])).isDisjointFrom(quoted);
  return from >= 0 && requests.some((it, at) => at >= from && keyOf(it) === keyOf(usual[at]) && isQuoted(it, at));
}

/** A request has got its answer late, at its first attempt or at a later one. */
export interface Delay {
  /** Its first attempt. */
  readonly request: LoggedRequest;
  readonly toMs: number;
}

/**
 * Returns the longest first. The attempts of a request that has never succeeded are no delay, and neither is the wait for
 * the next answer. Otherwise the length of an outage would explain what the application makes of that error.
 *
 * @param usual the requests of the run without faults
 */
export function delaysAmong(requests: Requests, broken: Requests, usual: Requests): Delay[] {
  const failed = new Set(broken.filter((it) => !it.isHeld || isBroken(it)));
  const positions = counterpartsOf(requests, usual);
  const delays: Delay[] = [];
  let next = 0;
  for (const [position, request] of requests.entries()) {
    if (position < next) continue;
    if (!failed.has(request)) {
      if (isSlow(request) || isRetried(request)) delays.push({ request, toMs: request.toMs });
      continue;
    }
    // A refused connection does not show which request was due.
    const key = keyOf(request) || keyOf(usual[positions.get(request) ?? -1]);
    const answered = requests.slice(position).filter((it) => hasAnswer(it) && !failed.has(it));
    const retry = answered.find((it) => key !== undefined && keyOf(it)?.startsWith(key));
    if (retry !== undefined) delays.push({ request, toMs: retry.toMs });
    const last = retry ?? answered[0];
    if (last === undefined) break;
    next = requests.indexOf(last) + 1;
  }
  return delays.sort((a, b) => a.toMs - a.request.fromMs - (b.toMs - b.request.fromMs)).reverse();
}

/** The requests between two attempts, without the handshake of the failed connection and the start of its transaction. */
function additionsAmong(between: Requests, failed: LoggedRequest, earlier: Requests): Requests {
  const last = between.findLastIndex((it, position) => keyOf(it) !== keyOf(earlier.at(position - between.length)));
  const opening = earlier.filter(({ connection }) => connection === failed.connection);
  return between.slice(0, last + 1).filter(({ connection, label }) => {
    const isRepeated = connection !== failed.connection && label === opening[0]?.label;
    if (isRepeated) opening.shift();
    return !isRepeated;
  });
}

/**
 * A ping or a read can prepare a retry. A request that replaces a later one of the usual run cannot: it shows that the
 * test has gone on, for example to its clean-up.
 */
function canPrepare(request: LoggedRequest, { later, usuallyLater }: Rest): boolean {
  const countIn = (all: Requests): number => all.filter((it) => kindOf(it) === kindOf(request)).length;
  return hasAnswer(request) && countIn(later) >= countIn(usuallyLater);
}

/** The requests after the last attempt, and those that follow it without faults. */
interface Rest {
  readonly later: Requests;
  readonly usuallyLater: Requests;
}

function goesOnAsUsual(requests: Requests, usual: UsualRequests, needsOtherAnswer: boolean): boolean {
  const from = requests.findLastIndex(isRetried);
  for (const [position, expected] of usual.first.entries()) {
    if (position < from) continue;
    const request = requests[position];
    if (request === undefined || keyOf(request) !== keyOf(expected)) return false;
    if (hasOtherAnswer(request, expected, usual)) return true;
  }
  if (needsOtherAnswer) return false;
  // With the usual answers, the pause before a retry can be the only reason for the failure.
  return (
    requests.every((it) => !isRetried(it) || it.toMs - it.fromMs < waitMsMin) ||
    requests.some(({ body }, position) => position > from && body !== usual.first[position]?.body)
  );
}

/** Ids and times also differ between the two passes without faults, so only the words of both count. */
function hasOtherAnswer(request: LoggedRequest, expected: LoggedRequest, { first, second }: UsualRequests): boolean {
  if (request.status === expected.status && request.body === expected.body) return false;
  const kind = kindOf(expected);
  const alike = (all: Requests): Requests => all.filter((it) => kindOf(it) === kind);
  const again = alike(second)[alike(first).indexOf(expected)];
  if (again === undefined) return request.status !== expected.status || expected.body.length <= plainBodyBytesMax;
  const wordsOf = ({ status, body }: LoggedRequest): string[] => `${status} ${body}`.split(/[\s\0,"]+/);
  const [got, once, twice] = [wordsOf(request), wordsOf(expected), wordsOf(again)];
  if (once.join() === twice.join()) return true;
  return once.some((word) => {
    const countIn = (words: readonly string[]): number => words.filter((it) => it === word).length;
    return word !== "" && countIn(got) < Math.min(countIn(once), countIn(twice));
  });
}
