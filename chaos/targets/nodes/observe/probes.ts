/*
 * The probes that find out why a node fails. Each asks the node only during an outage of another track.
 */
import { runsAt } from "../../../drill/faults/port-probe.ts";
import { addressOf, type Node } from "../file/nodes-file.ts";
import type { NodeService } from "./node-service.ts";
import type { Track } from "./track.ts";

/** The time limit of each probe of a node. */
export const probeMs = 3_000;

/**
 * A store may answer no call during an election, so its port must show whether it runs. A pause shows there only if the
 * healthy server closes an empty connection.
 */
export function portProbeOf(node: Node, answers: Track): () => Promise<boolean> {
  const address = addressOf(node);
  const reacts = (): Promise<boolean> => runsAt(address, "paused", probeMs, probeMs);
  const showsPauses = reacts();
  return async () =>
    answers.outage === undefined || ((await showsPauses) ? reacts() : runsAt(address, "down", probeMs));
}

/**
 * Tells a series of failed elections from a partition. Members that reach each other agree on a new term. A member that
 * reaches none keeps its old term with pre-vote, and otherwise raises it alone. A missing status shows neither.
 */
export function peersProbeOf(
  node: Node,
  serves: Track,
  { nodes, service }: { readonly nodes: readonly Node[]; readonly service: NodeService },
): () => Promise<boolean> {
  const statusOf = (it: Node) => service.cluster.status(nodes.indexOf(it), probeMs);
  let termOfLeader = 0;
  return async () => {
    if (serves.outage === undefined && termOfLeader > 0) return true;
    const own = await statusOf(node);
    if (own?.leaderId !== undefined) termOfLeader = own.term;
    if (own === undefined || own.leaderId !== undefined) return true;
    if (own.term === termOfLeader) return false;
    const others = await Promise.all(nodes.filter((it) => it !== node).map(statusOf));
    return others.some((it) => it === undefined || it.term === own.term);
  };
}
