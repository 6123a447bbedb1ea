/*
 * Measures how long large requests block a leader: the longest time in which it sent nothing to the other members, and
 * the longest put, while a client reads everything, requests hashes, saves a snapshot, watches from the first revision,
 * defragments, or deletes everything. Proxies in front of the peer ports note when the leader sends.
 * Its heartbeats are 10 ms apart.
 *
 *     npx tsc -b && node --import tsx test/bench/responsiveness.ts [--keys 300000] [--value 64] [--rounds 2]
 *         [--calls get,watch,delete,...] [--stock] [--dist <other checkout>/dist/faultline.js]
 *
 * The silence is compared with a goal. With --stock or --dist, all figures are compared with a stock etcd or another build
 * of Faultline, in turns. That takes more than eight minutes with etcd 3.4.
 */
import { request } from "node:http";
import { connect, createServer, type Server as ProxyServer, type Socket } from "node:net";
import { parseArgs } from "node:util";
import { bytesOfText, leaseIdOf, type Request, type StreamRequest } from "../../core/index.ts";
import { streamCalls, unaryCalls } from "../../core/wire/calls.ts";
import {
  BenchClient,
  type Cluster,
  fillByTransactions,
  framed,
  leaderOf,
  ours,
  pause,
  print,
  putOf,
  type Server,
  startCluster,
  stock,
  type Target,
} from "./servers.ts";

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "300000" },
    value: { type: "string", default: "64" },
    rounds: { type: "string", default: "2" },
    calls: { type: "string" },
    stock: { type: "boolean", default: false },
    dist: { type: "string" },
  },
});

// ---- when the leader sends -------------------------------------------------------------------------------------

/** Notes when a member sends to other members, through proxies in front of all peer ports of a cluster. */
class PeerProxies {
  readonly #servers: ProxyServer[] = [];
  readonly #sockets = new Set<Socket>();
  /** The member whose messages count, by peer port. */
  leaderPort = 0;
  #lastMs = 0;
  #longestMs = 0;

  /** Opens a proxy in front of that port. */
  async open(peerPort: number): Promise<number> {
    const server = createServer((client) => {
      const member = connect(peerPort, "127.0.0.1");
      // Our leader connects to its followers. With etcd the followers connect, and the leader answers.
      client.on("data", () => this.leaderPort !== peerPort && this.#note());
      member.on("data", () => this.leaderPort === peerPort && this.#note());
      for (const [from, to] of [
        [client, member],
        [member, client],
      ] as const) {
        this.#sockets.add(from);
        from.setNoDelay(true);
        from.on("error", () => to.destroy());
        from.on("close", () => this.#sockets.delete(from));
        from.pipe(to);
      }
    });
    this.#servers.push(server);
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const address = server.address();
    return address !== null && typeof address === "object" ? address.port : 0;
  }

  begin(): void {
    this.#lastMs = performance.now();
    this.#longestMs = 0;
  }

  /** The longest silence since `begin`. */
  end(): number {
    this.#note();
    return this.#longestMs;
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
    for (const server of this.#servers) server.close();
  }

  #note(): void {
    const nowMs = performance.now();
    this.#longestMs = Math.max(this.#longestMs, nowMs - this.#lastMs);
    this.#lastMs = nowMs;
  }
}

// ---- large requests --------------------------------------------------------------------------------------------

const lastKey = "the last of all keys";
const everything = { key: bytesOfText("\0"), rangeEnd: bytesOfText("\0") };
const range = {
  ...{ type: "range", ...everything, limit: 0, revision: 0, sortOrder: "none", sortTarget: "key" },
  ...{ serializable: false, keysOnly: false, countOnly: false },
  ...{ minModRevision: 0, maxModRevision: 0, minCreateRevision: 0, maxCreateRevision: 0 },
} as Extract<Request, { readonly type: "range" }>;

/** Sends one request and reads the whole response, without decoding it. Resolves with its size. */
function receive(client: BenchClient, path: string, message: Uint8Array, until?: string): Promise<number> {
  return new Promise((resolve, reject) => {
    const stream = client.open(path);
    let bytes = 0;
    let end = Buffer.alloc(0);
    stream.on("data", (piece: Buffer) => {
      bytes += piece.length;
      if (until === undefined) return;
      const seen = Buffer.concat([end, piece]);
      end = Buffer.from(seen.subarray(-until.length));
      if (seen.includes(until)) stream.close();
    });
    stream.on("error", reject);
    stream.on("close", () => (bytes > 0 ? resolve(bytes) : reject(new Error(`${path} got no response`))));
    if (until === undefined) stream.end(framed(message));
    else stream.write(framed(message));
  });
}

const ask = (client: BenchClient, sent: Request): Promise<number> => {
  const call = unaryCalls[sent.type];
  return receive(client, call.path, call.encodeRequest(sent));
};

function readAsJson({ clientPort }: Server): Promise<void> {
  return new Promise((resolve, reject) => {
    const sent = request({ port: clientPort, method: "POST", path: "/v3/kv/range" }, (response) => {
      response.on("end", resolve);
      response.on("error", reject);
      response.resume();
    });
    sent.on("error", reject);
    sent.end('{"key":"AA==","range_end":"AA=="}');
  });
}

const watchRequest = {
  ...{ type: "watchCreate", ...everything, startRevision: 1, watchId: 0n },
  ...{ progressNotify: false, noPut: false, noDelete: false, prevKv: false, fragment: false },
} as Extract<StreamRequest, { readonly type: "watchCreate" }>;
const leaseId = leaseIdOf(1n);
const maintenance = "/etcdserverpb.Maintenance";
const noFields = new Uint8Array(0);

const calls: {
  readonly [name: string]: {
    readonly what: string;
    /** Deletes the keys, so it is measured once. */
    readonly empties?: true;
    readonly run: (client: BenchClient, server: Server) => Promise<unknown>;
  };
} = {
  get: { what: "a get of all keys", run: (client) => ask(client, range) },
  txn: {
    what: "a get of all keys in a transaction",
    run: (client) => ask(client, { type: "txn", compares: [], success: [range], failure: [] }),
  },
  hashkv: { what: "HashKV", run: (client) => ask(client, { type: "hashKv", revision: 0 }) },
  hash: {
    what: "300 calls of Hash",
    run: (client) => Promise.all(Array.from({ length: 300 }, () => receive(client, `${maintenance}/Hash`, noFields))),
  },
  json: { what: "a JSON range of all keys", run: (_client, server) => readAsJson(server) },
  snapshot: { what: "a snapshot", run: (client) => receive(client, `${maintenance}/Snapshot`, noFields) },
  watch: {
    what: "a watch from revision 1",
    run: (client) => receive(client, streamCalls.watch.path, streamCalls.watch.encodeRequest(watchRequest), lastKey),
  },
  defragment: { what: "a defragmentation", run: (client) => receive(client, `${maintenance}/Defragment`, noFields) },
  "lease-keys": {
    what: "a list of all keys of a lease",
    run: (client) => ask(client, { type: "leaseTimeToLive", leaseId, keys: true }),
  },
  delete: {
    what: "a watched delete of all keys, with previous values",
    empties: true,
    async run(client) {
      const { path, encodeRequest } = streamCalls.watch;
      const watched = receive(
        client,
        path,
        encodeRequest({ ...watchRequest, startRevision: 0, prevKv: true }),
        lastKey,
      );
      await pause(100);
      await Promise.all([watched, ask(client, { type: "deleteRange", ...everything, prevKv: true })]);
    },
  },
  revoke: {
    what: "a revoke of a lease with all keys",
    empties: true,
    run: (client) => ask(client, { type: "leaseRevoke", leaseId }),
  },
};

// ---- measurement -----------------------------------------------------------------------------------------------

interface Figures {
  readonly silenceMs: number;
  readonly putMs: number;
  readonly tookMs: number;
}

interface Measured {
  readonly cluster: Cluster;
  readonly proxies: PeerProxies;
  isFilled: boolean;
}

async function start(target: Target): Promise<Measured> {
  const proxies = new PeerProxies();
  const flags = ["--heartbeat-interval", "10", "--election-timeout", "1000"];
  const cluster = await startCluster(target, 3, flags, (port) => proxies.open(port));
  return { cluster, proxies, isFilled: false };
}

async function fill(cluster: Cluster): Promise<void> {
  const { clientPort } = await leaderOf(cluster);
  const client = new BenchClient(clientPort);
  const { answer: listed } = await client.ask({ type: "leaseLeases" });
  if (listed.type === "leaseLeases" && listed.leaseIds.length === 0)
    await client.ask({ type: "leaseGrant", leaseId, ttlSeconds: 36_000 });
  await fillByTransactions(clientPort, Number(values.keys), Number(values.value), leaseId);
  await client.ask(putOf(lastKey, noFields));
  client.close();
}

async function measure(measured: Measured, name: string): Promise<Figures> {
  const { cluster, proxies } = measured;
  const call = calls[name];
  if (call === undefined) throw new Error(`no call is named "${name}"; there are: ${Object.keys(calls).join(", ")}`);
  if (!measured.isFilled) await fill(cluster);
  measured.isFilled = call.empties !== true;
  const leader = await leaderOf(cluster);
  proxies.leaderPort = leader.peerPort;
  const [caller, writer] = [new BenchClient(leader.clientPort), new BenchClient(leader.clientPort)];
  await pause(500);
  proxies.begin();
  const startMs = performance.now();
  let tookMs = 0;
  const running = call.run(caller, leader).finally(() => {
    tookMs = performance.now() - startMs;
  });
  let putMs = 0;
  while (tookMs === 0) {
    const putAtMs = performance.now();
    // A put that times out counts with the time until then.
    await writer.ask(putOf("meanwhile", new Uint8Array(64)), 120_000).catch(() => {});
    putMs = Math.max(putMs, performance.now() - putAtMs);
    await pause(5);
  }
  const silenceMs = proxies.end();
  await running;
  caller.close();
  writer.close();
  return { silenceMs, putMs, tookMs };
}

const silenceGoalMs = 100;
const targets: Target[] = [ours];
if (values.dist !== undefined) targets.push({ name: "other", command: [process.execPath, values.dist, "etcd"] });
else if (values.stock) targets.push(stock);
const started: Measured[] = [];
try {
  for (const target of targets) started.push(await start(target));
  for (const name of values.calls?.split(",") ?? Object.keys(calls)) {
    const worst = started.map(() => ({ silenceMs: 0, putMs: 0, tookMs: 0 }));
    const rounds = calls[name]?.empties === true ? 1 : Number(values.rounds);
    for (let round = 0; round < rounds; round++) {
      for (const [position, measured] of started.entries()) {
        const figures = await measure(measured, name);
        const known = worst[position];
        if (known === undefined) continue;
        for (const field of ["silenceMs", "putMs", "tookMs"] as const) {
          known[field] = Math.max(known[field], figures[field]);
        }
      }
    }
    const [own, other] = worst;
    if (own === undefined) throw new Error("no cluster was measured");
    const row = (what: string, field: keyof Figures): void =>
      print({
        ...{ what: `${what} ${calls[name]?.what}`, unit: "ms", better: "less" },
        ...{ ours: own[field], reference: other?.[field] ?? silenceGoalMs },
      });
    row("longest silence of the leader during", "silenceMs");
    if (other === undefined) continue;
    row("longest put during", "putMs");
    row("duration of", "tookMs");
  }
} finally {
  for (const { cluster, proxies } of started) {
    await cluster.close();
    proxies.close();
  }
}
process.exit(0);
