/*
 * Measures writes and reads of API v2 with 16 clients: one of our members and a stock etcd in turns.
 *
 *     node --import tsx test/bench/api-v2.ts
 */
import { Agent, request } from "node:http";
import { type Cluster, median, print } from "./servers.ts";
import { onlyServer, sideBySide } from "./side-by-side.ts";

const clients = 16;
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

async function callsPerSecond(cluster: Cluster, method: string): Promise<number> {
  const beganMs = performance.now();
  let calls = 0;
  const client = async (_none: unknown, number: number): Promise<void> => {
    for (; performance.now() - beganMs < 1_000; calls++) {
      await call(onlyServer(cluster).clientPort, method, `/v2/keys/bench/${number}?value=1`);
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  return (1_000 * calls) / (performance.now() - beganMs);
}

await sideBySide(1, ["--enable-v2"], async (pair) => {
  for (const method of ["PUT", "GET"]) {
    const { own, reference } = await pair.inTurns(3, (cluster) => callsPerSecond(cluster, method));
    const what = `${method} /v2/keys, ${clients} clients`;
    print({ what, unit: "calls/s", ours: median(own), reference: median(reference), better: "more" });
  }
});
