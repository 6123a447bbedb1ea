/*
 * Words the failure of a test suite that no fault excuses.
 */

import type { Violation } from "../../../check/verdict.ts";
import { exactIdentityOf } from "../../../history/logs/identity.ts";
import { commandsIn, type Plan } from "../../../plan/plan.ts";
import { isCrash } from "../point-fault-table.ts";
import type { FailedTest, SuitePass } from "../run/suite-pass.ts";
import { firstErrorOf } from "./errors.ts";
import { deviationIn, failsAlike, isRetried, outcomeText, twinOf } from "./evidence.ts";
import { hasRestart } from "./retries.ts";

interface FailedRun {
  readonly plan: Plan;
  readonly faultMs: number;
  readonly passes: readonly SuitePass[];
  /** The failed pass as it is without faults. */
  readonly calm: SuitePass | undefined;
  /** The pass was interrupted, but the setting `allowError` does not match its error. */
  readonly isDisallowed: boolean;
}

const shownRequestsMax = 4;

/** Adds the requests that lead to the first unusual answer. */
export function described(
  failure: Violation,
  pass: SuitePass,
  { plan, faultMs, passes, calm, isDisallowed }: FailedRun,
): Violation {
  const { requests, failedTests, phase } = pass;
  const { request = requests.at(-1), usual } = deviationIn(requests, calm?.requests ?? [], faultMs) ?? {};
  const [got, expected] = [request, usual].map((it) => it && outcomeText(it));
  const hasOtherOutcome = expected !== undefined && got !== expected;
  const heals = phase === "recovery" && twinOf(pass, passes, "repetition")?.failedTests.length === 0;
  const when =
    phase === "drivers" ? "" : heals ? "once after the recovery" : "after the recovery, and again a minute later";
  const more = new Set(failedTests.map(({ test }) => test)).size - 1;
  const retried = requests.find(isRetried);
  const ofRetry = hasRestart(plan) ? remedies.restarted : remedies.retried;
  const ofAnswer =
    isDisallowed && failedTests[0] ? remedyOfError(failedTests[0]) : retried ? ofRetry : remedyOfAnswer(plan);
  const parts = [
    failure.text + (more > 0 ? ` (and ${more} more)` : ""),
    hasOtherOutcome && `${request?.label || "a request"} got ${got}, and ${expected} without faults`,
    retried && `${retried.label || "a request"} had failed, and was repeated with success`,
    when && `this happens ${when}`,
  ];
  // An accepted retry must not hide a swallowed error in the same test.
  const how = isDisallowed ? "with an error that is not allowed" : retried && "after a retry";
  const complaint = [failure.complaint, how, when].filter(Boolean).join(", ");
  const leading = requests.slice(0, request ? requests.indexOf(request) + 1 : 0);
  // One bug fails whichever test meets the fault.
  const place = when || (hasOtherOutcome && got);
  return {
    ...failure,
    text: parts.filter(Boolean).join("; "),
    complaint,
    identity: `${complaint}, ${failure.trigger}`,
    ...(place && { place }),
    remedy: failsAlike(pass, calm)
      ? remedies.flaky
      : [failure.remedy ?? [], heals ? remedies.heals : (when ? remedies.lasts : ofAnswer) + remedyOfMemory(plan)]
          .flat()
          .join("; otherwise "),
    requests: leading
      .filter(({ key }, position) => key !== leading[position + 1]?.key)
      .slice(-shownRequestsMax)
      .map((it) => ({ atMs: it.retryMs ?? it.fromMs, text: `${it.label || it.peer}: ${outcomeText(it)}` })),
  };
}

const remedies = {
  wrong:
    "a service gave a wrong answer or lost work; if it cannot do its work, it must answer with a status of 500 or more",
  repeated: "If a service has repeated the request whose reply was lost, make that request idempotent",
  retried:
    "the first attempt may have taken effect too; make that request idempotent, or do not repeat it; if the test has repeated it after an honest error, name that error with --excuse-error",
  restarted:
    "the restart may have lost data, so let the service store each write, as Redis does with --appendonly yes; if it does, look for a write that the retry has repeated",
  logged: "if that is the text of a t.Log, run the tests with -v, so that Faultline learns their logs",
  disallowed: "look for code that hides a failed request, or add this error to the pattern if it is honest",
  heals: "a service may have used a connection from before the fault; let it check such a connection, or try again",
  lasts: "a service does not connect again, or the fault has left wrong data",
  flaky: "with this seed, the test also fails without faults; look for a random value or a race in it",
};

/** The suite does not see the retries between two services. */
function remedyOfAnswer(plan: Plan): string {
  const hasLostReply = commandsIn(plan).pointFaults.some(({ by }) => by === "lostReply");
  return `no request of the test had failed${hasLostReply ? `. ${remedies.repeated}. Otherwise` : ", so"} ${remedies.wrong}`;
}

function remedyOfError(test: FailedTest): string {
  const error = firstErrorOf(test);
  const ofLog = error === test.error ? "" : `${remedies.logged}; otherwise `;
  return `--allow-error does not match the error: ${exactIdentityOf(error)}; ${ofLog}${remedies.disallowed}`;
}

/** A stock Redis and most mocks forget their data when they end. */
function remedyOfMemory(plan: Plan): string {
  const { node } = commandsIn(plan).pointFaults.find((it) => isCrash(it) || it.by === "shutDown") ?? {};
  return node
    ? `. The service ${node} has lost its memory; only if it is a cache or a mock that may forget, set except=${node}.kill+${node}.powerLoss`
    : "";
}
