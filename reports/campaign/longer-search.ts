/*
 * The command that a short search recommends: the user's own, with a sufficient limit, and on one machine.
 */
import { sufficientRuns } from "../../scenarios/verdict/account.ts";

/** These flags would shorten the search. */
const limits = ["--search-s", "--search-runs", "--shard", "--blob"];

/**
 * @param argv the arguments after `sim` or `drill` @param limit the flags that replace their limits
 * @returns undefined if that would be the same search again
 */
export function withSearchLimit(argv: readonly string[], limit: readonly string[]): string[] | undefined {
  // The folder of a shard keeps its results for the merge.
  const withValue = argv.some((word) => /^--shard(=|$)/.test(word)) ? [...limits, "--out"] : limits;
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

/** The time for enough drills, in whole minutes. It has a reserve of a fifth, because runs differ in length. */
export const sufficientSeconds = (runMs: number, runs = sufficientRuns): number =>
  60 * Math.max(1, Math.ceil((1.2 * runs * runMs) / 60_000));
