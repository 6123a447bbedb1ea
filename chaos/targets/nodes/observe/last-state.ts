/*
 * Turns the last observed state of a node that does not serve into the repair that the operator must run. The drill does
 * not run that repair itself, because another operator may have stopped the node on purpose.
 */
import { runsAt } from "../../../drill/faults/port-probe.ts";
import type { NodeFault } from "../file/node-fault.ts";
import { addressOf, type Node } from "../file/nodes-file.ts";
import type { NodeTracks } from "./node-observer.ts";
import { probeMs } from "./probes.ts";

/** Returns the fault that would give the node its state. Undefined if its server runs. */
export async function apparentFaultOf(node: Node, { answers, runs }: NodeTracks): Promise<NodeFault | undefined> {
  const last = answers.outage?.misses.at(-1);
  if (last === undefined) return undefined;
  // The kernel accepts connections for a paused server. A proxy accepts them for a dead one, and closes them.
  if (!(await runsAt(addressOf(node), "down", probeMs))) return { node, damage: "kill" };
  const miss = runs.outage?.misses.at(-1);
  return miss && { node, damage: miss.isRefusal ? "kill" : "pause" };
}
