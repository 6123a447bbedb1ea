/*
 * The share of one machine among many: from `--shard`, or from the variables of a CI runner.
 */
import { UsageError } from "./exit-code.ts";
import { isShard, type Shard, shardsMax } from "./shard-number.ts";

export type { Shard };

/** The name of the file with the result of a shard. */
export const shardFileOf = ({ index, count }: Shard): string => `shard-${index}-of-${count}.json`;

/** Parses `2/8`, the second of eight shards; undefined for other texts. */
export function parseShard(text: string): Shard | undefined {
  const found = /^(\d+)\/(\d+)$/.exec(text.trim());
  const index = Number(found?.[1]);
  const count = Number(found?.[2]);
  return isShard({ index, count }) ? { index, count } : undefined;
}

/**
 * Environment variables in which CI runners give the number of this machine and of all machines. `first` is the number
 * of the first machine.
 */
const runnerVariables = [
  { runner: "GitLab", index: "CI_NODE_INDEX", count: "CI_NODE_TOTAL", first: 1 },
  { runner: "CircleCI", index: "CIRCLE_NODE_INDEX", count: "CIRCLE_NODE_TOTAL", first: 0 },
  { runner: "Buildkite", index: "BUILDKITE_PARALLEL_JOB", count: "BUILDKITE_PARALLEL_JOB_COUNT", first: 0 },
  { runner: "Kubernetes", index: "JOB_COMPLETION_INDEX", count: "JOB_COMPLETIONS", first: 0 },
] as const;

/**
 * The shard that a CI runner assigns to this machine; undefined outside such runners. GitLab sets the same variables for
 * `parallel: matrix`, whose jobs are different environments and not parts of the work. So use this only for a range of
 * seeds: a job that repeats one seed must run it.
 */
export function shardOfRunner(
  variables: Readonly<Record<string, string | undefined>>,
): (Shard & { readonly runner: string }) | undefined {
  for (const { runner, index, count, first } of runnerVariables) {
    const [indexText, countText] = [variables[index], variables[count]];
    if (indexText === undefined || countText === undefined) continue;
    const shard = parseShard(`${Number(indexText) - first + 1}/${countText}`);
    if (Number(countText) > shardsMax) {
      throw new UsageError(`${count} is ${countText}, but a campaign has at most ${shardsMax} shards; give --shard`);
    }
    if (shard !== undefined && shard.count > 1) return { ...shard, runner };
  }
  return undefined;
}

interface ShardFlags {
  readonly shard?: string;
  readonly seeds?: unknown;
  readonly searchS?: number;
  readonly searchRuns?: number;
}

/**
 * Returns the shard of `--shard`. Without that flag, a command with several seeds prints and returns the shard of the CI
 * runner.
 *
 * @throws UsageError
 */
export function shardOfFlags({ shard: flag, seeds, searchS, searchRuns }: ShardFlags): Shard | undefined {
  if (flag === undefined) {
    if ((seeds ?? searchS ?? searchRuns) === undefined) return undefined;
    const shard = shardOfRunner(process.env);
    if (shard !== undefined) {
      const { index, count, runner } = shard;
      process.stderr.write(
        `shard ${index}/${count}, from the variables of ${runner}; --shard 1/1 runs all seeds here\n`,
      );
    }
    return shard;
  }
  const shard = parseShard(flag);
  if (shard === undefined)
    throw new UsageError(`--shard ${flag}: give a shard like 2/8, counted from 1, of at most ${shardsMax} shards`);
  return shard;
}

/** @throws UsageError if the variables of a CI runner leave a job without runs, so that it would pass unnoticed */
export function requireRunsInShard(runs: number, { shard }: ShardFlags): void {
  if (runs > 0 || shard !== undefined) return;
  throw new UsageError("this machine's shard has no run: give more seeds, or add --shard 1/1 to run all of them here");
}
