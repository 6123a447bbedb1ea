/*
 * `faultline drill --search-s`: runs the search, prints each cause when it is found, reduces the new ones, and writes
 * the summary. Ctrl-C ends the current run and still writes the summary.
 */
import { join } from "node:path";
import { judgeCampaign } from "../../../reports/explain/campaign/campaign.ts";
import type { ListedRun } from "../../../reports/explain/campaign/causes.ts";
import { exitCodeOfJudgement, linesOfProblems } from "../../../reports/explain/verdict.ts";
import { writeCampaign } from "../../../reports/files/campaign.ts";
import type { KnownCauses } from "../../../reports/files/known-causes.ts";
import { replaceTextFile } from "../../../reports/files/output.ts";
import { fileNameOf } from "../../../reports/files/run-directory.ts";
import { textWithLosses } from "../../../scenarios/check/guarantees/lost-writes.ts";
import { findingsOf, harmsOf, runCauseOf } from "../../../scenarios/findings/causes.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import type { RunSummary } from "../../../scenarios/run.ts";
import { type DrillOptions, drillLine, drillOne, repeatCommandOf } from "../record/drill-plans.ts";
import type { Search } from "../search/choose-search.ts";
import { reduce, sizeText } from "../search/reduce.ts";
import { type CauseGroup, type SearchedRun, search } from "../search/search.ts";
import { type CauseReport, lineOfSearchedRun, linesOfSummary, summaryOfSearch } from "../search/summary.ts";
import { CampaignFiles } from "./campaign-files.ts";

interface OutputFlags {
  readonly json: boolean;
  /** The flags that must be equal in all shards. */
  readonly flags: readonly string[];
  /** The values of `--member-flag`. */
  readonly memberFlags: readonly string[];
}

/** @returns the exit code */
export async function runSearch(chosen: Search, options: DrillOptions, how: OutputFlags): Promise<number> {
  const { json, flags, memberFlags } = how;
  const { out, signal } = options;
  const files = new CampaignFiles(chosen, out);
  const known = files.excused;
  const isKnown = ({ first }: CauseGroup): boolean => known?.nameOf(first) !== undefined;
  const runs: SearchedRun[] = [];
  const groups: CauseGroup[] = [];
  const beganMs = performance.now();
  const errors: unknown[] = [];
  await search(
    chosen,
    { ...options, excused: known },
    {
      onRun: (run, plan) => {
        runs.push(run);
        // Stored at once, so that a job that is killed later does not lose them.
        for (const finding of run.findings) if (finding.known === undefined) known?.offer(finding, plan);
        process.stderr.write(`${lineOfSearchedRun(run, performance.now() - beganMs)}\n`);
      },
      onCause: (group) => void groups.push(group),
    },
  ).catch((error: unknown) => errors.push(error));
  // The runs before an error still get their reports.
  if (errors.length > 0 && runs.length === 0) throw errors[0];
  const searchedMs = performance.now() - beganMs;
  const repeatOf = ({ scenario, seed }: RunSummary): string =>
    drillLine(chosen.argumentsOf(scenario), options, [
      ...["--seed", String(seed)],
      ...memberFlags.map((flag) => `--member-flag=${flag}`),
    ]);
  const listed = runs.map((run) => listedRunOf(run, repeatOf));
  const campaign = judgeCampaign({
    runs: listed,
    planned: runs.length + errors.length,
    isSearch: true,
    wasInterrupted: signal.aborted,
  });
  const config = `drill ${chosen.scenarios.join(",")} on ${options.target.name} for ${chosen.searchMs} ms`;
  // A job that is killed while it reduces plans must not count as a missing shard.
  if (!signal.aborted && errors.length === 0) files.writeShard(campaign, [config, ...flags].join(" "));
  const untilMs = performance.now() + chosen.shrinkMs;
  let unreduced = groups.filter((group) => !isKnown(group)).length;
  const causes: CauseReport[] = [];
  for (const group of groups) {
    const report = causeReportOf(group, isKnown(group), options);
    const shareMs = report.isKnown ? 0 : (untilMs - performance.now()) / unreduced--;
    if (shareMs <= 0 || signal.aborted || errors.length > 0) causes.push(report);
    else causes.push({ ...report, ...(await reduceCause(group, options, known, shareMs)) });
  }
  files.finish(campaign);
  const page = writeCampaign(out, campaign);
  for (const line of linesOfProblems(campaign.judgement)) process.stderr.write(`${line}\n`);
  const summary = summaryOfSearch(runs, {
    judgement: campaign.judgement,
    target: options.target.name,
    searchedMs,
    jobs: chosen.jobs,
    causes,
    page,
  });
  replaceTextFile(join(options.out, "search.json"), `${JSON.stringify(summary, undefined, 2)}\n`);
  process.stdout.write(`${json ? JSON.stringify(summary) : linesOfSummary(summary).join("\n")}\n`);
  if (errors.length > 0) throw errors[0];
  return exitCodeOfJudgement(campaign.judgement);
}

/** @param repeatOf the command for a run whose plan was not kept */
function listedRunOf(
  { summary, directory, findings, wasRepeated }: SearchedRun,
  repeatOf: (run: RunSummary) => string,
): ListedRun {
  const { repeat = repeatOf(summary), explanation } = summary;
  const marked = findings.map((finding) => runCauseOf(summary, finding, finding.known));
  return {
    summary: {
      ...summary,
      repeat,
      ...(explanation && { explanation: { ...explanation, repeat } }),
      ...(marked.length > 0 && { causes: marked }),
      ...(wasRepeated && { wasRepeated }),
    },
    directory,
  };
}

function causeReportOf(
  { first, foundAfterMs, runs }: CauseGroup,
  isKnown: boolean,
  options: DrillOptions,
): CauseReport {
  const [{ summary, directory = options.out }] = runs;
  return {
    cause: first.cause,
    harms: harmsOf(
      first.cause,
      runs.map(({ findings }) => findings),
    ),
    isKnown,
    check: first.check,
    rule: first.violation.rule,
    text: textWithLosses(first.violation),
    foundAfterS: Math.round(foundAfterMs / 1_000),
    runs: runs.length,
    scenario: summary.scenario,
    seed: summary.seed,
    run: directory,
    repeat: repeatCommandOf(join(directory, "plan.json"), options),
  };
}

/** Writes the reduced plan beside the first run of the cause. */
async function reduceCause(
  { first, plan: found, runs }: CauseGroup,
  options: DrillOptions,
  known: KnownCauses | undefined,
  shareMs: number,
): Promise<Pick<CauseReport, "reduced" | "repeat">> {
  const { cause } = first;
  process.stderr.write(`reducing ${cause}\n`);
  const untilMs = performance.now() + shareMs;
  const fails = async (attempt: Plan): Promise<boolean | undefined> => {
    const { run } = await drillOne(attempt, options, { keeps: () => false });
    return options.signal.aborted ? undefined : findingsOf(run).some((finding) => finding.cause === cause);
  };
  const leftMs = (): number => (options.signal.aborted ? 0 : untilMs - performance.now());
  const { plan, repeats } = await reduce(found, fails, leftMs);
  const file = join(runs[0].directory ?? options.out, `reduced-${fileNameOf(cause).slice(0, 200)}.json`);
  replaceTextFile(file, serialisePlan(plan), { sync: true });
  known?.offer(first, plan);
  return { reduced: { from: sizeText(found), to: sizeText(plan), ...repeats }, repeat: repeatCommandOf(file, options) };
}
