/*
 * Decides whether faults leave a cluster its majority: for a whole plan before the drill, and for the real nodes before
 * each fault.
 */
import { isRole } from "../../../../scenarios/plan/faults/fault-fields.ts";
import { type Fault, faultTable } from "../../../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { damages, isSevere } from "./damages.ts";
import type { NodeFault } from "./node-fault.ts";
import { stepsOf } from "./node-plan.ts";
import type { Node, NodesFile } from "./nodes-file.ts";

const drops = (faults: readonly NodeFault[], node: Node, peer: Node): boolean =>
  faults.some((it) => it.node === node && it.peer === peer);

/** The nodes that reach no majority, not even through other nodes or over links that work in one direction. */
export function cutOffNodes(nodes: readonly Node[], cuts: readonly NodeFault[]): Node[] {
  return nodes.filter((first) => {
    const reached = new Set([first]);
    for (const node of reached) {
      for (const peer of nodes) if (!drops(cuts, node, peer) || !drops(cuts, peer, node)) reached.add(peer);
    }
    return reached.size <= nodes.length / 2;
  });
}

const runningOf = ({ nodes }: NodesFile, faults: readonly NodeFault[]): Node[] =>
  nodes.filter((node) => !faults.some((it) => it.node === node && damages[it.damage].state !== undefined));

/** Returns the largest majority of running nodes that all reach each other, or no node. */
export function majorityOf(file: NodesFile, faults: readonly NodeFault[]): readonly Node[] {
  const cuts = faults.filter(({ damage, shape }) => damage === "cut" || (shape && isSevere(file, shape)));
  const largest = ([first, ...others]: readonly Node[]): Node[] => {
    if (first === undefined) return [];
    const reached = others.filter((it) => !drops(cuts, first, it) && !drops(cuts, it, first));
    const [withIt, without] = [[first, ...largest(reached)], reached.length < others.length ? largest(others) : []];
    return withIt.length >= without.length ? withIt : without;
  };
  const group = largest(runningOf(file, faults));
  return 2 * group.length > file.nodes.length ? group : [];
}

/** The nodes that must serve under these faults. None must while links are slow, or the leader may be outside the majority. */
export function servingOf(file: NodesFile, faults: readonly NodeFault[]): readonly Node[] {
  const majority = majorityOf(file, faults);
  const outside = runningOf(file, faults).filter((node) => !majority.includes(node));
  const isApart = outside.every((a) => majority.every((b) => drops(faults, a, b) && drops(faults, b, a)));
  return isApart && !faults.some(({ damage }) => damage === "delay") ? majority : [];
}

/** A node or a role that a fault of a plan has taken away. */
interface Absence {
  readonly target: string;
  readonly repair: string | undefined;
}

/** Returns why `keep-quorum` refuses the plan. Each role counts as a further node, because it can be one. */
export function quorumProblemOf(file: NodesFile, plan: Pick<Plan, "faults" | "scenario" | "seed">): string | undefined {
  if (!file.keepsQuorum) return undefined;
  let absent: readonly Absence[] = [];
  for (const { atMs, fault, row } of stepsOf(plan)) {
    const repair = fault.fault === "restoreDisk" ? "restart" : faultTable[fault.fault].repair;
    absent = [...afterRepair(absent, fault), ...(row?.takes(file) ?? []).map((target) => ({ target, repair }))];
    const targets = absent.map(({ target }) => target).filter((it, at, all) => isRole(it) || all.indexOf(it) === at);
    if (2 * targets.length < file.nodes.length) continue;
    return `scenario ${plan.scenario} with seed ${plan.seed} could take the quorum: after its ${fault.fault} at ${atMs} ms, ${targets.join(" and ")} would be away, of ${file.nodes.length} nodes; if the cluster has more voters than ${file.path}, add them; otherwise choose another scenario, or set keep-quorum: false`;
  }
  return undefined;
}

/** A copy has no repair, and pauses its node only while it is made. */
function afterRepair(before: readonly Absence[], fault: Fault): readonly Absence[] {
  const absent = before.filter(({ repair }) => repair !== undefined);
  if (fault.fault === "healAll") return [];
  const target = "target" in fault ? fault.target : "all";
  const ended = absent.filter((it) => it.repair === fault.fault && (target === "all" || it.target === target));
  return absent.filter((it) => (isRole(target) ? it !== ended[0] : !ended.includes(it)));
}
