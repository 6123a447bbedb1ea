/*
 * Measures recovery from a long log. A member is killed before its first snapshot, so every entry is still in its log,
 * and started again. Reports the time until it serves a linearizable read, and its CPU time and memory at that moment.
 * Our member and a stock etcd are filled with one put for each entry, then restarted in turns.
 *
 *     npx tsc -b && node --import tsx test/bench/recovery.ts [--revisions 1000000] [--keys 100000] [--value 256]
 *         [--restarts 3]
 */
import { parseArgs } from "node:util";
import { rangeOf } from "../kit/requests.ts";
import { cpuMs, fillFast, firstAnswer, historyFlags, residentMb, type Server } from "./servers.ts";
import { onlyServer, printMedians, sideBySide } from "./side-by-side.ts";

const { values } = parseArgs({ options: historyFlags });

interface Start {
  readonly firstReadMs: number;
  readonly cpuMs: number;
  readonly residentMb: number;
}

async function startOf(server: Server): Promise<Start> {
  const startedMs = performance.now();
  server.start();
  await firstAnswer(server.clientPort, rangeOf("first"));
  const firstReadMs = performance.now() - startedMs;
  const start = { firstReadMs, cpuMs: cpuMs(server), residentMb: residentMb(server) };
  await server.kill("SIGKILL");
  return start;
}

const flags = ["--quota-backend-bytes", "8000000000", "--snapshot-count", String(2 * Number(values.revisions))];
await sideBySide(1, flags, async (pair) => {
  await pair.each(async (cluster) => {
    const server = onlyServer(cluster);
    await fillFast(server.clientPort, values);
    await server.kill("SIGKILL");
  });
  const starts = await pair.inTurns(Number(values.restarts), (cluster) => startOf(onlyServer(cluster)));
  const entries = `${Number(values.revisions).toLocaleString("en")} entries in the log`;
  const row = (what: string, unit: string, field: keyof Start): void =>
    printMedians(starts, field, { what: `${entries}: ${what}`, unit, better: "less" });
  row("start to first linearizable read", "ms, median", "firstReadMs");
  row("CPU until then", "ms, median", "cpuMs");
  row("memory then", "MB", "residentMb");
});
process.exit(0);
