/*
 * Runs a short program with zx. The program has ended when its process has exited, even if it leaves a process behind
 * that keeps its pipes. Ctrl-C at the terminal does not reach it, so a fault is never half made.
 */
import { type ChildProcess, type SpawnOptions, spawn } from "node:child_process";
import { shellWord } from "../../../core/text.ts";
import type { Environment } from "../programs.ts";
import { sendSignal } from "./process-tree.ts";

export interface RunOptions {
  readonly env?: Environment;
  readonly cwd?: string;
  /** Standard input. Default: empty. */
  readonly input?: string;
  /** Aborted: SIGKILL ends the program and its children. */
  readonly signal?: AbortSignal;
  /** The signal ends only the program itself. */
  readonly sparesChildren?: boolean;
}

export interface ProgramResult {
  readonly pid: number | undefined;
  /** null: a signal ended the program. 127: it does not exist. */
  readonly exitCode: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Time for the last output of a child, such as `tee`, after the program has exited. */
const lastOutputMs = 100;

/** @param words the program and its arguments */
export async function runProgram(words: readonly string[], options: RunOptions = {}): Promise<ProgramResult> {
  const { env = process.env, cwd = process.cwd() } = options;
  // Loaded on demand, because a cluster may need no program.
  const { $ } = await import("zx/core");
  const start = (command: string, args: readonly string[], how: SpawnOptions) =>
    supervise(spawn(command, args, how), options);
  const posix = { shell: "/bin/sh", prefix: "exec ", postfix: "", quote: shellWord, spawn: start as typeof spawn };
  const running = $({ ...posix, env, cwd, detached: true, nothrow: true, quiet: true })`${words}`;
  const { exitCode, signal, stdout, stderr } = await running;
  return { pid: running.pid, exitCode, signal, stdout, stderr };
}

function supervise(child: ChildProcess, { input = "", signal, sparesChildren }: RunOptions): ChildProcess {
  const kill = (): void => {
    if (child.pid !== undefined) sendSignal(sparesChildren === true ? child.pid : -child.pid, "SIGKILL");
  };
  if (signal?.aborted === true) kill();
  signal?.addEventListener("abort", kill);
  // A program can end without reading its input; then only its exit code counts.
  child.stdin?.on("error", () => undefined).end(input);
  const closePipes = (): void => {
    for (const pipe of [child.stdout, child.stderr]) pipe?.destroy();
  };
  return child.once("exit", () => {
    signal?.removeEventListener("abort", kill);
    // Node reads the waiting output before an immediate, however late the timer is.
    setTimeout(() => setImmediate(closePipes), lastOutputMs).unref();
  });
}
