/*
 * Runs as JUnit XML, which CI systems display: one test suite for each run, one test case for each check and Go test.
 * A violated check is a failure, an unknown one an error. All that was not tested or is excused is skipped, so that the file fails a
 * job only if the exit code does.
 *
 * The name of a test case contains the seed and the target: GitLab shows only the first of several test cases with the
 * same class name and name, whatever their suites are.
 */

import { counted } from "../../core/text.ts";
import { isExpected } from "../../scenarios/check/expected-violation.ts";
import { type CheckResult, hasEvidence } from "../../scenarios/check/verdict.ts";
import { testedOf, testedText } from "../../scenarios/history/tested.ts";
import { messageOfTest } from "../../scenarios/targets/client/go/go-tests.ts";
import { accountOfRun } from "../../scenarios/verdict/account.ts";
import { knownCausesOf, type Problem } from "../../scenarios/verdict/command-verdict.ts";
import type { RunSummary, TestResult } from "../../scenarios/verdict/run-result.ts";
import type { Untested } from "../../scenarios/verdict/untested.ts";
import { toolVersion } from "../../scenarios/version.ts";
import type { JudgedCampaign } from "../explain/campaign/campaign.ts";
import { runsIn } from "../explain/campaign/totals.ts";
import { repeatLine } from "../explain/repeat-line.ts";
import { untestedText } from "../explain/untested-text.ts";
import { escapeXml } from "../host/html.ts";

interface Suite {
  readonly name: string;
  readonly className: string;
  readonly wallMs: number;
  readonly properties: { readonly [name: string]: string };
  readonly cases: readonly Case[];
}

/** Without a result, it has passed. */
interface Case {
  readonly name: string;
  readonly result?: { readonly element: Element; readonly message: string; readonly body?: string };
}

type Element = "failure" | "error" | "skipped";
const elementOf = { violated: "failure", unknown: "error" } as const;
const typeOf = { failure: ' type="violated"', error: ' type="unknown"', skipped: "" } as const;

/** @returns a complete XML document */
export const junitOf = (runs: readonly RunSummary[]): string => documentOf(runs.map((run) => suiteOf(run)));

/** As {@link junitOf}, with one more test case for each kind of problem of the campaign. */
export function junitOfCampaign({ runs, unlisted = [], judgement }: JudgedCampaign): string {
  const cases = [
    ...(unlisted.length === 0 ? [] : [{ name: counted(runsIn(unlisted), "more run holds", "more runs hold") }]),
    ...[...Map.groupBy(judgement.problems, ({ name }) => name)].map(([, problems]) => caseOfProblems(problems)),
    ...casesOfUntested("not tested", judgement.untested),
  ];
  return documentOf([
    ...runs.map(({ summary }) => suiteOf(summary, judgement)),
    ...(cases.length === 0
      ? []
      : [{ name: "all runs", className: "all runs", wallMs: 0, properties: { tool: toolVersion }, cases }]),
  ]);
}

/** A missing shard has neither passed nor failed. */
function caseOfProblems(problems: readonly [Problem, ...Problem[]]): Case {
  const [{ name, verdict }] = problems;
  const message = problems.map(({ text }) => text).join("; ");
  return { name, result: { element: name === "all shards" ? "skipped" : elementOf[verdict], message } };
}

const casesOfUntested = (name: string, untested: readonly Untested[]): Case[] =>
  untested.length === 0
    ? []
    : [{ name, result: { element: "skipped", message: untested.map(untestedText).join("; ") } }];

/** A known cause excuses only its own check. The other runs of a command can stand in for an unknown check. */
function excuseOf(
  check: CheckResult,
  run: RunSummary,
  judgement: JudgedCampaign["judgement"] | undefined,
): string | undefined {
  const excuse = judgement?.excuses.get(run);
  if (check.verdict === "violated")
    return excuse ?? knownCausesOf({ causes: run.causes?.filter((it) => it.check === check.name) ?? [] });
  if (excuse === undefined || judgement?.problems.some((problem) => problem.check === check)) return undefined;
  return run.verdict === "violated" ? "not tested" : excuse;
}

function suiteOf(run: RunSummary, judgement?: JudgedCampaign["judgement"]): Suite {
  const origin = `${run.known === undefined ? (run.origin ?? `seed ${run.seed}`) : `known ${run.known}`}${run.wasRepeated ? ", first attempt" : ""}`;
  const repeat = repeatLine(run);
  const tested = testedText(testedOf(run));
  const nameOf = (title: string): string => `${title} (${origin}, ${run.target})`;
  const cases = run.checks.map((check): Case => {
    if (isExpected(check)) return { name: nameOf(`${check.name} is violated as expected`) };
    if (check.verdict === "holds") {
      const idle = { result: { element: "skipped", message: `not tested: ${check.detail}` } } as const;
      return { name: nameOf(check.name), ...(hasEvidence(check) ? undefined : idle) };
    }
    const excuse = excuseOf(check, run, judgement);
    const body = [check.detail, ...evidenceOf(check), `tested: ${tested}`, `repeat: ${repeat}`].join("\n");
    const message = excuse === undefined ? check.detail : `${excuse}: ${check.detail}`;
    const element = excuse === undefined ? elementOf[check.verdict] : "skipped";
    return { name: nameOf(check.name), result: { element, message, body } };
  });
  const { checks, tests = [] } = run;
  const { untested } = accountOfRun(run);
  cases.push(...tests.map((test) => ({ name: nameOf(test.name), ...resultOfTest(test, run) })));
  const others = untested.filter(({ name }) => ![...checks, ...tests].some((told) => told.name === name));
  cases.push(...casesOfUntested(nameOf("not tested"), others));
  const name = `${run.scenario} ${origin} (${run.target})`;
  return {
    name,
    className: run.scenario,
    wallMs: run.wallMs,
    properties: { seed: `${run.seed}`, tested, repeat, tool: run.tool },
    cases,
  };
}

/** A script may repeat a failed test or ignore it, and its run then holds. */
function resultOfTest(test: TestResult, run: RunSummary): Pick<Case, "result"> {
  const { outcome, output = "" } = test;
  if (outcome === "passed") return {};
  const message = messageOfTest(test) || outcome;
  if (outcome !== "failed" || run.verdict !== "violated") return { result: { element: "skipped", message } };
  return { result: { element: "failure", message, body: `${output}\nrepeat: ${repeatLine(run)}`.trim() } };
}

const evidenceOf = ({ violations }: CheckResult): string[] =>
  violations.map(
    ({ rule, text, calls, watches }) =>
      `${rule}: ${text}${calls.length > 0 ? ` [calls ${calls.join(", ")}]` : ""}${watches.length > 0 ? ` [watches ${watches.join(", ")}]` : ""}`,
  );

function documentOf(suites: readonly Suite[]): string {
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites name="faultline" ${countsOf(suites.flatMap(({ cases }) => cases))}>`,
    ...suites.flatMap(linesOfSuite),
    "</testsuites>",
    "",
  ].join("\n");
}

const countOf = (cases: readonly Case[], element: Element): number =>
  cases.filter(({ result }) => result?.element === element).length;
const countsOf = (cases: readonly Case[]): string =>
  `tests="${cases.length}" failures="${countOf(cases, "failure")}" errors="${countOf(cases, "error")}"`;

function linesOfSuite({ name, className, wallMs, properties, cases }: Suite): string[] {
  const rows = Object.entries(properties).map(
    ([key, value]) => `      <property name="${key}" value="${escapeXml(value)}"/>`,
  );
  return [
    `  <testsuite name="${escapeXml(name)}" ${countsOf(cases)} skipped="${countOf(cases, "skipped")}" time="${(wallMs / 1_000).toFixed(3)}">`,
    ...(rows.length === 0 ? [] : ["    <properties>", ...rows, "    </properties>"]),
    ...cases.map((it) => textOfCase(className, it)),
    "  </testsuite>",
  ];
}

function textOfCase(className: string, { name, result }: Case): string {
  const opening = `    <testcase classname="${escapeXml(className)}" name="${escapeXml(name)}" time="0"`;
  if (result === undefined) return `${opening}/>`;
  const { element, message, body = "" } = result;
  const text = escapeXml(body).replaceAll("&#10;", "\n");
  return `${opening}>\n      <${element} message="${escapeXml(message)}"${typeOf[element]}>${text}</${element}>\n    </testcase>`;
}
