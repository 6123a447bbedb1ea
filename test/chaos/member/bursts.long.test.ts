/*
 * Real members, of which one follower is behind a slow link. Bursts of writes outrun that link.
 */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import {
  BenchClient,
  firstAnswer,
  leaderOf,
  ours,
  pause,
  putOf,
  type Server,
  startCluster,
} from "../../bench/servers.ts";
import { snapshotsReceivedBy } from "./snapshot-counts.ts";

const bytesPerMs = 200;
/** A burst has 51 MB. The 16 MiB in flight and the usual length of the log cover about 410 of its puts. */
const [bursts, putsPerBurst, valueBytes] = [2, 800, 64_000];
// The test relies on a stable leader, also on a busy machine.
const flags = ["--snapshot-count", "100", "--snapshot-catchup-entries", "50", "--election-timeout", "3000"];

/** Opens a proxy to that port, and returns its own. While `isSlow` holds, it passes `bytesPerMs` on each connection. */
async function openProxy(port: number, isSlow: () => boolean): Promise<number> {
  const proxy = createServer((near) => {
    const far = connect(port, "127.0.0.1");
    far.pipe(near);
    near.on("data", (bytes) => {
      far.write(bytes);
      if (!isSlow()) return;
      near.pause();
      setTimeout(() => near.resume(), bytes.length / bytesPerMs);
    });
    // Members refuse connections while they start and stop.
    near.on("error", () => far.destroy()).on("close", () => far.destroy());
    far.on("error", () => near.destroy()).on("close", () => near.destroy());
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void proxy.close());
  return (proxy.address() as AddressInfo).port;
}

const revisionOf = async ({ clientPort }: Server): Promise<number> =>
  (await firstAnswer(clientPort, { type: "status" })).header.revision;

test("a follower behind a slow link needs no snapshot for bursts of writes", async () => {
  let slow: Server | undefined;
  const cluster = await startCluster(ours, 3, flags, (port) => openProxy(port, () => port === slow?.peerPort));
  onTestFinished(() => cluster.close());
  const leader = await leaderOf(cluster);
  const follower = cluster.servers.find((server) => server !== leader);
  if (follower === undefined) throw new Error("expected a follower");
  const client = new BenchClient(leader.clientPort);
  onTestFinished(() => client.close());
  const value = randomBytes(valueBytes);
  let lagMax = 0;
  for (let burst = 0; burst < bursts; burst++) {
    // The link is slow only during the burst, so that the follower falls behind on any machine and the test is short.
    slow = follower;
    let next = 0;
    const writers = Array.from({ length: 16 }, async () => {
      while (next < putsPerBurst) await client.ask(putOf(`key/${next++}`, value), 60_000);
    });
    await Promise.all(writers);
    const revision = await revisionOf(leader);
    lagMax = Math.max(lagMax, revision - (await revisionOf(follower)));
    slow = undefined;
    while ((await revisionOf(follower)) < revision) await pause(200);
  }
  expect(await snapshotsReceivedBy(follower)).toBe(0);
  expect(lagMax, "the bursts outran the link").toBeGreaterThan(450);
}, 600_000);
