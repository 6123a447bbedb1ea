/*
 * Measures saving a snapshot of a large key space and restoring it to a new data directory. Our tool restores the
 * snapshot of our member, the stock tool that of a stock etcd. The stock tools are those beside `FAULTLINE_ETCD`, or in
 * `PATH`. Since etcd 3.6 only etcdutl can restore; etcd 3.4 has only etcdctl.
 *
 *     npm run build && node --import tsx test/bench/snapshot.ts [--keys 400000] [--value 256] [--rounds 3]
 */
import { spawn } from "node:child_process";
import { rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { requireNeedsOf } from "./needs.ts";
import { type Cluster, fillByTransactions, median, ours, print, root, stockRelease, stockTool } from "./servers.ts";
import { onlyServer, sideBySide } from "./side-by-side.ts";

requireNeedsOf(import.meta.filename);

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "400000" },
    value: { type: "string", default: "256" },
    rounds: { type: "string", default: "3" },
  },
});

async function run(command: readonly string[]): Promise<number> {
  const [program = "", ...args] = command;
  const startedMs = performance.now();
  const child = spawn(program, args, { cwd: root, stdio: "ignore", env: { ...process.env, ETCDCTL_API: "3" } });
  const code = await new Promise((resolve) => child.once("exit", resolve));
  if (code !== 0) throw new Error(`${command.join(" ")} ended with ${code}`);
  return performance.now() - startedMs;
}

const save = [stockTool("etcdctl"), "snapshot", "save"];
const stockRestorer = stockTool(stockRelease().startsWith("etcd 3.4.") ? "etcdctl" : "etcdutl");
const node = [process.execPath, join(root, "dist/faultline.js")];
const tools = {
  // Saving measures the member, so both members are called with the same client.
  ours: { save, restore: [...node, "etcdutl", "snapshot", "restore"] },
  etcd: { save, restore: [stockRestorer, "snapshot", "restore"] },
};

interface Round {
  readonly saveMs: number;
  readonly restoreMs: number;
  readonly bytes: number;
}

async function round(cluster: Cluster, by: keyof typeof tools): Promise<Round> {
  const [server] = cluster.servers;
  if (server === undefined) throw new Error("expected one member");
  const file = `${server.dataDirectory}.snapshot`;
  const restored = `${server.dataDirectory}.restored`;
  const endpoint = `127.0.0.1:${server.clientPort}`;
  const saveMs = await run([...tools[by].save, file, "--endpoints", endpoint]);
  const restoreMs = await run([...tools[by].restore, file, "--data-dir", restored]);
  const { size } = statSync(file);
  rmSync(file);
  rmSync(restored, { recursive: true });
  return { saveMs, restoreMs, bytes: size };
}

await sideBySide(1, [], async (pair) => {
  await pair.each((cluster) =>
    fillByTransactions(onlyServer(cluster).clientPort, Number(values.keys), Number(values.value)),
  );
  const { own, reference } = await pair.inTurns(Number(values.rounds), (cluster) =>
    round(cluster, cluster.target === ours ? "ours" : "etcd"),
  );
  const megabytes = Math.round((own[0]?.bytes ?? 0) / 1e6);
  const row = (what: string, field: "saveMs" | "restoreMs"): void =>
    print({
      what: `snapshot of ${megabytes} MB, ${what}`,
      unit: "ms, median",
      ours: median(own.map((each) => each[field])),
      reference: median(reference.map((each) => each[field])),
      better: "less",
    });
  row("save", "saveMs");
  row("restore", "restoreMs");
});
process.exit(0);
