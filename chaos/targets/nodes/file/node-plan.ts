/*
 * What a drill may do on an operator's nodes: the faults that the file has commands for, and calls that stay inside the
 * drill's own keys.
 */
import { countedKindOf } from "../../../../scenarios/plan/faults/counted-faults.ts";
import type { Fault } from "../../../../scenarios/plan/faults/faults.ts";
import type { CountedKind } from "../../../../scenarios/plan/faults/kinds.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { type Ability, type Answer, type Capabilities, capabilitiesFrom } from "../../../drill/machine/abilities.ts";
import { type Damage, damages } from "./damages.ts";
import { type FaultRow, rowOf } from "./fault-rows.ts";
import type { Node, NodesFile } from "./nodes-file.ts";

export const notOnNodes = "a drill never makes this fault on your own nodes";

/** The entries of `allow`, of which the preset needs one. */
const kindsOfDamages: { readonly [Name in Damage]?: readonly CountedKind[] } = {
  ...{ copy: ["lostDisk"], restore: ["lostDisk"], reboot: ["powerLoss"] },
  "jump-clock": ["clockAhead", "clockBack"],
};

/** Every node needs the command, because any of them can be the leader. */
function whyNoDamage(file: NodesFile, damage: Damage, kinds = kindsOfDamages[damage]): string | undefined {
  const { nodes, path, allowed, store } = file;
  const [isOfData, isOfLinks] = [damage === "copy" || damage === "restore", damage === "cut" || damage === "delay"];
  if (isOfData && (store !== undefined || nodes.length < 3))
    return "a restore needs etcd's API, and a majority of other nodes that keep the data";
  const ofPreset = nodes.filter(({ commands }) => !(damage in commands));
  const lacks = (what: string, isLacking: (node: Node) => boolean): string | undefined => {
    const names = ofPreset.filter(isLacking).map(({ name }) => name);
    return names.length === 0 ? undefined : `${path} has no ${what} for ${names.join(", ")}`;
  };
  const pair = isOfData ? "copy and restore" : `${damage} and ${damages[damage].repair}`;
  const isAllowed = ofPreset.length === 0 || (kinds?.some((kind) => allowed.includes(kind)) ?? true);
  return (
    lacks(`commands ${pair}`, ({ supervisor }) => supervisor === undefined) ??
    (isAllowed ? undefined : `add ${kinds?.join(" or ")} to allow in ${path}`) ??
    lacks("data-dir", ({ dataDir }) => isOfData && dataDir === undefined) ??
    lacks("peer-ports", ({ peerPorts }) => isOfLinks && peerPorts.length === 0) ??
    lacks("separate address", (it) => isOfLinks && nodes.some((other) => other !== it && other.address === it.address))
  );
}

/** Returns undefined if the file allows the fault. */
export function whyNotOnNodes(file: NodesFile, fault: Fault): string | undefined {
  const kinds = fault.fault === "clockJump" ? [countedKindOf(fault) ?? "clockAhead"] : undefined;
  const reasons = rowOf(fault)?.damages.map((damage) => whyNoDamage(file, damage, kinds)) ?? [notOnNodes];
  return reasons.find((reason) => reason !== undefined);
}

/** A fault of a plan as these nodes get it. */
export interface PlannedStep {
  readonly atMs: number;
  readonly fault: Fault;
  readonly row: FaultRow | undefined;
}

/** The faults of a fitted plan in their order. */
export const stepsOf = ({ faults }: Pick<Plan, "faults">): PlannedStep[] =>
  faults
    .toSorted((a, b) => a.atMs - b.atMs)
    .map(({ atMs, fault }, position, all) => {
      const earlier = all.slice(0, position).map((it) => it.fault);
      return { atMs, fault, row: rowOf(fault, earlier) };
    });

/** The damages that these fitted plans can make. */
export const neededDamagesOf = (plans: readonly Pick<Plan, "faults">[]): Damage[] => [
  ...new Set(plans.flatMap(stepsOf).flatMap(({ row }) => row?.damages ?? [])),
];

const damagesOfAbilities = new Map<Ability, readonly Damage[]>([
  ["processes", ["kill", "pause", "stop"]],
  ["cut", ["cut"]],
  ["loss", ["delay"]],
  ["delay", ["delay"]],
  ["slowLinks", ["delay"]],
  ["clockJump", ["jump-clock"]],
  ["powerLoss", ["reboot"]],
  ["oldDisk", ["restore"]],
]);

/** The abilities that a nodes file can give. */
export const abilitiesOnNodes = [...damagesOfAbilities.keys()];

/** What a drill can do with the commands of the file. */
export const capabilitiesOnNodes = (file: NodesFile): Capabilities =>
  capabilitiesFrom((ability): Answer => {
    const all = damagesOfAbilities.get(ability) ?? [];
    const possible = all.filter((damage) => whyNoDamage(file, damage) === undefined);
    const reasons = all.flatMap((damage) => whyNoDamage(file, damage) ?? []);
    if (possible.length === 0) return { whyNot: reasons.join("; ") || notOnNodes };
    const source = (damage: Damage): string =>
      `${damage} by ${file.nodes.some(({ commands }) => damage in commands) ? "your command" : "the preset"}`;
    const how = [possible.map(source).join(", "), ...reasons].join("; ");
    return { how, ...(reasons.length > 0 && { part: possible.join(", ") }) };
  });

/** Checks that need users, automatic compaction or damaged data. */
export const impossibleChecks = ["rights", "retention", "corruption"];

/** Removes compactions, which would delete the history of other keys too, and gives the checks the nodes' timing. */
export function planOnNodes(plan: Plan, { electionTimeoutMs }: NodesFile): Plan | { readonly problem: string } {
  const changesUsers = plan.clients.some(({ calls }) =>
    calls.some(({ operation }) => /^(auth|login)$/.test(operation.op)),
  );
  if (changesUsers || plan.checks.some((name) => impossibleChecks.includes(name))) {
    return {
      problem: `scenario ${plan.scenario} would change the users, settings or data of your cluster; run it with --target faultline`,
    };
  }
  const config = { tickMs: Math.ceil(electionTimeoutMs / 10), electionTicks: 10 };
  return {
    ...plan,
    members: plan.members.map((member) => ({ ...member, config })),
    clients: plan.clients.map((it) => ({
      ...it,
      calls: it.calls.filter(({ operation }) => operation.op !== "compact"),
    })),
  };
}
