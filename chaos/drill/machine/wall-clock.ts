/*
 * Moves the wall clock of single members with libfaketime, a preloaded library that reads the offset from a file. The
 * monotonic clock does not change, as on a machine whose time an operator sets. Programs that ask the kernel directly,
 * as Go programs do, are not affected, so the drill tests this first.
 */

import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { jsonLogFlags } from "../../../scenarios/targets/etcd/member-settings.ts";
import type { MemberProgram } from "../../cluster/member-program.ts";
import { type ProgramResult, type RunOptions, runProgram } from "../../cluster/process/run-program.ts";
import type { Answer } from "./abilities.ts";

const libraryName = "libfaketimeMT.so.1";
/** Library directories; some systems have a subdirectory for each architecture. */
const libraryRoots = ["/usr/lib", "/usr/lib64", "/usr/local/lib"];
const sharedMemory = "/dev/shm";

/** The path of the library; undefined if it is not installed. */
function findLibrary(): string | undefined {
  const directories = libraryRoots.flatMap((root) => [root, ...(existsSync(root) ? below(root) : [])]);
  return directories.map((directory) => join(directory, "faketime", libraryName)).find((path) => existsSync(path));
}

const below = (root: string): string[] =>
  readdirSync(root, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => join(root, name));

export class WallClocks {
  readonly #directory: string;
  readonly #library: string | undefined;
  readonly #offsetsMs = new Map<string, number>();

  /** @param directory directory of the files with the offsets */
  constructor(directory: string) {
    this.#directory = directory;
    this.#library = findLibrary();
  }

  /** Moves the member's wall clock by that time. The member can be running. */
  jump(name: string, byMs: number): void {
    const offsetMs = (this.#offsetsMs.get(name) ?? 0) + byMs;
    this.#offsetsMs.set(name, offsetMs);
    const file = this.#fileOf(name);
    writeFileSync(`${file}.new`, `${offsetMs < 0 ? "-" : "+"}${Math.abs(offsetMs) / 1_000}\n`);
    renameSync(`${file}.new`, file);
  }

  /** Environment variables for the member's process; none if its clock is never moved. */
  environmentOf(name: string): { readonly [variable: string]: string } {
    if (this.#library === undefined || !this.#offsetsMs.has(name)) return {};
    return {
      LD_PRELOAD: this.#library,
      FAKETIME_TIMESTAMP_FILE: this.#fileOf(name),
      FAKETIME_NO_CACHE: "1",
      FAKETIME_DONT_FAKE_MONOTONIC: "1",
      DONT_FAKE_MONOTONIC: "1",
      // With this workaround, the timed waits of Java end at once, and its threads spin.
      FAKETIME_FORCE_MONOTONIC_FIX: "0",
      NO_FAKE_STAT: "1",
    };
  }

  /** Deletes the shared memory that libfaketime leaves behind when a process is killed. */
  forget(pid: number): void {
    if (this.#offsetsMs.size === 0) return;
    for (const name of [`faketime_shm_${pid}`, `sem.faketime_sem_${pid}`])
      rmSync(join(sharedMemory, name), { force: true });
  }

  #fileOf(name: string): string {
    return join(this.#directory, `${name}.time`);
  }
}

const probeOffsetMs = -3_600_000;
/** A busy machine can take long to start a program. */
const probeTimeoutMs = 60_000;

/** Starts a member with flags that it refuses, and reads the time in its log. */
export async function probeWallClock(target: MemberProgram, scratch: string): Promise<Answer> {
  const library = findLibrary();
  if (library === undefined) return { whyNot: "libfaketime is not installed" };
  const { command, args } = target.command([...jsonLogFlags, "--heartbeat-interval=0"]);
  const options = { env: target.environment(), signal: AbortSignal.timeout(probeTimeoutMs) };
  const { stderr: log } = await runWithOffset([command, ...args], options, scratch);
  const shown = /"ts":"([^"]+)"/.exec(log)?.[1];
  if (shown === undefined) return { whyNot: `libfaketime cannot be tried: ${command} writes no time to its log` };
  const isReached = Math.abs(Date.parse(shown) - Date.now() - probeOffsetMs) < Math.abs(probeOffsetMs) / 2;
  return isReached
    ? { how: "libfaketime moves its wall clock" }
    : { whyNot: "libfaketime has no effect on this program, which asks the kernel for the time directly" };
}

/**
 * For a server that the drill cannot ask for its time. It does not see through a script that starts a Go program.
 *
 * @param server.version a command of the server that ends by itself. With some allocators libfaketime hangs at the start
 */
export async function probeWallClockOf(
  server: { readonly programs: readonly string[]; readonly version: readonly string[]; readonly timeoutMs: number },
  scratch: string,
): Promise<Answer> {
  if (findLibrary() === undefined) return { whyNot: "libfaketime is not installed" };
  const isStatic = (file: Buffer): boolean => file.toString("latin1", 0, 4) === "\x7fELF" && !file.includes("libc.");
  const isGo = (file: Buffer): boolean => file.includes("\xff Go buildinf:", 0, "latin1");
  const direct = server.programs.find((path) => [readFileSync(path)].some((file) => isStatic(file) || isGo(file)));
  if (direct !== undefined)
    return { whyNot: `libfaketime has no effect on ${direct}, which asks the kernel for the time directly` };
  const { exitCode, stderr } = await runWithOffset(
    server.version,
    { env: process.env, signal: AbortSignal.timeout(server.timeoutMs) },
    scratch,
  );
  return exitCode === 0 && !stderr.includes("libfaketime")
    ? { how: "libfaketime moves its wall clock" }
    : { whyNot: `${server.version[0]} does not run with libfaketime` };
}

async function runWithOffset(words: readonly string[], options: RunOptions, scratch: string): Promise<ProgramResult> {
  const clocks = new WallClocks(scratch);
  clocks.jump("probe", probeOffsetMs);
  // Set by `env`, so that the library is not loaded into the shell too.
  const variables = Object.entries(clocks.environmentOf("probe")).map((entry) => entry.join("="));
  const result = await runProgram(["env", ...variables, ...words], options);
  if (result.pid !== undefined) clocks.forget(result.pid);
  return result;
}
