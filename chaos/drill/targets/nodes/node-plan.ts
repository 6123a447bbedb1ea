/*
 * What a drill may do on an operator's nodes: the faults that the file has commands for, and calls that stay inside the
 * drill's own keys.
 */
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { type Answer, type Capabilities, capabilitiesFrom } from "../../machine/abilities.ts";
import { type Damage, type NodesFile, repairOf } from "./nodes-file.ts";

export const notOnNodes = "on your own nodes a drill only kills, pauses and partitions them";

/** Every node needs the command, because any of them can be the leader. */
export function abilityOnNodes({ nodes, path }: NodesFile, damage: Damage): Answer {
  const lacking = nodes.filter(({ commands }) => commands[damage] === undefined).map(({ name }) => name);
  const commands = `commands ${damage} and ${repairOf[damage]}`;
  return lacking.length === 0
    ? { how: `the ${commands} of ${path}` }
    : { whyNot: `${path} has no ${commands} for ${lacking.join(", ")}` };
}

/** What a drill can do with the commands of the file. */
export function capabilitiesOnNodes(file: NodesFile): Capabilities {
  const damages = ["kill", "pause"] as const;
  const both = damages.map((damage) => abilityOnNodes(file, damage));
  const [part, other] = damages.filter((damage) => "how" in abilityOnNodes(file, damage));
  const text = both.map((answer) => ("how" in answer ? answer.how : answer.whyNot)).join("; ");
  const processes = part === undefined ? { whyNot: text } : { how: text, ...(other === undefined && { part }) };
  return { ...capabilitiesFrom(() => ({ whyNot: notOnNodes })), processes, cut: abilityOnNodes(file, "cut") };
}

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
