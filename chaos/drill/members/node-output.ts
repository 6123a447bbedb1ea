/*
 * Gathers the log and the assertions of a store's node in a drill. Each command writes to a file of its own. This class
 * copies whole lines from those files and from the server's log files into the node's log, before a fault can destroy them.
 */

import { appendFileSync, chmodSync, mkdtempSync } from "node:fs";
import { stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { stackVariables, withStackOption } from "../../../scenarios/history/logs/runtimes/table.ts";
import type { Assertion } from "../../../scenarios/run/assertions.ts";
import type { Meter } from "../../../scenarios/run/budget/meter.ts";
import { keepLine, LineStreams } from "../../../scenarios/run/logs/line-streams.ts";
import { sanitizerPathsIn } from "../../../scenarios/run/logs/log-files.ts";
import { sdkAssertionsIn, sdkVariablesOf } from "../../../scenarios/run/logs/sdk-output.ts";
import { errorFilesOf } from "../../cluster/process/process-tree.ts";
import type { CommandStart } from "../../cluster/process/running-command.ts";
import { GrowingFiles, pathsMatching, unlessMissing } from "./growing-files.ts";
import { SdkPipe } from "./sdk-pipe.ts";

/** What a store knows about the output of its nodes. */
export interface OutputSetup {
  /** The `logs` of its file. */
  readonly logs: readonly string[];
  /** Whether one of its programs contains the SDK for Go. */
  hasGoSdk(): boolean;
  /** Gets each line of the SDKs, also those that are no assertions. */
  onSdkLine?(node: string, line: string): void;
}

interface Place extends OutputSetup {
  readonly name: string;
  readonly dataDir: string;
  /** No fault reaches this directory. */
  readonly scratch: string;
  readonly logFile: string;
  readonly meter?: Meter | undefined;
  /** The ids of the commands that run. */
  pids(): readonly number[];
}

interface CommandOutput {
  readonly path: string;
  readonly sdk: SdkPipe;
  /** Its own last lines, and those of the log files. */
  readonly lines: string[];
  readonly streams: LineStreams<string>;
}

const pollMs = 50;
/** A flood is cut into lines in such pieces, so that it ends at its budget. */
const pieceBytes = 65_536;

/** For each start of the node, call `begin`, then `add` with each command, and `end` when they have ended. */
export class NodeOutput {
  /** Those of all starts, each place and outcome once. */
  readonly #assertions = new Map<string, Assertion>();
  readonly #place: Place;
  readonly #patterns: Set<string>;
  readonly #files = new GrowingFiles();
  readonly #streams = new LineStreams<string>(StringDecoder);
  readonly #createdMs = Date.now();
  #commands: CommandOutput[] = [];
  #timer: NodeJS.Timeout | undefined;
  #reading: Promise<void> | undefined;
  /** The error of a reading. The log is incomplete then, so the run shows nothing. */
  failure: unknown;

  constructor(place: Place) {
    this.#place = place;
    this.#patterns = new Set(place.logs.map((pattern) => join(place.dataDir, pattern)));
  }

  get assertions(): readonly Assertion[] {
    return [...this.#assertions.values()];
  }

  /** The last lines that can explain the end of the command at that position. */
  linesOf(position: number): readonly string[] | undefined {
    return this.#commands[position]?.lines;
  }

  /** Skips what the log files have from earlier processes. @param words those of all commands, and their variables */
  async begin(words: readonly string[]): Promise<void> {
    const { dataDir, logFile } = this.#place;
    for (const path of sanitizerPathsIn(words))
      for (const directory of [".", dataDir]) this.#patterns.add(resolve(directory, `${path}.*`));
    appendFileSync(logFile, "");
    await this.#files.skip(await this.#logPaths());
    this.#commands = [];
    this.#timer = setInterval(() => void this.#poll(), pollMs).unref();
  }

  /** Returns the command with the files that it must write to. */
  add(start: CommandStart): CommandStart {
    const directory = mkdtempSync(join(this.#place.scratch, "output-"));
    // A server may change its user.
    chmodSync(directory, 0o755);
    const [path, sdk] = [join(directory, "log"), new SdkPipe(directory, this.#place.hasGoSdk())];
    this.#commands.push({ path, sdk, lines: [], streams: new LineStreams(StringDecoder) });
    const env = { ...stackVariables, ...start.env, ...sdkVariablesOf(directory) };
    // Of two values for one option, UBSan takes the later one.
    env.UBSAN_OPTIONS = [stackVariables.UBSAN_OPTIONS, start.env["UBSAN_OPTIONS"]].filter(Boolean).join(":");
    return { ...start, args: start.args.map(withStackOption), logFile: path, env };
  }

  /** Reads the rest. Never rejects. */
  async end(): Promise<void> {
    clearInterval(this.#timer);
    await this.#reading;
    await this.#poll({ isLast: true });
    for (const { sdk } of this.#commands) this.#note(sdk.close());
  }

  #poll({ isLast } = { isLast: false }): Promise<void> {
    this.#reading ??= this.#read(isLast)
      .catch((error: unknown) => {
        this.failure ??= error;
      })
      .finally(() => {
        this.#reading = undefined;
      });
    return this.#reading;
  }

  async #read(isLast: boolean): Promise<void> {
    const [commands, { meter }] = [this.#commands, this.#place];
    for (const { sdk } of commands) this.#note(sdk.read());
    if (meter?.budgets.isExceeded) return;
    if (!isLast) await this.#findRedirections();
    const paths = [...(await this.#logPaths()), ...commands.map(({ path }) => path)];
    for (const { path, identity, bytes } of await this.#files.read(paths)) {
      const author = commands.find((command) => command.path === path);
      for (let at = 0; at < bytes.length && !meter?.budgets.isExceeded; at += pieceBytes) {
        const piece = bytes.subarray(at, at + pieceBytes);
        const lines = (author?.streams ?? this.#streams).add(identity, piece);
        this.#log(meter?.noteOutput(piece.length, lines) ?? lines, author);
      }
    }
    if (!isLast) return;
    this.#log(this.#streams.flush());
    for (const command of commands) this.#log(command.streams.flush(), command);
  }

  async #logPaths(): Promise<string[]> {
    return (await Promise.all([...this.#patterns].map(pathsMatching))).flat();
  }

  async #findRedirections(): Promise<void> {
    const { pids, dataDir } = this.#place;
    for (const path of pids().flatMap(errorFilesOf)) {
      if (this.#patterns.has(path) || this.#commands.some((command) => command.path === path)) continue;
      this.#patterns.add(path);
      const { birthtimeMs = 0 } = (await unlessMissing(stat(path))) ?? {};
      // An older file has the lines of other runs.
      if (!path.startsWith(dataDir) && birthtimeMs < this.#createdMs) await this.#files.read([path]);
    }
  }

  /** @param author undefined: any command may have written them */
  #log(lines: readonly string[], author?: CommandOutput): void {
    if (lines.length === 0) return;
    for (const command of author ? [author] : this.#commands) for (const line of lines) keepLine(command.lines, line);
    appendFileSync(this.#place.logFile, `${lines.join("\n")}\n`);
  }

  #note(sdkLines: readonly string[]): void {
    for (const line of sdkLines) this.#place.onSdkLine?.(this.#place.name, line);
    for (const assertion of sdkLines.flatMap(sdkAssertionsIn)) {
      const key = JSON.stringify({ ...assertion, details: undefined });
      if (!this.#assertions.has(key)) this.#assertions.set(key, assertion);
    }
  }
}
