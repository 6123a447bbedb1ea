/*
 * Measures the recording proxy of `faultline run`: the same load through the proxy and directly, in turns. Both go to
 * the leader, because a follower would add two further messages to each put.
 *
 *     node --import tsx test/bench/proxy.ts
 */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { startCluster } from "../../chaos/cluster/start-cluster.ts";
import { builtProgram } from "../kit/build.ts";
import { printFigure } from "./cost/figure.ts";
import { median } from "./servers.ts";

/** Many clients come first: the calls of one client are too few to make V8 optimize the servers. */
const clientCounts = [64, 1];
const folder = mkdtempSync(join(tmpdir(), "faultline-bench-"));
const ratesFile = join(folder, "rates.json");
const loadScript = join(import.meta.dirname, "proxy-load.ts");
const load = (endpoints: string): string[] => ["--import", "tsx", loadScript, endpoints, `${clientCounts}`, ratesFile];

/** Runs Node with arguments that include the load, and returns its calls a second. */
async function ratesOf(args: readonly string[]): Promise<readonly number[]> {
  await promisify(execFile)(process.execPath, args);
  return JSON.parse(readFileSync(ratesFile, "utf8"));
}

async function direct(): Promise<readonly number[]> {
  const cluster = await startCluster({ members: 3 });
  return ratesOf(load(`${cluster.endpoints}`)).finally(() => cluster.close());
}

function proxied(): Promise<readonly number[]> {
  const options = ["--seed", "1", "--faults", "none", "--out", folder];
  return ratesOf([builtProgram, "run", ...options, "--", process.execPath, ...load("{endpoints}")]);
}

const rounds: { readonly direct: readonly number[]; readonly proxied: readonly number[] }[] = [];
try {
  for (let round = 0; round < 3; round++) rounds.push({ direct: await direct(), proxied: await proxied() });
} finally {
  rmSync(folder, { recursive: true });
}
for (const [at, clients] of clientCounts.entries()) {
  const what = `puts of ${clients} clients to three members`;
  const rate = median(rounds.map((each) => Number(each.direct[at])));
  const share = median(rounds.map((each) => Number(each.proxied[at]) / Number(each.direct[at])));
  printFigure({ what: `${what}, directly`, unit: "calls/s", value: rate });
  printFigure({ what: `${what}, through the proxy`, unit: "share of the direct calls/s", value: share, atLeast: 0.5 });
}
