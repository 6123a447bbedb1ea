/*
 * Finds the outages of the nodes in the tracks of the observer. During an election no node serves, but only the node that
 * has caused it gets an outage. So a node has one if its server does not run, or if it does not serve while another does.
 */
import type { Attempt } from "../../../../scenarios/run/impact/attempts.ts";
import type { ObservedOutage } from "../../../../scenarios/run/impact/impacts.ts";
import type { NodeTracks } from "../observe/node-observer.ts";
import { isMoreThanSlow, lengthMsOf, type Outage, overlap, type Period } from "../observe/track.ts";

/** After an election, the nodes begin to serve at slightly different times. */
const aloneMsMin = 1_000;

/**
 * @param reads those of all nodes
 * @param beganMs when the command started, or infinite if it has not. Once it has, earlier outages are left out.
 */
export function outagesOf(
  node: string,
  { runs, serves }: Pick<NodeTracks, "runs" | "serves">,
  reads: readonly Attempt[],
  beganMs = Infinity,
): ObservedOutage[] {
  // The port of a store is probed only seldom, so the run can end before a probe shows its return.
  const servedMsAfter = (stop: Outage): number | undefined =>
    reads.find((it) => it.isOk && it.node === node && it.endedMs >= periodOf(stop).toMs)?.endedMs;
  const stops = runs.outages
    .filter(isMoreThanSlow)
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
  return beganMs === Infinity ? joined : joined.filter(({ hasEnded, toMs }) => !hasEnded || toMs > beganMs);
}

const periodOf = ({ fromMs, misses, toMs = fromMs + lengthMsOf(misses) }: Outage): Period => ({ fromMs, toMs });
