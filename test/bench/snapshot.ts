/*
 * Measures saving a snapshot of a large key space and restoring it to a new data directory. Our tool restores the
 * snapshot of our member, the stock tool that of a stock etcd.
 *
 *     npm run build && node test/bench/snapshot.ts [--keys 400000] [--value 256] [--rounds 3]
 */
import { rmSync, statSync } from "node:fs";
import { parseArgs } from "node:util";
import { requireNeedsOf } from "./needs.ts";
import { type Cluster, fillByTransactions, median, print } from "./servers.ts";
import { onlyServer, sideBySide } from "./side-by-side.ts";
import { restoreSnapshot, saveSnapshot } from "./snapshot-tools.ts";

requireNeedsOf(import.meta.filename);

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "400000" },
    value: { type: "string", default: "256" },
    rounds: { type: "string", default: "3" },
  },
});

interface Round {
  readonly saveMs: number;
  readonly restoreMs: number;
  readonly bytes: number;
}

async function round(cluster: Cluster): Promise<Round> {
  const [server] = cluster.servers;
  if (server === undefined) throw new Error("expected one member");
  const file = `${server.dataDirectory}.snapshot`;
  const restored = `${server.dataDirectory}.restored`;
  const saveMs = await saveSnapshot(server, file);
  const restoreMs = await restoreSnapshot(cluster.target, file, ["--data-dir", restored]);
  const { size } = statSync(file);
  rmSync(file);
  rmSync(restored, { recursive: true });
  return { saveMs, restoreMs, bytes: size };
}

await sideBySide(1, [], async (pair) => {
  await pair.each((cluster) =>
    fillByTransactions(onlyServer(cluster).clientPort, Number(values.keys), Number(values.value)),
  );
  const { own, reference } = await pair.inTurns(Number(values.rounds), round);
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
