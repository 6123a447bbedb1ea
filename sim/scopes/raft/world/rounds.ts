/*
 * Drives a cluster without new faults: in each round every member ticks once, and then all messages and writes finish.
 */

import { RuleError } from "../../steps/small-scope.ts";
import type { RaftCluster } from "./cluster.ts";

const exchangesMax = 100_000;

export function runRounds(cluster: RaftCluster, rounds: number): void {
  for (let round = 0; round < rounds; round++) {
    tickAll(cluster);
    settle(cluster);
  }
}

export function tickAll(cluster: RaftCluster): void {
  for (const member of cluster.members) cluster.tick(cluster.setup.clocks ? cluster.clocks.next : member);
}

/** Delivers all messages and finishes all writes, until nothing is left to do. */
export function settle(cluster: RaftCluster): void {
  const eventsMax = cluster.events + exchangesMax;
  while (exchange(cluster)) {
    if (cluster.events > eventsMax)
      throw new RuleError("messages-never-end", `the members have handled ${exchangesMax} events without a tick`);
  }
}

/** Delivers the messages in flight, then finishes the writes. Returns false if there was nothing to do. */
export function exchange(cluster: RaftCluster): boolean {
  const { network, events } = cluster;
  const envelopes = network.inFlight;
  if (envelopes.length > 0) network.inFlight = [];
  for (const envelope of envelopes) cluster.deliver(envelope);
  for (const member of cluster.members) {
    if (member.batchedInputs > 0) cluster.endStep(member);
    if (member.disk.unfinished.length > 0) cluster.sync(member, member.disk.unfinished.length);
  }
  return cluster.events > events || network.inFlight.length > 0;
}
