/*
 * Measures watch latency with one writer and many watchers of its key: the time from sending a put until a watcher
 * receives the event. Our member and a stock etcd run at the same time and are measured in turns.
 *
 *     npx tsc -b && node test/bench/watchers.ts [--watchers 1000] [--rate 20] [--seconds 5] [--rounds 2]
 *         [--dist <other checkout>/dist/faultline.js]
 *
 * --dist replaces the stock etcd by another build of Faultline, whose figures are then in the field `etcd`.
 */
import type { ClientHttp2Stream } from "node:http2";
import { parseArgs } from "node:util";
import { bytesOfText } from "../../core/index.ts";
import { streamCalls } from "../../core/wire/calls.ts";
import { requireNeedsOf } from "./needs.ts";
import { BenchClient, framed, otherBuild, pause, print, putOf, quantile, type Server, stock } from "./servers.ts";
import { onlyServer, type Pair, sideBySide } from "./side-by-side.ts";

const { values } = parseArgs({
  options: {
    watchers: { type: "string", default: "1000" },
    rate: { type: "string", default: "20" },
    seconds: { type: "string", default: "5" },
    rounds: { type: "string", default: "2" },
    dist: { type: "string" },
  },
});
if (values.dist === undefined) requireNeedsOf(import.meta.filename);
const watchers = Number(values.watchers);
/** Streams share connections, as the watches of one client process do. */
const streamsPerConnection = 100;

/** Opens a watch stream. Calls `noteEvent` for each message except the first, which confirms the creation. */
async function watch(client: BenchClient, noteEvent: () => void): Promise<ClientHttp2Stream> {
  const call = streamCalls.watch;
  const stream = client.open(call.path);
  const request = {
    ...{ type: "watchCreate", key: bytesOfText("watched"), rangeEnd: undefined, startRevision: 0, watchId: 0n },
    ...{ progressNotify: false, noPut: false, noDelete: false, prevKv: false, fragment: false },
  } as Parameters<typeof call.encodeRequest>[0];
  stream.write(framed(call.encodeRequest(request)));
  let created = false;
  await new Promise<void>((resolve) => {
    stream.on("data", () => {
      if (created) noteEvent();
      created = true;
      resolve();
    });
  });
  return stream;
}

/** Returns latencies in milliseconds, one for each event and watcher. */
async function round(server: Server): Promise<number[]> {
  const clients = Array.from({ length: Math.ceil(watchers / streamsPerConnection) }, () => {
    return new BenchClient(server.clientPort);
  });
  const writer = new BenchClient(server.clientPort);
  const tookMs: number[] = [];
  let sentMs = 0;
  try {
    for (let number = 0; number < watchers; number++) {
      const client = clients[number % clients.length];
      if (client !== undefined) await watch(client, () => tookMs.push(performance.now() - sentMs));
    }
    const puts = Number(values.rate) * Number(values.seconds);
    const startMs = performance.now();
    for (let number = 0; number < puts; number++) {
      await pause(startMs + (number * 1_000) / Number(values.rate) - performance.now());
      // Wait for all events of the previous put, because `sentMs` holds the start of one put only.
      while (tookMs.length < number * watchers) await pause(1);
      sentMs = performance.now();
      await writer.ask(putOf("watched", new Uint8Array(64)));
    }
    while (tookMs.length < puts * watchers) await pause(1);
    return tookMs;
  } finally {
    for (const client of [...clients, writer]) client.close();
  }
}

async function compare(pair: Pair): Promise<void> {
  const rounds = await pair.inTurns(Number(values.rounds), (cluster) => round(onlyServer(cluster)));
  const [own, reference] = [rounds.own.flat(), rounds.reference.flat()];
  const what = `one writer at ${values.rate} puts/s, ${watchers} watchers`;
  for (const part of [0.5, 0.99]) {
    const unit = `ms, p${100 * part}`;
    print({ what, unit, ours: quantile(own, part), reference: quantile(reference, part), better: "less" });
  }
}

await sideBySide(1, [], compare, values.dist === undefined ? stock : otherBuild(values));
process.exit(0);
