/*
 * Tunes V8 for simulations, whose objects live for one run of a few milliseconds.
 */
import { setFlagsFromString } from "node:v8";

/**
 * V8 would conclude from one long run that logs and histories live long, and allocate all later ones in the old
 * generation. Helper threads of the collector would compete with other simulations for the cores.
 */
const shortLivedObjects = "--no-allocation-site-pretenuring --no-parallel-scavenge";
/** Node 20 has only the slow optimizing compiler, which takes half of the CPU time of the first seconds. */
const compileLess = "--max-inlined-bytecode-size-cumulative=300 --no-use-osr --no-turbo-loop-peeling";
/** Makes the first seconds cheaper, in which a search finds most bugs, but slows down the runs after them. */
const compileLater = "--interrupt-budget=1000000";
/** From this many runs on, fully optimized code repays its compilation. */
const longCampaignRuns = 20_000;

/** Holds the objects of several runs, so that few of them are ever copied. */
export const youngGenerationMb = 192;

/** @param plannedRuns 0 for a search, which ends at its first failure */
export function setV8Flags(plannedRuns: number): void {
  setFlagsFromString(shortLivedObjects);
  if (!process.version.startsWith("v20.") || plannedRuns >= longCampaignRuns) return;
  setFlagsFromString(plannedRuns <= 1 ? `${compileLess} ${compileLater}` : compileLess);
}
