/*
 * Runs as JUnit XML, which CI systems display: one test suite for each run, one test case for each check. A violated
 * check is a failure, an unknown one an error.
 *
 * The name of a test case contains the seed and the target: GitLab shows only the first of several test cases with the
 * same class name and name, whatever their suites are.
 */
import type { CheckResult } from "../../scenarios/check/verdict.ts";
import type { RunSummary } from "../../scenarios/run.ts";
import { missedPoints } from "../explain/coverage.ts";
import { repeatLine } from "../explain/repeat-line.ts";
import { type OtherRuns, runsIn } from "../explain/totals.ts";
import { escapeXml } from "../html.ts";

export type JunitRun = Pick<
  RunSummary,
  "scenario" | "seed" | "world" | "target" | "checks" | "wallMs" | "repeat" | "known"
>;

/**
 * @param planned number of runs that were requested; if some are missing, one more test case is an error
 * @returns a complete XML document
 */
export function junitOf(runs: readonly JunitRun[], planned?: number, others: OtherRuns = {}): string {
  const cases = casesOfCampaign(runs.length, planned, others);
  const sum = (verdict: CheckResult["verdict"] | undefined) =>
    runs.reduce((total, run) => total + countOf(run.checks, verdict), 0);
  const errors = sum("unknown") + cases.filter(({ result }) => result?.element === "error").length;
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites name="faultline" tests="${sum(undefined) + cases.length}" failures="${sum("violated")}" errors="${errors}">`,
    ...runs.map(suiteOf),
    ...cases.map(campaignSuiteOf),
    "</testsuites>",
    "",
  ].join("\n");
}

/** A test case about the campaign as a whole. Without a result, it has passed. */
interface CampaignCase {
  readonly name: string;
  readonly result?: { readonly element: "error" | "skipped"; readonly message: string };
}

function casesOfCampaign(listed: number, planned: number | undefined, others: OtherRuns): CampaignCase[] {
  const unlisted = runsIn(others.unlisted ?? []);
  const missing = planned === undefined ? 0 : planned - listed - unlisted;
  const cases: CampaignCase[] = unlisted === 0 ? [] : [{ name: `${unlisted} more runs hold` }];
  if (missing > 0) {
    const message = `${missing} of ${planned} runs did not take place, because the command ended early`;
    cases.push({ name: "complete", result: { element: "error", message } });
  }
  if (others.missingShards !== undefined) {
    cases.push({ name: "all shards", result: { element: "skipped", message: others.missingShards } });
  }
  const missed = others.coverage === undefined ? [] : missedPoints(others.coverage);
  if (missed.length > 0) {
    cases.push({ name: "coverage", result: { element: "error", message: escapeXml(missed.join("; ")) } });
  }
  return cases;
}

function campaignSuiteOf({ name, result }: CampaignCase): string {
  const count = (element: string): number => (result?.element === element ? 1 : 0);
  const type = result?.element === "error" ? ' type="unknown"' : "";
  return [
    `  <testsuite name="all runs" tests="1" failures="0" errors="${count("error")}" skipped="${count("skipped")}" time="0">`,
    `    <testcase classname="all runs" name="${name}" time="0">`,
    ...(result === undefined ? [] : [`      <${result.element} message="${result.message}"${type}/>`]),
    "    </testcase>",
    "  </testsuite>",
  ].join("\n");
}

const originOf = ({ seed, known }: JunitRun): string => (known === undefined ? `seed ${seed}` : `known ${known}`);

function suiteOf(run: JunitRun): string {
  const name = escapeXml(`${run.scenario} ${originOf(run)} (${run.target})`);
  const seconds = (run.wallMs / 1_000).toFixed(3);
  return [
    `  <testsuite name="${name}" tests="${run.checks.length}" failures="${countOf(run.checks, "violated")}" errors="${countOf(run.checks, "unknown")}" skipped="0" time="${seconds}">`,
    "    <properties>",
    `      <property name="seed" value="${run.seed}"/>`,
    `      <property name="repeat" value="${escapeXml(repeatLine(run))}"/>`,
    "    </properties>",
    ...run.checks.map((check) => caseOf(run, check)),
    "  </testsuite>",
  ].join("\n");
}

function caseOf(run: JunitRun, check: CheckResult): string {
  const opening = `    <testcase classname="${escapeXml(run.scenario)}" name="${escapeXml(`${check.name} (${originOf(run)}, ${run.target})`)}" time="0"`;
  if (check.verdict === "holds") return `${opening}/>`;
  const element = check.verdict === "violated" ? "failure" : "error";
  const evidence = check.violations.map(
    ({ rule, text, calls, watches }) =>
      `${rule}: ${text}${calls.length > 0 ? ` [calls ${calls.join(", ")}]` : ""}${watches.length > 0 ? ` [watches ${watches.join(", ")}]` : ""}`,
  );
  const body = escapeXml([check.detail, ...evidence, `repeat: ${repeatLine(run)}`].join("\n")).replaceAll(
    "&#10;",
    "\n",
  );
  return `${opening}>\n      <${element} message="${escapeXml(check.detail)}" type="${check.verdict}">${body}</${element}>\n    </testcase>`;
}

function countOf(checks: readonly CheckResult[], verdict: CheckResult["verdict"] | undefined): number {
  return verdict === undefined ? checks.length : checks.filter((check) => check.verdict === verdict).length;
}
