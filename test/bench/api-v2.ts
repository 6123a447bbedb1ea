/*
 * Measures writes and reads of API v2 with 16 clients: one of our members and a stock etcd in turns. V8 compiles a
 * member's code during its first calls, so each method has a row before a warm-up and a row after it.
 *
 *     node test/bench/api-v2.ts
 */
import { Agent, request } from "node:http";
import { requireNeedsOf } from "./needs.ts";
import { type Cluster, median, print } from "./servers.ts";
import { onlyServer, type Pair, sideBySide } from "./side-by-side.ts";

requireNeedsOf(import.meta.filename);

const clients = 16;
const warmUpCalls = 20_000;
const methods = ["PUT", "GET"];
const agent = new Agent({ keepAlive: true });

function call(port: number, method: string, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const sent = request({ host: "127.0.0.1", port, method, path, agent }, (response) => {
      if ((response.statusCode ?? 500) >= 300) reject(new Error(`${method} ${path}: status ${response.statusCode}`));
      response.resume().once("end", resolve);
    });
    sent.once("error", reject).end();
  });
}

async function callsPerSecond(cluster: Cluster, method: string, callsMin = 0): Promise<number> {
  const beganMs = performance.now();
  let calls = 0;
  const client = async (_none: unknown, number: number): Promise<void> => {
    for (; performance.now() - beganMs < 1_000 || calls < callsMin; calls++) {
      await call(onlyServer(cluster).clientPort, method, `/v2/keys/bench/${number}?value=1`);
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  return (1_000 * calls) / (performance.now() - beganMs);
}

async function measure(pair: Pair, state: string): Promise<void> {
  for (const method of methods) {
    const { own, reference } = await pair.inTurns(3, (cluster) => callsPerSecond(cluster, method));
    const what = `${method} /v2/keys, ${clients} clients, ${state}`;
    print({ what, unit: "calls/s", ours: median(own), reference: median(reference), better: "more" });
  }
}

await sideBySide(1, ["--enable-v2"], async (pair) => {
  await measure(pair, "just started");
  await pair.each(async (cluster) => {
    for (const method of methods) await callsPerSecond(cluster, method, warmUpCalls);
  });
  await measure(pair, "warm");
});
