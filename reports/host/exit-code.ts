/*
 * Exit codes, and the start of every program. All commands load this file, so it imports almost nothing.
 */
import { stackOf } from "../../core/text.ts";
import { nativeLibraryProblem } from "./native-library.ts";
import { onFirstSignal } from "./signals.ts";

/** `failed`: a check does not hold. `broken`: no verdict, as on a busy machine. `interrupted`: by Ctrl-C. */
export const exitCodes = { passed: 0, failed: 1, usage: 2, broken: 3, interrupted: 130 } as const;

/** Wrong input from the user. The message names the input, its place and the remedy. */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

/** Ends a command whose error is printed already. */
export class PrintedError extends Error {
  override readonly name = "PrintedError";
  readonly exitCode: number;

  constructor(exitCode: number) {
    super("the error is printed");
    this.exitCode = exitCode;
  }
}

/** The message of such an error has its cause and its remedy. */
const errorsOfMachine = ["HostError", "ClusterError", "ToolProblem", "OutputProblem"];

/** Returns the exit code for an error, and prints the error unless commander has printed it. */
export function exitCodeOf(error: unknown): number {
  // Errors are recognized by their codes and names, because each bundle has its own copy of their classes.
  if (error instanceof Error && "code" in error && String(error.code).startsWith("commander.") && "exitCode" in error) {
    return error.exitCode === 0 ? exitCodes.passed : exitCodes.usage;
  }
  if (error instanceof Error && error.name === "PrintedError" && "exitCode" in error) return Number(error.exitCode);
  if (error instanceof Error && ["UsageError", "OptionError"].includes(error.name)) {
    process.stderr.write(`faultline: ${error.message}\n`);
    return exitCodes.usage;
  }
  const explained =
    error instanceof Error && errorsOfMachine.includes(error.name) ? error.message : nativeLibraryProblem(error);
  process.stderr.write(`faultline: ${explained ?? `internal error\n${stacksOf(error)}`}\n`);
  return exitCodes.broken;
}

/**
 * Handles an error that follows the verdict of a command, such as a full disk. A violation must still be printed and decide
 * the exit code, so the error is then only printed.
 */
function throwUnlessViolated(verdict: string, error: unknown): void {
  if (verdict !== "violated") throw error;
  exitCodeOf(error);
}

/**
 * Writes the results of a command. After a violation, the first signal does not end the process meanwhile.
 *
 * @returns undefined after an error that {@link throwUnlessViolated} has printed
 */
export async function afterVerdict<Result>(
  verdict: string,
  write: () => Result | Promise<Result>,
): Promise<Result | undefined> {
  const release = verdict === "violated" ? onFirstSignal(() => undefined) : undefined;
  try {
    return await write();
  } catch (error) {
    return void throwUnlessViolated(verdict, error);
  } finally {
    release?.();
  }
}

const stacksOf = (error: unknown): string =>
  error instanceof Error && error.cause !== undefined
    ? `${stackOf(error)}\ncaused by ${stacksOf(error.cause)}`
    : stackOf(error);

/**
 * Runs a program with the arguments of this process. A program whose output fails goes on, so that it still cleans up,
 * writes its reports and ends with its verdict. A reader that leaves early, as in `faultline list | head`, is no error.
 *
 * @param options.endsWithReader the program can print forever, as `etcdctl watch` does, and ends when its output fails
 */
export async function runProgram(
  run: (argv: readonly string[]) => Promise<number>,
  { endsWithReader = false } = {},
): Promise<void> {
  if (process.pid === 1) endAtUnhandledSignals();
  let isOutputLost = false;
  // No stream is left on which this error could be reported.
  process.stderr.on("error", () => {});
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    if (error.code !== "EPIPE" && !isOutputLost) {
      isOutputLost = true;
      process.stderr.write(`faultline: standard output cannot be written (${error.message}); redirect it elsewhere\n`);
      process.on("exit", (code) => {
        process.exitCode = code === exitCodes.passed ? exitCodes.usage : code;
      });
    }
    if (endsWithReader) process.exit();
  });
  try {
    process.exitCode = await run(process.argv.slice(2));
  } catch (error) {
    process.exitCode = exitCodeOf(error);
  }
}

/**
 * Linux does not let a signal end process 1 of a container. Without this, `docker stop` would wait in vain for a program
 * that has no handler of its own, such as a member during its start.
 */
function endAtUnhandledSignals(): void {
  for (const [signal, code] of Object.entries({ SIGINT: exitCodes.interrupted, SIGTERM: 143 })) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(code);
    });
  }
}
