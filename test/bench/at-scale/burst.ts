/*
 * Many streams on 100 connections watch one prefix at the leader of three new members. Then 100 puts arrive together. A
 * run ends when every watcher has every event.
 */
import { streamCalls } from "../../../core/wire/calls.ts";
import { summarizeWatchReply } from "../../kit/flood-calls.ts";
import { FloodClient } from "../../kit/flood-client.ts";
import { rangeOf, watchFrom } from "../../kit/requests.ts";
import {
  BenchClient,
  type Cluster,
  leaderOf,
  median,
  pause,
  putOf,
  startCluster,
  type Target,
  termOf,
  until,
} from "../servers.ts";
import type { Probe } from "./probe.ts";
import type { Figure } from "./situations.ts";

interface BurstOptions {
  readonly probe: Probe;
  readonly watchers: number;
  readonly runs: number;
}

interface Run {
  readonly stallMs: number;
  readonly deliveredMs: number;
  readonly failedPuts: number;
  readonly keptTerm: boolean;
}

const [connections, puts] = [100, 100];
const prefix = ["/burst/", "/burst0"] as const;

export async function burst(target: Target, options: BurstOptions): Promise<readonly Figure[]> {
  const runs: Run[] = [];
  while (runs.length < options.runs) {
    const cluster = await startCluster(target, 3);
    runs.push(await run(cluster, options).finally(() => cluster.close()));
  }
  const stalls = runs.map(({ stallMs }) => stallMs);
  const kept = runs.filter(({ keptTerm }) => keptTerm).length;
  return [
    { unit: "CPU ms, longest stall, median of the runs", value: median(stalls) },
    { unit: "CPU ms, longest stall of all runs", value: Math.max(...stalls) },
    { unit: `runs of ${runs.length} in which the leader keeps its term`, value: kept, better: "more" },
    { unit: "ms until the last event, median", value: median(runs.map(({ deliveredMs }) => deliveredMs)) },
    { unit: "failed puts of all runs", value: runs.reduce((sum, { failedPuts }) => sum + failedPuts, 0) },
  ];
}

async function run(cluster: Cluster, { probe, watchers }: BurstOptions): Promise<Run> {
  const leader = await leaderOf(cluster);
  const writer = new BenchClient(leader.clientPort);
  const clients = Array.from({ length: connections }, () => new FloodClient(leader.clientPort));
  try {
    const seen = await watch(clients, watchers);
    // Opens the connection.
    await writer.ask({ type: "status" });
    const term = await termOf(cluster);
    const [{ stallMs }, delivery] = await probe.during(leader, async () => {
      const sentMs = performance.now();
      const answers = await Promise.allSettled(
        Array.from({ length: puts }, (_none, put) => writer.ask(putOf(prefix[0] + put, new Uint8Array(256)), 60_000)),
      );
      await until("every watcher has every event", async () => {
        // A put that has failed may still take effect. This read fails during an election.
        const read = await writer.ask(rangeOf(...prefix, { countOnly: true })).catch(() => undefined);
        return read?.answer.type === "range" && seen.events >= read.answer.count * watchers;
      });
      const failedPuts = answers.filter(({ status }) => status === "rejected").length;
      return { deliveredMs: seen.lastEventMs - sentMs, failedPuts };
    });
    // A leader that has stepped down shows in the term only after the next election.
    await pause(500);
    await leaderOf(cluster);
    return { stallMs, ...delivery, keptTerm: (await termOf(cluster)) === term };
  } finally {
    writer.close();
    for (const client of clients) client.resetConnection();
  }
}

/** Opens the streams, and returns counts that follow their events. */
async function watch(
  clients: readonly FloodClient[],
  watchers: number,
): Promise<{ readonly events: number; readonly lastEventMs: number }> {
  const seen = { created: 0, events: 0, lastEventMs: Number.NaN };
  const { path, encodeRequest } = streamCalls.watch;
  for (const [position, client] of clients.entries()) {
    client.onMessage = (_stream, message) => {
      const { created, events } = summarizeWatchReply(message);
      seen.created += Number(created);
      seen.events += events;
      if (events > 0) seen.lastEventMs = performance.now();
    };
    for (let watcher = position; watcher < watchers; watcher += clients.length) {
      client.send(client.open(path), encodeRequest(watchFrom(...prefix)));
    }
  }
  await until("all watches are created", async () => seen.created === watchers);
  return seen;
}
