/*
 * Keeps a second drill away from a cluster, because the faults of two drills together can take its quorum. Each lock ends by
 * itself after its drill was killed. The preset also locks each node.
 */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:net";
import { leaseIdOf, refusals } from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import type { EtcdClient } from "../../client/client.ts";
import { type AdminClient, CallError, type Retrying } from "../../cluster/admin-client.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import { addressOf, type NodesFile } from "./file/nodes-file.ts";

/** etcd grants a lease with a given id only once. Unlike a key, it changes no revision, and no watcher sees it. */
export const lockLease = leaseIdOf(0xfa17_11e0_d211n);
const ttlSeconds = 30;
const renewEveryMs = 3_000;

const locked = (): ClusterError =>
  new ClusterError(
    `another drill is using this cluster; wait for its end, or for about ${ttlSeconds} s if it was killed`,
  );

/** Only reads. @throws ClusterError if another drill has the lock */
export async function refuseLocked(admin: AdminClient, retrying: Retrying): Promise<void> {
  const answer = await admin.call({ type: "leaseTimeToLive", leaseId: lockLease, keys: false }, retrying);
  if (answer.ttlSeconds > 0) throw locked();
}

/** Returns the function that frees the lock. @throws ClusterError */
export async function lockEtcd(
  admin: AdminClient,
  retrying: Retrying,
  clients: readonly EtcdClient[],
): Promise<() => Promise<void>> {
  await admin.call({ type: "leaseGrant", leaseId: lockLease, ttlSeconds }, retrying).catch((error: unknown) => {
    throw error instanceof CallError && error.reason === refusals.leaseExists.text ? locked() : error;
  });
  // One node that reaches the leader suffices, and a lease does not expire without a leader.
  const renewals = setInterval(() => {
    for (const client of clients) client.keepAlive(lockLease, { timeoutMs: renewEveryMs });
  }, renewEveryMs);
  return async () => {
    clearInterval(renewals);
    // Only one attempt may succeed, because the next drill takes the same id. If none does, the lease expires.
    for (const client of clients)
      if (await client.ask({ type: "leaseRevoke", leaseId: lockLease }, { timeoutMs: renewEveryMs })) return;
  };
}

/** Below the ports that Linux and macOS give to clients. */
const lockPorts = { first: 20_000, count: 10_000 };

/**
 * For a store without leases: a port of this machine, which the endpoints determine. Returns the function that frees it.
 *
 * @throws ClusterError
 */
export async function lockOnThisMachine({ nodes }: NodesFile): Promise<() => void> {
  const addresses = nodes.map((node) => JSON.stringify(addressOf(node))).sort();
  const hash = createHash("sha256").update(addresses.join()).digest();
  const port = lockPorts.first + (hash.readUInt32BE() % lockPorts.count);
  // Linux also has abstract sockets, whose names no other program uses.
  const place =
    process.platform === "linux" ? { path: `\0faultline-drill-${hash.toString("hex")}` } : { port, host: "127.0.0.1" };
  const server = createServer((socket) => socket.destroy()).listen(place);
  await once(server, "listening").catch((error: unknown) => {
    const detail = "port" in place ? ` (${messageOf(error)})` : "";
    throw new ClusterError(`another drill on this machine is using this cluster${detail}; wait for its end`);
  });
  return () => void server.close();
}
