/*
 * Builds and runs the command of a fault or a repair: the operator's, or else the preset's. It runs over ssh, or on this
 * machine if it is marked as local or its node has no login.
 */
import { createHash } from "node:crypto";
import { shellWord } from "../../../../../core/text.ts";
import { ClusterError } from "../../../../cluster/cluster-error.ts";
import { fillShellCommand } from "../../../../cluster/process/placeholders.ts";
import { runProgram } from "../../../../cluster/process/run-program.ts";
import { type CommandName, damageNames, damages } from "../file/damages.ts";
import type { DrilledFile, NodeFault } from "../file/node-fault.ts";
import { lineOf, type Node, type NodesFile } from "../file/nodes-file.ts";
import { presetScript } from "../systemd/preset.ts";
import { asRepair, type StoredRepair, type Unit, withStoredRepair } from "../systemd/timer.ts";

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
  /** What it does, without the steps for the preset's timer. */
  readonly script: string;
  /** Undefined: it runs on this machine. */
  readonly login: string | undefined;
}

export class CommandError extends ClusterError {
  /** Only the connection to the node is known to have ended, so the command may not have begun, or still run. */
  readonly isOutcomeUnknown: boolean;
  /** The last line of its errors, or how it has ended. */
  readonly reason: string;

  constructor(message: string, facts: Pick<CommandError, "isOutcomeUnknown" | "reason">) {
    super(message);
    this.isOutcomeUnknown = facts.isOutcomeUnknown;
    this.reason = facts.reason;
  }
}

/** ssh uses the first value of an option, so the operator's options override these. */
const standardOptions = ["BatchMode=yes", "ConnectTimeout=10", "ServerAliveInterval=5"].flatMap((it) => ["-o", it]);
const sshFailed = 255;
/** The shell could not start the program. */
const notStarted = [126, 127];

/** Returns undefined for a node without the preset. */
export const unitOf = ({ runId, commandSeconds }: DrilledFile, { unit }: Node): Unit | undefined =>
  unit === undefined ? undefined : { name: unit, runId, commandSeconds };

/** The command that makes the fault. With the preset, it first hands the repair to the node's timer. */
export function faultCommandOf(file: DrilledFile, fault: NodeFault): NodeCommand {
  const { node, damage } = fault;
  const [step, unit] = [stepOf(file, fault, damage), unitOf(file, node)];
  if (step === undefined) throw new Error(`${node.name} has no command ${damage}`);
  if (unit === undefined || step.isLocal || damage === "arm") return commandOn(file, node, step);
  return commandOn(file, node, { ...step, sent: withStoredRepair(unit, step.script, storedRepairOf(file, fault)) });
}

/**
 * Returns undefined if the fault has no repair.
 *
 * @param isNeeded false: the command only takes the repair from the node's timer, and is undefined without one
 */
export function repairCommandOf(file: DrilledFile, fault: NodeFault, isNeeded = true): NodeCommand | undefined {
  const { node, damage } = fault;
  const [step, unit] = [stepOf(file, fault, damages[damage].repair), unitOf(file, node)];
  const stored = storedRepairOf(file, fault);
  const sent = unit && stored && asRepair(unit, isNeeded ? stored : { ...stored, script: ":" });
  if (!isNeeded && sent === undefined) return undefined;
  return step && commandOn(file, node, { ...step, sent, isRepair: true });
}

/** A script, and how to run it. */
interface Step {
  readonly script: string;
  /** Replaces the script on the node. */
  readonly sent?: string | undefined;
  readonly name?: CommandName;
  readonly isLocal?: boolean;
  readonly isRepair?: boolean;
}

function stepOf(file: DrilledFile, fault: NodeFault, name: CommandName): Step | undefined {
  const { node, peer, shape, byMs, copy } = fault;
  const [written, unit] = [node.commands[name], unitOf(file, node)];
  if (written === undefined) {
    const script = unit && presetScript(unit, fault, name);
    return script === undefined ? undefined : { script, name };
  }
  const values = new Map(
    Object.entries({
      ...{ peer: peer?.address ?? [], container: node.container ?? [], copy },
      ...{ "delay-ms": shape?.delayMs.toString(), "loss-percent": shape?.lossPercent.toString() },
      seconds: byMs === undefined ? undefined : String(byMs / 1_000),
    }),
  );
  const script = fillShellCommand(lineOf(written), (placeholder) => values.get(placeholder));
  return { script, name, isLocal: typeof written !== "string" };
}

/** Equal repairs have one key, such as the `heal` of two links. */
function storedRepairOf(file: DrilledFile, fault: NodeFault): StoredRepair | undefined {
  const { repair } = damages[fault.damage];
  const step = stepOf(file, fault, repair);
  if (step === undefined || step.isLocal || repair === "disarm") return undefined;
  const position = damageNames.findIndex((name) => damages[name].repair === repair);
  const hash = createHash("sha256").update(step.script).digest("hex").slice(0, 8);
  return { key: `${position}-${repair}-${hash}`, script: step.script };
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

/** The command that runs a script for that node. */
export function commandOn({ sshOptions }: NodesFile, node: Node, step: Step): NodeCommand {
  const { script, sent = script, name, isRepair, isLocal } = step;
  const login = isLocal ? undefined : node.ssh;
  if (login === undefined) {
    const words = isRepair ? ["sh", "-c", withoutPipes, "sh", script] : ["sh", "-c", script];
    const text = shellWord(script);
    return { node, script, login, words, line: `sh -c ${text}`, text, mayBeParent: name === "start" };
  }
  const asRoot = (it: string): string =>
    node.usesSudo ? `sudo -n sh -c ${shellWord(it)}` : node.unit === undefined ? it : `sh -c ${shellWord(it)}`;
  const ssh = ["ssh", ...sshOptions, ...standardOptions, "--", login];
  const isPreset = name !== undefined && !(name in node.commands);
  return {
    ...{ node, script, login, mayBeParent: false },
    words: [...ssh, isRepair ? `sh -c ${shellWord(withoutPipes)} "$SHELL" ${shellWord(asRoot(sent))}` : asRoot(sent)],
    line: ["ssh", ...sshOptions, login, node.usesSudo ? asRoot(script) : script].map(shellWord).join(" "),
    text: isPreset ? `the command ${name} of the unit ${node.unit}` : `ssh ${login} ${shellWord(script)}`,
  };
}

/** @returns its standard output @throws CommandError */
export async function runCommand(command: NodeCommand, limitSeconds: number): Promise<string> {
  const { node, login, words, text, mayBeParent } = command;
  const signal = AbortSignal.timeout(limitSeconds * 1_000);
  const { exitCode, stdout, stderr } = await runProgram(words, { signal, sparesChildren: mayBeParent });
  if (exitCode === 0) return stdout;
  const how = exitCode === null ? `did not end within ${limitSeconds} s` : `failed with exit code ${exitCode}`;
  const lastLine = stderr.trim().split("\n").at(-1);
  // docker and kubectl have no exit code of their own for a lost connection.
  const isOutcomeUnknown =
    exitCode === null || (login === undefined ? !notStarted.includes(exitCode) : exitCode === sshFailed);
  const message = `${node.name}: ${text} ${how}${lastLine ? `: ${lastLine}` : ""}`;
  throw new CommandError(message, { isOutcomeUnknown, reason: lastLine || `the command ${how}` });
}
