/*
 * Compares the requests of a test suite with those that it makes without faults.
 */

import { hasAnswer, type LoggedRequest } from "../requests/requests.ts";
import type { SuitePass } from "../run/suite-pass.ts";
import { kindOfName } from "../search/points.ts";

type Requests = readonly LoggedRequest[];

/** A period in which the suite sleeps, polls, or waits for an answer. */
export interface Wait {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A shorter time between two requests can be that of a computation. */
export const waitMsMin = 20;
/** A faster answer has not waited for a fault. */
const slowMsMin = 200;

/** A server answers so if a request has not reached it, for example behind a proxy. Source: RFC 9110 §15.5.9. */
const requestTimeout = 408;

/** Equal for requests that differ only in their values. */
export const kindOf = ({ peer, label }: LoggedRequest): string =>
  `${peer} ${kindOfName(label.replace(/[\da-f-]{16,}/gi, ""))}`;
/** Whether it has failed, has got no answer, or has been refused. */
export const isBroken = ({ outcome, status }: LoggedRequest): boolean =>
  outcome !== undefined && (!hasAnswer({ outcome }) || status === requestTimeout);
/** Whether it stands for several attempts. */
export const isRetried = ({ retryMs }: LoggedRequest): boolean => retryMs !== undefined;
/** Whether it can have waited for a fault. */
export const isSlow = ({ fromMs, toMs }: Wait): boolean => toMs - fromMs >= slowMsMin;

/** The start of the same command in another run, or in another phase. */
export const twinOf = (pass: SuitePass, others: readonly SuitePass[], phase = pass.phase): SuitePass | undefined =>
  others.find((it) => it.phase === phase && it.name === pass.name);

/** Later tests can fail as a result of the first one, so only that counts. */
export const failsAlike = ({ failedTests: [first] }: SuitePass, other: SuitePass | undefined): boolean =>
  other?.failedTests.some(({ test }) => test === first?.test) === true;

/** The requests that had no success or were held back, apart from those that a test provokes on purpose. */
export function brokenAmong(requests: Requests, usual: Requests): LoggedRequest[] {
  const keyOf = (it: LoggedRequest): string => `${kindOf(it)} ${it.outcome} ${it.status}`;
  // A proxy passes a failure on by closing its client's connection.
  const endOf = (it: LoggedRequest): string => `${it.peer} ${it.outcome} ${it.isHungUp}`;
  const usualEnds = new Set(usual.map(endOf));
  const broken = requests.filter((it) => isBroken(it) || it.isHeld || (it.isHungUp && !usualEnds.has(endOf(it))));
  for (const expected of usual.filter(isBroken)) {
    const same = broken.find((it) => !it.isHeld && keyOf(it) === keyOf(expected));
    if (same !== undefined) broken.splice(broken.indexOf(same), 1);
  }
  return broken;
}

/** The request that has taken longest, if it has waited or was repeated, and has ended after that time. */
export const slowestAmong = (requests: Requests, faultMs: number): LoggedRequest | undefined =>
  longestOf(requests.filter((it) => it.toMs > faultMs && (isSlow(it) || isRetried(it))))[0];

/** Returns at most one. */
export const longestOf = <Period extends Wait>(periods: readonly Period[]): Period[] =>
  periods.toSorted((a, b) => a.toMs - a.fromMs - (b.toMs - b.fromMs)).slice(-1);

/** For each request, the position of its counterpart in the run without faults. A failed test skips some requests. */
export function counterpartsOf(requests: Requests, usual: Requests): ReadonlyMap<LoggedRequest, number> {
  const kinds = usual.map(kindOf);
  let next = 0;
  return new Map(
    requests.map((request, position) => {
      const isRepeated = request.label === requests[position - 1]?.label && kinds[next] !== kindOf(request);
      if (!isRepeated) next = Math.max(next, kinds.indexOf(kindOf(request), next)) + 1;
      return [request, next - 1];
    }),
  );
}

/** The first request after that time with another outcome than usual, or else with another kind of body. */
export function deviationIn(requests: Requests, usual: Requests, faultMs: number) {
  const pairs = [...counterpartsOf(requests, usual)]
    // Only the last answer of a poll counts.
    .filter(([{ key, toMs }], position) => toMs >= faultMs && key !== requests[position + 1]?.key)
    .map(([request, position]) => ({
      request,
      usual: usual.slice(position).find((it, at, rest) => it.key !== rest[at + 1]?.key),
    }));
  const bodyOf = (it: LoggedRequest | undefined): string => it?.body.replace(/[\w:.-]*\d[\w:.-]{5,}/g, "") ?? "";
  return (
    pairs.find(
      ({ request, usual }) => usual && (request.status !== usual.status || isBroken(request) !== isBroken(usual)),
    ) ??
    pairs.find(({ request, usual }) => kindOfName(bodyOf(request)) !== kindOfName(bodyOf(usual))) ??
    pairs.find(({ request, usual }) => bodyOf(request) !== bodyOf(usual))
  );
}

/** The waits between its first request and its end, as far as they follow that time. */
export function waitsOf({ requests, toMs: endMs }: SuitePass, faultMs: number): Wait[] {
  const waits: Wait[] = [];
  for (const [position, { label, fromMs }] of requests.entries()) {
    const next = requests[position + 1];
    const toMs = Math.min(next?.fromMs ?? endMs, endMs);
    const last = waits.at(-1);
    if (toMs <= faultMs || fromMs > endMs) continue;
    if (last?.toMs === fromMs && label === requests[position - 1]?.label) waits.splice(-1, 1, { ...last, toMs });
    // The request must have left before the wait begins.
    else if (toMs - fromMs >= waitMsMin || next?.label === label)
      waits.push({ fromMs: Math.max(fromMs + 1, faultMs), toMs });
  }
  return waits;
}

/** Says what a request has got. */
export function outcomeText({ outcome, status }: LoggedRequest): string {
  if (status !== undefined && outcome !== "failed" && outcome !== "unanswered") return `the status ${status}`;
  const texts = { answered: "an answer", hidden: "an answer", refused: "a refusal", failed: "a connection error" };
  return outcome === undefined || outcome === "unanswered" ? "no answer" : texts[outcome];
}
