/*
 * The results of a program's own tests, for the page of a run and for an overview.
 */
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { type SummedTest, summedTests } from "../explain/program/test-results.ts";
import { amountText, escapeHtml, htmlTable } from "../host/html.ts";

/** With more tests, those that have passed are folded. */
const shownMax = 20;
const looks = { passed: "holds", failed: "violated", skipped: "unknown", unfinished: "unknown" } as const;

/** Empty without tests. The failed ones come first. */
export function testSection(runs: readonly Pick<RunResult, "scenario" | "tests">[]): string {
  const all = summedTests(runs).sort((a, b) => Number(b.outcome === "failed") - Number(a.outcome === "failed"));
  if (all.length === 0) return "";
  const isFolded = ({ outcome }: SummedTest): boolean => outcome === "passed" && all.length > shownMax;
  const [shown, folded] = [all.filter((test) => !isFolded(test)), all.filter(isFolded)];
  const summary = `<summary>${amountText(folded.length, "passed test")}</summary>`;
  return [
    '<h2 id="tests">Tests</h2>',
    shown.length === 0 ? "" : tableOf(shown),
    folded.length === 0 ? "" : `<details>${summary}${tableOf(folded)}</details>`,
  ].join("\n");
}

const tableOf = (tests: readonly SummedTest[]): string =>
  htmlTable(
    { result: "name", in: "name", package: "name", test: "name", output: "text" },
    tests.map(({ outcome, runs, scenario, name, output }) => [
      `<span class="word ${looks[outcome]}">${outcome}</span>`,
      ...[runs, scenario, name].map(escapeHtml),
      output === undefined ? "" : `<pre>${escapeHtml(output)}</pre>`,
    ]),
  );
