/*
 * Runs the operator's command on the drill's machine.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { messageOf, shellWord } from "../../../../core/text.ts";
import { isExecutable } from "../../../../reports/host/paths.ts";
import { onSignals } from "../../../../reports/host/signals.ts";
import { ClusterError, OptionError } from "../../../cluster/cluster-error.ts";
import { sendSignal } from "../../../cluster/process/process-tree.ts";
import { programNamed } from "../../../cluster/programs.ts";
import type { Words } from "../../../drill/members/cluster-options.ts";
import { type CommandOutput, openOutput } from "./command-output.ts";

export interface CommandEnd {
  /** null: a signal has ended it. */
  readonly exitCode: number | null;
  readonly signal: string | null;
}

const endingSignals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

export const lineOf = (words: Words): string => words.map(shellWord).join(" ");

/** Returns the path of the command's program. @throws OptionError */
export function programOf([program]: Words): string {
  const path = program.includes("/") ? [program].find(isExecutable) : programNamed(program);
  if (path !== undefined) return path;
  const remedy = /\s/.test(program)
    ? "no shell reads it, so give its words separately, or write -- sh -c 'COMMAND'"
    : program.includes("/")
      ? "check the path, and chmod +x"
      : `install it, or write ./${program} for a script in this directory`;
  throw new OptionError(`"${program}" after -- is neither a scenario nor an executable program; ${remedy}`);
}

/**
 * Resolves when the command's own process has exited. It gets each signal that ends the drill, once.
 *
 * @throws ClusterError if it cannot be started
 */
export async function runCommand(words: Words, logFile: string): Promise<CommandEnd> {
  // In the terminal's process group, the command can ask for a password, and gets Ctrl-C from the terminal.
  const sharesTerminal = process.stdin.isTTY === true;
  let child: ChildProcess | undefined;
  const forward = (signal: NodeJS.Signals): void => {
    if (child?.pid === undefined || (sharesTerminal && signal !== "SIGTERM")) return;
    sendSignal(sharesTerminal ? child.pid : -child.pid, signal);
  };
  let output: CommandOutput | undefined;
  const release = onSignals(endingSignals, forward);
  try {
    output = openOutput(logFile);
    const started = spawn(programOf(words), words.slice(1), {
      stdio: ["inherit", output.pipe, output.pipe],
      detached: !sharesTerminal,
    });
    child = started;
    return await new Promise((resolve, reject) =>
      started.once("error", reject).once("exit", (exitCode, signal) => resolve({ exitCode, signal })),
    );
  } catch (error) {
    throw new ClusterError(`the command could not be started: ${messageOf(error)}`);
  } finally {
    release();
    await output?.close();
  }
}
