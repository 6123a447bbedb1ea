/*
 * Starts the commands of a store's node on a machine: as WebAssembly, as native programs, or as scripts in this thread.
 */

import { readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import type { BudgetTerms } from "../../../scenarios/plan/budget-limits.ts";
import type { NativePrograms, PlannedBuild } from "../../../scenarios/plan/plan.ts";
import { splitCommand } from "../../../scenarios/targets/store/command.ts";
import {
  type NodeScript,
  nativeRemedy,
  scriptCommandOf,
  withCompiledModule,
} from "../../../scenarios/targets/store/node-script.ts";
import { cachedPathOf, hashOf } from "../../go/compile/cache.ts";
import { BuildError } from "../../go/compile/go/build-error.ts";
import { optimizeLate, Program } from "../../go/wasm/program.ts";
import { type NativeCommand, surroundingsOf } from "../../linux/command.ts";
import { Project } from "../../linux/files/project.ts";
import { NativeGuest, type Start } from "../../linux/guest.ts";
import { describeMissing } from "../../machine/missing-call.ts";
import type { GuestProcess } from "../../machine/process.ts";
import type { Invocation } from "../../node/in-process/globals.ts";
import type { ScriptHost } from "../../node/in-process/host.ts";
import { withArchive } from "./class-archives.ts";
import { type Commands, dataDirectory, type PreparedNode } from "./preparation.ts";
import type { StoredScript } from "./store-script.ts";

/** The compiled programs of a run, and the kind of its guests. */
export interface Programs extends Pick<NativeCommand, "project" | "ownPaths" | "named"> {
  readonly builds: readonly Pick<PlannedBuild, "command" | "hash">[];
  readonly isNative: boolean;
  /** Set if the nodes run in this thread. */
  readonly inProcess?: {
    readonly host: ScriptHost;
    readonly scripts: Readonly<Record<string, NodeScript>>;
    /** It names the files that they have read. */
    readonly project: Project | undefined;
  };
  /** For the commands that run outside a world. Absent: the defaults. */
  readonly budgetTerms?: BudgetTerms;
  readonly classArchives?: NativePrograms["classArchives"] | undefined;
}

/**
 * The programs of native guests. A command names only the compiled form of a module, but needs the packages beside its source.
 *
 * @param store `path` is the real path of the store file
 */
export function nativePrograms(
  builds: Programs["builds"],
  { path, compiledFiles = {} }: Pick<StoredScript, "path" | "compiledFiles">,
): Programs {
  const project = Project.around(dirname(path));
  return { builds, isNative: true, project, named: Object.keys(compiledFiles).map((file) => resolve(file)) };
}

/** What decides the behaviour of these commands and files, beside the files that they read. It is plain data. */
export function inputsOf(programs: Programs, commands: Commands, files: PreparedNode["files"]): unknown {
  const { builds, isNative, project } = programs;
  const found = isNative && nativeCommandsOf(programs, commands).map((command) => surroundingsOf(command));
  const hashed = files.map(({ bytes, ...file }) => [file, bytes && hashOf(bytes)]);
  return [builds.map(({ hash }) => hash), project?.folder, project?.root, commands, found, hashed];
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

/** @throws BuildError if a build was removed */
export function nativeCommandsOf(
  { builds, project, ownPaths, named = [] }: Programs,
  commands: Commands,
): readonly NativeCommand[] {
  const paths = new Map(builds.map(({ command = "", hash }) => [command, cachedPathOf(hash)]));
  return commands.map((command) => ({ ...splitCommand(command), builds: paths, project, ownPaths, named }));
}

/** For WebAssembly, `whyNotWebAssembly` must have accepted the commands. @throws BuildError if a build was removed */
export function startCommands(programs: Programs, commands: Commands, start: Start): GuestProcess {
  const [{ builds, isNative, classArchives }, { name }] = [programs, start.machine];
  if (programs.inProcess)
    return programs.inProcess.host.start(invocationOf(programs.inProcess.scripts, commands), start);
  if (isNative) {
    const archive = classArchives?.find(({ members }) => members.includes(name));
    const native = nativeCommandsOf(programs, commands).map((each) =>
      archive ? withArchive(each, archive.hash) : each,
    );
    return new NativeGuest({ ...start, commands: native });
  }
  const [{ words = [], variables: own = [] } = {}] = commands.map(splitCommand);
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

/** @throws BuildError */
function invocationOf(scripts: Readonly<Record<string, NodeScript>>, commands: Commands): Invocation {
  const command = scriptCommandOf(commands);
  if ("need" in command) throw new BuildError(`start: only in some runs, a node ${command.need}; ${nativeRemedy}`);
  const script = scripts[command.file];
  if (script !== undefined) return { ...command, script };
  throw new BuildError(
    `start: only some runs start ${command.file}; with inProcess, vary the arguments and not the file`,
  );
}

/** Lets native nodes run the compiled forms of their modules. @param paths by the names in `start` */
export function withCompiledFiles(
  nodes: readonly PreparedNode[],
  paths: Readonly<Record<string, string>> = {},
): readonly PreparedNode[] {
  const compiled = (commands: Commands): Commands => commands.map((command) => withCompiledModule(command, paths));
  return nodes.map((node) => ({ ...node, initialize: compiled(node.initialize), commands: compiled(node.commands) }));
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
