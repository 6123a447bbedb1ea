/*
 * The results of a program's own tests, summed over runs.
 */

import { worstFirst } from "../../../scenarios/targets/client/go/go-tests.ts";
import type { RunResult, TestResult } from "../../../scenarios/verdict/run-result.ts";
import { amountText } from "../../host/html.ts";
import { details, type Line, row } from "../screen.ts";

export interface SummedTest extends TestResult {
  readonly scenario: string;
  /** For example "1 of 5 runs": those with that outcome, and those that have begun the test. */
  readonly runs: string;
}

/** Each test has its most telling outcome. */
export function summedTests(runs: readonly Pick<RunResult, "scenario" | "tests">[]): SummedTest[] {
  const all = runs.flatMap(({ scenario, tests = [] }) => tests.map((test) => ({ ...test, scenario })));
  return [...Map.groupBy(all, ({ scenario, name }) => `${scenario}\n${name}`)].map(([, results]) => {
    const rankOf = ({ outcome }: TestResult): number => worstFirst.indexOf(outcome);
    const told = results.reduce((worst, result) => (rankOf(result) < rankOf(worst) ? result : worst));
    const count = results.filter(({ outcome }) => outcome === told.outcome).length;
    return { ...told, runs: `${count < results.length ? `${count} of ` : ""}${amountText(results.length, "run")}` };
  });
}

/** For a terminal. A test that has passed is a detail, and such a subtest gets no line. */
export const linesOfTests = (tests: readonly SummedTest[]): Line[] =>
  tests
    .filter(({ name, outcome }) => outcome !== "passed" || !name.includes("/"))
    .flatMap(({ name, outcome, runs }) =>
      details(row("tried", `${name}: ${outcome} in ${runs}`), outcome === "passed"),
    );

/** For example ", tests: 1 failed, 13 passed". Empty without tests. */
export function testCountsText(tests: readonly TestResult[] = []): string {
  const counts = worstFirst.flatMap((outcome) => {
    const { length } = tests.filter((test) => test.outcome === outcome);
    return length === 0 ? [] : `${length} ${outcome}`;
  });
  return counts.length === 0 ? "" : `, tests: ${counts.join(", ")}`;
}
