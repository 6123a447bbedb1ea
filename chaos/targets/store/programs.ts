/*
 * The programs that the nodes of a store run: those that Faultline compiles from the file's `go`, and installed ones.
 */

import { existsSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { isExecutable } from "../../../reports/host/paths.ts";
import type { Tested } from "../../../scenarios/history/tested.ts";
import { programOf, versionIn } from "../../../scenarios/targets/store/command.ts";
import { startMsOf } from "../../../scenarios/targets/store/limits.ts";
import { moduleOf, withCompiledModule } from "../../../scenarios/targets/store/node-script.ts";
import { ClusterError, OptionError } from "../../cluster/cluster-error.ts";
import { logExcerpt } from "../../cluster/process/crash-reason.ts";
import { runProgram } from "../../cluster/process/run-program.ts";
import { type Environment, programNamed } from "../../cluster/programs.ts";
import type { LoadedStore } from "./store-cluster.ts";
import { onThisMachine } from "./store-process.ts";

export interface BuiltProgram {
  /** Its name in `go` and in `start`. */
  readonly command: string;
  readonly path: string;
  readonly hash: string;
  /** Such as 2.15.3, or `local` for a folder. */
  readonly version: string;
}

/**
 * Compiles the packages of `go` for this machine.
 *
 * @param target the text that names the store
 * @throws an error for the user
 */
export type BuildGo = (target: string, go: NonNullable<LoadedStore["go"]>) => Promise<readonly BuiltProgram[]>;

const initializeMs = 60_000;

export class StorePrograms {
  /** The paths of all that the nodes have run. */
  readonly used = new Set<string>();
  /** The files that their commands name, such as a script, without those that the drill has written. */
  readonly named = new Set<string>();
  /** One of those that the nodes have run contains Antithesis' SDK for Go. */
  hasGoSdk = false;
  #directory = "";
  built: readonly BuiltProgram[] = [];
  /** With `inProcess`: the compiled module for each name in `start`. An edit during a campaign changes nothing. */
  readonly #modules = new Map<string, Promise<string | undefined> | undefined>();
  readonly #store: LoadedStore;

  constructor(store: LoadedStore) {
    this.#store = store;
  }

  /** Puts the compiled programs first in `PATH`, so that a wrapper such as `env` or `sh` finds them too. */
  environmentIn(directory: string): Environment {
    this.#directory = directory;
    if (this.built.length === 0) return process.env;
    const folder = join(directory, "programs");
    mkdirSync(folder);
    for (const { command, path } of this.built) symlinkSync(path, join(folder, command));
    return { ...process.env, PATH: [folder, process.env["PATH"] ?? "/usr/bin:/bin"].join(delimiter) };
  }

  /** @param commands those of all nodes @throws OptionError if the drill would test other code than it has compiled */
  requireUse(commands: readonly (readonly string[])[]): void {
    const words = new Set(commands.flat().flatMap((word) => word.split(/[\s;&|]+/)));
    if (this.built.some(({ command }) => words.has(command))) return;
    const [names, program] = [this.built.map(({ command }) => command).join(", "), programOf(commands[0] ?? [])];
    throw new OptionError(
      `${this.#store.file.name}: start runs "${program}", but go names only ${names}; use the same name in both, or give --installed to compile nothing`,
    );
  }

  /** Call it before the command runs. @throws OptionError if its program is missing */
  note(words: readonly string[]): void {
    const { file, install, go } = this.#store;
    const program = programOf(words);
    for (const word of words.flatMap((each) => each.split(/[\s;&|=]+/)))
      if (!word.startsWith(this.#directory) && existsSync(word) && statSync(word).isFile()) this.named.add(word);
    // `env` searches the PATH that it sets.
    if (words[0] === "env" && words.some((word) => word.startsWith("PATH="))) return;
    const path =
      this.#builtPathOf(program) ?? (program.includes("/") ? [program].find(isExecutable) : programNamed(program));
    if (path !== undefined && !this.used.has(path)) this.hasGoSdk ||= readFileSync(path).includes("antithesis-sdk-go");
    if (path !== undefined) return void this.used.add(path);
    const remedy = install === undefined ? "install it, or give its whole path in start" : `run: ${install}`;
    const other = go?.[program] === undefined ? "name its package in go, or " : "leave --installed out, or ";
    throw new OptionError(`${file.name}: the program ${program} is not installed; ${go ? other : ""}${remedy}`);
  }

  /** With `inProcess`, it replaces a module in TypeScript by its compiled form. @throws an error for the user */
  async runnable(command: readonly string[]): Promise<readonly string[]> {
    const { inProcess, file } = this.#store;
    const name = inProcess ? moduleOf(command) : undefined;
    if (name === undefined) return command;
    if (!this.#modules.has(name)) this.#modules.set(name, file.compileNode?.(name));
    const code = await this.#modules.get(name);
    if (code === undefined) return command;
    const path = join(this.#directory, `node-${[...this.#modules.keys()].indexOf(name)}.mjs`);
    if (!existsSync(path)) writeFileSync(path, code);
    return withCompiledModule(command, { [name]: path });
  }

  /** Runs the commands of the file's `initialize`. @throws OptionError if one fails */
  async initialize(commands: readonly (readonly string[])[], interruption: AbortSignal): Promise<void> {
    for (const words of commands) {
      this.note(words);
      const [program = "", ...args] = await this.runnable(words);
      const signal = AbortSignal.timeout(onThisMachine(Math.max(initializeMs, startMsOf(this.#store))));
      const { exitCode, stdout, stderr } = await runProgram([this.#builtPathOf(program) ?? program, ...args], {
        signal: AbortSignal.any([signal, interruption]),
      });
      if (interruption.aborted) throw new ClusterError("interrupted before the cluster was ready");
      if (exitCode === 0) continue;
      const problem = signal.aborted ? "did not end in time; raise limits.startMs" : "failed; correct the command";
      const output = logExcerpt(`${stdout}\n${stderr}`.split("\n"));
      throw new OptionError(`${this.#store.file.name}: initialize: ${programOf(words)} ${problem}\n${output}`);
    }
  }

  /** @throws OptionError if the server is missing */
  async tested(program: string): Promise<Tested> {
    const version = (await this.#printedVersion()) ?? this.built[0]?.version;
    const binary = Object.keys(this.#store.go ?? {})
      .flatMap((name) => {
        const built = this.built.find(({ command }) => command === name);
        return built === undefined ? (programNamed(name) ?? []) : `${name}, build ${built.hash}`;
      })
      .join("; ");
    return { program, ...(version !== undefined && { version }), ...(binary !== "" && { binary }), flags: [] };
  }

  #builtPathOf = (name: string): string | undefined => this.built.find(({ command }) => command === name)?.path;

  async #printedVersion(): Promise<string | undefined> {
    const { version, file, install } = this.#store;
    if (version === undefined) return undefined;
    const [program = "", ...args] = version.map(String);
    const signal = AbortSignal.timeout(onThisMachine(10_000));
    const printed = await runProgram([this.#builtPathOf(program) ?? program, ...args], { signal });
    const output = `${printed.stdout}\n${printed.stderr}`;
    if (!printed.exitCode) return versionIn(output);
    const remedy =
      install === undefined ? "install the server, or correct the command" : `to install the server, run: ${install}`;
    throw new OptionError(`${file.name}: the command of version failed; ${remedy}\n${logExcerpt(output.split("\n"))}`);
  }
}
