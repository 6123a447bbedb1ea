/*
 * Prints each skipped test, the slowest files, each failure, and a last line for CI with the numbers of passed, failed and
 * skipped tests. The failures stand near the end, because CI may show only the last lines of a log.
 * With `-t` it does not print the skipped tests, because those are all tests with other names.
 */
import { stripVTControlCharacters } from "node:util";
import type { Reporter, SerializedError, TestCase, TestModule, Vitest } from "vitest/node";

const slowestCount = 10;
const messageLengthMax = 400;

export default class PlainReporter implements Reporter {
  #vitest: Vitest | undefined;

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
  }

  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly SerializedError[]): void {
    const isFiltered = this.#vitest?.getGlobalTestNamePattern() !== undefined;
    const tests = modules.flatMap((module) => [...module.children.allTests()]);
    const passed = tests.filter((test) => test.result().state === "passed");
    const failed = tests.filter((test) => test.result().state === "failed");
    const skipped = tests.filter((test) => ["skipped", "pending"].includes(test.result().state));
    const failures = [
      ...failed.map((test) => failedLine(placeOf(test), test.result().errors?.[0])),
      ...modules.filter(hasFailedOutsideTests).map((module) => failedLine(module.relativeModuleId, errorOf(module))),
      ...unhandledErrors.map((error) => failedLine("outside the tests", error)),
    ];
    const lines = [
      ...(isFiltered ? [] : skipped.map(skippedLine)),
      ...(modules.length > 1 ? slowestLines(modules) : []),
      ...failures,
      `${passed.length} passed, ${failures.length} failed, ${skipped.length} skipped`,
    ];
    process.stdout.write(`${lines.join("\n")}\n`);
  }
}

/** The reason is the note of `skip`, or else a part of the name. */
function skippedLine(test: TestCase): string {
  const result = test.result();
  const reason = result.state === "skipped" && result.note ? ` (${result.note})` : "";
  return `skipped: ${placeOf(test)}${reason}`;
}

const placeOf = (test: TestCase): string => `${test.module.relativeModuleId} > ${test.fullName}`;

/** One line, which `.ci/run-parts` repeats at the end of all parts. */
function failedLine(place: string, error: SerializedError | undefined): string {
  return `failed: ${place}: ${error === undefined ? "no message" : messageOf(error)}`.replaceAll(/\s+/g, " ");
}

function messageOf({ message, cause }: SerializedError): string {
  const own = stripVTControlCharacters(String(message)).slice(0, messageLengthMax);
  return cause ? `${own}; caused by: ${messageOf(cause)}` : own;
}

const errorOf = (module: TestModule): SerializedError | undefined =>
  [module, ...module.children.allSuites()].flatMap((suite) => suite.errors())[0];

/** A file that does not load, or whose `beforeAll` or `afterAll` throws, has no failed test. */
const hasFailedOutsideTests = (module: TestModule): boolean =>
  module.state() === "failed" && [...module.children.allTests("failed")].length === 0;

function slowestLines(modules: readonly TestModule[]): string[] {
  const files = modules.map((module) => {
    const { setupDuration, collectDuration, duration } = module.diagnostic();
    return { path: module.relativeModuleId, seconds: (setupDuration + collectDuration + duration) / 1_000 };
  });
  const totalSeconds = files.reduce((sum, { seconds }) => sum + seconds, 0);
  const slowest = files.toSorted((a, b) => b.seconds - a.seconds).slice(0, slowestCount);
  return [
    `The slowest of ${files.length} files, which took ${totalSeconds.toFixed(0)} s in all:`,
    ...slowest.map(({ path, seconds }) => `${seconds.toFixed(1).padStart(8)} s  ${path}`),
  ];
}
