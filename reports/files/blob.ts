/*
 * Files with the results of one shard of a campaign, and their merge. Each shard runs its own part of the seeds. A
 * merge refuses shards of different code or settings: the total would describe a campaign that did not run.
 */

import { existsSync, readFileSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { isRecord } from "../../scenarios/shape.ts";
import { sumUntested, type Untested } from "../../scenarios/verdict/untested.ts";
import { upgradedRun } from "../../scenarios/verdict/upgrade-run.ts";
import type { CampaignRuns } from "../explain/campaign/campaign.ts";
import type { ListedRun } from "../explain/campaign/causes.ts";
import { type Coverage, mergeCoverage } from "../explain/campaign/coverage.ts";
import type { RunTotals } from "../explain/campaign/totals.ts";
import type { ExplainedSummary, Explanation } from "../explain/explanation.ts";
import { withRunDirectory } from "../host/command-line.ts";
import { UsageError } from "../host/exit-code.ts";
import { replaceTextFile, requireOutputFile, writingTo } from "../host/output.ts";
import { masked } from "../host/secrets.ts";
import { isShard, shardsMax } from "../host/shard-number.ts";
import { readJsonFile } from "../host/text-file.ts";
import { nameWithoutTarget, runNameOf } from "./run-path.ts";

export const blobVersion = 5;

/** The content of shard-I-of-N.json. */
export interface ShardBlob {
  readonly format: "faultline-shard";
  /** Version 2 adds `unlisted`, 3 `isSearch`, 4 what each run did not test, and 5 `isUnfinished`. */
  readonly version: number;
  /** Name and version of the program. */
  readonly tool: string;
  /** Commit of the program; "unknown" outside a git checkout. */
  readonly commit: string;
  /** Scenarios, seeds and flags of the campaign as one text. A merge only compares it. */
  readonly config: string;
  /** The simulated date of a folder's plans. */
  readonly dateMs?: number | undefined;
  /** `index` is in 1..`count`, as in `--shard index/count`. */
  readonly shard: { readonly index: number; readonly count: number };
  readonly runs: readonly ExplainedSummary[];
  /** Passed runs that are not in `runs`. */
  readonly unlisted?: readonly RunTotals[];
  readonly coverage?: Coverage;
  /** The runs are those of a search. Version 1 left out its unknown runs and its known causes. */
  readonly isSearch?: true;
  /** The command for a sufficient search. Earlier releases lack it, and the tallies of their runs. */
  readonly longerSearch?: string | undefined;
  readonly neededRuns?: number | undefined;
  /** What the time limit has cut off. */
  readonly untested?: readonly Untested[];
  /** A signal or an error has ended the shard early. Its runs count, but the shard is still missing. */
  readonly isUnfinished?: true;
}

/** Its runs are in order of scenario and seed. */
type MergedShards = CampaignRuns & Required<Pick<CampaignRuns, "missingShards">>;

/** Replaces the file atomically, so that a merge never reads half of it. */
export function writeBlob(path: string, blob: ShardBlob): void {
  replaceTextFile(path, `${JSON.stringify({ ...blob, config: masked(blob.config) })}\n`, { sync: true });
}

/**
 * Removes the result of an earlier campaign, and checks that a new one can be written there.
 *
 * @throws UsageError also when the file has other content
 */
export function removeBlob(path: string): void {
  requireOutputFile("--blob", path);
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return;
  const content = readFileSync(path);
  if (content.length > 0 && !content.includes('"faultline-shard"'))
    throw new UsageError(`--blob ${path} is not the result of a shard, and would be overwritten; give another file`);
  writingTo(path, () => rmSync(path));
}

/** @throws UsageError when the file is missing or is not the result of a shard */
export function readBlob(path: string): ShardBlob {
  if (!existsSync(path))
    throw new UsageError(
      `${path} does not exist; give the files that sim or drill wrote with --shard, or their directory`,
    );
  let blob: Partial<ShardBlob> | null;
  try {
    blob = readJsonFile(path) as Partial<ShardBlob> | null;
  } catch (error) {
    if (error instanceof UsageError) throw error;
    throw new UsageError(`${path}: ${(error as Error).message}; give files that sim or drill wrote with --shard`);
  }
  if (blob?.format !== "faultline-shard" || !Array.isArray(blob.runs) || !isRecord(blob.shard)) {
    throw new UsageError(`${path} is not the result of a shard; give files that sim or drill wrote with --shard`);
  }
  const { version = 0 } = blob;
  if (!Number.isInteger(version) || version < 1 || version > blobVersion)
    throw new UsageError(`${path} has version ${blob.version}, this program reads versions 1 to ${blobVersion}`);
  if (!isShard(blob.shard)) {
    throw new UsageError(
      `${path} is shard ${blob.shard.index} of ${blob.shard.count}, but shards are counted from 1 to at most ${shardsMax}; run that shard again`,
    );
  }
  const isOldSearch = blob.version === 1 && /^drill .* for \d+ ms$/s.test(blob.config ?? "");
  return { ...blob, runs: blob.runs.map(upgradedSummary), ...(isOldSearch && { isSearch: true }) } as ShardBlob;
}

/** The explanations of earlier releases have their check and rule only in `cause`. */
function upgradedSummary(run: ExplainedSummary): ExplainedSummary {
  const { explanation } = run;
  if (explanation === undefined || explanation.check !== undefined) return upgradedRun(run);
  const [check = "", rule = ""] = explanation.cause.split(": ");
  return upgradedRun({ ...run, explanation: { ...explanation, check, rule } });
}

/** @throws UsageError when shards occur twice or belong to different campaigns */
export function mergeBlobs(blobs: readonly { readonly path: string; readonly blob: ShardBlob }[]): MergedShards {
  const [first, ...others] = blobs;
  if (first === undefined) throw new UsageError("nothing to merge; give the files of all shards");
  for (const { path, blob } of others) {
    if (blob.tool !== first.blob.tool) {
      throw new UsageError(
        `${path} is from ${blob.tool}, and ${first.path} from ${first.blob.tool}; run all shards with one version, and move older results aside`,
      );
    }
    for (const field of ["commit", "config"] as const) {
      if (blob[field] !== first.blob[field]) {
        const hint = blob[field]?.includes("(folder ")
          ? ". The hash of a folder covers its commands, variables, images and mounted files"
          : "";
        throw new UsageError(
          `${path} and ${first.path} differ in ${field} ("${blob[field]}" and "${first.blob[field]}"); only shards of one campaign can be merged${hint}`,
        );
      }
    }
    if (blob.shard.count !== first.blob.shard.count) {
      throw new UsageError(
        `${path} is one of ${blob.shard.count} shards, ${first.path} one of ${first.blob.shard.count}`,
      );
    }
  }
  const tested = blobs.flatMap(({ path, blob }) => {
    const version = blob.runs.find((run) => run.tested?.version !== undefined)?.tested?.version;
    return version === undefined ? [] : { path, version };
  });
  const other = tested.find(({ version }) => version !== tested[0]?.version);
  if (other !== undefined) {
    throw new UsageError(
      `${other.path} and ${tested[0]?.path} tested different versions (${other.version} and ${tested[0]?.version}); only shards of one campaign can be merged`,
    );
  }
  requireSameFiles(blobs);
  const pathOfIndex = new Map<number, string>();
  for (const { path, blob } of blobs) {
    if (blob.isUnfinished) continue;
    const known = pathOfIndex.get(blob.shard.index);
    if (known !== undefined) throw new UsageError(`${path} and ${known} are both shard ${blob.shard.index}`);
    pathOfIndex.set(blob.shard.index, path);
  }
  const { count } = first.blob.shard;
  const missing = Array.from({ length: count }, (_, position) => position + 1).filter(
    (index) => !pathOfIndex.has(index),
  );
  // A shard that has run again need not have found the violations of its first attempt again.
  const counted = blobs.map(({ path, blob }): Pick<ShardBlob, "runs" | "unlisted" | "coverage"> & { path: string } =>
    blob.isUnfinished && pathOfIndex.has(blob.shard.index)
      ? { path, runs: blob.runs.filter(({ verdict }) => verdict === "violated") }
      : { path, ...blob },
  );
  const all = counted.flatMap(({ path, runs }) => runs.map((summary) => runBeside(path, summary)));
  // Every shard runs the known failures, but each counts once. A failed run takes precedence.
  const unique = new Map<unknown, ListedRun>();
  for (const run of all) {
    const key = run.summary.known ?? run;
    if ((unique.get(key)?.summary.verdict ?? "holds") === "holds") unique.set(key, run);
  }
  const runs = [...unique.values()].sort(({ summary: a }, { summary: b }) =>
    a.scenario < b.scenario ? -1 : a.scenario > b.scenario ? 1 : a.seed - b.seed,
  );
  const coverage = mergeCoverage(counted.flatMap((blob) => blob.coverage ?? []));
  const dates = new Set(blobs.map(({ blob }) => blob.dateMs));
  const unlisted = counted.flatMap((blob) => blob.unlisted ?? []);
  return {
    runs,
    coverage,
    unlisted,
    missingShards: { numbers: missing, count },
    isSearch: first.blob.isSearch === true,
    neededRuns: first.blob.neededRuns,
    longerSearch: blobs.find(({ blob }) => blob.longerSearch !== undefined)?.blob.longerSearch,
    untested: sumUntested([
      ...blobs.flatMap(({ blob }) => blob.untested ?? []),
      ...(dates.size > 1 ? [otherDates] : []),
    ]),
  };
}

/** Each shard takes its part of the points that it has found itself. */
const otherDates: Untested = {
  kind: "setting",
  name: "date",
  reason:
    "the shards had different simulated dates, so they can miss points if your program's steps depend on the date; FAULTLINE_DATE gives them the same one",
  isLasting: true,
  isWarning: true,
};

/** @throws UsageError if two shards have read different versions of a file of the tested program */
function requireSameFiles(blobs: readonly { readonly path: string; readonly blob: ShardBlob }[]): void {
  const seen = new Map<string, { readonly path: string; readonly hash: string }>();
  for (const { path, blob } of blobs) {
    for (const [name, hash] of Object.entries(blob.coverage?.files ?? {})) {
      const first = seen.get(name) ?? { path, hash };
      seen.set(name, first);
      if (first.hash === hash) continue;
      throw new UsageError(
        `${path} and ${first.path} tested different versions of ${name}; run all shards with the same one`,
      );
    }
  }
}

/** Finds the directory of a failed run beside the result file of its shard. */
function runBeside(path: string, summary: ExplainedSummary): ListedRun {
  // A drill without `directoryName` was not kept.
  if (summary.world === "real" && summary.directoryName === undefined) return { summary, directory: undefined };
  const names =
    summary.directoryName === undefined ? [runNameOf(summary), nameWithoutTarget(summary)] : [summary.directoryName];
  const directory = names.map((name) => join(dirname(path), name)).find(existsSync);
  if (summary.verdict === "holds" || directory === undefined) return { summary, directory: undefined };
  // The commands of the shard have the paths of its own machine.
  const { repeat, explanation, furtherExplanations } = summary;
  const moved = (told: Explanation): Explanation => ({ ...told, repeat: withRunDirectory(told.repeat, directory) });
  const further = Object.entries(furtherExplanations ?? {}).map(([cause, told]) => [cause, moved(told)] as const);
  const commands = {
    ...(repeat && { repeat: withRunDirectory(repeat, directory) }),
    ...(explanation && { explanation: moved(explanation) }),
    ...(furtherExplanations && { furtherExplanations: Object.fromEntries(further) }),
  };
  return { summary: { ...summary, ...commands }, directory };
}
