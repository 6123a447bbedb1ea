/*
 * What a power loss leaves of unsynced operations on log segments. As in a journaling file system, changes of the directory
 * keep their order, but the data of each file may end anywhere: a new segment can survive while the end of the previous
 * one is lost.
 */

import type { LogOperation, Random } from "../../../../core/raft-only.ts";
import { withProbability } from "../../../../scenarios/random-values.ts";

export function survivingOperations(unsynced: readonly LogOperation[], random: Random): LogOperation[] {
  const begun = withProbability(random, 50) ? unsynced.length : random.below(unsynced.length + 1);
  const tornSegments = new Set<string>();
  const surviving: LogOperation[] = [];
  for (const operation of unsynced.slice(0, begun)) {
    if (operation.type !== "append") surviving.push(operation);
    else if (!tornSegments.has(operation.segment)) {
      const isTorn = withProbability(random, 30);
      if (isTorn) tornSegments.add(operation.segment);
      surviving.push(isTorn ? { ...operation, bytes: tear(operation.bytes, random) } : operation);
    }
  }
  return surviving;
}

/** The end of the bytes is missing, or reads as zeros. */
function tear(bytes: Uint8Array, random: Random): Uint8Array {
  const intact = withProbability(random, 30) ? 0 : random.below(bytes.length);
  return withProbability(random, 50) ? bytes.slice(0, intact) : bytes.slice().fill(0, intact);
}
