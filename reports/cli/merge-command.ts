/*
 * faultline merge writes one report over the shards of a campaign. A shard without a result has neither passed nor
 * failed: the report names it, and the verdict is at best "unknown".
 */

import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { missingViolations } from "../../scenarios/check/expected-violation.ts";
import { worstVerdict } from "../../scenarios/check/verdict.ts";
import { exitCodes, UsageError } from "../exit-code.ts";
import { causesOf, linesOfCause } from "../explain/causes.ts";
import { linesOfCoverage, missedPoints } from "../explain/coverage.ts";
import { runsIn, verdictsOf } from "../explain/totals.ts";
import { exitCodeOfVerdict } from "../explain/verdict.ts";
import { mergeBlobs, readBlob } from "../files/blob.ts";
import { writeCampaign } from "../files/campaign.ts";
import { tellCi } from "../files/ci.ts";
import { KnownFailures, lineOfFailure } from "../files/known-failures.ts";
import { requireWritableDirectory } from "../files/text-file.ts";
import { countText } from "../html.ts";
import { runVerb } from "./command.ts";

interface Flags {
  readonly out: string;
  readonly known?: string;
  readonly json?: true;
}

const help = `
Exit codes: 0 all runs hold, 1 a run failed, 2 wrong usage, or no run failed but shards are missing.

Example:
  faultline merge reports/out --known known-failures --out reports/out/nightly
`;

/** @param argv after the command @returns the exit code of the process */
export function runMerge(argv: readonly string[]): Promise<number> {
  return runVerb("faultline merge", argv, (program, setExit) => {
    program
      .description("Merges the results of all shards of a campaign into one report and one exit code.")
      .argument("<PATH...>", "result files of faultline sim --shard, or directories that contain them")
      .option("--out <DIR>", "directory for overview.html and junit.xml", "reports/out/merged")
      .option("--known <DIR>", "directory of known failures that the shards used; keeps the smallest plan of each")
      .option("--json", "print one JSON object")
      .addHelpText("after", help)
      .action((paths: string[], flags: Flags) => setExit(merge(paths, flags)));
  });
}

function merge(paths: readonly string[], flags: Flags): number {
  // This comes first, so that failures are kept even if all shards were killed.
  const known = flags.known === undefined ? [] : new KnownFailures(flags.known).settle();
  const files = paths.flatMap(shardFilesOf);
  if (files.length === 0) {
    throw new UsageError(`no file shard-I-of-N.json is in ${paths.join(", ")}; no shard has finished there`);
  }
  const { runs, unlisted, coverage, missing, count } = mergeBlobs(
    files.map((path) => ({ path, blob: readBlob(path) })),
  );
  const summaries = runs.map(({ summary }) => summary);
  const unseen = [...missingViolations(summaries), ...missedPoints(coverage)];
  const failed = summaries.filter((run) => run.verdict !== "holds");
  const gap = missingText(missing, count);
  // Shards without any run have proved nothing: worstVerdict returns "unknown" for an empty list.
  const ofRuns = unseen.length > 0 ? "violated" : worstVerdict(verdictsOf(summaries, unlisted));
  const verdict = gap === undefined ? ofRuns : worstVerdict([ofRuns, "unknown"]);
  requireWritableDirectory("--out", flags.out);
  const page = writeCampaign(flags.out, runs, { unlisted, coverage, missingShards: gap });
  const total = runs.length + runsIn(unlisted);
  tellCi(flags.out, { runs, total, problems: gap === undefined ? unseen : [...unseen, gap] });
  const failures = failed.map(({ scenario, seed, verdict }) => ({ scenario, seed, verdict }));
  const lines = flags.json
    ? [JSON.stringify({ verdict, runs: total, failures, unseen, page, missingShards: missing, known })]
    : [
        `${verdict} ${countText(total)} runs of ${files.length} shards, ${failed.length} failed`,
        ...causesOf(runs).flatMap(linesOfCause),
        ...unseen.map((text) => `  violated ${text}`),
        ...linesOfCoverage(coverage).map((line) => `  ${line}`),
        ...known.map((failure) => `  ${lineOfFailure(failure)}`),
        `  report ${page}`,
      ];
  process.stdout.write(`${lines.join("\n")}\n`);
  if (gap === undefined) return exitCodeOfVerdict(verdict);
  process.stderr.write(
    `faultline: ${gap}, which is neither a pass nor a failure; run each missing shard again, as with --shard ${missing[0]}/${count}, then merge again\n`,
  );
  return failed.length + unseen.length > 0 ? exitCodes.failed : exitCodes.usage;
}

function missingText(missing: readonly number[], count: number): string | undefined {
  if (missing.length === 0) return undefined;
  const numbers = `${missing.join(", ")} of ${count}`;
  return missing.length === 1 ? `shard ${numbers} is missing` : `shards ${numbers} are missing`;
}

function shardFilesOf(path: string): readonly string[] {
  if (!existsSync(path) || !statSync(path).isDirectory()) return [path];
  return readdirSync(path, { recursive: true, encoding: "utf8" })
    .filter((file) => /(?:^|\/)shard-\d+-of-\d+\.json$/.test(file))
    .sort()
    .map((file) => join(path, file));
}
