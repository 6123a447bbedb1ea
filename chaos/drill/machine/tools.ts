/*
 * Runs system programs that a drill needs (`ip`, `nft`, `tc`, `mount`, `ssh`) with zx and reports their error output.
 */

import type { Shell } from "zx/core";
import { shellWord } from "../../../core/text.ts";
import { programNamed } from "../../cluster/programs.ts";

/** A program failed. The message has the command and the program's error output. */
export class ToolError extends Error {
  override readonly name = "ToolProblem";
}

/**
 * Returns zx's `$` for one program. Ctrl-C at the terminal does not reach that program, so a fault is never half made.
 * zx is loaded on demand, because a drill with proxies may need no program.
 */
export async function shell(env = process.env): Promise<Shell> {
  const { $ } = await import("zx/core");
  const posix = { shell: "/bin/sh", prefix: "exec ", postfix: "", quote: shellWord };
  return $({ ...posix, env, detached: true, nothrow: true, quiet: true });
}

/**
 * Runs a program and waits for its end.
 *
 * @param input standard input of the program; default: empty
 * @returns its standard output
 * @throws ToolError when it is not installed, or its exit code is not 0
 */
export async function runTool(command: readonly string[], input = ""): Promise<string> {
  const [name = "", ...args] = command;
  const program = programNamed(name);
  if (program === undefined) throw new ToolError(`${name} is not installed`);
  const running = (await shell())`${program} ${args}`;
  // A program can end without reading its input; then only its exit code counts.
  running.stdin.on("error", () => undefined);
  running.stdin.end(input);
  const { exitCode, signal, stdout, stderr } = await running;
  if (exitCode === 0) return stdout;
  throw new ToolError(`${command.join(" ")}: ${stderr.trim().split("\n")[0] || (signal ?? `exit code ${exitCode}`)}`);
}

/** Returns the message if a program failed; undefined if `work` succeeded. Other errors are thrown. */
export async function problemOf(work: () => Promise<unknown>): Promise<string | undefined> {
  try {
    await work();
    return undefined;
  } catch (error) {
    if (error instanceof ToolError) return error.message;
    throw error;
  }
}
