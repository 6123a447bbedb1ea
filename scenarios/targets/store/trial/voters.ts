/*
 * Finds out in the trial whether a store has nodes that do not vote, such as two of five. The check `majority` would take
 * each of them for a stuck follower.
 */

import type { Later } from "../../../later.ts";
import type { Baseline } from "../../../plan/plan.ts";
import { type AuditedServer, askAgainMs } from "../../../run/audited.ts";
import { callsAbsentNode } from "../../../run/checks/majority.ts";
import type { Means } from "../../../run/checks/row.ts";
import { sleep, type Work } from "../../../run/work.ts";

interface VotersWorld extends Pick<Means, "machines" | "server"> {
  /** The time limit for one write. */
  readonly boundMs: number;
  readonly nowMs: () => number;
  readonly later: Later;
}

/**
 * Pauses each largest minority without the leader, and writes. Nodes that do not vote let only some of these writes
 * succeed. A single point of failure does so too, so the store must also work without any one follower.
 */
export function* whyNoFailover(world: VotersWorld): Work<Baseline["withoutFailover"]> {
  const {
    server,
    machines: { names },
  } = world;
  if (!server.needsOnlyMajority || !server.survivesPauses || server.whyNoWrite !== undefined) return undefined;
  const leader = names[(yield* server.leader()) ?? -1];
  if (leader === undefined) return undefined;
  const majorities = majoritiesWith(leader, names, server);
  const isSpare = (name: string): boolean => majorities.some((nodes) => !nodes.includes(name));
  for (const spare of names.filter(isSpare)) {
    const outcome = yield* writeWithOnly(
      names.filter((name) => name !== spare),
      world,
    );
    if (outcome !== "written") return outcome === "detours" ? outcome : undefined;
  }
  const outcomes = new Set<string>();
  for (const nodes of majorities.filter(({ length }) => length < names.length - 1)) {
    const outcome = yield* writeWithOnly(nodes, world);
    if (outcome === "detours") return outcome;
    if (outcomes.add(outcome).size > 1) return "nonVoters";
  }
  return undefined;
}

function* writeWithOnly(nodes: readonly string[], world: VotersWorld): Work<"written" | "refused" | "detours"> {
  const { machines } = world;
  const paused = machines.names.filter((name) => !nodes.includes(name) && machines.pause(name));
  const hasWritten = yield* writesAmong(nodes, world);
  const isOfClient = !hasWritten && (yield* callsAbsentNode(nodes, world));
  for (const name of paused) machines.resume(name);
  return hasWritten ? "written" : isOfClient ? "detours" : "refused";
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
