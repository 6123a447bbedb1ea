/*
 * `faultline drill --search-s`: runs the search, prints each cause when it is found, reduces the new ones, and writes
 * the summary. Ctrl-C ends the current run and still writes the summary.
 */
import { basename, join } from "node:path";
import { commitOf } from "../../../reports/cli/commit.ts";
import { exitCodes } from "../../../reports/exit-code.ts";
import { writeBlob } from "../../../reports/files/blob.ts";
import { writeCampaign } from "../../../reports/files/campaign.ts";
import { tellCi } from "../../../reports/files/ci.ts";
import { fileNameOf, toolVersion } from "../../../reports/files/run-directory.ts";
import { replaceTextFile, requireWritableDirectory } from "../../../reports/files/text-file.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { type DrillOptions, drillOne, repeatCommandOf } from "../drill-plan-command.ts";
import { targetName } from "../target.ts";
import type { Search } from "./choose-search.ts";
import { findingsOf } from "./findings.ts";
import { reduce, sizeText } from "./reduce.ts";
import { type CauseGroup, type SearchedRun, search } from "./search.ts";
import { type CauseReport, lineOfSearchedRun, linesOfSummary, summaryOfSearch } from "./summary.ts";

type Options = Omit<DrillOptions, "onRun">;

/** @returns the exit code: failed if a cause is new, broken if no run reached a verdict */
export async function runSearch(chosen: Search, options: Options, json: boolean): Promise<number> {
  requireWritableDirectory("--out", options.out);
  const knownNames = new Set(chosen.known?.names());
  const isKnown = (cause: string): boolean => knownNames.has(fileNameOf(cause));
  const runs: SearchedRun[] = [];
  const groups: CauseGroup[] = [];
  const beganMs = performance.now();
  await search(chosen, options, {
    onRun: (run) => {
      runs.push(run);
      process.stderr.write(`${lineOfSearchedRun(run, performance.now() - beganMs)}\n`);
    },
    onCause: (group) => {
      groups.push(group);
      // Stored at once, so that a job that is killed later does not lose it.
      if (!isKnown(group.first.cause)) chosen.known?.offer(fileNameOf(group.first.cause), group.plan);
    },
  });
  const searchedMs = performance.now() - beganMs;
  const untilMs = performance.now() + chosen.shrinkMs;
  let unreduced = groups.filter(({ first }) => !isKnown(first.cause)).length;
  const causes: CauseReport[] = [];
  for (const group of groups) {
    const report = causeReportOf(group, isKnown(group.first.cause), options);
    const shareMs = report.isKnown ? 0 : (untilMs - performance.now()) / unreduced--;
    if (shareMs <= 0 || options.signal.aborted) causes.push(report);
    else causes.push({ ...report, ...(await reduceCause(group, { chosen, options, shareMs })) });
  }
  const page = writeReports(runs, { chosen, options, isKnown });
  const summary = summaryOfSearch(runs, {
    target: targetName(options.target),
    searchedMs,
    jobs: chosen.jobs,
    causes,
    page,
  });
  replaceTextFile(join(options.out, "search.json"), `${JSON.stringify(summary, undefined, 2)}\n`);
  process.stdout.write(`${json ? JSON.stringify(summary) : linesOfSummary(summary).join("\n")}\n`);
  if (summary.verdict === "violated") return exitCodes.failed;
  if (options.signal.aborted) return exitCodes.interrupted;
  return summary.verdict === "holds" ? exitCodes.passed : exitCodes.broken;
}

function causeReportOf({ first, foundAfterMs, runs }: CauseGroup, isKnown: boolean, options: Options): CauseReport {
  const [{ summary, directory = options.out }] = runs;
  return {
    cause: first.cause,
    isKnown,
    check: first.check,
    rule: first.violation.rule,
    text: first.violation.text,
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
  { first: { cause }, plan: found, runs }: CauseGroup,
  { chosen, options, shareMs }: { readonly chosen: Search; readonly options: Options; readonly shareMs: number },
): Promise<Pick<CauseReport, "reduced" | "repeat">> {
  process.stderr.write(`reducing ${cause}\n`);
  const untilMs = performance.now() + shareMs;
  const fails = async (attempt: Plan): Promise<boolean | undefined> => {
    const { run } = await drillOne(attempt, options, { keeps: () => false });
    return options.signal.aborted ? undefined : findingsOf(run).some((finding) => finding.cause === cause);
  };
  const leftMs = (): number => (options.signal.aborted ? 0 : untilMs - performance.now());
  const { plan, repeats } = await reduce(found, { fails, leftMs });
  const file = join(runs[0].directory ?? options.out, `reduced-${fileNameOf(cause)}.json`);
  replaceTextFile(file, serialisePlan(plan));
  chosen.known?.offer(fileNameOf(cause), plan);
  return { reduced: { from: sizeText(found), to: sizeText(plan), ...repeats }, repeat: repeatCommandOf(file, options) };
}

/** Writes the overview, the JUnit file and the result of a shard. They list only the runs that decide the exit code. */
function writeReports(
  runs: readonly SearchedRun[],
  how: { readonly chosen: Search; readonly options: Options; readonly isKnown: (cause: string) => boolean },
): string {
  const { chosen, options, isKnown } = how;
  const listed = runs.filter(({ summary, causes }) => summary.verdict === "holds" || !causes.every(isKnown));
  const { shard, known, scenarios, searchMs } = chosen;
  if (shard === undefined) known?.settle();
  else {
    writeBlob(join(options.out, `shard-${shard.index}-of-${shard.count}.json`), {
      format: "faultline-shard",
      version: 1,
      tool: toolVersion,
      commit: commitOf(),
      config: `drill ${scenarios.join(",")} on ${targetName(options.target)} for ${searchMs} ms`,
      shard,
      runs: listed.map(({ summary, directory }) =>
        directory === undefined ? summary : { ...summary, directoryName: basename(directory) },
      ),
    });
  }
  if (shard === undefined) tellCi(options.out, { runs: listed, total: listed.length, problems: [] });
  return writeCampaign(options.out, listed);
}
