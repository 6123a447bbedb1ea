/*
 * The causes of a campaign in the formats that CI systems show: Markdown for the summary of a job, GitHub's workflow
 * commands, and GitLab's Code Quality report. Keys and values of users never become markup or a command.
 */

import { createHash } from "node:crypto";
import { toolVersion } from "../../../scenarios/version.ts";
import { codeBlock, markdownText } from "../../host/markdown.ts";
import { linesOfAccount } from "../account-text.ts";
import { linesOfDoubts } from "../doubt-text.ts";
import { linesOfRecord } from "../drill-record.ts";
import { explanationOf, shortened } from "../explanation.ts";
import { linesOfHeld } from "../held-text.ts";
import { repeatLine } from "../repeat-line.ts";
import { shown } from "../screen.ts";
import { linesOfGaps } from "../untested-text.ts";
import { causesOfCampaign, failingCausesOf, heldRunsOf, type JudgedCampaign, tallyText } from "./campaign.ts";
import { type Cause, causesOf, runsAndSignaturesText } from "./causes.ts";
import { linesOfCause } from "./entry-text.ts";

/** GitHub shows ten errors of a step, and a summary of at most 1 MiB. */
const causesShownMax = 10;

interface Notice {
  readonly title: string;
  readonly sentence: string;
  readonly repeat: string;
}

function noticeOf({ example: { summary }, runs, signatures }: Cause): Notice {
  const undecided = summary.checks.find(({ verdict }) => verdict !== "holds");
  const { name = "undecided", sentence = shortened(undecided?.detail ?? "") } = explanationOf(summary) ?? {};
  const title = `${name} in ${runsAndSignaturesText({ runs: runs.length, signatures })}`;
  return { title, sentence, repeat: repeatLine(summary) };
}

/** The summary of a job: the totals, then each cause with its sentence, its repeat command and its steps. */
export function markdownOf(campaign: JudgedCampaign): string {
  const { problems, verdict, account } = campaign.judgement;
  const tried = shown(
    [
      ...linesOfRecord(campaign.runs.map(({ summary }) => summary)),
      ...linesOfHeld(heldRunsOf(campaign)),
      ...linesOfAccount(account, verdict),
      ...linesOfGaps(campaign.judgement, campaign),
      ...linesOfDoubts(campaign.judgement),
    ],
    true,
  );
  const causes = causesOfCampaign(campaign);
  const sections = causes.slice(0, causesShownMax).map((cause) => {
    const { title, sentence, repeat } = noticeOf(cause);
    const { excuse } = cause;
    const steps = `<details><summary>Steps and seeds</summary>\n\n${codeBlock(shown(linesOfCause(cause), true).join("\n"))}\n\n</details>`;
    const note = excuse === undefined ? [] : [`**Excused:** ${markdownText(excuse)}`];
    const sideEffects = cause.sideEffects.map((it) => `**Possible side effect:** ${markdownText(it)}`);
    return [
      `### ${markdownText(title)}`,
      ...note,
      markdownText(sentence),
      codeBlock(repeat),
      ...sideEffects,
      steps,
    ].join("\n\n");
  });
  return `${[
    `## Faultline: ${tallyText(campaign)}`,
    ...problems.map(({ text }) => `**Not passed:** ${markdownText(text)}`),
    ...sections,
    ...(causes.length > causesShownMax ? [`The report has ${causes.length - causesShownMax} more entries.`] : []),
    ...(tried.length === 0 ? [] : [codeBlock(tried.join("\n"))]),
    `Written by ${toolVersion}.`,
  ].join("\n\n")}\n\n`;
}

/** One line for each cause and problem, which GitHub turns into an annotation. */
export function githubAnnotationsOf(campaign: JudgedCampaign): string[] {
  const escaped = (text: string, special: RegExp): string => text.replace(special, encodeURIComponent);
  const line = (title: string, message: string): string =>
    `::error title=${escaped(title, /[%\r\n:,]/g)}::${escaped(message, /[%\r\n]/g)}`;
  const errors = failingCausesOf(campaign)
    .slice(0, causesShownMax)
    .map((cause) => {
      const { title, sentence, repeat } = noticeOf(cause);
      return line(title, [sentence, `repeat: ${repeat}`, ...cause.sideEffects.map((it) => `with: ${it}`)].join("\n"));
    });
  return [...errors, ...campaign.judgement.problems.map(({ text }) => line("campaign not passed", text))];
}

/**
 * The fingerprint depends only on the cause, so that GitLab can tell which causes a merge request adds.
 *
 * @param path the file of the repository to which GitLab attaches the findings
 */
export function codeQualityOf(campaign: JudgedCampaign, path: string): string {
  const separate = causesOf(campaign.runs, campaign.judgement.excuses, { isSeparate: true });
  const failing = separate.filter(({ excuse }) => excuse === undefined);
  const findings = failing.map((cause) => {
    const { title, sentence, repeat } = noticeOf(cause);
    const group = cause.key;
    return {
      description: `${title}: ${sentence}; repeat: ${repeat}`,
      check_name: group.trim(),
      fingerprint: createHash("sha256").update(group).digest("hex"),
      severity: cause.example.summary.verdict === "violated" ? "critical" : "major",
      location: { path, lines: { begin: 1 } },
    };
  });
  return `${JSON.stringify(findings, undefined, 2)}\n`;
}
