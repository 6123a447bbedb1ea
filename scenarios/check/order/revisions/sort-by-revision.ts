/*
 * The simple case of the first stage: every revision was written by an answered operation, so the revisions determine
 * the order.
 */

import { type CompactHistory, effects } from "../../../history/operations.ts";
import type { Order } from "../verify-order.ts";
import type { RevisionClaims } from "./revision-claims.ts";

/**
 * Returns the operations sorted by revision and then by call, with the write of a revision before its reads. Checks
 * nothing.
 */
export function sortByRevision(history: CompactHistory, claims: RevisionClaims): Order {
  const { effect, revision } = history.columns;
  const starts = new Int32Array(2 * (claims.maxRevision + 2) + 1);
  let count = 0;
  for (let index = 0; index < effect.length; index++) {
    const kind = effect[index] as number;
    if (kind !== effects.unchanged && kind !== effects.wrote) continue;
    // Counted one position further, so that the running sum gives the start of each group.
    const next = 2 * (revision[index] as number) + (kind === effects.wrote ? 1 : 2);
    starts[next] = (starts[next] as number) + 1;
    count++;
  }
  for (let rank = 1; rank < starts.length; rank++) {
    starts[rank] = (starts[rank] as number) + (starts[rank - 1] as number);
  }
  const entries = new Int32Array(count);
  for (let index = 0; index < effect.length; index++) {
    const kind = effect[index] as number;
    if (kind !== effects.unchanged && kind !== effects.wrote) continue;
    const rank = 2 * (revision[index] as number) + (kind === effects.wrote ? 0 : 1);
    const position = starts[rank] as number;
    starts[rank] = position + 1;
    entries[position] = index;
  }
  return { entries, expiries: [] };
}
