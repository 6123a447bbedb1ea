/*
 * The one row of each fault on an operator's nodes. A run takes its commands from it, a dry run also the places that it may
 * hit, and the check of the quorum the nodes that it takes away.
 */

import { isRole } from "../../../../scenarios/plan/faults/fault-fields.ts";
import type { Fault, FaultName, FaultOf, FaultWith } from "../../../../scenarios/plan/faults/faults.ts";
import type { KindWith } from "../../../../scenarios/plan/faults/kinds.ts";
import { type Groups, hasRoles, resolveGroups } from "../../../../scenarios/run/faults/partition-groups.ts";
import { type Damage, isSevere, type LinkShape, shapeOf } from "./damages.ts";
import type { NodeFault } from "./node-fault.ts";
import type { Node, NodesFile } from "./nodes-file.ts";

/** A node, or one of its links. */
export type Place = Pick<NodeFault, "node" | "peer" | "copy">;

export interface FaultRow {
  /** The first one is made at each place. The cycle makes a further one before it. A repair has none. */
  readonly damages: readonly Damage[];
  /** The values that the first one needs. */
  readonly values?: Pick<NodeFault, "shape" | "byMs">;
  /** A role is resolved only at its time, so it may be any node. */
  mayHit(place: Place): boolean;
  /** The nodes and roles that are no part of a quorum until its repair. */
  takes(file: NodesFile): readonly string[];
}

const namesOf = ({ nodes }: NodesFile): string[] => nodes.map(({ name }) => name);
const mayBe = (target: string, { name }: Node): boolean => target === "all" || isRole(target) || target === name;
const nodesOf = (target: string, file: NodesFile): string[] =>
  isRole(target) ? [target] : namesOf(file).filter((name) => target === "all" || target === name);

const repair = (): FaultRow => ({ damages: [], mayHit: () => false, takes: () => [] });

const onNode = (target: string, ...damages: readonly Damage[]): FaultRow => ({
  damages,
  mayHit: ({ node, peer }) => peer === undefined && mayBe(target, node),
  takes: (file) => nodesOf(target, file),
});

const onLinks = (target: string, damage: Damage): FaultRow => ({
  damages: [damage],
  mayHit: ({ node, peer }) => peer !== undefined && (mayBe(target, node) || mayBe(target, peer)),
  takes: (file) => nodesOf(target, file),
});

/** Without a shape, the fault ends all delays. */
function delay(target: string, shape: LinkShape | undefined): FaultRow {
  const row = onLinks(target, "delay");
  if (shape === undefined) return { ...repair(), damages: row.damages };
  return { ...row, values: { shape }, takes: (file) => (isSevere(file, shape) ? row.takes(file) : []) };
}

/** `owner`: the target of the copy that a restore names. */
type Rows = { readonly [Name in FaultName]?: ((fault: FaultOf<Name>, owner: string) => FaultRow) | undefined };
/** The faults whose kinds may reach the nodes, and all repairs. */
type Asked = FaultWith<{ kind: KindWith<{ nodes: "always" | "allow" }> | "none" }>;

/** A fault without a row never reaches an operator's nodes. */
const rows: Rows = {
  kill: ({ target, powerLoss }) => onNode(target, powerLoss ? "reboot" : "kill"),
  killAll: ({ powerLoss }) => onNode("all", powerLoss ? "reboot" : "kill"),
  terminate: ({ target }) => onNode(target, "stop"),
  shutDown: ({ target }) => onNode(target, "stop"),
  pause: ({ target }) => onNode(target, "pause"),
  copyDisk: ({ target }) => onNode(target, "copy"),
  restoreDisk: (_, owner) => onNode(owner, "restore", "kill"),
  clockJump: ({ target, byMs }) => ({ ...onNode(target, "jump-clock"), values: { byMs }, takes: () => [] }),
  isolate: ({ target }) => onLinks(target, "cut"),
  cutOneWay: ({ from, to }) => ({
    ...onLinks(to, "cut"),
    mayHit: ({ node, peer }) => peer !== undefined && mayBe(to, node) && mayBe(from, peer),
  }),
  partition: ({ groups }) => ({
    damages: ["cut"],
    mayHit: ({ node, peer }) =>
      peer !== undefined && !groups.some((group) => group.includes(node.name) && group.includes(peer.name)),
    takes: (file) => (hasRoles(groups) ? takenByRoles : outsideLargest)(groups, namesOf(file)),
  }),
  slowLinks: (fault) => delay(fault.target, shapeOf(fault)),
  linkLaw: (fault) => delay("all", shapeOf(fault)),
  restart: repair,
  resume: repair,
  healNetwork: repair,
  healCore: repair,
  healAll: repair,
  rollBackDisk: undefined,
  wipeDisk: undefined,
  delayLink: undefined,
  wrongClock: undefined,
  mendDisk: undefined,
  disarmAlarms: undefined,
  interrupt: undefined,
} satisfies Required<Pick<Rows, Asked>>;

const rowNamed = <Name extends FaultName>(name: Name, fault: FaultOf<Name>, owner: string) =>
  rows[name]?.(fault, owner);

/** Returns undefined for a fault that no nodes file can allow. @param earlier the faults before it in its plan */
export function rowOf(fault: Fault, earlier: readonly Fault[] = []): FaultRow | undefined {
  const copies = earlier.filter((it) => it.fault === "copyDisk");
  const copy = copies.findLast(({ label }) => "label" in fault && label === fault.label);
  return rowNamed(fault.fault, fault, copy?.target ?? "");
}

/** The changes that a fault makes at these places. */
export function nodeFaultsOf(fault: Fault, places: readonly Place[]): NodeFault[] {
  const { damages: [damage] = [], values } = rowOf(fault) ?? {};
  return damage === undefined ? [] : places.map((place) => ({ ...place, damage, ...values }));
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
