/*
 * Turns the target of a nodes file into one that runs an operator's command, and makes no fault.
 */

import { commandLog } from "../../../../scenarios/history/procedure.ts";
import type { Words } from "../../../drill/members/cluster-options.ts";
import type { Target } from "../../../drill/target.ts";
import type { NodesFile } from "../file/nodes-file.ts";
import { lineOf, programOf } from "./command.ts";
import { procedureScenarioOf } from "./plan.ts";

/** Returns the file without its logins, its preset and its commands, so that no step can use them. */
export const observedFile = (file: NodesFile): NodesFile => ({
  ...file,
  nodes: file.nodes.map(({ ssh: _ssh, ...node }) => ({ ...node, commands: {}, supervisor: undefined })),
});

/** @param target that of `observedFile` @throws OptionError if the command's program does not exist */
export function withProcedure(target: Target, file: NodesFile, command: Words): Target {
  programOf(command);
  return {
    ...target,
    procedure: { command, scenario: procedureScenarioOf(file.nodes.length) },
    selection: { options: ["--", ...command], environment: {} },
    commandLines: () => dryRunOf(file, command),
  };
}

function dryRunOf(file: NodesFile, procedure: Words): string[] {
  const { path, nodes, steady, commandSeconds, failoverLimitMs, keepsQuorum } = file;
  const names = nodes.map(({ name }) => name).join(", ");
  return [
    `the command, on this machine in ${process.cwd()}, with its output in ${commandLog}:`,
    `    ${lineOf(procedure)}`,
    "",
    ...(steady === undefined ? [] : ["steady, on this machine:", `    ${steady}`, ""]),
    `note     the drill only calls ${names} as a client; it logs in to none, and starts none`,
    `note     each voter must serve within ${commandSeconds} s after the command`,
    keepsQuorum ? "note     the command must keep the quorum" : `note     ${path} allows a loss of the quorum`,
    failoverLimitMs === undefined
      ? "note     with a quorum, the writes may stop for at most as long as any election takes"
      : `note     the writes may stop for at most ${failoverLimitMs} ms`,
  ];
}
