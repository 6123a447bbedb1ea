/*
 * The command that a short search recommends: the user's own, with a sufficient limit and new seeds, on one machine.
 */
import { sufficientRuns } from "../../scenarios/verdict/account.ts";
import { countOf, type SeedRange } from "./seeds.ts";

/** These flags would shorten the search. */
const limits = ["--search-s", "--search-runs", "--shard", "--blob"];

/**
 * @param argv the arguments after `sim` or `drill` @param limit the flags that replace their limits and seeds
 * @returns undefined if that would be the same search again
 */
export function withSearchLimit(argv: readonly string[], limit: readonly string[]): string[] | undefined {
  const withValue = [
    ...limits,
    ...["--seed", "--seeds"].filter((name) => limit.includes(name)),
    // The folder of a shard keeps its results for the merge.
    ...(argv.some((word) => /^--shard(=|$)/.test(word)) ? ["--out"] : []),
  ];
  const isLimit = (word: string, position: number): boolean =>
    word === "--no-keep-going" ||
    word === "--exhaustive" ||
    withValue.includes(word.replace(/=.*/s, "")) ||
    withValue.includes(argv[position - 1] ?? "");
  const given = argv.filter(isLimit).join(" ").replace("=", " ");
  return given === limit.join(" ")
    ? undefined
    : [...limit, ...argv.filter((word, position) => !isLimit(word, position))];
}

/** More seeds than a short search can use: it has under 800 runs in all shards, and looks at 150 seeds for each. */
const seedsOfShortSearch = 1_000_000;

/** The flags for runs that a short search from this seed has not made. @param range the `--seeds` that preceded it */
export const newSeeds = (firstSeed: number, range?: SeedRange): string[] => [
  "--seed",
  String(firstSeed + seedsOfShortSearch),
  ...(range === undefined ? [] : ["--seeds", String(countOf(range))]),
];

/** The time for enough drills, in whole minutes. It has a reserve of a fifth, because runs differ in length. */
export const sufficientSeconds = (runMs: number, runs = sufficientRuns): number =>
  60 * Math.max(1, Math.ceil((1.2 * runs * runMs) / 60_000));
