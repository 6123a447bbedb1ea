/*
 * Measures `etcdctl get` as a whole process, as a script calls it: ours and the stock one in turns, against one member.
 *
 *     npm run build && node test/bench/commands.ts
 */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { startCluster } from "../../index.ts";
import { builtProgram } from "../kit/build.ts";
import { requireNeedsOf } from "./needs.ts";
import { median, print, stockTool } from "./servers.ts";

requireNeedsOf(import.meta.filename);

const rounds = 21;
const cluster = await startCluster();

async function timeMs(program: string, ...args: string[]): Promise<number> {
  const env = { PATH: process.env["PATH"], ETCDCTL_ENDPOINTS: cluster.endpoints.join() };
  const beganMs = performance.now();
  await promisify(execFile)(program, [...args, "get", "key"], { env });
  return performance.now() - beganMs;
}

try {
  const ours: number[] = [];
  const stock: number[] = [];
  for (let round = 0; round < rounds; round++) {
    ours.push(await timeMs(process.execPath, builtProgram, "etcdctl"));
    stock.push(await timeMs(stockTool("etcdctl")));
  }
  print({ what: "etcdctl get", unit: "ms, median", ours: median(ours), reference: median(stock), better: "less" });
} finally {
  await cluster.close();
}
