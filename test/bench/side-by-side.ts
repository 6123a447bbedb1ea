/*
 * Runs one of our clusters and one of a stock etcd at the same time and measures them in turns, so that other load on
 * the machine affects both. servers.ts starts the servers and calls them.
 */
import { type Cluster, type Compared, median, ours, print, type Server, startCluster, stock } from "./servers.ts";

/** The figures of both clusters, in the order of the rounds. */
export interface Found<Figure> {
  readonly own: readonly Figure[];
  readonly reference: readonly Figure[];
}

export interface Pair {
  /** Runs `body` on our cluster, then on the other. */
  each(body: (cluster: Cluster) => Promise<void>): Promise<void>;
  /** Measures `rounds` times each, alternating between the clusters. */
  inTurns<Figure>(rounds: number, measure: (cluster: Cluster) => Promise<Figure>): Promise<Found<Figure>>;
}

/**
 * @param flags additional flags for the members of both clusters
 * @param reference the program of the other cluster
 */
export async function sideBySide(
  members: number,
  flags: readonly string[],
  body: (pair: Pair) => Promise<void>,
  reference = stock,
): Promise<void> {
  const clusters: Cluster[] = [];
  try {
    for (const target of [ours, reference]) clusters.push(await startCluster(target, members, flags));
    await body({
      async each(visit) {
        for (const cluster of clusters) await visit(cluster);
      },
      async inTurns<Figure>(rounds: number, measure: (cluster: Cluster) => Promise<Figure>) {
        const found = { own: [] as Figure[], reference: [] as Figure[] };
        for (let round = 0; round < rounds; round++) {
          for (const cluster of clusters) {
            const side = cluster.target === ours ? found.own : found.reference;
            side.push(await measure(cluster));
          }
        }
        return found;
      },
    });
  } finally {
    for (const cluster of clusters) await cluster.close();
  }
}

/** Prints one row with the medians of a field over the rounds. */
export function printMedians<Field extends string>(
  { own, reference }: Found<Readonly<Record<Field, number>>>,
  field: Field,
  row: Pick<Compared, "what" | "unit" | "better">,
): void {
  const medianOf = (rounds: typeof own): number => median(rounds.map((round) => round[field]));
  print({ ...row, ours: medianOf(own), reference: medianOf(reference) });
}

/** The server of a cluster of one. */
export function onlyServer({ servers }: Cluster): Server {
  const [server] = servers;
  if (server === undefined || servers.length !== 1) throw new Error(`there are ${servers.length} members, not one`);
  return server;
}
