/*
 * Finds the outages of the nodes in the tracks of the observer. During an election no node serves, but only the node that
 * has caused it gets an outage. So a node has one if its server does not run, or if it does not serve while another does.
 */
import type { Attempt } from "../../../../../scenarios/impact/attempts.ts";
import type { ObservedOutage } from "../../../../../scenarios/impact/impacts.ts";
import type { NodeTracks } from "../observe/node-observer.ts";
import { lengthMsOf, type Outage } from "../observe/track.ts";

/** After an election, the nodes begin to serve at slightly different times. */
const aloneMsMin = 1_000;
/** A probe still fails while its client waits to connect again, although the server is back. */
const reconnectMsMax = 1_000;

interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

/** @param reads those of all nodes */
export function outagesOf(
  node: string,
  { runs, serves }: Pick<NodeTracks, "runs" | "serves">,
  reads: readonly Attempt[],
): ObservedOutage[] {
  // The port of a store is probed only seldom, so the run can end before a probe shows its return.
  const servedMsAfter = (stop: Outage): number | undefined =>
    reads.find((it) => it.isOk && it.node === node && it.endedMs >= periodOf(stop).toMs)?.endedMs;
  // A busy machine can answer one probe late.
  const stops = runs.outages
    .filter(({ misses }) => misses.length > 1 || misses.some(({ isRefusal }) => isRefusal))
    .map((stop) => ({ ...stop, toMs: stop.toMs ?? servedMsAfter(stop) }));
  const isAlone = ({ fromMs, toMs }: Period): boolean =>
    reads.some((it) => it.isOk && it.node !== node && it.beganMs >= fromMs && it.endedMs <= toMs - aloneMsMin);
  const isAtStop = (period: Period): boolean => stops.some((stop) => overlap(periodOf(stop), period));
  const own = serves.outages.filter((outage) => isAtStop(periodOf(outage)) || isAlone(periodOf(outage)));
  const joined: ObservedOutage[] = [];
  for (const outage of [...stops, ...own].sort((a, b) => a.fromMs - b.fromMs)) {
    const next = { node, ...periodOf(outage), hasEnded: outage.toMs !== undefined };
    const last = joined.at(-1);
    if (last === undefined || (last.hasEnded && last.toMs < next.fromMs)) joined.push(next);
    else {
      const toMs = Math.max(last.toMs, next.toMs);
      joined[joined.length - 1] = { ...last, toMs, hasEnded: last.hasEnded && next.hasEnded };
    }
  }
  return joined;
}

/**
 * Returns the longest period in which the probes show that no majority of the nodes ran. It counts only the time from a
 * node's first refusal until shortly before its last one, so a node that is late to serve or to answer does not count.
 */
export function periodWithoutMajority(
  tracks: ReadonlyMap<string, Pick<NodeTracks, "runs">>,
): { readonly nodes: readonly string[]; readonly ms: number } | undefined {
  const stops = [...tracks].flatMap(([node, { runs }]) =>
    runs.outages.flatMap(({ misses }) => {
      const refusals = misses.filter(({ isRefusal }) => isRefusal);
      const [first, last] = [refusals[0], refusals.at(-1)];
      return first && last ? { node, fromMs: first.atMs, toMs: last.askedMs - reconnectMsMax } : [];
    }),
  );
  const stoppedMin = Math.ceil(tracks.size / 2);
  const periods = stops.flatMap(({ fromMs }) => {
    const stopped = stops.filter((stop) => stop.fromMs <= fromMs && fromMs < stop.toMs);
    const toMs = stopped.map((stop) => stop.toMs).sort((a, b) => b - a)[stoppedMin - 1];
    if (toMs === undefined) return [];
    return { nodes: stopped.filter((stop) => stop.toMs >= toMs).map(({ node }) => node), ms: toMs - fromMs };
  });
  return periods.sort((a, b) => b.ms - a.ms)[0];
}

const periodOf = ({ fromMs, misses, toMs = fromMs + lengthMsOf(misses) }: Outage): Period => ({ fromMs, toMs });

const overlap = (a: Period, b: Period): boolean => a.fromMs <= b.toMs && b.fromMs <= a.toMs;
