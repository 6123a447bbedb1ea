/*
 * What the error of a failed test says. Only the setting `allowError` lets it cause a finding by itself.
 */

import { cutText } from "../../../../core/text.ts";
import { claimOf } from "../../../run/excuses/words.ts";
import { type ExcusedFailure, testNameText, withoutIds } from "../../../verdict/excused-failures.ts";
import { doubtOf, type Untested } from "../../../verdict/untested.ts";
import { allowedErrorsOf } from "../allowed-errors.ts";
import type { LoggedRequest } from "../requests/requests.ts";
import { brokenAssertion } from "../run/contract.ts";
import type { FailedTest, SuitePass } from "../run/suite-pass.ts";
import { noMessage } from "../run/test-errors.ts";
import { outcomeText } from "./evidence.ts";

export type TestOutput = Pick<FailedTest, "error" | "messages" | "lastLines">;

const errorLengthMax = 300;
const patternLengthMax = 60;

/** Leaves out the messages of Go that the passing suite prints too, and a group of subtests that has no others. */
export function withoutLogs(failed: readonly FailedTest[], usual: SuitePass | undefined): FailedTest[] {
  return failed.flatMap((it) => {
    const messages = it.messages?.filter(({ source }) => !usual?.logSources?.includes(source));
    if (messages === undefined) return it;
    if (messages.length === 0 && failed.some(({ title }) => title.startsWith(`${it.title}/`))) return [];
    return { ...it, messages, error: messages.map(({ text }) => text).join("; ") || noMessage };
  });
}

/** The text that `allowError` must match. A test of Go goes on after an error, so its later messages can be mere results. */
export const firstErrorOf = ({ messages, error }: TestOutput): string => messages?.[0]?.text ?? error;

/** Whether the pattern matches all that the test has reported. In Go, the first message can be the log of a retry. */
export const hasOnlyErrors = ({ messages, error }: FailedTest, allowed: RegExp): boolean =>
  (messages?.length ? messages.map(({ text }) => text) : [error]).every((text) => allowed.test(text));

/** Whether the test has failed in an assertion, and not on the status of one of these requests. */
export function assertsWrongValue(failed: FailedTest, broken: readonly LoggedRequest[]): boolean {
  const first = firstErrorOf(failed);
  return namesAssertion(first) && !hasStatusOf(first, broken);
}

/** Jest names the call instead of the class of its error. */
const namesAssertion = (error: string): boolean =>
  brokenAssertion.test(error) || /^expect|\bexpected \S+ to /i.test(error);

function hasStatusOf(error: string, broken: readonly LoggedRequest[]): boolean {
  const numbers: readonly string[] = error.match(/\d+/g) ?? [];
  return broken.some(({ outcome, status }) => outcome === "refused" && numbers.includes(`${status}`));
}

/**
 * Whether the error of the test is that of one of these requests. Otherwise code between the two may have hidden the error.
 * A test of an HTTP service can also assert on the status, or on the error of its connection.
 *
 * @param usual the passes of the run without faults
 */
export function reportsBroken(
  failed: TestOutput,
  broken: readonly LoggedRequest[],
  usual: readonly SuitePass[],
): boolean {
  const first = firstErrorOf(failed);
  const speaksHttp = ({ peer }: LoggedRequest): boolean =>
    usual.some(({ requests }) => requests.some((it) => it.peer === peer && it.status !== undefined));
  if (!broken.every(speaksHttp)) return !namesAssertion(first) && claimOf([first]) !== undefined;
  const texts = namesAssertion(first) ? [first] : [first, failed.lastLines ?? ""];
  return claimOf(texts) !== undefined || hasStatusOf(texts.join(" "), broken);
}

/** For an interrupted test whose error is not that of its request. */
export function doubtOfTest(failed: FailedTest): Untested {
  const error = cutText(withoutIds(firstErrorOf(failed)), errorLengthMax);
  return doubtOf(
    `${isAssertion(error) ? testNameText(failed.title) : "a test"} fails after a broken request: ${error}`,
    `that is a bug if your code has turned the failed request into a wrong answer; ${lineForHonest(failed)}`,
  );
}

/** The declaration that settles a doubt about this test, and changes the ruling on no other error. */
export function lineForHonest(failed: FailedTest): string {
  const words = withoutIds(firstErrorOf(failed)).slice(0, patternLengthMax).trim();
  return `only if this error reports that failure, ${allowedErrorsOf({ isSuite: true }).lineFor(words)}`;
}

/** In Go and in scripts, an assertion is a sentence of the test's author, which names no exception. */
const isAssertion = (error: string): boolean =>
  namesAssertion(error) || (claimOf([error]) === undefined && !/(?:Error|Exception)\b/.test(error));

/** @param request the first one that a fault has broken */
export function excusedFailureOf(failed: FailedTest, by: string, request: LoggedRequest | undefined): ExcusedFailure {
  const { title, error } = failed;
  const location = failed.messages?.[0]?.location ?? failed.location;
  const effect = request && `when ${request.label || "a request"} got ${outcomeText(request)}`;
  const fault = [failed.violation.trigger, effect].filter(Boolean).join(", ");
  return {
    test: title,
    ...(location && { location }),
    ...(fault && { fault }),
    error: cutText(error, errorLengthMax),
    isAssertion: isAssertion(firstErrorOf(failed)),
    by,
    runs: 1,
  };
}
