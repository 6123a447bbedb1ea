/*
 * The points in time that an order of transactions arranges. Under snapshot isolation, a transaction reads at its start
 * and writes at its commit. At the other levels both are one point. Each hub of the graph is a point too.
 */
import { type Graph, isMissedWrite, kinds, kindsOf, noStep } from "./graph.ts";
import type { Level } from "./levels.ts";
import { itemAt } from "./table.ts";

/** Stands for the link from the start of a transaction to its commit, which is no edge of the graph. */
export const noEdge = -1;

/** The points of a graph at one level, and the links between them that each order must respect. */
export class Points {
  readonly count: number;
  /** By link: its two points, and its edge in the graph. */
  readonly froms: number[] = [];
  readonly tos: number[] = [];
  readonly edges: number[] = [];
  readonly #transactions: number;
  /** The start of a transaction has the transaction's number, and its commit this much more. */
  readonly #firstCommit: number;

  constructor(graph: Graph, level: Level) {
    const hasSnapshots = level.isolation === "snapshot-isolation";
    this.#transactions = graph.transactions;
    this.#firstCommit = hasSnapshots ? graph.nodes : 0;
    this.count = graph.nodes + (hasSnapshots ? graph.transactions : 0);
    const binding = kindsOf(level);
    for (let edge = 0; edge < graph.kinds.length; edge++) {
      const kind = itemAt(graph.kinds, edge);
      if ((binding & (1 << kind)) === 0) continue;
      const from = itemAt(graph.froms, edge);
      const to = itemAt(graph.tos, edge);
      const isMiss = isMissedWrite(kind) || (kind === kinds.onward && graph.toSteps[edge] !== noStep);
      if (isMiss) this.#link(from, this.commitOf(to), edge);
      else this.#link(this.commitOf(from), to, edge);
    }
    if (hasSnapshots) for (let at = 0; at < graph.transactions; at++) this.#link(at, this.commitOf(at), noEdge);
  }

  /** A hub has only one point. */
  commitOf(node: number): number {
    return node < this.#transactions ? this.#firstCommit + node : node;
  }

  /** The transaction that starts at the point, if any. */
  startingAt(point: number): number | undefined {
    return point < this.#transactions ? point : undefined;
  }

  /** The transaction that commits at the point, if any. */
  committingAt(point: number): number | undefined {
    const transaction = point - this.#firstCommit;
    return transaction >= 0 && transaction < this.#transactions ? transaction : undefined;
  }

  #link(from: number, to: number, edge: number): void {
    this.froms.push(from);
    this.tos.push(to);
    this.edges.push(edge);
  }
}
