/*
 * A follower catches up over a link with little bandwidth, once by entries and once by a snapshot. Measures the time and
 * the bytes on the link. The benchmark moves itself into a new network namespace, and limits the loopback device of that
 * namespace with `tc`. So the bytes include the headers of packets and the traffic of all members in both directions.
 * It needs Linux with user namespaces, `unshare` and iproute2.
 *
 *     npm run build && node --import tsx test/bench/slow-link.ts [--megabytes 30] [--mbit 10] [--by entries,snapshot]
 */
import { execFileSync, spawnSync } from "node:child_process";
import { parseArgs } from "node:util";
import { catchUp, missWrites, outrunLog, shortLogFlags } from "./returning-follower.ts";
import { ours, print, startCluster, stock, type Target } from "./servers.ts";

const { values } = parseArgs({
  options: {
    megabytes: { type: "string", default: "30" },
    mbit: { type: "string", default: "10" },
    by: { type: "string", default: "entries,snapshot" },
  },
});

const run = (line: string): string => execFileSync("sh", ["-c", line], { encoding: "utf8" });

// Only a new namespace has no device that is up.
if (run("ip -o link show up") !== "") {
  const self = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const { status, error } = spawnSync("unshare", ["--map-root-user", "--net", ...self], { stdio: "inherit" });
  if (error !== undefined) throw error;
  process.exit(status ?? 1);
}
run("ip link set lo mtu 1500 up");

async function measure(target: Target, by: string): Promise<{ readonly seconds: number; readonly megabytes: number }> {
  const cluster = await startCluster(target, 3, shortLogFlags);
  try {
    const absence = await missWrites(cluster, Number(values.megabytes), 1_000_000);
    if (by === "snapshot") await outrunLog(absence);
    run(`tc qdisc add dev lo root tbf rate ${Number(values.mbit)}mbit burst 64kb latency 100ms`);
    const { ms } = await catchUp(absence);
    const bytes = Number(/Sent (\d+) bytes/.exec(run("tc -s qdisc show dev lo"))?.[1]);
    run("tc qdisc del dev lo root");
    return { seconds: ms / 1_000, megabytes: bytes / 1e6 };
  } finally {
    await cluster.close();
  }
}

for (const by of values.by.split(",")) {
  if (by !== "entries" && by !== "snapshot") throw new Error(`--by takes entries or snapshot, not "${by}"`);
  const [own, reference] = [await measure(ours, by), await measure(stock, by)];
  const of = `follower catches up ${values.megabytes} MB over ${values.mbit} Mbit/s by ${by === "entries" ? by : "a snapshot"}`;
  print({ what: `${of}: time`, unit: "s", ours: own.seconds, reference: reference.seconds, better: "less" });
  print({ what: `${of}: sent`, unit: "MB", ours: own.megabytes, reference: reference.megabytes, better: "less" });
}
process.exit(0);
