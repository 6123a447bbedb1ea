/*
 * What the error of a failed test says. Only the setting `allowError` lets it cause a finding by itself.
 */

import { claimOf } from "../../drive/excuses/words.ts";
import type { ExcusedFailure } from "../../findings/excused-failures.ts";
import type { LoggedRequest } from "../requests/requests.ts";
import { brokenAssertion } from "../run/contract.ts";
import type { FailedTest, SuitePass } from "../run/suite-pass.ts";
import { noMessage } from "../run/test-errors.ts";
import { outcomeText } from "./evidence.ts";

const errorLengthMax = 300;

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
export const firstErrorOf = ({ messages, error }: FailedTest): string => messages?.[0]?.text ?? error;

/** Whether the pattern matches all that the test has reported. In Go, the first message can be the log of a retry. */
export const hasOnlyErrors = ({ messages, error }: FailedTest, allowed: RegExp): boolean =>
  (messages?.length ? messages.map(({ text }) => text) : [error]).every((text) => allowed.test(text));

/** Whether the test has failed in an assertion, and not on the status of one of these requests. */
export function assertsWrongValue(failed: FailedTest, broken: readonly LoggedRequest[]): boolean {
  const first = firstErrorOf(failed);
  return namesAssertion(first) && !hasStatusOf(first, broken);
}

/** Jest names the call instead of the class of its error. */
const namesAssertion = (error: string): boolean => brokenAssertion.test(error) || /^expect/i.test(error);

function hasStatusOf(error: string, broken: readonly LoggedRequest[]): boolean {
  const numbers: readonly string[] = error.match(/\d+/g) ?? [];
  return broken.some(({ outcome, status }) => outcome === "refused" && numbers.includes(`${status}`));
}

/**
 * A database can speak HTTP too. So a failure counts as judged only if its error is that of a broken HTTP request.
 *
 * @param broken the requests that excuse it, whatever its error is
 * @param usual the passes of the run without faults
 */
export function excusedFailureOf(
  failed: FailedTest,
  by: string,
  broken: readonly LoggedRequest[],
  usual: readonly SuitePass[],
): ExcusedFailure {
  const [{ title, error }, first] = [failed, firstErrorOf(failed)];
  const isOfNetwork = claimOf([first]) !== undefined;
  const hasStatus = hasStatusOf(first, broken);
  const speaksHttp = ({ peer }: LoggedRequest): boolean =>
    usual.some(({ requests }) => requests.some((it) => it.peer === peer && it.status !== undefined));
  // In Go and in scripts, an assertion is a sentence of the test's author, which names no exception.
  const isOwnSentence = !isOfNetwork && !/(?:Error|Exception)\b/.test(first);
  const location = failed.messages?.[0]?.location ?? failed.location;
  const [request] = broken;
  const effect = request && `when ${request.label || "a request"} got ${outcomeText(request)}`;
  const fault = [failed.violation.trigger, effect].filter(Boolean).join(", ");
  return {
    test: title,
    ...(location && { location }),
    ...(fault && { fault }),
    error: error.length > errorLengthMax ? `${error.slice(0, errorLengthMax)}…` : error,
    isAssertion: namesAssertion(first) || isOwnSentence,
    by,
    isUnjudged: broken.length > 0 && !((isOfNetwork || hasStatus) && broken.every(speaksHttp)),
    runs: 1,
  };
}
