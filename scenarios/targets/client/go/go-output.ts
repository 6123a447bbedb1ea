/*
 * Finds in the output of a Go process why it has failed: a test, a panic, or its arguments. The last lines seldom tell
 * that. The output of other programs matches nothing here.
 */

import { type Goroutine, goroutinesIn, ownStacksOf, testOf } from "../../../history/logs/go-stacks.ts";
import { failedTestsIn, GoTests, messageOfTest } from "./go-tests.ts";

export interface GoFailure {
  /** The failed tests, the most telling first. */
  readonly tests: readonly string[];
  /** One line; may be empty. */
  readonly message: string;
  readonly details: readonly string[];
}

const crashLinesMax = 20_000;
/** A program that prints so many other lines after a stack has recovered from its panic. */
const linesAfterCrashMax = 20;
const testsShownMax = 5;
const jsonOutput = /^\{.*"Action":"output".*"Output":("(?:[^"\\\p{Cc}]|\\["\\/bfnrt]|\\u[\da-f]{4})*")/u;
/** A running benchmark has printed its name without a line break. */
const crashHeading = /^(?:Benchmark\S* *\t)?((?:panic|fatal error): .*)/;
const complaint =
  /^(?:flag provided but not defined: |flag needs an argument: |invalid (?:boolean )?value .* for |testing: invalid regexp )/;

export class GoOutput {
  readonly tests = new GoTests();
  /** The line with which the program has refused its arguments. */
  complaint: string | undefined;
  matchesNoTest = false;
  /** `go test` could not compile a package. */
  hasBuildError = false;
  #crash: { readonly lines: string[]; linesAfter: number } | undefined;

  read(printed: string): void {
    const json = jsonOutput.exec(printed)?.[1];
    const line = json === undefined ? printed : String(JSON.parse(json)).trimEnd();
    this.tests.read(line);
    if (complaint.test(line)) this.complaint ??= line;
    this.hasBuildError ||= /^FAIL\t.* \[(?:build|setup) failed\]$/.test(line);
    this.matchesNoTest ||= line === "testing: warning: no tests to run";
    const reason = crashHeading.exec(line)?.[1];
    if (reason !== undefined) this.#crash = { lines: [], linesAfter: 0 };
    const crash = this.#crash;
    if (crash === undefined) return;
    if (crash.lines.length < crashLinesMax) crash.lines.push(reason ?? line);
    crash.linesAfter = line.startsWith("\t") ? 0 : crash.linesAfter + 1;
    if (crash.linesAfter > linesAfterCrashMax) this.#crash = undefined;
  }

  get hasCrashed(): boolean {
    return goroutinesIn(this.#crash?.lines ?? []).length > 0;
  }

  /** For a process that has ended. Also fails the tests that a panic or a timeout has hit. */
  explainExit(): GoFailure | undefined {
    const [first = "", ...rest] = this.#crash?.lines ?? [];
    return this.explainStacks(first.replace(/ \[recovered.*/, ""), goroutinesIn(rest)) ?? this.#ofTests();
  }

  /** Fails the tests that these goroutines run. @param cause may be empty */
  explainStacks(cause: string, goroutines: readonly Goroutine[]): GoFailure | undefined {
    const stacks = ownStacksOf(goroutines);
    if (stacks === undefined) return undefined;
    const earlier = this.#ofTests();
    const blamed = [...new Set(goroutines.flatMap((goroutine) => testOf(goroutine) ?? []))];
    const message = `${cause}${cause && ", "}in ${stacks.place}`;
    this.tests.blame(blamed, [message, ...stacks.lines]);
    const tests = [...new Set([...blamed, ...(earlier?.tests ?? [])])];
    return { tests, message, details: [...(earlier?.details ?? []), ...stacks.lines] };
  }

  #ofTests(): GoFailure | undefined {
    const failed = failedTestsIn(this.tests.results);
    const [first] = failed;
    if (first === undefined) return undefined;
    const details = failed
      .slice(0, testsShownMax)
      .flatMap(({ name, output }) => [`--- FAIL: ${name}`, ...(output?.split("\n") ?? []).map((it) => `    ${it}`)]);
    return { tests: failed.map(({ name }) => name), message: messageOfTest(first), details };
  }
}
