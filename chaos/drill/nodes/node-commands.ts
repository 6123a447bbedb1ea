/*
 * Runs one of the operator's commands: over ssh, or on this machine if the node is a container.
 */
import { shellWord } from "../../../core/text.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import { fillShellCommand } from "../../cluster/placeholders.ts";
import { programNamed } from "../../cluster/programs.ts";
import { shell } from "../machine/tools.ts";
import type { CommandName, Damage, Node, NodesFile } from "./nodes-file.ts";

export interface NodeFault {
  readonly node: Node;
  readonly damage: Damage;
  /** For `cut`: the node whose packets are dropped. */
  readonly peer?: Node;
}

export interface NodeCommand {
  readonly node: Node;
  /** The program and its arguments. */
  readonly words: readonly string[];
  /** For messages: without the options of ssh. */
  readonly text: string;
}

export class CommandError extends ClusterError {
  /** Only the connection to the node is known to have ended, so the command may not have begun, or still run. */
  readonly isOutcomeUnknown: boolean;

  constructor(message: string, isOutcomeUnknown: boolean) {
    super(message);
    this.isOutcomeUnknown = isOutcomeUnknown;
  }
}

/** ssh uses the first value of an option, so the operator's options override these. */
const standardOptions = ["BatchMode=yes", "ConnectTimeout=10", "ServerAliveInterval=5"].flatMap((it) => ["-o", it]);
const sshFailed = 255;
/** The shell could not start the program. */
const notStarted = [126, 127];

/** The command of that name for a fault, with its placeholders filled in. */
export function commandOf(file: NodesFile, { node, peer }: NodeFault, name: CommandName): NodeCommand {
  const written = node.commands[name];
  if (written === undefined) throw new Error(`${node.name} has no command ${name}`);
  const values = new Map(Object.entries({ peer: peer?.address ?? [], container: node.container ?? [] }));
  const line = fillShellCommand(written, (placeholder) => values.get(placeholder));
  return commandOn(file, node, line);
}

function commandOn({ sshOptions }: NodesFile, node: Node, line: string): NodeCommand {
  if (node.ssh === undefined) return { node, words: ["sh", "-c", line], text: shellWord(line) };
  const words = ["ssh", ...sshOptions, ...standardOptions, "--", node.ssh, line];
  return { node, words, text: `ssh ${node.ssh} ${shellWord(line)}` };
}

/** The command as a user types it. */
export const lineOf = ({ words }: NodeCommand): string => words.map(shellWord).join(" ");

/** @throws CommandError */
export async function runCommand({ node, words, text }: NodeCommand, limitSeconds: number): Promise<void> {
  const { exitCode, stderr } = await (await shell())`${words} </dev/null`.timeout(limitSeconds * 1_000, "SIGKILL");
  if (exitCode === 0) return;
  const how = exitCode === null ? `did not end within ${limitSeconds} s` : `failed with exit code ${exitCode}`;
  const lastLine = stderr.trim().split("\n").at(-1);
  // docker and kubectl have no exit code of their own for a lost connection.
  const isOutcomeUnknown =
    exitCode === null || (node.ssh === undefined ? !notStarted.includes(exitCode) : exitCode === sshFailed);
  throw new CommandError(`${node.name}: ${text} ${how}${lastLine ? `: ${lastLine}` : ""}`, isOutcomeUnknown);
}

/** @throws ClusterError unless every node with ssh accepts a login */
export async function checkLogins(file: NodesFile): Promise<void> {
  const remote = file.nodes.filter(({ ssh }) => ssh !== undefined);
  if (remote.length > 0 && programNamed("ssh") === undefined) {
    throw new ClusterError("ssh is not installed; install openssh-client");
  }
  const logins = remote.map((node) => runCommand(commandOn(file, node, "true"), file.commandSeconds));
  await Promise.all(logins).catch((error: Error) => {
    throw new ClusterError(`${error.message}; a drill needs a login without a password or a question`);
  });
}
