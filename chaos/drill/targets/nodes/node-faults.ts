/*
 * Makes the faults of a plan on an operator's nodes. Disks, clocks, alarms and the member list are never changed.
 */
import { type FaultResult, skipped } from "../../../../scenarios/drive/fault-effect.ts";
import { skippedFault } from "../../../../scenarios/drive/fault-log.ts";
import { type Roster, roleNote, withMember, withMembers } from "../../../../scenarios/drive/fault-targets.ts";
import { makeCut } from "../../../../scenarios/drive/faults.ts";
import { ready, type Work } from "../../../../scenarios/drive/work.ts";
import type { Fault } from "../../../../scenarios/plan/faults.ts";
import type { Link } from "../../../cluster/link/links.ts";
import { workOf } from "../../load/promises.ts";
import { whyNot } from "../../machine/abilities.ts";
import type { Cluster } from "../../members/cluster.ts";
import type { ClusterOptions } from "../../members/cluster-options.ts";
import { cutOffNodes, type EffectTest, effectWithinMs, keepsAnswering, type Probe } from "./fault-effect.ts";
import { commandOf, type NodeFault } from "./node-commands.ts";
import type { NodeControl } from "./node-control.ts";
import { abilityOnNodes, notOnNodes } from "./node-plan.ts";
import { type Damage, type NodesFile, repairOf } from "./nodes-file.ts";

/** The nodes during one drill. */
export interface Nodes {
  readonly file: NodesFile;
  readonly control: NodeControl;
  readonly cluster: Cluster;
  /** The requests that a fault must stop. Without `hasMajority`, only the clients show the effect of a cut. */
  readonly signs: { readonly isAlive: Probe; readonly hasMajority?: Probe };
  readonly onEnd: ClusterOptions["onEnd"];
  /** A sentence for each fault whose command succeeded without an effect. */
  readonly faultsWithoutEffect: string[];
}

export function makeNodeFault(fault: Fault, nodes: Nodes): Work<FaultResult> {
  const { cluster } = nodes;
  const roster: Roster = {
    names: cluster.names,
    candidates: () => workOf(() => cluster.leader().then((leader) => cluster.candidates(leader))),
  };
  switch (fault.fault) {
    case "kill":
    case "pause":
      return withMember(fault.target, roster, (name) =>
        workOf(() => stop(nodes, fault.fault, [name], roleNote(fault.target))),
      );
    case "killAll":
      return workOf(() => stop(nodes, "kill", cluster.names));
    case "restart":
    case "resume": {
      const damage = fault.fault === "restart" ? "kill" : "pause";
      return withMembers(fault.target, roster, (names) => workOf(() => repair(nodes, damage, names)));
    }
    case "isolate":
    case "cutOneWay":
    case "partition":
      return cutNodes(fault, nodes, roster);
    case "healNetwork":
      return workOf(() => repair(nodes, "cut", cluster.names));
    // The core of the plan may be no majority of these nodes, so all of them are repaired.
    case "healCore":
    case "healAll":
      return workOf(() =>
        nodes.control.repair().then((members) => ({ members, detail: `repaired ${members.join(", ") || "no node"}` })),
      );
    default:
      // A new kind of fault must be allowed here before it reaches an operator's nodes.
      return ready(skippedFault(fault, notOnNodes));
  }
}

function* cutNodes(fault: Parameters<typeof makeCut>[0], nodes: Nodes, roster: Roster): Work<FaultResult> {
  const made =
    unsupported(nodes, "cut") ??
    (yield* makeCut(fault, { ...roster, cut: (links) => workOf(() => cut(nodes, links)) }));
  return made.skipped === true ? made : yield* workOf(() => withEffectOfCut(nodes, made));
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
  const faults = chosen.map((node) => ({ node, damage }));
  const making = control.make(faults);
  const answering = await answeringOf(nodes, faults, nodes.signs.isAlive, { making, graceMs: effectWithinMs });
  const made = { members: chosen.map(({ name }) => name), detail: `the command ${damage}${note}` };
  // The drill must not take a node that serves for one that is down.
  await control.repair((fault) => answering.includes(fault));
  for (const name of made.members.filter((each) => control.stateOf(each) === "down")) {
    nodes.onEnd?.({ name, how: "the command kill", exitCode: null, signal: null, expected: true });
  }
  return answering[0] === undefined ? made : withoutEffect(nodes, answering[0], "still answers");
}

/** A node without a majority must not answer a linearizable read. Other cuts count only if a client notices them. */
async function withEffectOfCut(nodes: Nodes, made: FaultResult): Promise<FaultResult> {
  const { file, control, signs } = nodes;
  if (signs.hasMajority === undefined) return { ...made, isUnproven: true };
  const cuts = control.due.filter(({ damage }) => damage === "cut");
  const faults = cutOffNodes(file.nodes, cuts).flatMap((node) => cuts.find((fault) => fault.node === node) ?? []);
  const test = { making: Promise.resolve(), graceMs: effectWithinMs + 2 * file.electionTimeoutMs };
  const [first] = await answeringOf(nodes, faults, signs.hasMajority, test);
  if (first !== undefined) return withoutEffect(nodes, first, "still reaches a majority");
  return { ...made, isUnproven: faults.length === 0 };
}

/** Returns the faults whose nodes keep answering the probe. @throws the error of the commands */
async function answeringOf(
  { file }: Nodes,
  faults: readonly NodeFault[],
  probe: Probe,
  test: EffectTest,
): Promise<NodeFault[]> {
  const all = faults.map(async (fault) =>
    (await keepsAnswering(probe, file.nodes.indexOf(fault.node), test)) ? [fault] : [],
  );
  const [answering] = await Promise.all([Promise.all(all), test.making]);
  return answering.flat();
}

function withoutEffect(nodes: Nodes, fault: NodeFault, sign: string): FaultResult {
  const { node, damage } = fault;
  const detail = `${node.name} (${node.endpoint}) ${sign} after ${commandOf(nodes.file, fault, damage).text}; correct the command ${damage} in ${nodes.file.path}`;
  nodes.faultsWithoutEffect.push(detail);
  return skipped(detail, [node.name]);
}

function cut({ file: { nodes }, control }: Nodes, links: readonly Link[]): Promise<void> {
  const all = nodes.flatMap((node) => nodes.map((peer) => ({ node, peer, damage: "cut" as const })));
  return control.make(
    all.filter(({ node, peer }) => links.some(({ from, to }) => from === peer.name && to === node.name)),
  );
}

async function repair({ control }: Nodes, damage: Damage, names: readonly string[]): Promise<FaultResult> {
  const members = await control.repair((fault) => fault.damage === damage && names.includes(fault.node.name));
  return members.length === 0
    ? skipped(`no ${damage} is active`)
    : { members, detail: `the command ${repairOf[damage]}` };
}
