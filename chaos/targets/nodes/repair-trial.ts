/*
 * Proves the preset's way back before the first fault. Each repair that the plans need runs on the healthy node, by both
 * of its routes: over the connection, and from a service of systemd, as the timer runs it.
 *
 * The operator's own repairs are left out, because a second `start` may start a second server.
 */
import { ClusterError } from "../../cluster/cluster-error.ts";
import {
  CommandError,
  commandOn,
  connectionTo,
  faultCommandOf,
  type NodeCommand,
  presetOf,
  repairCommandOf,
  routeTo,
  runCommand,
  storedRepairOf,
} from "./control/node-commands.ts";
import { type Damage, damages } from "./file/damages.ts";
import type { DrilledFile, NodeFault } from "./file/node-fault.ts";
import type { Node } from "./file/nodes-file.ts";
import { tryQueues } from "./preset/links.ts";
import { sendHeartbeats } from "./preset/server-log.ts";
import { disarmAsTimer, type Preset, withStoredRepair } from "./preset/timer.ts";

/** @throws ClusterError with a line for each node that it could not repair */
export async function tryRepairs(file: DrilledFile, needed: readonly Damage[]): Promise<void> {
  const problems = (await Promise.all(file.nodes.map((node) => problemsOf(file, node, needed)))).flat();
  if (problems.length > 0) throw new ClusterError(problems.join("\n"));
}

/** Returns one fault for each repair of the preset that these damages need on the node. */
export function triedFaultsOf(file: DrilledFile, node: Node, needed: readonly Damage[]): NodeFault[] {
  const faults = needed
    .filter((damage) => !(damages[damage].repair in node.commands))
    .map((damage) => ({
      node,
      damage,
      ...((damage === "copy" || damage === "restore") && { copy: `faultline-${file.runId}` }),
    }))
    .filter((fault) => storedRepairOf(file, fault) !== undefined);
  return [...new Map(faults.map((fault) => [damages[fault.damage].repair, fault])).values()];
}

async function problemsOf(file: DrilledFile, node: Node, needed: readonly Damage[]): Promise<string[]> {
  const preset = presetOf(file, node);
  if (preset === undefined || needed.length === 0) return [];
  const failureOf = async (command: NodeCommand): Promise<string[]> => {
    try {
      await runCommand(command, file.commandSeconds);
      return [];
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      return [
        `${node.name} (${node.ssh}): ${command.text} fails on the healthy node, so the drill makes no fault: ${error.reason}`,
      ];
    }
  };
  const ending = new AbortController();
  void sendHeartbeats(preset, connectionTo(node, routeTo(file, node)), ending.signal);
  try {
    for (const command of commandsOf(file, node, preset, needed)) {
      const problems = await failureOf(command);
      if (problems.length === 0) continue;
      const disarm = repairCommandOf(file, { node, damage: "arm" });
      // If this fails too, the timer disarms the node.
      if (disarm !== undefined) await failureOf(disarm);
      return problems;
    }
    return [];
  } finally {
    ending.abort();
  }
}

function commandsOf(file: DrilledFile, node: Node, preset: Preset, needed: readonly Damage[]): NodeCommand[] {
  const step = (text: string, script: string): NodeCommand => ({ ...commandOn(file, node, { script }), text });
  return [
    ...(needed.includes("delay") && !("delay" in node.commands) ? [step("a trial of the delay", tryQueues)] : []),
    faultCommandOf(file, { node, damage: "arm" }),
    ...triedFaultsOf(file, node, needed)
      .flatMap((fault) => [
        repairCommandOf(file, fault) ?? [],
        step("storing a repair", withStoredRepair(preset, ":", storedRepairOf(file, fault))),
      ])
      .flat(),
    step("the script of the timer", disarmAsTimer(preset)),
  ];
}
