/*
 * Tunes V8 for simulations, whose objects live for one run of a few milliseconds.
 */
import { setFlagsFromString } from "node:v8";

/**
 * V8 would conclude from one long run that logs and histories live long, and allocate all later ones in the old
 * generation. Helper threads of the collector would compete with other simulations for the cores.
 */
const shortLivedObjects = "--no-allocation-site-pretenuring --no-parallel-scavenge";

/** Holds the objects of several runs, so that few of them are ever copied. */
export const youngGenerationMb = 192;

export const setV8Flags = (): void => setFlagsFromString(shortLivedObjects);
