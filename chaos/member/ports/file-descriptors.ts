/*
 * Checks the limit of open files. A member must not start with too few, because it could fail at any later moment. With
 * a very low limit not even the program's own modules can be loaded, so this file is loaded first and imports
 * almost nothing.
 */
import { readFileSync } from "node:fs";
import { nativeLibraryProblem } from "../../../reports/host/native-library.ts";

/** Descriptors for the log, the backend, other members and probes. etcd reserves the same number. */
export const reservedDescriptors = 150;

/** Returns the limit of open files; undefined if it is unknown or unlimited. */
export const descriptorLimit = (): number | undefined => systemLimit("Max open files");

/** Reads a line of /proc/self/limits; undefined if it is missing or unlimited. */
export function systemLimit(name: string): number | undefined {
  try {
    const found = new RegExp(`^${name}\\s+(\\d+)`, "m").exec(readFileSync("/proc/self/limits", "utf8"));
    return found === null ? undefined : Number(found[1]);
  } catch {
    // Not Linux.
    return undefined;
  }
}

/** Returns an error with a remedy if the limit is too low for a member. */
export function descriptorProblem(limit: number | undefined, program = "etcd"): string | undefined {
  if (limit === undefined || limit > reservedDescriptors) return undefined;
  return `file descriptor limit of ${program} process is too low; please set higher than ${reservedDescriptors} (ulimit -n), not ${limit}`;
}

interface Program {
  readonly run: (argv: readonly string[]) => Promise<number>;
}

/**
 * Loads and runs one of etcd's programs. Exits with 1 if the modules cannot be loaded because the limit of open files
 * is too low, or a native library does not work on this system.
 *
 * @returns the exit code
 */
export async function runWithDescriptors(
  name: "etcd" | "etcdctl" | "etcdutl",
  load: () => Promise<Program>,
  argv: readonly string[],
): Promise<number> {
  // Determined first: if loading fails because files ran out, /proc cannot be read either.
  const tooFew = descriptorProblem(descriptorLimit(), name);
  let program: Program;
  try {
    program = await load();
  } catch (error) {
    const problem = tooFew ?? nativeLibraryProblem(error);
    if (problem === undefined) throw error;
    // The logger could not be loaded. Write one line in its format.
    const line = { level: "fatal", ts: new Date().toISOString(), msg: "cannot start", error: problem };
    process.stderr.write(`${name === "etcd" ? JSON.stringify(line) : `Error: ${problem}`}\n`);
    return 1;
  }
  return program.run(argv);
}
