/*
 * Makes the faults of a plan on an operator's nodes. Disks, clocks, alarms and the member list are never changed.
 */
import type { Fault } from "../../../scenarios/plan/faults.ts";
import type { Link } from "../../cluster/link/links.ts";
import type { Cluster } from "../cluster.ts";
import { whyNot } from "../machine/capabilities.ts";
import { abilityOnNodes, notOnNodes } from "../nodes/node-plan.ts";
import type { Nodes } from "../nodes/nodes.ts";
import { type Damage, repairOf } from "../nodes/nodes-file.ts";
import { type FaultResult, namesIn, roleNote, skipped, withMember } from "./fault-targets.ts";
import { makeCut } from "./link-faults.ts";

export async function makeNodeFault(fault: Fault, cluster: Cluster, nodes: Nodes): Promise<FaultResult> {
  switch (fault.fault) {
    case "kill":
    case "pause":
      return withMember(fault.target, cluster, (name) => stop(nodes, fault.fault, [name], roleNote(fault.target)));
    case "killAll":
      return stop(nodes, "kill", cluster.names);
    case "restart":
    case "resume": {
      const damage = fault.fault === "restart" ? "kill" : "pause";
      if (fault.target === "all") return repair(nodes, damage, cluster.names);
      return withMember(fault.target, cluster, (name) => repair(nodes, damage, [name]));
    }
    case "isolate":
    case "cutOneWay":
    case "partition":
      return unsupported(nodes, "cut") ?? makeCut(fault, cluster, { cut: (links) => cut(nodes, links) });
    case "healNetwork":
      return repair(nodes, "cut", cluster.names);
    // The core of the plan may be no majority of these nodes, so all of them are repaired.
    case "healCore":
    case "healAll": {
      const members = await nodes.control.repair();
      return { members, detail: `repaired ${members.join(", ") || "no node"}` };
    }
    default:
      // A new kind of fault must be allowed here before it reaches an operator's nodes.
      return skipped(notOnNodes, "target" in fault ? namesIn(fault.target) : []);
  }
}

function unsupported({ file }: Nodes, damage: Damage): FaultResult | undefined {
  const reason = whyNot(abilityOnNodes(file, damage));
  return reason === undefined ? undefined : skipped(reason);
}

async function stop(nodes: Nodes, damage: "kill" | "pause", names: readonly string[], note = ""): Promise<FaultResult> {
  const { file, control } = nodes;
  const states = damage === "kill" ? ["running", "paused"] : ["running"];
  const chosen = file.nodes.filter(({ name }) => names.includes(name) && states.includes(control.stateOf(name)));
  const skip = chosen.length === 0 ? skipped("it is down or paused already", names) : unsupported(nodes, damage);
  if (skip !== undefined) return skip;
  await control.make(chosen.map((node) => ({ node, damage })));
  return { members: chosen.map(({ name }) => name), detail: `${damage} over ssh${note}` };
}

function cut({ file: { nodes }, control }: Nodes, links: readonly Link[]): Promise<void> {
  const all = nodes.flatMap((node) => nodes.map((peer) => ({ node, peer, damage: "cut" as const })));
  return control.make(
    all.filter(({ node, peer }) => links.some(({ from, to }) => from === peer.name && to === node.name)),
  );
}

async function repair({ control }: Nodes, damage: Damage, names: readonly string[]): Promise<FaultResult> {
  const members = await control.repair((fault) => fault.damage === damage && names.includes(fault.node.name));
  return members.length === 0 ? skipped(`no ${damage} is active`) : { members, detail: `${repairOf[damage]} over ssh` };
}
