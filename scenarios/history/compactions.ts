/*
 * Finds the place of each accepted compaction among the revisions. etcd reads the revision in the header of the answer
 * after the compaction, so the header is only an upper bound. Example: concurrent compactions to 255 and 257 are both
 * accepted, with the headers 259 and 257. The first must precede the second, so it took effect at 257 or before.
 *
 * The latest possible place is always the best one, because a later compaction refuses fewer reads.
 */
import type { Op, Sighting } from "./operations.ts";

/** Lowers the `revision` of each compaction that must precede one with an older header. Returns the replaced headers. */
export function placeCompactions(ops: readonly Op[]): Sighting[] {
  const accepted = ops.filter((op) => op.step.kind === "compact" && op.outcome === "ok" && op.revision > 0);
  const lateHeaders: Sighting[] = [];
  let next: Op | undefined;
  for (const op of accepted.sort((a, b) => b.step.revision - a.step.revision)) {
    if (next !== undefined && next.revision < op.revision && op.call < next.ret) {
      lateHeaders.push({ revision: op.revision, at: op.ret });
      op.revision = next.revision;
    }
    next = op;
  }
  return lateHeaders;
}
