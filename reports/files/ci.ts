/*
 * Tells the result of a command to the CI system that runs it. Outside GitHub Actions and GitLab CI it does nothing.
 */

import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../core/text.ts";
import type { JudgedCampaign } from "../explain/campaign/campaign.ts";
import { codeQualityOf, githubAnnotationsOf, markdownOf } from "../explain/campaign/ci-texts.ts";
import { replaceTextFile, requireWritableDirectory } from "../host/output.ts";
import { writeRunnerCommand } from "../host/terminal.ts";

/** A file that cannot be written gives a warning, so that the exit code still tells the verdict. */
export function tellCi(out: string, result: JudgedCampaign, variables = process.env): void {
  const { GITHUB_ACTIONS, GITHUB_STEP_SUMMARY, GITLAB_CI, CI_CONFIG_PATH = ".gitlab-ci.yml" } = variables;
  // The runner reads commands from both streams, and standard output may be JSON.
  if (GITHUB_ACTIONS === "true")
    for (const line of githubAnnotationsOf(result)) writeRunnerCommand(process.stderr, line);
  try {
    if (GITHUB_STEP_SUMMARY) appendFileSync(GITHUB_STEP_SUMMARY, markdownOf(result));
    if (GITLAB_CI !== "true") return;
    requireWritableDirectory("--out", out);
    replaceTextFile(join(out, "summary.md"), markdownOf(result));
    replaceTextFile(join(out, "code-quality.json"), codeQualityOf(result, CI_CONFIG_PATH));
  } catch (error) {
    process.stderr.write(`faultline: the summary for CI was not written: ${messageOf(error)}\n`);
  }
}
