/*
 * Finds out in the trial whether each majority of a store can take writes. If only some can, although no fault has come
 * before, the file has nodes that do not vote. The check `majority` would take each of them for a stuck follower.
 */
import { type AuditedServer, askAgainMs } from "../drive/checks/audited.ts";
import { callsAbsentNode } from "../drive/checks/majority.ts";
import type { Means } from "../drive/checks/row.ts";
import { sleep, type Work } from "../drive/work.ts";
import type { Later } from "../later.ts";
import type { Baseline } from "../plan/plan.ts";

interface VotersWorld extends Pick<Means, "machines" | "server"> {
  /** The time limit for one write. */
  readonly boundMs: number;
  readonly nowMs: () => number;
  readonly later: Later;
}

/**
 * Pauses each largest minority without the leader, and writes. Returns undefined if all of these writes succeed. It also
 * does so if none succeeds, because a store that needs each node must say so in its file.
 */
export function* whyNoFailover(world: VotersWorld): Work<Baseline["withoutFailover"]> {
  const { server, machines } = world;
  if (!server.needsOnlyMajority || !server.survivesPauses || server.whyNoWrite !== undefined) return undefined;
  const leader = machines.names[(yield* server.leader()) ?? -1];
  const outcomes = new Set<boolean>();
  for (const nodes of leader === undefined ? [] : majoritiesWith(leader, machines.names, server)) {
    const paused = machines.names.filter((name) => !nodes.includes(name) && machines.pause(name));
    const hasWritten = yield* writesAmong(nodes, world);
    const isOfClient = !hasWritten && (yield* callsAbsentNode(nodes, world));
    for (const name of paused) machines.resume(name);
    if (isOfClient) return "detours";
    if (outcomes.add(hasWritten).size > 1) return "nonVoters";
  }
  return undefined;
}

/** Returns each set of nodes that has the leader, must take writes, and can spare no node. */
function majoritiesWith(leader: string, names: readonly string[], server: AuditedServer): (readonly string[])[] {
  const suffices = (nodes: readonly string[]): boolean => server.writersAmong(nodes).length > 0;
  const others = names.filter((name) => name !== leader);
  const subsets = Array.from({ length: 2 ** others.length - 1 }, (_, bits) =>
    others.filter((_, at) => bits & (1 << at)),
  );
  return subsets
    .map((some) => [leader, ...some])
    .filter((nodes) => suffices(nodes) && nodes.every((_, at) => at === 0 || !suffices(nodes.toSpliced(at, 1))));
}

function* writesAmong(
  nodes: readonly string[],
  { server, machines, boundMs, nowMs, later }: VotersWorld,
): Work<boolean> {
  for (const untilMs = nowMs() + boundMs; nowMs() < untilMs; yield* sleep(later, askAgainMs)) {
    for (const name of server.writersAmong(nodes)) {
      if ((yield* server.writeAt(machines.names.indexOf(name))) === undefined) return true;
    }
  }
  return false;
}
