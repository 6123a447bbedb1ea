/*
 * The random streams of generated faults. fast-check generates only the name of a stream, and does not shrink it.
 */
import seedrandom from "seedrandom";
import type { Random } from "../../../../core/index.ts";

/** The same path gives the same stream. */
export function streamOf(path: string): Random {
  const generator = seedrandom.alea(path);
  return {
    nextUint32: () => generator.int32() >>> 0,
    below: (bound) => Math.floor(generator.double() * bound),
    fork: (child) => streamOf(`${path}/${child}`),
  };
}
