/*
 * Orders blind writes to registers. A snapshot has all writes of a transaction or none. So if a reader sees one write of
 * a transaction, each of its other writes is older than the value that the reader finds in that register.
 *
 * Source: Bailis and others, "Scalable Atomic Visibility with RAMP Transactions" (2014), on fractured reads.
 */
import { firstIndex } from "../../../binary-search.ts";
import { type Graph, kinds } from "./graph.ts";
import { groupsOf, type TransactionTable } from "./table.ts";

/** The writes of a larger transaction are collected only once. */
const smallWritesMax = 16;

/** Adds the edges `wwBySnapshot` to a graph that has its wr edges. */
export function linkHiddenWrites(graph: Graph, table: TransactionTable): void {
  const { starts, positions } = groupsOf(graph.tos, graph.nodes);
  const ofLarge = new Map<number, Map<number, number>>();
  for (let reader = 0; reader < graph.transactions; reader++) {
    const seen = Array.from(positions.subarray(starts[reader], starts[reader + 1]))
      .filter((edge) => graph.kinds[edge] === kinds.wr)
      .map((edge) => graph.dependencyOf(edge, edge));
    if (seen.length < 2) continue;
    const reads = new Map(seen.map((it) => [table.keys[it.toStep] ?? 0, it]));
    for (const writer of new Set(seen.map(({ from }) => from))) {
      const writes = ofLarge.get(writer) ?? writesOf(table, writer);
      if (writes.size > smallWritesMax) ofLarge.set(writer, writes);
      for (const key of (writes.size < reads.size ? writes : reads).keys()) {
        const [write, read] = [writes.get(key), reads.get(key)];
        if (write !== undefined && read !== undefined) graph.linkHidden(write, read.fromStep, read.toStep);
      }
    }
  }
}

/** By key: the last write of the transaction. */
function writesOf(table: TransactionTable, transaction: number): Map<number, number> {
  const writes = new Map<number, number>();
  for (let step = firstIndex(table.owners, (it) => it >= transaction); table.ownerOf(step) === transaction; step++) {
    if (table.isWrite[step]) writes.set(table.keys[step] ?? 0, step);
  }
  return writes;
}
