/*
 * Measures a member with many keys: its memory, and the time from SIGKILL to the first acknowledged put after a restart.
 * Snapshots have compacted the log. Our member and a stock etcd get one put for each key, and are then restarted in turns.
 *
 *     npm run build && node test/bench/large.ts [--keys 100000] [--value 256] [--restarts 3]
 *
 * Memory is the resident size one second after the last put. It includes the pages of the backend that are mapped.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { parseArgs } from "node:util";
import { requireNeedsOf } from "./needs.ts";
import { fillFast, firstAnswer, historyFlags, median, pause, print, putOf, residentMb } from "./servers.ts";
import { type Found, onlyServer, type Pair, printMedians, sideBySide } from "./side-by-side.ts";

requireNeedsOf(import.meta.filename);

const { values } = parseArgs({
  options: { keys: historyFlags.keys, value: historyFlags.value, restarts: historyFlags.restarts },
});
const keys = Number(values.keys);

async function emptyNodeMb(): Promise<number> {
  const child = spawn(process.execPath, ["--eval", "console.log(); process.stdin.resume()"]);
  await once(child.stdout, "data");
  const mb = residentMb({ pid: child.pid ?? 0 });
  child.kill();
  return mb;
}

type Memory = Found<{ readonly mb: number }>;

const fill = (pair: Pair): Promise<Memory> =>
  pair.inTurns(1, async (cluster) => {
    const server = onlyServer(cluster);
    await fillFast(server.clientPort, { revisions: values.keys, keys: "0", value: values.value });
    await pause(1_000);
    return { mb: residentMb(server) };
  });

const mbOf = (memory: Memory, side: keyof Memory): number => median(memory[side].map(({ mb }) => mb));

function printBoth(what: string, unit: string, figureOf: (side: keyof Memory) => number): void {
  print({ what, unit, ours: figureOf("own"), reference: figureOf("reference"), better: "less" });
}

const nodeMb = await emptyNodeMb();

function printMemory(what: string, memory: Memory): void {
  printBoth(what, "MB", (side) => mbOf(memory, side));
  printBoth(what, "MB without an empty Node process", (side) => mbOf(memory, side) - (side === "own" ? nodeMb : 0));
}

await sideBySide(1, ["--quota-backend-bytes", "8000000000"], async (pair) => {
  const all = await fill(pair);
  const starts = await pair.inTurns(Number(values.restarts), async (cluster) => {
    const server = onlyServer(cluster);
    await server.kill("SIGKILL");
    const killedMs = performance.now();
    server.start();
    await firstAnswer(server.clientPort, putOf("first", new Uint8Array(8)));
    return { firstPutMs: performance.now() - killedMs, mb: residentMb(server) };
  });
  const of = `${keys.toLocaleString("en")} keys of ${values.value} bytes`;
  printMemory(`memory, ${of}`, all);
  printMedians(starts, "firstPutMs", { what: `SIGKILL to first put, ${of}`, unit: "ms, median", better: "less" });
  printMemory(`memory after that restart, ${of}`, starts);
});
process.exit(0);
