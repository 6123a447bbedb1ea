/*
 * The steps that benchmarks of a returning follower share: it is killed, misses writes, and starts again.
 */
import { randomBytes } from "node:crypto";
import { BenchClient, type Cluster, leaderOf, pause, putOf, type Server, statusOf } from "./servers.ts";

/** With these flags, {@link outrunLog} makes the leader drop the entries that the follower needs. */
export const shortLogFlags = ["--snapshot-count", "1000"];

export interface Absence {
  readonly leader: Server;
  readonly away: Server;
}

/** Returns the leader, and the follower that will be away. */
export async function rolesOf(cluster: Cluster): Promise<Absence> {
  const leader = await leaderOf(cluster);
  const away = cluster.servers.find((server) => server !== leader);
  if (away === undefined) throw new Error("expected a follower");
  return { leader, away };
}

/** Kills a follower, then writes `count` random values. */
export async function missWrites(cluster: Cluster, count: number, valueBytes: number): Promise<Absence> {
  const { leader, away } = await rolesOf(cluster);
  await away.kill("SIGKILL");
  await write(leader, "large/", count, randomBytes(valueBytes));
  return { leader, away };
}

/** Writes more entries than etcd and Faultline keep for slow followers, so that the follower needs a snapshot. */
export const outrunLog = ({ leader }: Absence, entries = 12_000): Promise<void> =>
  write(leader, "small/", entries, new Uint8Array(8));

async function write(leader: Server, prefix: string, count: number, value: Uint8Array): Promise<void> {
  const client = new BenchClient(leader.clientPort);
  let next = 0;
  await Promise.all(
    Array.from({ length: value.length < 1_000_000 ? 32 : 4 }, async () => {
      for (let number = next++; number < count; number = next++) await client.ask(putOf(`${prefix}${number}`, value));
    }),
  );
  client.close();
}

/** Starts the follower, and waits until it serves and has applied what the leader had before. */
export async function catchUp({ leader, away }: Absence): Promise<{ readonly ms: number; readonly elections: number }> {
  const before = await statusOf(leader);
  const startedMs = performance.now();
  away.start();
  // A call fails while the member does not serve yet.
  while (((await statusOf(away).catch(() => undefined))?.appliedIndex ?? 0) < before.appliedIndex) await pause(20);
  const ms = performance.now() - startedMs;
  return { ms, elections: (await statusOf(leader)).raftTerm - before.raftTerm };
}
