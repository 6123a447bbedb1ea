/*
 * Three NATS servers with JetStream, and a key-value bucket with three replicas. NATS documents that the writes of a
 * stream are linearizable, that reads are monotonic, and that a replica may answer a read with an old value.
 *
 * - `reads=any` lets any replica answer, also the final reads. `reads=leader` asks only the leader of the stream.
 * - `claims=all` also checks monotonic reads, and that a refused compare-and-set has no effect.
 * - With `sync=default` NATS syncs its files every two minutes, and documents that a power loss can then lose
 *   acknowledged writes. The file claims "durable" nevertheless, so that a search shows how that happens.
 */
import { writeFileSync } from "node:fs";
import { type KvEntry, Kvm } from "@nats-io/kv";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { setting, store } from "faultline";

const version = setting("version", "2.15.3");
const sync = setting("sync", ["always", "default"]);
const reads = setting("reads", ["any", "leader"]);
const claims = setting("claims", ["usual", "all"]);

/** The code of "wrong last sequence: N". A refusal without the number may rest on a write that is never committed. */
const wrongLastSequence = 10_071;

/** A delete leaves a marker, whose revision the next compare-and-set must name. */
const valueIn = (entry: KvEntry | null) => (entry?.operation === "PUT" ? entry.string() : undefined);

async function askJetStream(nats: NatsConnection, subject: string): Promise<void> {
  const { error } = (await nats.request(`$JS.API.${subject}`)).json<{ error?: { description: string } }>();
  if (error !== undefined) throw new Error(error.description);
}

export default store({
  go: { "nats-server": `github.com/nats-io/nats-server/v2@v${version}` },
  nodes: 3,
  ports: ["client", "route"],
  promises: ["linearizable-writes", "durable", ...(claims === "all" ? (["monotonic-reads"] as const) : [])],
  except: {
    "disk-recovery": "a server whose disk fails switches JetStream off, or stops its Raft groups",
    deletes: claims === "all" ? "a marker can make NATS refuse to create a missing key" : undefined,
  },
  failoverMs: 5_000,
  limits: { startMs: 30_000, valueBytesMax: 1_000_000 },

  prepare({ name, host, ports, directory }, nodes) {
    const config = {
      server_name: name,
      listen: `${host}:${ports.client}`,
      jetstream: { store_dir: directory, ...(sync === "always" && { sync_interval: "always" }) },
      cluster: {
        name: "faultline",
        listen: `${host}:${ports.route}`,
        routes: nodes.map((node) => `nats://${node.host}:${node.ports.route}`),
      },
    };
    writeFileSync(`${directory}/nats.conf`, JSON.stringify(config, undefined, 2));
  },
  start: ({ directory }) => ["nats-server", "--config", `${directory}/nats.conf`],

  async connect({ host, ports }) {
    // The client stays with its node, and never sends a message twice.
    const nats = await connect({ servers: `${host}:${ports.client}`, reconnect: false, ignoreClusterUpdates: true });
    return { nats, bucket: await new Kvm(nats).open("keys", { allow_direct: reads === "any" }) };
  },
  close: ({ nats }) => nats.close(),
  setUp: ({ nats }) => new Kvm(nats).create("keys", { replicas: 3 }),
  isLeader: async ({ bucket }, { name }) => (await bucket.status()).streamInfo.cluster?.leader === name,

  read: async ({ bucket }, key) => valueIn(await bucket.get(key)),
  write: ({ bucket }, key, value) => bucket.put(key, value),
  async compareAndSet({ bucket }, key, expected, value) {
    const found = await bucket.get(key);
    if (valueIn(found) !== expected) return "stale";
    try {
      await bucket.put(key, value, { previousSeq: found?.revision ?? 0 });
      return true;
    } catch (error) {
      // Just after a partition has healed, the old and the new leader can both get the message: the old one refuses it,
      // and the new one commits it. So a refusal is usually taken for an unknown outcome.
      if (claims === "all" && Object(error).code === wrongLastSequence) return false;
      throw error;
    }
  },
  operations: { stepDown: ({ nats }) => askJetStream(nats, "STREAM.LEADER.STEPDOWN.KV_keys") },
  remove: ({ bucket }, key) => bucket.purge(key),
  isNotDone: ({ message }) => /no responders|not enabled/.test(message),
});
