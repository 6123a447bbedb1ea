/*
 * The load of proxy.ts: puts to the leader among the given endpoints. Writes the calls a second for each number of clients
 * to a file, as a JSON list.
 *
 *     node --import tsx test/bench/proxy-load.ts URL[,URL…] CLIENTS[,CLIENTS…] FILE
 */
import { writeFileSync } from "node:fs";
import { runLoad } from "./load.ts";

async function leaderPortOf(urls: readonly string[]): Promise<number> {
  for (const url of urls) {
    const response = await fetch(`${url}/v3/maintenance/status`, { method: "POST", body: "{}" });
    const { header, leader } = JSON.parse(await response.text());
    if (header.member_id === leader) return Number(new URL(url).port);
  }
  throw new Error(`none of ${urls} is the leader`);
}

const [urls = "", counts = "", file = ""] = process.argv.slice(2);
const ports = [await leaderPortOf(urls.split(","))];
const rates: number[] = [];
for (const clients of counts.split(",").map(Number)) {
  const warmupMs = rates.length === 0 ? 2_000 : 500;
  const options = { ports, clients, warmupMs, connections: 4, durationMs: 2_500, keys: 10_000, valueBytes: 256 };
  rates.push((await runLoad({ ...options, call: "put" })).callsPerSecond);
}
writeFileSync(file, JSON.stringify(rates));
