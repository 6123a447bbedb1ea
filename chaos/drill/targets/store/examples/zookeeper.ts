/*
 * Three ZooKeeper servers. ZooKeeper orders its writes, and documents that a read may be stale. With
 * `reads=linearizable` the file claims more than that.
 */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { setting, store } from "faultline";
import zookeeper, { type Client, type Stat } from "node-zookeeper-client";

const reads = setting("reads", ["stale", "linearizable"]);
const forceSync = setting("forceSync", ["yes", "no"]);
const emptyLog = setting("emptyLog", ["delete", "keep"]);
/** After about so many writes, a server takes a snapshot and begins a new log. No run reaches the default. */
const snapCount = setting("snapCount", ["100000", "4"]);

const { NO_NODE, NODE_EXISTS, BAD_VERSION } = zookeeper.Exception;
const classPath =
  process.env["ZOOKEEPER_CLASSPATH"] ?? "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar";
// A node lives for seconds, in which the compiler costs more than it saves.
const java = ["java", "-Xmx128m", "-XX:+UseSerialGC", "-Xint", "-XX:-UsePerfData", "-cp", classPath];

/** ZooKeeper 3.8.0 does not start with a log whose header a power loss has cut off. Such a log has no transaction. */
const repair = ["sh", "-c", 'find "$0" -name "log.*" -size -16c -delete; exec "$@"'];

type Done = (error: unknown, data?: unknown, stat?: Stat) => void;
/** Returns undefined after the error with the code `unless`. */
const call = (send: (done: Done) => void, unless?: number) =>
  new Promise<{ value: string; version: number | undefined } | undefined>((resolve, reject) =>
    send((error, data, stat) => {
      if (!error) resolve({ value: String(data), version: stat?.version });
      else if (unless !== undefined && Object(error).code === unless) resolve(undefined);
      else reject(error);
    }),
  );
const create = (zk: Client, key: string, value: string, unless?: number) =>
  call((done) => zk.create(`/${key}`, Buffer.from(value), done), unless);

export default store({
  nodes: 3,
  ports: ["client", "quorum", "election"],
  promises: ["linearizable-writes", "durable", ...(reads === "linearizable" ? ["linearizable-reads" as const] : [])],
  failoverMs: 2_000,
  limits: { startMs: 20_000 },
  version: [...java, "org.apache.zookeeper.version.VersionInfoMain"],
  install: "apt-get install zookeeper",

  prepare({ id, host, ports, directory }, nodes) {
    const lines = [
      ...[`dataDir=${directory}`, `clientPortAddress=${host}`, `clientPort=${ports.client}`, `forceSync=${forceSync}`],
      ...[
        "tickTime=300",
        "initLimit=20",
        "syncLimit=5",
        "preAllocSize=256",
        `snapCount=${snapCount}`,
        "maxClientCnxns=0",
        "admin.enableServer=false",
      ],
      ...nodes.map((node) => `server.${node.id}=${node.host}:${node.ports.quorum}:${node.ports.election}`),
    ];
    writeFileSync(`${directory}/zoo.cfg`, lines.join("\n"));
    writeFileSync(`${directory}/myid`, `${id}`);
  },
  start: ({ directory }) => [
    ...(emptyLog === "delete" ? [...repair, directory] : []),
    ...[...java, "org.apache.zookeeper.server.quorum.QuorumPeerMain", `${directory}/zoo.cfg`],
  ],

  async connect({ host, ports }) {
    const zk = zookeeper.createClient(`${host}:${ports.client}`, { sessionTimeout: 6_000, retries: 0 });
    zk.connect();
    await once(zk, "connected", { signal: AbortSignal.timeout(1_500) }).catch((error) => {
      zk.close();
      throw error;
    });
    return zk;
  },
  close: (zk) => zk.close(),
  async isLeader(_zk, { host, ports }) {
    const socket = connect(ports.client, host, () => socket.write("srvr"));
    return (await text(socket)).includes("Mode: leader");
  },

  read: async (zk, key) => (await call((done) => zk.getData(`/${key}`, done), NO_NODE))?.value,
  write: async (zk, key, value) =>
    (await call((done) => zk.setData(`/${key}`, Buffer.from(value), done), NO_NODE)) ?? create(zk, key, value),
  async compareAndSet(zk, key, expected, value) {
    if (expected === undefined) return (await create(zk, key, value, NODE_EXISTS)) !== undefined;
    const found = await call((done) => zk.getData(`/${key}`, done));
    // The read may be stale, so another value is written back: only a write makes the leader confirm the version.
    // A transaction with `check` would not do, because this client sends its version 0 as "any version".
    const data = Buffer.from(found?.value === expected ? value : (found?.value ?? ""));
    await call((done) => zk.setData(`/${key}`, data, found?.version ?? 0, done));
    return found?.value === expected;
  },
  remove: (zk, key) => call((done) => zk.remove(`/${key}`, done), NO_NODE),
  isNotDone: ({ code }) => code === NO_NODE || code === NODE_EXISTS || code === BAD_VERSION,
});
