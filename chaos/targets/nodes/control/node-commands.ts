/*
 * Builds and runs the command of a fault or a repair: the operator's, or else the preset's. It runs over ssh, or on this
 * machine if it is marked as local or its node has no login.
 */
import { createHash } from "node:crypto";
import { assert } from "../../../../core/index.ts";
import { shellWord } from "../../../../core/text.ts";
import { ClusterError } from "../../../cluster/cluster-error.ts";
import { fillShellCommand } from "../../../cluster/process/placeholders.ts";
import { runProgram } from "../../../cluster/process/run-program.ts";
import { Connection, optionsWithInput, type Route, sshFailed } from "../../../cluster/ssh/connection.ts";
import { type CommandName, damageNames, damages } from "../file/damages.ts";
import type { DrilledFile, NodeFault } from "../file/node-fault.ts";
import { lineOf, type Node, type NodesFile } from "../file/nodes-file.ts";
import { presetScript } from "../preset/preset.ts";
import { asRepair, type Preset, plainLocale, type StoredRepair, withStoredRepair } from "../preset/timer.ts";
import { runtimeOf } from "../runtimes/runtimes.ts";

export interface NodeCommand {
  readonly node: Node;
  /** The whole script for `sh`. */
  readonly sent: string;
  /** Undefined: it runs on this machine. */
  readonly route: Route | undefined;
  /** The command as a user types it. */
  readonly line: string;
  /** The node's server may be a child of the command, so a time limit must not kill its children. */
  readonly mayBeParent: boolean;
  /** For messages: without the options of ssh. */
  readonly text: string;
  /** What it does, without the steps for the preset's timer. */
  readonly script: string;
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

/** The shell could not start the program. */
const notStarted = [126, 127];

/** Returns undefined for a node without the preset. */
export const presetOf = ({ runId, commandSeconds }: DrilledFile, { supervisor }: Node): Preset | undefined =>
  supervisor && { runtime: runtimeOf(supervisor), runId, commandSeconds };

/** The time in which a repaired node must serve. */
export const returnMsOf = (file: DrilledFile, node: Node): number =>
  (file.commandSeconds + (presetOf(file, node)?.runtime.backOffSeconds ?? 0)) * 1_000;

/** The command that makes the fault. With the preset, it first hands the repair to the node's timer. */
export function faultCommandOf(file: DrilledFile, fault: NodeFault): NodeCommand {
  const { node, damage } = fault;
  const [step, preset] = [stepOf(file, fault, damage), presetOf(file, node)];
  if (step === undefined) throw new Error(`${node.name} has no command ${damage}`);
  if (preset === undefined || step.isLocal || damage === "arm") return commandOn(file, node, step);
  return commandOn(file, node, {
    ...step,
    sent: withStoredRepair(preset, withLocale(node, step), storedRepairOf(file, fault)),
  });
}

/**
 * Returns undefined if the fault has no repair.
 *
 * @param isNeeded false: the command only takes the repair from the node's timer, and is undefined without one
 */
export function repairCommandOf(file: DrilledFile, fault: NodeFault, isNeeded = true): NodeCommand | undefined {
  const { node, damage } = fault;
  const [step, preset] = [stepOf(file, fault, damages[damage].repair), presetOf(file, node)];
  const stored = storedRepairOf(file, fault);
  const sent = preset && stored && asRepair(preset, isNeeded ? stored : { ...stored, script: ":" });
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
  const [written, preset] = [node.commands[name], presetOf(file, node)];
  if (written === undefined) {
    const script = preset && presetScript(preset, fault, name);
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

/** Returns undefined if the timer cannot run the repair. Equal repairs have one key, such as the `heal` of two links. */
export function storedRepairOf(file: DrilledFile, fault: NodeFault): StoredRepair | undefined {
  const { repair } = damages[fault.damage];
  const step = stepOf(file, fault, repair);
  if (step === undefined || step.isLocal || repair === "disarm") return undefined;
  const position = damageNames.findIndex((name) => damages[name].repair === repair);
  const hash = createHash("sha256").update(step.script).digest("hex").slice(0, 8);
  return { key: `${String(position).padStart(2, "0")}-${repair}-${hash}`, script: withLocale(fault.node, step) };
}

/** Whether the step can run a command of the operator. `disarm` runs the repairs that are still stored. */
const mayBeOwn = ({ commands }: Node, { name }: Step): boolean =>
  name !== undefined && (name in commands || name === "disarm");

/** The operator's commands keep the locale of the login, because a server that they start inherits it. */
const withLocale = (node: Node, step: Step): string =>
  mayBeOwn(node, step) ? step.script : `${plainLocale}\n${step.script}`;

/**
 * Runs the script, and prints its last line of errors. A server that the script leaves in the background inherits a
 * deleted file, and no pipe: the drill would wait for it, and a closed pipe would end it with SIGPIPE.
 */
const withoutPipes = (script: string): string =>
  `f=$(mktemp) && exec 4<"$f" 5>"$f" && rm "$f" || exec 4</dev/null 5>/dev/null
(exec >/dev/null 2>&5 4<&- 5>&-
${script}
)
code=$?
[ $code = 0 ] || tail -n 1 <&4 >&2
exit $code`;

/** Returns undefined for a node without a login. The script of the due repairs needs the route that has worked. */
export function routeTo({ sshOptions }: NodesFile, node: Node): Route | undefined {
  const { ssh: login, usesSudo } = node;
  return login === undefined ? undefined : (connections.get(node)?.route ?? { login, sshOptions, usesSudo });
}

/** The command that runs a script for that node. */
export function commandOn(file: NodesFile, node: Node, step: Step): NodeCommand {
  const { script, name, isRepair, isLocal } = step;
  const route = isLocal ? undefined : routeTo(file, node);
  const quoted = shellWord(script);
  if (route === undefined) {
    const line = `sh -c ${quoted}`;
    const sent = isRepair ? withoutPipes(line) : script;
    return { node, script, route, sent, line, text: quoted, mayBeParent: name === "start" };
  }
  // Without the preset and sudo, the operator writes for the login shell, as for `ssh LOGIN COMMAND`.
  const isForLoginShell = mayBeOwn(node, step) && node.supervisor === undefined && !node.usesSudo;
  const sent = mayBeOwn(node, step)
    ? withoutPipes(step.sent ?? `${isForLoginShell ? `"\${SHELL:-sh}"` : "sh"} -c ${quoted}`)
    : (step.sent ?? withLocale(node, step));
  const options = isForLoginShell ? route.sshOptions : optionsWithInput(route.sshOptions);
  const ssh = ["ssh", ...options, route.login].map(shellWord).join(" ");
  const line = isForLoginShell
    ? `${ssh} ${quoted}`
    : `${printScript(withLocale(node, step))} | ${ssh} ${node.usesSudo ? "sudo -n sh" : "sh"}`;
  const supervisor = name === undefined || name in node.commands ? undefined : node.supervisor;
  const text = supervisor ? `the command ${name} of ${runtimeOf(supervisor).title}` : `ssh ${route.login} ${quoted}`;
  return { node, script, route, sent, line, text, mayBeParent: false };
}

/** Returns one line that prints the script for the input of `sh`. No command of the script can consume its rest. */
export const printScript = (script: string): string =>
  `printf '%s\\n' ${`{ ${script}\n} </dev/null; exit`.split("\n").map(shellWord).join(" ")}`;

/** A nodes file is read once, so its preflight and all its runs share these. */
const connections = new WeakMap<Node, Connection>();

/** The one connection to a node, which must have a route. */
export function connectionTo(node: Node, route: Route | undefined): Connection {
  assert(route !== undefined, "only a node with a login has a connection");
  const connection = connections.get(node) ?? new Connection(route);
  connections.set(node, connection);
  return connection;
}

/** @returns its standard output @throws CommandError */
export async function runCommand(command: NodeCommand, limitSeconds: number): Promise<string> {
  const { node, route, sent, text, mayBeParent } = command;
  const signal = AbortSignal.timeout(limitSeconds * 1_000);
  const { exitCode, stdout, stderr } = await (route === undefined
    ? runProgram(["sh", "-c", sent], { signal, sparesChildren: mayBeParent })
    : connectionTo(node, route).run(sent, signal));
  if (exitCode === 0) return stdout;
  const how = exitCode === null ? `did not end within ${limitSeconds} s` : `failed with exit code ${exitCode}`;
  const lastLine = stderr.trim().split("\n").at(-1);
  // docker and kubectl have no exit code of their own for a lost connection.
  const isOutcomeUnknown =
    exitCode === null || (route === undefined ? !notStarted.includes(exitCode) : exitCode === sshFailed);
  const message = `${node.name}: ${text} ${how}${lastLine ? `: ${lastLine}` : ""}`;
  throw new CommandError(message, { isOutcomeUnknown, reason: lastLine || `the command ${how}` });
}
