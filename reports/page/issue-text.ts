/*
 * report.md: the shrunk failure of a simulated Go server as a text that its owner can file as an issue, or the
 * impact of a drill's faults.
 */

import { testedOf, testedText } from "../../scenarios/history/tested.ts";
import { type AnyPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { shortened } from "../../scenarios/run/logs/crash-log.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { linesOfCluster } from "../explain/cluster-text.ts";
import { likelyCausesOf, recordOf } from "../explain/drill-record.ts";
import { drillTrialText } from "../explain/drill-trial.ts";
import { type ExplainedSummary, firstViolationOf, linesOfOutputs, linesOfSteps } from "../explain/explanation.ts";
import { heldChecksOf } from "../explain/held-text.ts";
import { logLinesOf } from "../explain/history/log-steps.ts";
import { impactTable } from "../explain/impact-table.ts";
import { repeatLine } from "../explain/repeat-line.ts";
import { headlineOf } from "../explain/verdict.ts";
import { faultlineLine } from "../host/command-line.ts";
import { codeBlock, lightMarkdownText } from "../host/markdown.ts";

const logLinesMax = 12;
const logsNote =
  "The last lines of each node up to the last step, without stack traces and the JSON lines of an SDK. `members/` has all lines.";

/** Undefined unless a drill has made a fault, or ran on an operator's nodes. */
export function drillTextOf(summary: ExplainedSummary): string | undefined {
  const { impacts = [], scenario, checks, cluster } = summary;
  if (impacts.length === 0 && cluster === undefined) return undefined;
  const failed = checks.filter(({ verdict }) => verdict !== "holds");
  const untested = (summary.untested ?? []).map(({ name, reason }) => `${name}: ${reason}`);
  const blocks = [
    `# Drill ${lightMarkdownText(scenario)}`,
    recordOf([summary])
      .map(({ title, text }) => `- **${title}:** ${lightMarkdownText(text)}`)
      .join("\n"),
    lightMarkdownText(`${summary.verdict} ${headlineOf(summary)}`),
    listOf(failed.map(({ name, verdict, detail }) => `${name} is ${verdict}: ${detail}`)),
    ...likelyCausesOf(summary).map(({ text, url }) => `**Likely cause:** ${lightMarkdownText(text)}: ${url}`),
    impacts.length > 0 && codeBlock(impactTable(summary).join("\n")),
    cluster && codeBlock(linesOfCluster(cluster).join("\n")),
    sectionOf(
      "Checks that held",
      heldChecksOf(checks).map(({ name, detail }) => `${name}: ${detail}`),
    ),
    sectionOf("Not tested", untested),
  ];
  return `${blocks.filter(Boolean).join("\n\n")}\n`;
}

const listOf = (items: readonly string[]): string => items.map((item) => `- ${lightMarkdownText(item)}`).join("\n");

const sectionOf = (title: string, items: readonly string[]): string =>
  items.length === 0 ? "" : `## ${title}\n\n${listOf(items)}`;

/** Undefined unless the run of a Go server has a violation. */
export function issueTextOf(summary: ExplainedSummary, shrunk: RunResult<AnyPlan>): string | undefined {
  const { explanation, drill, tool } = summary;
  if (explanation === undefined || !isGuestPlan(shrunk.plan)) return undefined;
  const { name, sentence, outputs, origin, advice, steps, cause } = explanation;
  const stacks = [firstViolationOf(shrunk)?.stack, shrunk.goroutines].filter((it) => it !== undefined);
  const endMs = Math.max(...steps.map(({ atMs = 0 }) => atMs));
  const logs = [...Map.groupBy(logLinesOf(shrunk.trace ?? [], endMs), ({ member }) => member)].flatMap(
    ([member, lines]) => [
      `${member}:`,
      codeBlock(
        lines
          .slice(-logLinesMax)
          .map(({ text }) => shortened(text))
          .join("\n"),
      ),
    ],
  );
  const facts = {
    Tested: testedText(testedOf(shrunk)),
    "Found by": `${tool}, in a simulation`,
    "Broken rule": shrunk.causes?.[0]?.cause ?? cause,
    "Real processes": drill === undefined ? "not tried" : drillTrialText(drill),
  };
  return `${[
    `# ${lightMarkdownText(name.replace(/^./, (letter) => letter.toUpperCase()))}`,
    ...[sentence, origin, advice].flatMap((it) => (it === undefined ? [] : lightMarkdownText(it))),
    ...(outputs === undefined ? [] : [codeBlock(linesOfOutputs(outputs).join("\n"))]),
    Object.entries(facts)
      .map(([label, text]) => `- **${label}:** ${lightMarkdownText(text)}`)
      .join("\n"),
    "## Steps",
    `\`>\` marks the evidence.${steps.some(({ beliefs }) => beliefs) ? " Parentheses show the state of the nodes." : ""}`,
    codeBlock(linesOfSteps(steps).join("\n")),
    ...(stacks.length === 0 ? [] : ["## Stacks", ...stacks.map(codeBlock)]),
    ...(logs.length === 0 ? [] : ["## Logs", logsNote, ...logs]),
    "## Repeat it",
    "The first command repeats these steps from `shrunk.json`; attach that file. The second repeats the whole run.",
    codeBlock([faultlineLine(["replay", "shrunk.json", "--target", shrunk.target]), repeatLine(summary)].join("\n")),
  ].join("\n\n")}\n`;
}
