/*
 * Runs one of the operator's commands: over ssh, or on this machine if the node is a container.
 */
import { shellWord } from "../../../../core/text.ts";
import { ClusterError } from "../../../cluster/cluster-error.ts";
import { fillShellCommand } from "../../../cluster/process/placeholders.ts";
import { runProgram } from "../../../cluster/process/run-program.ts";
import { programNamed } from "../../../cluster/programs.ts";
import { type CommandName, type Damage, type Node, type NodesFile, repairOf } from "./nodes-file.ts";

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
  /** The command as a user types it. */
  readonly line: string;
  /** The node's server may be a child of the command, so a time limit must not kill its children. */
  readonly mayBeParent: boolean;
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
  return commandOn(file, node, line, name);
}

/**
 * Runs the command $1 with the shell $0, and prints its last line of errors. A server that the command leaves in the
 * background inherits a deleted file, and no pipe: ssh would wait for it, and a closed pipe would end it with SIGPIPE.
 */
const withoutPipes = [
  'f=$(mktemp) && exec 4<"$f" 5>"$f" && rm "$f" || exec 4</dev/null 5>/dev/null',
  // biome-ignore lint/suspicious/noTemplateCurlyInString: a variable of the shell
  '"${0:-sh}" -c "$1" >/dev/null 2>&5 4<&- 5>&-',
  "code=$?",
  "tail -n 1 <&4 >&2",
  "exit $code",
].join("; ");

function commandOn({ sshOptions }: NodesFile, node: Node, line: string, name?: CommandName): NodeCommand {
  const isRepair = Object.values(repairOf).some((repair) => repair === name);
  if (node.ssh === undefined) {
    const words = isRepair ? ["sh", "-c", withoutPipes, "sh", line] : ["sh", "-c", line];
    return { node, words, line: `sh -c ${shellWord(line)}`, text: shellWord(line), mayBeParent: name === "start" };
  }
  const ssh = ["ssh", ...sshOptions, ...standardOptions, "--", node.ssh];
  return {
    node,
    words: [...ssh, isRepair ? `sh -c ${shellWord(withoutPipes)} "$SHELL" ${shellWord(line)}` : line],
    line: [...ssh, line].map(shellWord).join(" "),
    text: `ssh ${node.ssh} ${shellWord(line)}`,
    mayBeParent: false,
  };
}

/** @throws CommandError */
export async function runCommand({ node, words, text, mayBeParent }: NodeCommand, limitSeconds: number): Promise<void> {
  const signal = AbortSignal.timeout(limitSeconds * 1_000);
  const { exitCode, stderr } = await runProgram(words, { signal, sparesChildren: mayBeParent });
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
