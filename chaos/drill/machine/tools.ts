/*
 * Runs system programs that a drill needs (`ip`, `nft`, `tc`, `mount`) and reports their error output.
 */

import { runProgram } from "../../cluster/process/run-program.ts";
import { programNamed } from "../../cluster/programs.ts";

/** A program failed. The message has the command and the program's error output. */
export class ToolError extends Error {
  override readonly name = "ToolProblem";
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
  const { exitCode, signal, stdout, stderr } = await runProgram([program, ...args], { input });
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
