/*
 * Runs the operator's command on the drill's machine. The command writes directly into its log, which the drill copies to
 * the terminal. With a pipe, the death of the drill would end an upgrade halfway, or a server that the command has started.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync, readSync } from "node:fs";
import { messageOf, shellWord } from "../../../../../core/text.ts";
import { isExecutable } from "../../../../../reports/paths.ts";
import { ClusterError, OptionError } from "../../../../cluster/cluster-error.ts";
import { sendSignal } from "../../../../cluster/process/process-tree.ts";
import { programNamed } from "../../../../cluster/programs.ts";
import type { Words } from "../../../members/cluster-options.ts";

export interface CommandEnd {
  /** null: a signal has ended it. */
  readonly exitCode: number | null;
  readonly signal: string | null;
}

const copyEveryMs = 100;
const copyBytes = 65_536;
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
  let closeLog: (() => void) | undefined;
  for (const signal of endingSignals) process.on(signal, forward);
  try {
    const log = openSync(logFile, "a+");
    closeLog = copyToTerminal(log);
    const started = spawn(programOf(words), words.slice(1), {
      stdio: ["inherit", log, log],
      detached: !sharesTerminal,
    });
    child = started;
    return await new Promise((resolve, reject) =>
      started.once("error", reject).once("exit", (exitCode, signal) => resolve({ exitCode, signal })),
    );
  } catch (error) {
    throw new ClusterError(`the command could not be started: ${messageOf(error)}`);
  } finally {
    for (const signal of endingSignals) process.off(signal, forward);
    closeLog?.();
  }
}

/** Returns the function that copies the rest, and closes the log. */
function copyToTerminal(log: number): () => void {
  let position = 0;
  const copy = (): void => {
    for (let length = copyBytes; length === copyBytes; position += length) {
      const bytes = Buffer.allocUnsafe(copyBytes);
      length = readSync(log, bytes, 0, copyBytes, position);
      if (length > 0) process.stderr.write(bytes.subarray(0, length));
    }
  };
  const timer = setInterval(copy, copyEveryMs);
  return () => {
    clearInterval(timer);
    copy();
    closeSync(log);
  };
}
