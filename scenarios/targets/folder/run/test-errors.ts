/*
 * Reads the error of each failed test of a suite, which the setting `allowError` must match. Accepted signatures depend on
 * the identities of complaints.ts, so these stay as they are, even where another line has the error.
 */

import { cutText } from "../../../../core/text.ts";
import { exactIdentityOf, printable } from "../../../history/logs/identity.ts";
import { type Complaint, complaintsIn, failedGoTestsIn, linesAfter } from "./complaints.ts";
import { locationIn } from "./test-location.ts";

/** Go prints the text of t.Log and that of t.Error in the same form. */
export interface GoMessage {
  /** Its place and its first word. All messages of a helper have the place of its caller. */
  readonly source: string;
  readonly text: string;
  readonly location?: string | undefined;
}

/** One failed test, or the whole output of an unknown test runner. */
export interface TestError {
  readonly name: string | undefined;
  /** Equal in all runs in which it fails. */
  readonly identity: string;
  /** For the line of a finding. */
  readonly summary: string;
  /** All lines of its message, as one line. */
  readonly error: string;
  /** The file and the line of the test. In Go, each message has its own. */
  readonly location?: string | undefined;
  /** Only without a test runner: the last two lines. A tool such as curl prints its error before the script does. */
  readonly lastLines?: string;
  /** Only for Go: the parts of that error. */
  readonly messages?: readonly GoMessage[];
}

/** The error of a test that has only been marked as failed. */
export const noMessage = "no message";

/** `node --test` also reports the group of a failed test. */
const ofGroup = /^'\d+ subtests? failed'$/;
/** Make, npm, Yarn, pnpm and just print these lines after any failure of their command. */
const ofLauncher =
  /^(?:g?make(?:\[\d+\])?: |npm (?:ERR!|error)|error Command failed |info Visit https:|\s*ELIFECYCLE\s|error: Recipe `)/;

const summaryLengthMax = 200;

const oneLine = (lines: readonly string[]): string => printable(lines.join(" ").replace(/\s+/g, " ").trim());

/** The list is empty if the command has printed nothing. */
export function testErrorsIn(lines: readonly string[]): TestError[] {
  const complaints = complaintsIn(lines);
  const ofGo = goErrorsIn(lines, complaints);
  if (ofGo.length > 0) return ofGo;
  const ofTests = complaints.filter(({ test }) => test !== undefined && !ofGroup.test(test.error));
  return (ofTests.length > 0 ? ofTests : complaints).map(({ test, identity, message, section }) => {
    const location = locationIn(section ?? [message]);
    if (test) {
      const error = oneLine(test.lines ?? [test.error]);
      // After "Expected values to be strictly equal:", the values are in the next lines.
      const summary = test.error.endsWith(":") ? cutText(error, summaryLengthMax) : test.error;
      return { name: test.name, identity: test.name, summary, error, location };
    }
    const own = lines.filter((line) => !ofLauncher.test(line));
    const summary = complaintsIn(own).at(-1)?.message ?? message;
    const lastLines = oneLine(own.filter((line) => /\S/.test(line)).slice(-2));
    return { name: undefined, identity, summary, error: oneLine([summary]), lastLines, location };
  });
}

function goErrorsIn(lines: readonly string[], complaints: readonly Complaint[]): TestError[] {
  const failed = failedGoTestsIn(lines);
  const errors = failed.flatMap(({ name, body }) => {
    const panic = body.find((line) => /^panic: .*\[recovered/.test(line));
    const messages = [...goMessagesIn(body), ...(panic ? [{ source: "", text: oneLine([panic]) }] : [])];
    if (messages.length === 0 && failed.some((it) => it.name.startsWith(`${name}/`))) return [];
    const error = messages.map(({ text }) => text).join("; ") || noMessage;
    const identity = complaints.some(({ test }) => test) ? name : (complaints[0]?.identity ?? name);
    return { name, identity, summary: error, error, messages };
  });
  const isListed = ({ name }: TestError): number => Number(complaints.some(({ test }) => test?.name === name));
  // Go names no failed test after a timeout, or after a panic in another goroutine.
  const crashes = lines
    .filter((line) => failed.length > 0 && /^(?:panic|fatal error): (?!.*\[recovered)/.test(line))
    .map((line) => ({ name: undefined, identity: exactIdentityOf(line), summary: line, error: oneLine([line]) }));
  return [...errors.sort((a, b) => isListed(b) - isListed(a)), ...crashes];
}

/** Testify begins with an empty message, and has its text in the field `Error`. */
export function goMessagesIn(lines: readonly string[]): GoMessage[] {
  const start = /^\s+(\S+\.go:\d+|Error):(?:\s+(.*))?$/;
  return lines.flatMap((line, position) => {
    const [, place, first] = start.exec(line) ?? [];
    if (!first) return [];
    const rest = linesAfter(lines, position);
    const end = rest.findIndex((it) => start.test(it) || !/^\s/.test(it));
    const text = oneLine([first, ...(end < 0 ? rest : rest.slice(0, end))]);
    const location = locationIn(
      lines
        .slice(0, position + 1)
        .filter((it) => /^\s+\S+\.go:\d+:/.test(it))
        .slice(-1),
    );
    return { source: `${place} ${/^[a-z]*/i.exec(first)?.[0]}`, text, location };
  });
}
