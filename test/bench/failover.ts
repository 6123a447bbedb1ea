/*
 * Measures the longest pause between two acknowledged writes when the leader of three members gets SIGKILL or SIGTERM,
 * for Faultline and a stock etcd in turns, with the same timers. Also measures a write at a leader that was frozen.
 *
 *     npx tsc -b && node test/bench/failover.ts [--kills 10] [--ends 5] [--freezes 1]
 *         [--heartbeat-ms 100] [--election-ms 1000]
 *
 * Clients write to every remaining member with a deadline of 100 ms, so that the figure shows the cluster's pause and
 * not the clients' timeouts.
 */
import { parseArgs } from "node:util";
import { requireNeedsOf } from "./needs.ts";
import { BenchClient, type Cluster, healthy, leaderOf, median, pause, print, putOf } from "./servers.ts";
import { sideBySide } from "./side-by-side.ts";

requireNeedsOf(import.meta.filename);

const { values } = parseArgs({
  options: {
    kills: { type: "string", default: "10" },
    ends: { type: "string", default: "5" },
    freezes: { type: "string", default: "1" },
    "heartbeat-ms": { type: "string", default: "100" },
    "election-ms": { type: "string", default: "1000" },
  },
});
const flags = ["--heartbeat-interval", values["heartbeat-ms"], "--election-timeout", values["election-ms"]];

/** Writes all the time through the members that stay. */
class Writer {
  /** When writes were acknowledged. */
  readonly acknowledgedMs: number[] = [];
  readonly #clients: readonly BenchClient[];
  #running = true;
  readonly #done: Promise<void>;

  constructor(ports: readonly number[]) {
    this.#clients = ports.map((port) => new BenchClient(port));
    this.#done = Promise.all(this.#clients.map((client) => this.#write(client))).then(() => {});
  }

  async #write(client: BenchClient): Promise<void> {
    while (this.#running) {
      try {
        await client.ask(putOf("failover", new Uint8Array(16)), 100);
        this.acknowledgedMs.push(performance.now());
      } catch {
        await pause(1);
      }
      await pause(1);
    }
  }

  async stop(): Promise<void> {
    this.#running = false;
    await this.#done;
    for (const client of this.#clients) client.close();
  }
}

/** @returns the longest time between two acknowledged writes around the leader's end */
async function pauseAt(cluster: Cluster, signal: "SIGKILL" | "SIGTERM"): Promise<number> {
  const leader = await leaderOf(cluster);
  const survivors = cluster.servers.filter((server) => server !== leader);
  const writer = new Writer(survivors.map((server) => server.clientPort));
  await pause(700);
  const killedMs = performance.now();
  await leader.kill(signal);
  for (;;) {
    await pause(300);
    const after = writer.acknowledgedMs.filter((ms) => ms > killedMs);
    // Wait long enough to distinguish writes in flight at the signal from those of the next leader.
    if (performance.now() - killedMs > 2_500 && after.length > 100) break;
  }
  await writer.stop();
  const times = [killedMs, ...writer.acknowledgedMs.filter((ms) => ms > killedMs)];
  let longest = 0;
  for (let number = 1; number < times.length; number++) {
    longest = Math.max(longest, (times[number] ?? 0) - (times[number - 1] ?? 0));
  }
  leader.start();
  await healthy(leader);
  return longest;
}

/** @returns the duration of a write that reaches the leader when it continues, after its connections have timed out */
async function writeAfterFreeze(cluster: Cluster): Promise<number> {
  const leader = await leaderOf(cluster);
  const client = new BenchClient(leader.clientPort);
  const put = putOf("frozen", new Uint8Array(16));
  await client.ask(put);
  process.kill(leader.pid, "SIGSTOP");
  const writer = new Writer(cluster.servers.filter((server) => server !== leader).map((server) => server.clientPort));
  await pause(7_000);
  process.kill(leader.pid, "SIGCONT");
  const resumedMs = performance.now();
  // A write that fails is repeated once, as a client would do.
  await client.ask(put).catch(() => client.ask(put));
  const tookMs = performance.now() - resumedMs;
  await writer.stop();
  client.close();
  return tookMs;
}

await sideBySide(3, flags, async (pair) => {
  if (values.freezes !== "0") {
    const { own, reference } = await pair.inTurns(Number(values.freezes), writeAfterFreeze);
    const what = "first write at a leader that was frozen for 7 s";
    print({ what, unit: "ms", ours: median(own), reference: median(reference), better: "less" });
  }
  for (const [signal, count] of [["SIGKILL", values.kills] as const, ["SIGTERM", values.ends] as const]) {
    if (count === "0") continue;
    const { own, reference } = await pair.inTurns(Number(count), (cluster) => pauseAt(cluster, signal));
    const what = `longest pause of writes around the leader's ${signal} (${count} times each)`;
    print({ what, unit: "ms, median", ours: median(own), reference: median(reference), better: "less" });
    print({ what, unit: "ms, longest", ours: Math.max(...own), reference: Math.max(...reference), better: "less" });
  }
});
process.exit(0);
