/*
 * Decides whether faults leave a cluster its majority: for a whole plan before the drill, and for the real nodes before
 * each fault.
 */
import { type Groups, hasRoles, resolveGroups } from "../../../../../scenarios/drive/partition-groups.ts";
import { isRole } from "../../../../../scenarios/plan/fault-fields.ts";
import { type Fault, faultTable } from "../../../../../scenarios/plan/faults.ts";
import type { Plan } from "../../../../../scenarios/plan/plan.ts";
import { damages, type LinkShape, shapeOf } from "./damages.ts";
import type { NodeFault } from "./node-fault.ts";
import { stepsOf } from "./node-plan.ts";
import type { Node, NodesFile } from "./nodes-file.ts";

const lossPercentMax = 10;
const bytesPerSecondMin = 100_000;

/** Whether a link is so bad that it counts as cut. A round trip must fit into an election timeout. */
const isSevere = ({ electionTimeoutMs }: NodesFile, shape: LinkShape | undefined): boolean =>
  shape !== undefined &&
  (2 * (shape.delayMs + shape.jitterMs) >= electionTimeoutMs ||
    shape.lossPercent > lossPercentMax ||
    (shape.bytesPerSecond > 0 && shape.bytesPerSecond < bytesPerSecondMin));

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
  const cuts = faults.filter(({ damage, shape }) => damage === "cut" || isSevere(file, shape));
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
  const owners = new Map<string, string>();
  let absent: readonly Absence[] = [];
  for (const { atMs, fault } of stepsOf(file, plan).filter(({ whyNot }) => whyNot === undefined)) {
    if (fault.fault === "copyDisk") owners.set(fault.label, fault.target);
    const repair = fault.fault === "restoreDisk" ? "restart" : faultTable[fault.fault].repair;
    absent = [...afterRepair(absent, fault), ...takenBy(file, fault, owners).map((target) => ({ target, repair }))];
    const targets = absent.map(({ target }) => target).filter((it, at, all) => isRole(it) || all.indexOf(it) === at);
    if (2 * targets.length < file.nodes.length) continue;
    return `scenario ${plan.scenario} with seed ${plan.seed} could take the quorum: after its ${fault.fault} at ${atMs} ms, ${targets.join(" and ")} would be away, of ${file.nodes.length} nodes; choose another scenario, or set keep-quorum: false in ${file.path}`;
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

function takenBy(file: NodesFile, fault: Fault, owners: ReadonlyMap<string, string>): readonly string[] {
  const names = file.nodes.map(({ name }) => name);
  const isMild = (fault.fault === "slowLinks" || fault.fault === "linkLaw") && !isSevere(file, shapeOf(fault));
  if (faultTable[fault.fault].isRepair || fault.fault === "clockJump" || isMild) return [];
  if (fault.fault === "partition")
    return hasRoles(fault.groups) ? takenByRoles(fault.groups, names) : outsideLargest(fault.groups, names);
  const target =
    "target" in fault ? fault.target : "to" in fault ? fault.to : "label" in fault ? owners.get(fault.label) : "all";
  if (target !== undefined && isRole(target)) return [target];
  return names.filter((name) => target === "all" || target === name);
}

const outsideLargest = (groups: Groups, names: readonly string[]): readonly string[] =>
  groups.map((group) => names.filter((name) => !group.includes(name))).sort((a, b) => a.length - b.length)[0] ?? names;

/** Tries each node as the leader, and returns the worst case. A node that the groups do not name appears as its role. */
function takenByRoles(groups: Groups, names: readonly string[]): readonly string[] {
  const cases = names.map((leader) => {
    const found = resolveGroups(groups, { names, leader: () => leader, isRunning: () => true, choose: () => 0 });
    const taken = "sides" in found ? outsideLargest(found.sides, names) : [];
    return taken.map((name) => (groups.flat().includes(name) ? name : name === leader ? "leader" : "follower"));
  });
  const rolesIn = (taken: readonly string[]): number => taken.filter(isRole).length;
  return cases.sort((a, b) => b.length - a.length || rolesIn(b) - rolesIn(a))[0] ?? [];
}
