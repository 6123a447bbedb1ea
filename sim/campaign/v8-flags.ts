/*
 * Tunes V8 for simulations, whose objects live for one run of a few milliseconds.
 */
import { setFlagsFromString } from "node:v8";

/**
 * V8 would conclude from one long run that logs and histories live long, and allocate all later ones in the old
 * generation. Helper threads of the collector would compete with other simulations for the cores.
 */
const shortLivedObjects = "--no-allocation-site-pretenuring --no-parallel-scavenge";
/** Node 20 has only the slow optimizing compiler. The loops of a run are too short to repay these two optimizations. */
const plainLoops = "--no-use-osr --no-turbo-loop-peeling";
/** The optimizing compiler takes half of the CPU time of the first seconds. */
const compileLess = "--max-inlined-bytecode-size-cumulative=300";
/** Makes the first seconds cheaper, in which a search finds most bugs, but slows down the runs after them. */
const compileLater = "--interrupt-budget=1000000";
/** Messages, inputs and outputs have about 20 shapes each. By default, V8 optimizes a read of a field for up to four. */
const moreShapes = "--max-valid-polymorphic-map-count=24";
/** From this many runs on, fully optimized code repays its compilation. */
const longCampaignRuns = 20_000;

/** Holds the objects of several runs, so that few of them are ever copied. */
export const youngGenerationMb = 192;

/**
 * @param plannedRuns 0 for a search, which ends at its first failure
 * @param areRunsLong each takes seconds, so the host's code repays its optimization within a few runs
 */
export function setV8Flags(plannedRuns: number, areRunsLong = false): void {
  setFlagsFromString(shortLivedObjects);
  if (!process.version.startsWith("v20.")) return;
  if (!areRunsLong) setFlagsFromString(plainLoops);
  setFlagsFromString(plannedRuns < longCampaignRuns ? compileLess : moreShapes);
  if (plannedRuns <= 1 && !areRunsLong) setFlagsFromString(compileLater);
}
