/*
 * Finds the mistakes in a nodes file and on its nodes before the first fault. It only reads.
 */

import { printNote } from "../../../reports/host/print.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import { programNamed } from "../../cluster/programs.ts";
import { sudoRemedyOf } from "../../cluster/ssh/connection.ts";
import { CommandError, commandOn, runCommand } from "./control/node-commands.ts";
import { commandWarningsOf } from "./file/command-warnings.ts";
import type { Damage } from "./file/damages.ts";
import { neededDamagesOf } from "./file/node-plan.ts";
import type { Node, NodesFile } from "./file/nodes-file.ts";
import { problemOfSteady } from "./observe/steady.ts";
import { notesIn } from "./preset/links.ts";
import { preflightScript } from "./preset/preset.ts";

/** @returns what it has checked @throws ClusterError with a line for each node */
export async function checkNodes(file: NodesFile, plans: readonly Plan[]): Promise<string[]> {
  const needed = neededDamagesOf(plans);
  const warnings = plans.length === 0 ? [] : commandWarningsOf(file);
  for (const warning of warnings) printNote(warning);
  const remote = file.nodes.filter(({ ssh }) => ssh !== undefined);
  if (remote.length > 0 && programNamed("ssh") === undefined)
    throw new ClusterError("ssh is not installed; install openssh-client");
  const problems = (await Promise.all(remote.map((node) => problemsOf(file, node, needed)))).flat();
  if (problems.length > 0) throw new ClusterError(problems.join("\n"));
  const unsteady = await problemOfSteady(file);
  if (unsteady !== undefined)
    throw new ClusterError(`${file.path}: ${unsteady}; a drill begins only when that command succeeds`);
  const plain = file.nodes.flatMap(({ name, supervisor }) => (supervisor === undefined ? name : []));
  if (needed.length > 0 && plain.length > 0) {
    const more = remote.length < file.nodes.length ? "; rules, queues and clocks need ssh" : "";
    printNote(
      `without the preset, the drill does not compare the processes, restart policies or timers of ${plain.join(", ")} with their start${more}`,
    );
  }
  return [
    warnings.length === 0 ? "the file is valid" : "the file has warnings",
    ...(remote.length > 0 ? ["the logins work"] : []),
    ...(remote.some(({ supervisor }) => supervisor !== undefined) ? ["the servers and programs are there"] : []),
    ...(file.steady === undefined ? [] : ["steady succeeds"]),
  ];
}

async function problemsOf(file: NodesFile, node: Node, needed: readonly Damage[]): Promise<string[]> {
  const peers = file.nodes.filter((it) => it !== node);
  const script = node.supervisor === undefined ? "true" : preflightScript(node, peers, needed);
  try {
    const output = await runCommand(commandOn(file, node, { script }), file.commandSeconds);
    for (const note of notesIn(output)) printNote(`${node.name}: ${note}`);
    return [];
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    const ofSudo = sudoRemedyOf(error.reason);
    const remedy = error.isOutcomeUnknown
      ? /Connection refused/.test(error.reason)
        ? "; check the port of sshd, or wait 30 s if a firewall limits the rate of logins"
        : "; a drill needs a login without a password or a question"
      : ofSudo === undefined
        ? ""
        : `; ${ofSudo}, or log in as root with sudo: false`;
    return [`${node.name} (${node.ssh}): ${error.reason}${remedy}`];
  }
}
