/*
 * Finds in the output of a failed command what it complains about. The last line seldom says it if a test runner or a
 * runtime prints a summary after it.
 */

import { entriesIn, type LogEntry } from "../../../history/logs/entries.ts";
import { boundedLine, exactIdentityOf, identityOf } from "../../../history/logs/identity.ts";
import { logLineOf } from "../../../history/logs/lines.ts";
import { withoutStacks } from "../../../history/logs/stack-lines.ts";

/** One failed assertion or error. */
export interface Complaint {
  /** In the command's own words. */
  readonly message: string;
  /** Equal for the same assertion with other values. */
  readonly identity: string;
  /** The output about it, with its stack. */
  readonly section?: readonly string[];
  /** A test runner has reported it. */
  readonly test?: {
    readonly name: string;
    readonly error: string;
    /** The whole message, without source code and logs. Absent: `error` is all. */
    readonly lines?: readonly string[] | undefined;
  };
}

type Reader = (lines: readonly string[]) => Complaint[];

/** Returns one complaint for each failed test, or one for the whole output. The list is empty if the command has printed nothing. */
export function complaintsIn(lines: readonly string[]): Complaint[] {
  const firstOf = (...readers: readonly Reader[]): Complaint[] =>
    readers.map((read) => read(lines)).find(({ length }) => length > 0) ?? [];
  const ofTests = firstOf(ofPytest, ofPytestSummary, ofGoTest, ofTap, ofOtherRunners);
  if (ofTests.length === 0) return firstOf(ofExceptions, ofLastLine);
  // A script may go on after its tests. An accepted test must not hide what the script then finds.
  const last = lines.findLast((line) => /\S/.test(line));
  return last === undefined || runnerEnding.test(last) ? ofTests : [...ofTests, ...ofLastLine(lines)];
}

/** The last line of a test runner: a summary, or the end of a stack. */
const runnerEnding =
  /^(?:[\s#=✖]|FAIL|\d+ (?:failed|errors?)\b|(?:not )?ok\s|1\.\.\d|exit status |test result:|error: test failed|Tests(?: run)?:|Ran all |rspec )/;

const failureWords =
  /(?<![\w./-]|\b(?:no|0) )(?:errors?|fatal|fail(?:s|ed|ure)?|corrupt(?:ed)?|damaged|missing|lost|invalid|broken|wrong|cannot)\b(?!: 0$|[./-]\w)/i;

/**
 * Returns the last line that reports a failure, if the complaint would otherwise be a later notice, as with `git fsck`.
 * Only a copy uses it, because the accepted signatures of other folders have the last line.
 */
export function errorBeforeNotices(lines: readonly string[]): Complaint | undefined {
  if (complaintsIn(lines)[0]?.message !== ofLastLine(lines)[0]?.message || ofExceptions(lines).length > 0)
    return undefined;
  return ofLastLine(
    withoutStacks(lines).filter(
      (line) => failureWords.test(line) && !/^(?:notice|note|hint|info|warning)\b/i.test(line),
    ),
  )[0];
}

const excerptLinesMax = 6;

/** Whether it is a heading such as "=== FAILURES ===". */
export const isRuled = (line: string): boolean => /^([-=_⎯])\1{2,} .* \1{3,}$/.test(line);

/** The lines that a report shows: the last ones, or those from the complaint on if a long stack follows it. */
export function excerptOf(output: readonly string[], complaint = complaintsIn(output)[0]): string[] {
  const lines = output.filter((line) => /\w/.test(line) && !(complaint?.test && isRuled(line)));
  // pytest marks the statement and the error of each failed test, and prints its logs and a summary after them.
  const marked = ofPytest(output).flatMap(({ test }) => {
    const position = lines.findIndex((line) => line.startsWith("E  ") && line.slice(1).trim() === test?.error);
    return lines.slice(Math.max(0, position - 1), position + 1).filter((line) => /^[>E] /.test(line));
  });
  if (marked.length > 0 && complaintsIn(output).every(({ test }) => test))
    return [...new Set(marked)].slice(0, excerptLinesMax);
  const position = lines.findLastIndex(
    (line) =>
      complaint !== undefined && (line.includes(complaint.message) || complaint.message.endsWith(`: ${line.trim()}`)),
  );
  return (position < 0 ? lines : lines.slice(0, position + excerptLinesMax)).slice(-excerptLinesMax);
}

/** Lost keys and damaged bytes differ from point to point. */
const wordsOf = (message: string): string =>
  identityOf(
    message
      .replace(/(?<=\s)(?:\[(?!Errno).*\]|\{.*\})|\bb'.*'|\bb".*"/g, "…")
      .replace(/(?<=\s)(?:'[^' ]*'|"[^" ]*")/g, "…"),
  );

/** The lines from each heading up to the next, with the name in that heading. */
function sectionsOf(lines: readonly string[], heading: RegExp): { name: string; body: string[] }[] {
  const sections: ReturnType<typeof sectionsOf> = [];
  for (const line of lines) {
    const name = heading.exec(line)?.[1];
    if (name === undefined) sections.at(-1)?.body.push(line);
    else sections.push({ name, body: [] });
  }
  return sections;
}

const matchesIn = (lines: readonly string[], pattern: RegExp): string[] =>
  lines.flatMap((line) => pattern.exec(line)?.[1] ?? []);

/** A frame of a stack, a quoted line of code, a rule, or the next field or result of a test runner. */
const afterMessage =
  /^\s*(?:at |❯ |# |>? *\d+ ?\||[-=⎯]{5}|\.\.\.$|(?:code|stack|Test|note):|(?:not )?ok\b|(?:---|===) [A-Z]{3}|FAIL|Stdout:|Stderr:|failures:)/;
const messageLinesMax = 12;

/** The lines that continue the message at that position. Many assertions have their values there. */
export function linesAfter(body: readonly string[], position: number): string[] {
  const rest = position < 0 ? [] : body.slice(position + 1, position + messageLinesMax);
  const end = rest.findIndex((line) => afterMessage.test(line));
  return end < 0 ? rest : rest.slice(0, end);
}

const ofPytest: Reader = (lines) =>
  sectionsOf(lines, /^_+ ([^_ ].*?)(?:\[.*\])? _+$/).flatMap(({ name, body }) => {
    const position = body.findIndex((line) => line.startsWith("E  "));
    const error = body[position]?.slice(1).trim();
    if (error === undefined) return [];
    // With --tb=short, no arrow marks the statement.
    const statement = matchesIn(body, /^>\s+(.*)/)[0] ?? matchesIn(body.slice(0, position), /^\s+(\w.*)/).at(-1);
    const isPlain = statement !== undefined && /^(?:AssertionError: )?assert /.test(error);
    const parts = [name, statement ?? [], isPlain ? [] : wordsOf(error)].flat();
    // Of chained exceptions, only the last one has reached the test.
    const last = body.findLastIndex((line, at) => /^E(?: |$)/.test(line) && !/^E(?: |$)/.test(body[at - 1] ?? ""));
    const test = { name, error, lines: matchesIn(body.slice(last, last + messageLinesMax), /^E (.*)/) };
    return { message: `${name}: ${error}`, identity: exactIdentityOf(parts.join(": ")), section: body, test };
  });

const ofTest = (name: string, error: string, lines?: readonly string[]): Complaint => ({
  message: `${name}: ${error}`,
  identity: `${exactIdentityOf(name)}: ${wordsOf(error)}`,
  test: { name, error, lines },
});

const ofPytestSummary: Reader = (lines) =>
  lines.flatMap((line) => {
    const [, name, error = "failed"] = /^FAILED \S*?::([\w:]+)\S*(?: - (.*))?/.exec(line) ?? [];
    return name === undefined ? [] : ofTest(name, error);
  });

/** With -v, the messages of a test precede its result. */
export function failedGoTestsIn(lines: readonly string[]): { name: string; body: string[] }[] {
  const sections = sectionsOf(lines, /^\s*(?:--- FAIL:|=== (?:RUN|CONT|NAME))\s+(\S+)/);
  return matchesIn(lines, /^\s*--- FAIL: (\S+)/).map((name) => ({
    name,
    body: sections.flatMap((it) => (it.name === name ? it.body : [])),
  }));
}

const ofGoTest: Reader = (lines) =>
  failedGoTestsIn(lines).flatMap(({ name, body }) => {
    const error = matchesIn(body, /^\s+(?:\S+\.go:\d+|Error|Messages):\s+(\S.*)/).at(-1);
    return error === undefined ? [] : ofTest(name, error);
  });

/** The Test Anything Protocol, as `node --test` and Bats print it. */
const ofTap: Reader = (lines) =>
  sectionsOf(lines, /^\s*not ok \d+ (?:- )?(.*)/).map(({ name, body }) => {
    const [, ofNode, ofBats = "failed"] = /^\s+error: (?:\|-\s+)?(.*)|^#\s+(`.*)/m.exec(body.join("\n")) ?? [];
    const block = linesAfter(
      body,
      body.findIndex((line) => /^\s+error: \|-/.test(line)),
    );
    const kind = matchesIn(body, /^\s+name: '(\w+)'$/)
      .slice(0, 1)
      .map((it) => `${it}:`);
    const message = ofNode === undefined ? diagnosticsIn(body) : block;
    const whole = [...kind, ...(message.length > 0 ? message : [ofNode ?? ofBats])];
    return { ...ofTest(name, ofNode ?? ofBats, whole), section: body };
  });

/** Bats and Test::More begin their comments with the place, the code or the name of the test. */
const tapSource = /^#\s+(?:\(?(?:in test file|from function) |`.*' failed|Failed test\b|at \S+ line \d)/;

/** The YAML block or the comments that follow a result. A comment after a block is the title of the next test. */
function diagnosticsIn(body: readonly string[]): string[] {
  const lines = body.map((line) => line.trim()).filter((line) => line !== "");
  const isBlock = lines[0] === "---";
  const end = lines.findIndex((line) => (isBlock ? /^(?:\.\.\.$|at:|stack:)/.test(line) : !line.startsWith("#")));
  return lines
    .slice(Number(isBlock), end < 0 ? undefined : end)
    .flatMap((line) => (tapSource.test(line) ? [] : line.replace(/^#/, "")))
    .slice(-messageLinesMax);
}

/** The summary tells which runner has printed the output. Each heading has the name of one failed test. */
const runners = [
  // Python's unittest
  { summary: /^FAILED \((?:failures|errors)=/, heading: /^(?:FAIL|ERROR): (\w+ \([\w.]+\))/ },
  // cargo test
  { summary: /^test result: FAILED/, heading: /^---- (\S+) stdout ----/ },
  // JUnit 4, Mocha and RSpec
  { summary: /^FAILURES!!!|^\s+\d+ failing$|^\d+ examples?, \d+ failure/, heading: /^ {0,2}\d+\) (.+)/ },
  // Jest and Vitest
  { summary: /^\s*Tests:? +\d+ failed/, heading: /^\s*(?:●|FAIL .*? >) (?!Console$)(.+)/ },
  // node --test
  { summary: /^✖ failing tests:/, heading: /^✖ (.+) \([\d.]+ms\)/ },
];

const ofOtherRunners: Reader = (lines) => {
  const runner = runners.find(({ summary }) => lines.some((line) => summary.test(line)));
  if (runner === undefined) return [];
  // A runner may list a test once without its error.
  const sections = sectionsOf(lines, runner.heading).map(({ name, body }) => {
    // Mocha gives each level of a title its own line.
    const levels = /^((?: {7,}.*\n)* {7,}.*):\n/.exec(body.join("\n"))?.[1];
    const whole = errorIn(body);
    const own = levels === undefined ? whole : errorIn(body.slice(levels.split("\n").length));
    return { ...whole, name, body, levels: levels?.replace(/\s+/g, " ") ?? "", own };
  });
  return sections
    .filter(({ name, error }) => error !== undefined || sections.every((it) => it.name !== name || !it.error))
    .map(({ name, body, levels, error = "failed", own: { error: own = "failed", rest }, place }) => {
      const { message, identity } = ofTest(name, error);
      return {
        message,
        identity: `${identity}${place}`,
        section: body,
        test: { name: name + levels, error: own, lines: [own, ...rest] },
      };
    });
};

function errorIn(body: readonly string[]) {
  const entry = entriesIn(body).findLast(({ exception }) => exception !== undefined);
  const error = entry?.message ?? body.find((line) => /Error\b|Exception\b|expect\(/.test(line))?.trim();
  const position = body.findLastIndex((line) => /\w/.test(line) && error?.endsWith(line.trim()));
  const rest = error === undefined ? linesAfter(["", ...body], 0) : linesAfter(body, position);
  return { error, rest, place: entry === undefined ? "" : placeOf(entry) };
}

/** A script may print an exception that it has handled, and then its own complaint. Both count in that case. */
const ofExceptions: Reader = (lines) => {
  const entries = entriesIn(lines);
  const entry = entries.findLast(({ exception }) => exception !== undefined);
  if (entry === undefined) return [];
  const isFinal = entry === entries.at(-1) || entry.exception?.ends === "process";
  const own = { message: entry.message, identity: `${wordsOf(entry.message)}${placeOf(entry)}` };
  const all = [own, ...(isFinal ? [] : ofLastLine(lines))];
  const message = all.map((it) => it.message).join("; ");
  return [{ message, identity: all.map((it) => it.identity).join("; "), section: entry.lines }];
};

/** Two assertions can have the same message. Python quotes the statement, which outlasts an edit of its file. */
function placeOf({ lines, message, exception }: LogEntry): string {
  if (!/assert|unwrap/i.test(message) && !exception?.isOfLibrary) return "";
  const statement = matchesIn(lines, /^ {4}((?:self\.)?assert.*)/).at(-1);
  if (statement !== undefined) return ` at ${exactIdentityOf(statement)}`;
  const frame = exception?.frames.find(({ file }) => file !== undefined && !/Assert/.test(file));
  return frame?.file === undefined ? "" : ` at ${frame.file.replace(/.*\//, "")}:${frame.line}`;
}

const ofLastLine: Reader = (lines) => {
  const last = withoutStacks(lines).findLast(
    (line) => /\S/.test(line) && !/^(?:exit status \d+|FAIL|Aborted.*)$/.test(line),
  );
  const message = last && boundedLine(last.trim(), 1_000);
  return message === undefined ? [] : [{ message, identity: wordsOf(logLineOf(message).message || message) }];
};
