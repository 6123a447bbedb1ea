/*
 * faultline merge writes one report over the shards of a campaign. A shard without a result has neither passed nor
 * failed: the report names it, and the verdict is at best "unknown".
 */

import { existsSync, readdirSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { testedByAll } from "../../scenarios/history/tested.ts";
import type { RunCause } from "../../scenarios/verdict/run-result.ts";
import { toolVersion } from "../../scenarios/version.ts";
import { linesOfEnding } from "../campaign/ending.ts";
import { flag } from "../campaign/flags.ts";
import { judgeCampaign } from "../explain/campaign/campaign.ts";
import type { ListedRun } from "../explain/campaign/causes.ts";
import { row } from "../explain/screen.ts";
import { exitCodeOfJudgement } from "../explain/verdict.ts";
import { mergeBlobs, readBlob } from "../files/blob.ts";
import { writeCampaign } from "../files/campaign.ts";
import { tellCi } from "../files/ci.ts";
import { KnownCauses } from "../files/known-causes.ts";
import { linesOfNewFailures, openKnownFailures } from "../files/known-failures.ts";
import { newCommand, runVerb } from "../host/command.ts";
import { UsageError } from "../host/exit-code.ts";
import { addHelp, type HelpText } from "../host/help.ts";
import { requireWritableDirectory } from "../host/output.ts";
import { printResult, writeResults } from "../host/print.ts";

interface Flags {
  readonly out: string;
  readonly known?: string;
  readonly excuse?: string;
  readonly accepted?: string;
  readonly verbose?: true;
  readonly json?: true;
}

const help: HelpText = {
  sections: {
    "Exit codes": [
      ["0", "all runs hold"],
      ["1", "a run has failed"],
      ["2", "wrong usage, or no run has failed but shards are missing"],
      ["3", "the runs of a search on real processes are undecided"],
    ],
  },
  examples: ["faultline merge reports/out --known known-failures --out reports/out/nightly"],
};

/** @param argv after the command @returns the exit code of the process */
export function runMerge(argv: readonly string[]): Promise<number> {
  const program = newCommand("faultline merge")
    .description("Merges the results of all shards of a command into one report and one exit code.")
    .argument(
      "<PATH...>",
      "result files of faultline sim --shard or faultline drill --shard, or directories that contain them",
    )
    .optionsGroup("The directories that the shards used:")
    .addOption(flag("--known"))
    .addOption(flag("--excuse").conflicts("known").hideHelp())
    .addOption(flag("--accepted"))
    .optionsGroup("Output:")
    .addOption(flag("--out", "it gets overview.html and junit.xml").default("reports/out/merged"))
    .addOption(flag("--verbose"))
    .addOption(flag("--json"));
  addHelp(program, argv, help);
  return runVerb(program, argv, merge);
}

async function merge(paths: readonly string[], flags: Flags): Promise<number> {
  requireWritableDirectory("--out", flags.out);
  // This comes first, so that failures are kept even if all shards were killed.
  const known = openKnownFailures({ known: flags.known, excuse: flags.excuse })?.settle() ?? [];
  const ofAccepted = openKnownFailures({ accepted: flags.accepted });
  const accepted = ofAccepted && new KnownCauses(ofAccepted, flags.out);
  // A file counts once, also if two of the paths lead to it.
  const files = [...new Map(paths.flatMap(shardFilesOf).map((file) => [resolve(file), file])).values()];
  if (files.length === 0) {
    throw new UsageError(`no file shard-I-of-N.json is in ${paths.join(", ")}; no shard has finished there`);
  }
  const blobs = files.map((path) => ({ path, blob: readBlob(path) }));
  const merged = mergeBlobs(blobs);
  const added = known.filter(({ isNew }) => isNew).map(({ directory }) => basename(directory));
  // A shard that starts late takes the causes that other shards of its campaign have added for known ones.
  const confirm = ({ known: name, ...cause }: RunCause): RunCause =>
    name === undefined || added.includes(name) || accepted?.has(name) === false ? cause : { ...cause, known: name };
  const campaign = judgeCampaign({ ...merged, runs: merged.runs.map((run) => withConfirmedCauses(run, confirm)) });
  const { judgement } = campaign;
  const { verdict, total, failed, problems } = judgement;
  const page = await writeResults(verdict, flags, () => writeCampaign(flags.out, campaign));
  tellCi(flags.out, campaign);
  const failures = failed.map(({ scenario, seed, verdict }) => ({ scenario, seed, verdict }));
  const unseen = problems.filter(({ name }) => name === "unseen").map(({ text }) => text);
  const { numbers: missing, count } = merged.missingShards;
  const acceptOf = accepted?.acceptCommands(files.map(dirname));
  const gap = problems.find(({ name }) => name === "all shards");
  if (gap !== undefined) {
    process.stderr.write(
      `faultline: ${gap.text}, which is neither a pass nor a failure; run each missing shard again, as with --shard ${missing[0]}/${count}, then merge again\n`,
    );
  }
  const tested = testedByAll(merged.runs.map(({ summary }) => summary));
  const { account, untested } = judgement;
  const unfinished = blobs.filter(({ blob }) => blob.isUnfinished && missing.includes(blob.shard.index));
  const notes = [
    ...unfinished.flatMap(({ path }) => row("note", `${path} is unfinished: it counts as missing, but its runs count`)),
    ...linesOfNewFailures(known),
    ...(accepted?.linesOfUnmatched(campaign.runs, files.map(dirname)) ?? []),
  ];
  const result = {
    verdict,
    tested,
    runs: total,
    failures,
    unseen,
    account,
    untested,
    page,
    missingShards: missing,
    known,
  };
  if (flags.json) process.stdout.write(`${JSON.stringify({ ...result, tool: toolVersion })}\n`);
  printResult(linesOfEnding(campaign, { notes, page, acceptOf, shards: files.length }), flags);
  return exitCodeOfJudgement(judgement);
}

function withConfirmedCauses(run: ListedRun, confirm: (cause: RunCause) => RunCause): ListedRun {
  const causes = run.summary.causes?.map(confirm);
  return causes === undefined ? run : { ...run, summary: { ...run.summary, causes } };
}

function shardFilesOf(path: string): readonly string[] {
  if (!existsSync(path) || !statSync(path).isDirectory()) return [path];
  return readdirSync(path, { recursive: true, encoding: "utf8" })
    .filter((file) => /(?:^|\/)shard-\d+-of-\d+\.json$/.test(file))
    .sort()
    .map((file) => join(path, file));
}
