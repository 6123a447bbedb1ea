/*
 * The results of the Go tests of one command. Its output tells the failures, and with -v or -json all results. In
 * virtual time the test binary also reports each test to the host.
 */

import type { TestResult } from "../../../verdict/run-result.ts";
import type { Untested } from "../../../verdict/untested.ts";

/** "hadSubtests" and "skipped" come before the "passed" of their test. */
export type TestEvent = "began" | "skipped" | "hadSubtests" | "passed" | "failed";

interface Test {
  outcome: TestResult["outcome"];
  hadSubtests: boolean;
  /** The last lines that it has logged. */
  lines: string[];
}

const linesMax = 40;
const testName = String.raw`((?:Test|Example|Fuzz|Benchmark)\S*)`;
const heading = new RegExp(`^=== (RUN|CONT|NAME|PAUSE) +${testName}$`);
/** Output without a line break may stand before it. */
const ending = new RegExp(String.raw`--- (PASS|FAIL|SKIP): ${testName} \(-?\d+\.\d+s\)$`);
/** A benchmark has no heading. Its result has no duration, and its name may end with the number of processors. */
const benchmark = String.raw`(Benchmark\S*?)(?:-\d+)?`;
const endingOfBenchmark = new RegExp(`--- (FAIL|SKIP): ${benchmark}$`);
const measurement = new RegExp(String.raw`^()${benchmark} *\t *\d+\t`);
const eventOf = new Map<string | undefined, TestEvent>([
  ["RUN", "began"],
  ["PASS", "passed"],
  ["", "passed"],
  ["FAIL", "failed"],
  ["SKIP", "skipped"],
]);

export class GoTests {
  readonly #tests = new Map<string, Test>();
  /** The test to which the next lines belong. An example does not indent them. */
  #current: { readonly test: Test; readonly isIndented: boolean } | undefined;

  #reportsToHost = false;
  /** The last word of the present test binary, and whether an earlier one of `go test` has ended with "FAIL". */
  #lastWord: string | undefined;
  #hasEarlierFailure = false;

  /** An event that the test binary has reported to the host. From then on, its output decides no result. */
  readonly note = (name: string, event: TestEvent): void => {
    this.#reportsToHost = true;
    this.#apply(name, event);
  };

  /** Whether a test has failed, whatever the exit code. Output cannot prove that, because a test may print anything. */
  get hasReportedFailure(): boolean {
    return this.#reportsToHost && [...this.#tests.values()].some(({ outcome }) => outcome === "failed");
  }

  /** Whether a test binary has ended its output with a failure. Tests can print that word too, but not as the last. */
  get hasPrintedFailure(): boolean {
    return (this.#hasEarlierFailure || this.#lastWord === "FAIL") && failedTestsIn(this.results).length > 0;
  }

  /** With -count, a test runs several times, and one failure decides. */
  #apply(name: string, event: TestEvent): void {
    // The parent of all tests has no name.
    if (name === "") return;
    const test = this.#testNamed(name);
    if (event === "hadSubtests") test.hadSubtests = true;
    else if (test.outcome === "failed") return;
    else if (event === "began") Object.assign(test, { outcome: "unfinished", lines: [] });
    else if (event !== "passed" || test.outcome !== "skipped") test.outcome = event;
  }

  read(line: string): void {
    const [, word, name] =
      heading.exec(line) ?? ending.exec(line) ?? endingOfBenchmark.exec(line) ?? measurement.exec(line) ?? [];
    // The heading of a test comes before its first report to the host.
    if (name !== undefined && (!this.#reportsToHost || word === "RUN" || this.#tests.has(name))) {
      const event = eventOf.get(word);
      if (event !== undefined && !this.#reportsToHost) this.#apply(name, event);
      this.#current = { test: this.#testNamed(name), isIndented: !(word === "FAIL" && name.startsWith("Example")) };
    } else if (line === "FAIL" || line === "PASS") [this.#current, this.#lastWord] = [undefined, line];
    else if (/^ok {2}\t/.test(line)) this.#hasEarlierFailure ||= this.#lastWord === "FAIL";
    else if (this.#current !== undefined && (!this.#current.isIndented || line.startsWith("    "))) {
      const { lines } = this.#current.test;
      if (lines.push(line.trim().replace(/(?!\t)\p{Cc}/gu, "\ufffd")) > linesMax) lines.shift();
    }
  }

  /** Fails these tests and their running subtests, because their process has crashed or hangs. */
  blame(names: readonly string[], lines: readonly string[]): void {
    for (const name of names) this.#testNamed(name).outcome = "failed";
    for (const [name, test] of this.#tests) {
      if (!names.includes(name.replace(/\/.*/, "")) || (test.outcome !== "unfinished" && !names.includes(name)))
        continue;
      test.outcome = "failed";
      test.lines.push(...lines);
    }
  }

  /** In the order of their first start. Only failed and skipped tests keep their lines. */
  get results(): readonly TestResult[] {
    return [...this.#tests].map(([name, { outcome, lines }]) => ({
      name,
      outcome,
      ...((outcome === "failed" || outcome === "skipped") && lines.length > 0 && { output: lines.join("\n") }),
    }));
  }

  /**
   * A test binary also ends with exit code 0 if it has skipped or matched nothing. A test counts as not run if it has
   * subtests and the arguments match none of them.
   *
   * @param command the package with its arguments
   */
  untestedOf(command: string): readonly Untested[] {
    const all = [...this.#tests];
    const skipped = all.flatMap(([name, { outcome }]) => (outcome === "skipped" ? name : []));
    const skips = skipped.map((name): Untested => ({ kind: "test", name, reason: "it skipped itself; -v prints why" }));
    const hasRun = ([name, { outcome, hadSubtests }]: readonly [string, Test]): boolean =>
      outcome !== "skipped" && (!hadSubtests || skipped.some((it) => it.startsWith(`${name}/`)));
    if (all.some(hasRun)) return skips;
    const why =
      skipped.length > 0 ? "all were skipped" : "none matches its arguments, or the process ended before the first";
    return [...skips, { kind: "test", name: command, reason: `no test ran, because ${why}`, isRequired: true }];
  }

  #testNamed(name: string): Test {
    const test = this.#tests.get(name) ?? { outcome: "unfinished", hadSubtests: false, lines: [] };
    this.#tests.set(name, test);
    return test;
  }
}

export const worstFirst: readonly TestResult["outcome"][] = ["failed", "passed", "skipped", "unfinished"];

/** One result for each name. */
export function mergedResults(results: readonly TestResult[]): readonly TestResult[] {
  const merged = new Map<string, TestResult>();
  for (const result of results) {
    const { outcome = "unfinished" } = merged.get(result.name) ?? {};
    if (worstFirst.indexOf(result.outcome) <= worstFirst.indexOf(outcome)) merged.set(result.name, result);
  }
  return [...merged.values()];
}

/** Without those that have only failed through a subtest. */
export function failedTestsIn(results: readonly TestResult[]): readonly TestResult[] {
  const failed = results.filter(({ outcome }) => outcome === "failed");
  return failed.filter(({ name }) => !failed.some((other) => other.name.startsWith(`${name}/`)));
}

/** The last message of a test in one line. Go does not mark which ones are errors. */
export function messageOfTest({ output = "" }: TestResult): string {
  const lines = output.split("\n").filter((line) => !/^(?:Error Trace|Test):|^\S+\.go:\d+$/.test(line));
  const last = lines.findLastIndex((line) => /^\S+\.go:\d+:/.test(line));
  return lines.slice(Math.max(0, last)).join(" ").replace(/\s+/g, " ").trim();
}
