/*
 * Judges a test suite by what it has received. A suite expects success, so it may fail when a fault has broken one of its
 * requests, or when a service has answered with a status of 500 or more. A successful retry takes that excuse away. The
 * error of such a test must be one that the setting `allowError` declares. Without that setting it must be the error of the
 * request, or else it is a doubt. An error that the setting `excuseError` declares is honest under both rules.
 *
 * Each other failure is a finding, unless a control run shows that a correct application causes it too:
 *
 * - The test passes if the suite stands still until the services have caught up. So work was late, and not lost.
 * - The test also fails if the suite is only delayed, without any fault. So its data expires.
 * - After the recovery, the test also fails if the suite was only ended at the same request. So it meets its leftovers.
 */

import type { Violation } from "../../../check/verdict.ts";
import { identityOf } from "../../../history/logs/identity.ts";
import type { PlannedCommands } from "../../../plan/folder-plan.ts";
import { commandsIn, type Plan } from "../../../plan/plan.ts";
import { type ExcusedFailure, sumExcusedFailures } from "../../../verdict/excused-failures.ts";
import { doubtOf, type Untested } from "../../../verdict/untested.ts";
import { allowedErrorsOf } from "../allowed-errors.ts";
import { hasAnswer, type LoggedRequest } from "../requests/requests.ts";
import type { Course } from "../run/long-outages.ts";
import { type FailedTest, repetitionDelayMs, type SuitePass } from "../run/suite-pass.ts";
import { withoutFaults } from "../search/controls.ts";
import { withCommands } from "../search/plans.ts";
import {
  assertsWrongValue,
  doubtOfTest,
  excusedFailureOf,
  firstErrorOf,
  hasOnlyErrors,
  lineForHonest,
  reportsBroken,
  type TestOutput,
  withoutLogs,
} from "./errors.ts";
import {
  brokenAmong,
  counterpartsOf,
  deviationIn,
  failsAlike,
  isBroken,
  isRetried,
  isSlow,
  longestOf,
  outcomeText,
  slowestAmong,
  twinOf,
  waitMsMin,
  waitsOf,
} from "./evidence.ts";
import { interruptions, lateExcuses } from "./excuses.ts";
import { described } from "./finding.ts";
import { delaysAmong, hasRestart, quotesAnswerOfRetry, withoutRetries } from "./retries.ts";

/** Yields the plans of control runs, and takes their passes. */
type Controlled<Result> = Generator<Plan, Result, readonly SuitePass[]>;

/** What the failed passes of one run mean. */
export interface SuiteRuling {
  readonly violation?: Violation | undefined;
  /** The one with that violation. */
  readonly pass?: SuitePass;
  readonly excuses: readonly string[];
  /** Without those whose errors the user has allowed. */
  readonly excusedFailures: readonly ExcusedFailure[];
  readonly doubts: readonly Untested[];
}

/** What one failed pass means. */
interface PassRuling {
  /** Undefined for a finding. */
  readonly excuse: string | undefined;
  /** The pass with only the failed tests that the result must show. */
  readonly shown: SuitePass;
  /** The first request that excuses those tests. */
  readonly broken?: LoggedRequest | undefined;
  /** The further failed tests, which are doubts. */
  readonly unexplained?: readonly FailedTest[];
  readonly isDisallowed?: boolean;
}

/** A queue may take minutes to deliver a job again. The short wait comes first, because it is cheap. */
const patiencesMs = [15_000, 330_000];
/** The most interrupted requests of one run at which controls end the suite. */
const cutsMax = 8;
/** The most delays of one interrupted run that controls imitate. */
const delaysMax = 4;
/** A message more or less moves a step by less than this time. */
const sameMsMax = 5;

/** @param passes those of a complete run with faults */
export function* judgeSuite(plan: Plan, course: Course, passes: readonly SuitePass[]): Controlled<SuiteRuling> {
  const failed = passes.filter((it) => it.phase !== "repetition" && (it.failure || it.isStopped));
  const [excuses, doubts] = [new Map<string, string>(), [] as Untested[]];
  const skipping = passes.filter(
    (it) => it.phase === "recovery" && !it.failure && it.requests.slice(-1).some(isBroken),
  );
  if (failed.length + skipping.length === 0) return { excuses: [], excusedFailures: [], doubts };
  const usual = yield withoutFaults(plan);
  const trial = new Trial(plan, course, passes, usual);
  for (const pass of skipping) {
    const last = trial.brokenIn(pass).find((it) => it === pass.requests.at(-1));
    const name = last && `${pass.name} passes after the recovery, although its last request got ${outcomeText(last)}`;
    if (name) doubts.push(doubtOf(name, "it may have skipped its tests; let it fail if a service does not work"));
  }
  const excused: ExcusedFailure[] = [];
  const ruling = (): SuiteRuling => ({
    excuses: [...excuses.values()],
    excusedFailures: sumExcusedFailures(excused).map((it) => ({ ...it, runs: 1 })),
    doubts,
  });
  for (const pass of failed) {
    const { phase } = pass;
    const {
      excuse,
      shown,
      broken,
      unexplained = [],
      isDisallowed = false,
    }: PassRuling = phase === "drivers"
      ? yield* trial.rulingOn(pass)
      : { excuse: yield* trial.lateExcuseOf(pass), shown: pass };
    if (excuse !== undefined) {
      excuses.set(phase, excuse);
      for (const test of withoutLogs(shown.failedTests, twinOf(pass, usual)))
        excused.push(excusedFailureOf(test, excuse, broken));
    }
    doubts.push(...unexplained.map(doubtOfTest));
    const { failure } = shown;
    if (excuse !== undefined || failure === undefined) continue;
    if (phase !== "drivers" || isDisallowed || !trial.hasHiddenAnswer(pass)) {
      const run = { plan, faultMs: course.faultMs, passes, calm: twinOf(pass, usual), isDisallowed };
      return { ...ruling(), violation: described(failure, shown, run), pass };
    }
    const why = "TLS or HTTP/2 hides whether a request has failed; let the tests use plain HTTP/1, or";
    for (const test of withoutLogs(shown.failedTests, twinOf(pass, usual)))
      if (trial.isDeclared(test)) {
        excuses.set(phase, interruptions.refused);
        excused.push(excusedFailureOf(test, interruptions.refused, undefined));
      } else doubts.push(doubtOf(test.violation.complaint ?? pass.name, `${why}, ${lineForHonest(test)}`));
  }
  return ruling();
}

const withFailed = (pass: SuitePass, failedTests: readonly FailedTest[]): SuitePass => ({
  ...pass,
  failedTests,
  failure: failedTests[0]?.violation,
});

class Trial {
  readonly #plan: Plan;
  readonly #course: Course;
  readonly #passes: readonly SuitePass[];
  readonly #usual: readonly SuitePass[];

  /** @param usual the passes of the run without faults */
  constructor(plan: Plan, course: Course, passes: readonly SuitePass[], usual: readonly SuitePass[]) {
    this.#plan = plan;
    this.#course = course;
    this.#passes = passes;
    this.#usual = usual;
  }

  /** For a pass beside the faults. */
  *rulingOn(whole: SuitePass): Controlled<PassRuling> {
    if (this.#isStopped(whole)) return { excuse: interruptions.killed, shown: whole };
    const pass = this.#withoutRetries(whole);
    const broken = this.brokenIn(pass);
    const excuse = broken[0]?.outcome === "refused" ? interruptions.refused : interruptions.broken;
    if (this.#course.allowError === undefined) {
      if (broken.length > 0) return yield* this.#rulingOnInterrupted(pass, excuse);
      return {
        excuse: (yield* this.#isLate(pass, this.#course.faultMs)) ? interruptions.late : undefined,
        shown: pass,
      };
    }
    const isInterrupted = broken.length > 0 || this.hasHiddenAnswer(pass);
    const open = isInterrupted ? this.#disallowedIn(pass) : pass.failedTests;
    // A control that waits out the outage would also hide what the application makes of an error.
    const errors = broken.filter(
      ({ key, fromMs }) => !pass.requests.some((it) => it.fromMs >= fromMs && hasAnswer(it) && it.key.startsWith(key)),
    );
    const sinceMs = errors.reduce((last, { toMs }) => Math.max(last, toMs), this.#course.faultMs);
    for (const position of open.keys()) {
      const rest = withFailed(pass, open.slice(position));
      if (!(yield* this.#isLate(rest, sinceMs))) return { excuse: undefined, shown: rest, isDisallowed: isInterrupted };
    }
    return { excuse: open.length > 0 ? interruptions.late : excuse, shown: withFailed(pass, open) };
  }

  /** Without the setting `allowError`. */
  *#rulingOnInterrupted(pass: SuitePass, excuse: string): Controlled<PassRuling> {
    const broken = this.brokenIn(pass);
    const failed = withoutLogs(pass.failedTests, twinOf(pass, this.#usual));
    const unexplained: FailedTest[] = [];
    for (const test of failed)
      if (!this.#isHonest(test, broken) && !(yield* this.#expiresIn(withFailed(pass, [test])))) unexplained.push(test);
    const explained = failed.filter((it) => !unexplained.includes(it));
    return { excuse, shown: withFailed(pass, explained), broken: broken[0], unexplained };
  }

  /** Whether the setting `excuseError` matches its error. */
  isDeclared(test: TestOutput): boolean {
    return allowedErrorsOf(this.#course).allows(firstErrorOf(test));
  }

  #isHonest(test: TestOutput, broken: readonly LoggedRequest[]): boolean {
    return this.isDeclared(test) || reportsBroken(test, broken, this.#usual);
  }

  /** Matches each error without the setting `allowError`. */
  get #allowed(): RegExp {
    const { allowError = "", excuseError } = this.#course;
    return new RegExp(excuseError === undefined ? allowError : `${allowError}|${excuseError}`);
  }

  /** Tests can also miss the service of their container at a Unix socket or among the processes, where no request shows it. */
  #isStopped(pass: SuitePass): boolean {
    if (pass.isStopped || !pass.hasLostHost || pass.failure === undefined) return pass.isStopped;
    return this.brokenIn(pass).length === 0 && !deviationIn(pass.requests, this.#usualOf(pass), this.#course.faultMs);
  }

  /** Empty without the setting `allowError`. */
  #disallowedIn(pass: SuitePass): FailedTest[] {
    const allowed = this.#allowed;
    return withoutLogs(pass.failedTests, twinOf(pass, this.#usual)).filter((it) => !allowed.test(firstErrorOf(it)));
  }

  hasHiddenAnswer({ requests }: SuitePass): boolean {
    return requests.some(({ outcome, toMs }) => outcome === "hidden" && toMs >= this.#course.faultMs);
  }

  #withoutRetries(pass: SuitePass): SuitePass {
    if (this.hasHiddenAnswer(pass)) return pass;
    // No retry brings back what a stock Redis or a broker forgets in a restart, even behind a service of HTTP.
    if (hasRestart(this.#plan) && this.#course.allowError === undefined) return pass;
    const { allowError } = this.#course;
    const failed = withoutLogs(pass.failedTests, twinOf(pass, this.#usual));
    // An honest error has reached the test, so a repetition is the test's own, as in a clean-up.
    if (allowError !== undefined && failed.some((it) => hasOnlyErrors(it, this.#allowed))) return pass;
    const usual = { first: this.#usualOf(pass), second: twinOf(pass, this.#usual, "recovery")?.requests ?? [] };
    const broken = this.brokenIn(pass);
    // A test that prints its state and cleans up after an error sends what a client sends that pings and retries.
    const mayAddRequests = failed.every((it) => assertsWrongValue(it, broken));
    const requests = withoutRetries(pass.requests, broken, { ...usual, mayAddRequests });
    const blamesRetry = (it: FailedTest): boolean =>
      (it.messages?.map(({ text }) => text) ?? [it.error]).some(
        (error) => !this.#isHonest({ error }, broken) && quotesAnswerOfRetry(error, requests, usual.first),
      );
    return allowError !== undefined || failed.some(blamesRetry) ? { ...pass, requests } : pass;
  }

  /** Whether a delay explains its first failed test. @param sinceMs a patient suite stands still only after this time */
  *#isLate(pass: SuitePass, sinceMs: number): Controlled<boolean> {
    if ((yield* this.#isImpatient(pass, sinceMs)) && !(yield* this.#needsNoLateWork(pass))) return true;
    return yield* this.#expiresIn(pass);
  }

  /** For a pass after the recovery. */
  *lateExcuseOf(pass: SuitePass): Controlled<string | undefined> {
    const { fromMs, toMs } = this.#course;
    if (yield* this.#meetsLeftovers(pass)) return lateExcuses.leftovers;
    if (twinOf(pass, this.#passes, "repetition")?.failedTests.length === 0) {
      const later = yield withCommands(this.#plan, { furtherRecoveryMs: repetitionDelayMs });
      if (twinOf(pass, later)?.failedTests.length === 0) return lateExcuses.slow;
    }
    if (this.brokenIn(pass).length > 0) return undefined;
    if (yield* this.#isImpatient(pass)) return lateExcuses.slow;
    const isLong = toMs - fromMs > repetitionDelayMs;
    return isLong && (yield* this.#failsWithout(pass, { pointsUntilMs: Math.ceil(toMs) }))
      ? lateExcuses.expired
      : undefined;
  }

  #usualOf(pass: SuitePass): readonly LoggedRequest[] {
    return twinOf(pass, this.#usual)?.requests ?? [];
  }

  brokenIn(pass: SuitePass): LoggedRequest[] {
    return brokenAmong(pass.requests, this.#usualOf(pass)).filter(({ toMs }) => toMs >= this.#course.faultMs);
  }

  /** The suite and its clock stand still in one of its waits, so that none of its time limits ends. */
  *#isImpatient(pass: SuitePass, sinceMs = this.#course.faultMs): Controlled<boolean> {
    const { faultMs } = this.#course;
    const { request, usual } = deviationIn(pass.requests, this.#usualOf(pass), faultMs) ?? {};
    const isFinal =
      request?.status !== usual?.status && request === pass.requests.findLast((it) => it.label === request?.label);
    // No later wait explains a wrong status, unless the suite asks again.
    const waits = waitsOf(isFinal && request ? { ...pass, toMs: request.toMs } : pass, sinceMs);
    const holds: { atMs?: number; afterRequests?: number }[] = [
      ...new Set([...longestOf(waits), ...waits.slice(0, 1)]),
    ].map((it) => ({ atMs: it.fromMs }));
    // A long poll has its time limit in the server, so the suite must stand still before that request.
    const slowest = slowestAmong(pass.requests, sinceMs);
    const attempts = twinOf(pass, this.#passes)?.requests ?? [];
    const afterRequests =
      slowest && isSlow(slowest)
        ? attempts.findIndex((it) =>
            isRetried(slowest) ? it.fromMs === slowest.fromMs && !hasAnswer(it) : it === slowest,
          )
        : 0;
    if (afterRequests > 0 && pass.phase === "drivers") holds.push({ afterRequests });
    for (const patienceMs of patiencesMs) {
      for (const hold of holds) {
        const { atMs = faultMs } = hold;
        const forMs = Math.max(0, Math.ceil(this.#course.toMs - atMs)) + patienceMs;
        const patient = twinOf(pass, yield withCommands(this.#plan, { hold: { ...hold, forMs } }));
        // The held request may have led to the point of the fault.
        const hasSameFault = hold.atMs !== undefined || Math.abs((patient?.faultMs ?? Infinity) - faultMs) < sameMsMax;
        if (patient === undefined || !hasSameFault) continue;
        const isRefused =
          pass.phase === "drivers" &&
          this.brokenIn(this.#withoutRetries(patient)).some(({ fromMs }) => fromMs <= atMs) &&
          this.#disallowedIn(patient).every((it) => it.test !== pass.failedTests[0]?.test);
        if (isRefused || !failsAlike(pass, patient)) return true;
      }
    }
    return false;
  }

  /**
   * A patient suite also misses a wrong answer that a service gives only during the outage. So the fault and that
   * request both move to a time when all work for it is done.
   */
  *#needsNoLateWork(pass: SuitePass): Controlled<boolean> {
    const [fault, ...others] = commandsIn(this.#plan).pointFaults;
    const { request, usual } = deviationIn(pass.requests, this.#usualOf(pass), this.#course.faultMs) ?? {};
    if (!fault || others.length > 0 || !request || !usual || ["lostReply", "lateRequest"].includes(fault.by))
      return false;
    const afterRequests = this.#usualOf(pass).indexOf(usual);
    // A health check needs time to notice an outage, so the request meets the fault at the same age.
    const ageMs = Math.max(1, request.fromMs - this.#course.faultMs);
    const hold = { afterRequests, forMs: Math.ceil(usual.toMs - usual.fromMs + ageMs) };
    const atUs = Math.floor(1_000 * (afterRequests > 0 ? usual.toMs : usual.fromMs - ageMs));
    const moved = twinOf(
      pass,
      yield withCommands(this.#plan, { pointFaults: [{ ...fault, point: 1, atUs }], pointsUntilMs: 0, hold }),
    );
    if (moved === undefined || !failsAlike(pass, moved) || this.brokenIn(moved).length > 0) return false;
    // Two bodies can differ by chance, while the test has only reached its time limit again.
    if (request.status === usual.status && slowestAmong(moved.requests, atUs / 1_000)) return false;
    const again = deviationIn(moved.requests, this.#usualOf(pass), atUs / 1_000);
    const recurs =
      again?.usual === usual && again.request.outcome === "answered" && again.request.status === request.status;
    return recurs && !(yield* this.#failsWithout(pass, { hold }));
  }

  /**
   * The delay of a slow request comes before or after that request. The control has none of the failed attempts that have
   * caused such a delay, so it must then fail with the same error.
   */
  *#expiresIn(pass: SuitePass): Controlled<boolean> {
    const broken = this.brokenIn(pass);
    const delays = delaysAmong(pass.requests, broken, this.#usualOf(pass)).filter(
      ({ toMs }) => toMs > this.#course.faultMs,
    );
    for (const { request, toMs } of delays.slice(0, broken.length > 0 ? delaysMax : 1)) {
      const stepMs = isSlow({ ...request, toMs }) ? 1_000 : waitMsMin;
      const forMs = stepMs * Math.ceil((toMs - request.fromMs) / stepMs);
      for (const afterRequests of this.#placesAround(pass, [request])) {
        const control = yield* this.#withoutFaults(pass, { hold: { afterRequests, forMs } });
        if (this.#explains(control, pass) || this.#hasSameError(control, pass)) return true;
      }
    }
    return false;
  }

  /** A broken request may or may not have had its effect, so the suite ends before it and after it. */
  *#meetsLeftovers(pass: SuitePass): Controlled<boolean> {
    const { faultMs } = this.#course;
    for (const first of this.#passes.filter(({ phase }) => phase === "drivers")) {
      const [{ requests, failure }, isStopped] = [first, this.#isStopped(first)];
      const waiting = waitsOf(first, faultMs).flatMap(({ toMs }) => requests.findLast((it) => it.fromMs < toMs) ?? []);
      const cut = [...this.brokenIn(first), ...(isStopped ? requests.slice(-1) : []), ...(failure ? waiting : [])];
      // A request that arrives after its retry can do the work of the next one, as EVALSHA does once EVAL has loaded its script.
      const late = cut.filter(({ isHeld, outcome }) => isHeld && outcome === "unanswered");
      const places = [...this.#placesAround(first, cut).slice(0, 2 * cutsMax), ...this.#placesAround(first, late, 1)];
      for (const afterRequests of [...new Set(places)].slice(0, 3 * cutsMax))
        if (yield* this.#failsWithout(pass, { hold: { afterRequests } })) return true;
    }
    return false;
  }

  /** As numbers of requests in the run without faults. @param offset 1 for the places around the requests that follow */
  #placesAround(pass: SuitePass, requests: readonly LoggedRequest[], offset = 0): number[] {
    const usual = this.#usualOf(pass);
    const positions = counterpartsOf(pass.requests, usual);
    const places = requests.flatMap((it) => positions.get(it) ?? []).flatMap((at) => [at + offset + 1, at + offset]);
    return [...new Set(places)].filter((count) => count > 0 && count <= usual.length);
  }

  /** Whether the test also fails without the faults. */
  *#failsWithout(pass: SuitePass, changes: Partial<PlannedCommands>): Controlled<boolean> {
    return this.#explains(yield* this.#withoutFaults(pass, changes), pass);
  }

  *#withoutFaults(pass: SuitePass, changes: Partial<PlannedCommands>): Controlled<SuitePass | undefined> {
    return twinOf(pass, yield withCommands(withoutFaults(this.#plan), changes));
  }

  /** Apart from its numbers, in the first failed test. */
  #hasSameError(control: SuitePass | undefined, pass: SuitePass): boolean {
    const errorsOf = (it: SuitePass | undefined): string[] =>
      withoutLogs(it?.failedTests ?? [], twinOf(pass, this.#usual)).map(
        (failed) => `${failed.test}: ${identityOf(firstErrorOf(failed))}`,
      );
    const [first] = errorsOf(pass);
    return first !== undefined && errorsOf(control).includes(first);
  }

  /** A wrong answer does not explain a service that cannot answer. */
  #explains(control: SuitePass | undefined, pass: SuitePass): boolean {
    if (control === undefined || !failsAlike(pass, control)) return false;
    const errorsOf = (it: SuitePass) =>
      brokenAmong(it.requests, this.#usualOf(pass))
        .filter((one) => !one.isHeld || isBroken(one))
        .map(outcomeText);
    return errorsOf(pass).every((error) => errorsOf(control).includes(error));
  }
}
