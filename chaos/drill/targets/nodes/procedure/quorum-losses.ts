/*
 * Finds the times in which a procedure has taken the quorum. Neither of the two signs suffices alone: during an election no
 * node serves, and a member that stops in order closes its client port seconds before it leaves its peers. So a loss is a
 * time in which no node serves, and which has a moment without a majority, or lasts longer than any election.
 */
import type { NodeTracks } from "../observe/node-observer.ts";
import { secondsText } from "../observe/track.ts";

/** The voters at one time. Those that the file lacks count as running. */
export interface Voters {
  readonly atMs: number;
  readonly count: number;
  /** The nodes of the file among them. */
  readonly nodes: readonly string[];
}

export interface ObservedProcedure {
  readonly nodes: readonly ({ readonly name: string } & Pick<NodeTracks, "runs" | "serves">)[];
  /** In the order of time, and never empty. */
  readonly voters: readonly Voters[];
  /** From the start of the command to the end of the observation. */
  readonly period: Period;
  /** The longest time without service that elections explain. Undefined: a node may serve reads without a majority. */
  readonly electionsMs: number | undefined;
}

interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface QuorumLoss extends Period {
  /** The voters that did not answer at the same time. Empty if only the length shows the loss. */
  readonly silent: readonly string[];
}

/** A probe still fails while its client waits to connect again, although the server is back. */
const reconnectMsMax = 1_000;
/** If all voters refuse their probes, more than one client would have to be late. */
const reconnectOfAllMs = 400;

export function quorumLossesOf({ nodes, voters, period, electionsMs }: ObservedProcedure): QuorumLoss[] {
  const tracks = nodes.map(({ name, runs, serves }) => ({
    name,
    silences: runs.outages.map(({ misses }) => ({
      fromMs: misses[0]?.atMs ?? 0,
      toMs: (misses.at(-1)?.askedMs ?? 0) - reconnectMsMax,
    })),
    stops: runs.outages.flatMap(({ misses }) => {
      const refusal = misses.find(({ isRefusal }) => isRefusal);
      return refusal ? { fromMs: refusal.atMs, toMs: (misses.at(-1)?.atMs ?? 0) - reconnectOfAllMs } : [];
    }),
    outages: serves.outages.map(({ fromMs, toMs = period.toMs }) => ({ fromMs, toMs })),
  }));
  const edges = [period, ...tracks.flatMap(({ silences, stops, outages }) => [...silences, ...stops, ...outages])]
    .flatMap(({ fromMs, toMs }) => [fromMs, toMs])
    .filter((atMs) => atMs >= period.fromMs && atMs <= period.toMs);
  const timesMs = [...new Set(edges)].sort((a, b) => a - b);
  const found: { fromMs: number; toMs: number; silent: readonly string[] }[] = [];
  for (const [at, fromMs] of timesMs.slice(0, -1).entries()) {
    const toMs = timesMs[at + 1] ?? fromMs;
    const namesIn = (kind: "silences" | "stops" | "outages"): string[] =>
      tracks.flatMap((it) => (it[kind].some((each) => each.fromMs <= fromMs && toMs <= each.toMs) ? it.name : []));
    // The voters may have changed at any time between two samples, so both must show the loss.
    const around = [voters.findLast(({ atMs }) => atMs <= fromMs), voters.find(({ atMs }) => atMs >= toMs)].filter(
      (it) => it !== undefined,
    );
    const areAway = (names: readonly string[], share: number): boolean =>
      around.every(({ count, nodes: own }) => own.filter((it) => names.includes(it)).length >= share * count);
    const [silences, stops] = [namesIn("silences"), namesIn("stops")];
    const silent = areAway(stops, 1) ? stops : areAway(silences, 1 / 2) ? silences : [];
    const isHalted = namesIn("outages").length === nodes.length && around.every((it) => it.nodes.length > 0);
    if (electionsMs === undefined ? silent.length === 0 : !isHalted) continue;
    const last = found.at(-1);
    if (last?.toMs !== fromMs) found.push({ fromMs, toMs, silent });
    else Object.assign(last, { toMs, silent: silent.length > last.silent.length ? silent : last.silent });
  }
  return found.filter(({ fromMs, toMs, silent }) => silent.length > 0 || toMs - fromMs > (electionsMs ?? Infinity));
}

export function lossText({ fromMs, toMs, silent }: QuorumLoss): string {
  const cause =
    silent.length > 0
      ? `${silent.join(", ")} did not answer${silent.length > 1 ? " at the same time" : ""}`
      : "no node served meanwhile";
  return `the cluster had no quorum for about ${secondsText(toMs - fromMs)}: ${cause}`;
}
