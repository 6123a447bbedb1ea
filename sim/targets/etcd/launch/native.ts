/*
 * Starts a Linux program that takes etcd's flags as a native guest.
 */
import { existsSync, readFileSync, realpathSync } from "node:fs";
import { jsonLogFlags } from "../../../../scenarios/targets/etcd/member-settings.ts";
import { hashOf } from "../../../go/compile/cache.ts";
import { BuildError } from "../../../go/compile/go/build-error.ts";
import { type LoneOutcome, machineWithData, runAlone } from "../../../linux/alone.ts";
import type { NativeCommand } from "../../../linux/command.ts";
import { NativeGuest } from "../../../linux/guest.ts";
import { keep, kept } from "../../store/shared-cache.ts";
import type { Launcher } from "./launcher.ts";

/** A member has loaded all its code, or has printed its version, after this virtual time. */
const aloneMs = 2_000;

/** A member starts no other program, so the user's PATH and working directory must not change its run. */
export const withFlags = (
  program: NativeCommand,
  flags: readonly string[],
  variables: ReadonlyMap<string, string> = new Map(),
): NativeCommand => ({
  ...program,
  words: [...program.words, ...flags],
  variables: new Map([["PATH", "/usr/bin:/bin"], ...(program.variables ?? []), ...variables]),
  directory: "/",
});

/** Runs the program for a moment on a machine without peers. @throws BuildError if the simulator cannot run it */
export function runBriefly(program: NativeCommand, flags: readonly string[], machine = machineWithData()): LoneOutcome {
  const commands = [withFlags(program, flags)];
  const outcome = runAlone(machine, (start) => new NativeGuest({ ...start, commands }), aloneMs);
  if (outcome.obstacle === undefined) return outcome;
  throw new BuildError(`${outcome.obstacle}; to test it on real processes, use faultline drill`);
}

/** @param hash of the program. The cache keeps its outputs under it, because each one costs a start */
export const nativeLauncher = (program: NativeCommand, hash: string): Launcher => ({
  start: ({ flags, variables }, start) =>
    new NativeGuest({ ...start, commands: [withFlags(program, [...jsonLogFlags, ...flags], variables)] }),
  outputOf(flags) {
    const name = `output-${hashOf(JSON.stringify([hash, flags]))}`;
    return kept<string>(name) ?? keep(name, runBriefly(program, flags).lines.join("\n"));
  },
});

/** A guest sees each binary of etcd at the same path. @throws BuildError unless the file has this hash */
export function binaryCommandOf(path: string, hash: string): NativeCommand {
  if (!existsSync(path) || hashOf(readFileSync(path)) !== hash)
    throw new BuildError(`${path} is no longer the build ${hash}`);
  return { words: ["etcd"], builds: new Map([["etcd", realpathSync(path)]]), variables: new Map([["GOGC", "400"]]) };
}
