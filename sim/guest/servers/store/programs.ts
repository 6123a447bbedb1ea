/*
 * Starts the commands of a store's node on a machine: as WebAssembly, or as native programs.
 */
import { readFileSync } from "node:fs";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { splitCommand } from "../../../../scenarios/server/store/command.ts";
import { cachedPathOf } from "../../compile/cache.ts";
import { describeMissing } from "../../machine/missing-call.ts";
import type { GuestProcess } from "../../machine/process.ts";
import { NativeGuest, type Start } from "../../native/guest.ts";
import { optimizeLate, Program } from "../../wasm/program.ts";
import { type Commands, dataDirectory, type PreparedNode } from "./preparation.ts";

/** The compiled programs of a run, and the kind of its guests. */
export interface Programs {
  readonly builds: readonly Pick<NonNullable<Plan["builds"]>[number], "command" | "hash">[];
  readonly isNative: boolean;
}

/** Returns undefined if all commands can run as WebAssembly. @param names those in the file's `go` */
export function whyNotWebAssembly(
  nodes: readonly PreparedNode[],
  names: readonly (string | undefined)[],
): string | undefined {
  const words = nodes.flatMap(({ commands, initialize }) =>
    [...commands, ...initialize].map((command) => splitCommand(command).words[0]),
  );
  const other = words.find((word) => !names.includes(word));
  if (other !== undefined) return `the file names no Go package for ${other}`;
  return nodes.some(({ commands }) => commands.length > 1) ? "a node has several processes" : undefined;
}

/** For WebAssembly, `whyNotWebAssembly` must have accepted the commands. @throws BuildError if a build was removed */
export function startCommands({ builds, isNative }: Programs, commands: Commands, start: Start): GuestProcess {
  const split = commands.map(splitCommand);
  if (isNative) {
    const paths = new Map(builds.map(({ command = "", hash }) => [command, cachedPathOf(hash)]));
    return new NativeGuest({ ...start, commands: split.map((each) => ({ ...each, builds: paths })) });
  }
  const [{ words = [], variables: own = [] } = {}, { name }] = [split[0], start.machine];
  const variables = new Map([["HOSTNAME", name], ["HOME", dataDirectory], ["PWD", "/"], ...own]);
  return programOf(builds.find(({ command }) => command === words[0])?.hash ?? "").start(
    {
      ...start,
      invocation: { words, variables, onTest: () => undefined },
      onMissingCall: (call) => start.giveUp(describeMissing(name, call)),
    },
    0,
  );
}

/** With these, Go collects garbage less often. */
const environment = ["GOGC=400", "GOMEMLIMIT=200MiB"];
const programs = new Map<string, Program>();

/** A thread loads each build once. */
function programOf(hash: string): Program {
  optimizeLate();
  const program = programs.get(hash) ?? new Program(readFileSync(cachedPathOf(hash)), environment);
  programs.set(hash, program);
  return program;
}
