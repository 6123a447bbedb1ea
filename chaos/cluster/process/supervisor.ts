/*
 * Starts, kills, pauses and resumes processes, each with a log file. A process and its children count as one: signals go
 * to all, and they have ended when none is left. The supervisor removes its processes and
 * temporary directories on `close`, or else after the end of this process. It knows nothing about clusters.
 */

import { rmSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { assert } from "../../../core/index.ts";
import { shellWord } from "../../../core/text.ts";
import { isOrderly, statusText } from "../../../scenarios/run/exit.ts";
import { ExitGuard } from "./exit-guard.ts";
import { type ProcessIdentity, ProcessTree } from "./process-tree.ts";
import { type CommandEnd, type CommandStart, RunningCommand, statusOf } from "./running-command.ts";
import { createTemporaryDirectory } from "./temporary-directory.ts";

export interface ProcessStart extends CommandStart {
  readonly name: string;
  /** Further commands under this name. All end with the first one that ends, but after SIGTERM each gets its time. */
  readonly others?: readonly CommandStart[];
  /** Called when all commands have ended, before `onEnd`. The end that counts for all comes first. It must not reject. */
  readonly onGone?: (ends: readonly [TimedEnd, ...TimedEnd[]]) => unknown;
}
export interface ProcessEnd extends CommandEnd {
  readonly name: string;
  /** For messages: "exit code 1", "SIGKILL". */
  readonly how: string;
}

/** The end of one among the commands of a start. */
export interface TimedEnd {
  readonly end: CommandEnd;
  readonly position: number;
  readonly pid: number;
  /** On the wall clock. */
  readonly atMs: number;
}

export type ProcessState = "running" | "paused" | "down";

interface ProcessRun {
  readonly commands: readonly RunningCommand[];
  readonly ended: Promise<ProcessEnd>;
  paused: boolean;
}

export interface SupervisorOptions {
  /** Called when a process ends for any reason. */
  readonly onEnd?: (end: ProcessEnd) => void;
  readonly onStart?: ((name: string) => void) | undefined;
  /** Time between SIGTERM and SIGKILL; default 5 s. */
  readonly gracefulMs?: number;
}

export class Supervisor {
  readonly #runs = new Map<string, ProcessRun>();
  readonly #lastEnds = new Map<string, ProcessEnd>();
  readonly #options: SupervisorOptions;
  #closed = false;
  readonly #directories: string[] = [];
  readonly #guard = new ExitGuard();

  constructor(options: SupervisorOptions = {}) {
    this.#options = options;
  }

  /** Creates a directory that is deleted after the processes have ended. */
  temporaryDirectory(prefix: string): string {
    const directory = createTemporaryDirectory(prefix);
    this.#directories.push(directory);
    this.#updateGuard();
    return directory;
  }

  stateOf(name: string): ProcessState {
    const run = this.#runs.get(name);
    return run === undefined ? "down" : run.paused ? "paused" : "running";
  }

  pidOf(name: string): number | undefined {
    return this.pidsOf(name)[0];
  }

  /** One for each command. Empty if it is down. */
  pidsOf(name: string): readonly number[] {
    return this.#runs.get(name)?.commands.map(({ pid }) => pid) ?? [];
  }

  /** Scans for its commands and all their descendants. */
  processesOf(name: string): readonly number[] {
    return this.#runs.get(name)?.commands.flatMap(({ tree }) => tree.scan()) ?? [];
  }

  /** What another thread needs to find the process and its children. */
  identityOf(name: string): ProcessIdentity | undefined {
    const first = this.#runs.get(name)?.commands[0];
    return first && { pid: first.pid, treeId: first.tree.variables.FAULTLINE_TREE_ID };
  }

  lastEndOf(name: string): ProcessEnd | undefined {
    return this.#lastEnds.get(name);
  }

  /**
   * Starts the commands, and appends their output to their log files.
   *
   * @throws when the command cannot be run
   */
  async start(start: ProcessStart): Promise<void> {
    if (this.#closed) throw new Error(`${start.name} is not started: the supervisor is closed`);
    if (this.#runs.has(start.name)) throw new Error(`${start.name} is running already`);
    const commands: RunningCommand[] = [];
    for (const each of [start, ...(start.others ?? [])]) {
      const tree = new ProcessTree();
      // This process may be killed before it learns the child's id.
      this.#updateGuard(tree.killScript, ...commands.map((command) => command.tree.killScript));
      const started = RunningCommand.start(each, tree);
      if (started instanceof RunningCommand) commands.push(started);
      else {
        send({ commands }, "SIGKILL");
        this.#updateGuard();
        throw new Error(await started);
      }
    }
    this.#runs.set(start.name, { commands, ended: this.#awaitEnd(start, commands), paused: false });
    this.#updateGuard();
    this.#options.onStart?.(start.name);
  }

  async #awaitEnd({ name, onGone }: ProcessStart, commands: readonly RunningCommand[]): Promise<ProcessEnd> {
    const ends = await endsOf(commands);
    await onGone?.(ends);
    const end = { name, how: statusText(statusOf(ends[0].end)), ...ends[0].end };
    this.#runs.delete(name);
    this.#lastEnds.set(name, end);
    this.#updateGuard();
    this.#options.onEnd?.(end);
    return end;
  }

  /** Waits for the end of the process. If it is down, returns its last end. */
  async ended(name: string): Promise<ProcessEnd> {
    const end = this.#runs.get(name)?.ended ?? this.#lastEnds.get(name);
    if (end === undefined) throw new Error(`${name} was never started`);
    return end;
  }

  /** Does nothing if the process is down. */
  signal(name: string, signal: NodeJS.Signals): void {
    const run = this.#runs.get(name);
    if (run !== undefined) send(run, signal);
  }

  /** Sends SIGKILL and waits for the end of the process. Does nothing if it is down. */
  async kill(name: string): Promise<void> {
    const run = this.#runs.get(name);
    if (run === undefined) return;
    this.expectEnd(name);
    send(run, "SIGKILL");
    await run.ended;
  }

  /** Sends SIGTERM, and SIGKILL if the process does not end in time. Waits for its end. Returns false after SIGKILL. */
  async stop(name: string, withinMs = this.#options.gracefulMs ?? 5_000): Promise<boolean> {
    const run = this.#runs.get(name);
    if (run === undefined) return true;
    this.expectEnd(name);
    this.resume(name);
    send(run, "SIGTERM");
    const isInTime = await Promise.race([run.ended.then(() => true), delay(withinMs, false, { ref: false })]);
    if (!isInTime) await this.kill(name);
    return isInTime;
  }

  /** Sets whether an end of the process is expected from now on. */
  expectEnd(name: string, isExpected = true): void {
    for (const command of this.#runs.get(name)?.commands ?? []) command.isEndExpected = isExpected;
  }

  /** Sends SIGSTOP. Returns false if the process is down or already paused. */
  pause(name: string): boolean {
    const run = this.#runs.get(name);
    if (run === undefined || run.paused) return false;
    run.paused = send(run, "SIGSTOP");
    return run.paused;
  }

  /** Sends SIGCONT. Returns false if the process is not paused. */
  resume(name: string): boolean {
    const run = this.#runs.get(name);
    if (run === undefined || !run.paused) return false;
    send(run, "SIGCONT");
    run.paused = false;
    return true;
  }

  /** Kills all running processes and prevents further starts. */
  async killAll(): Promise<void> {
    this.#closed = true;
    await Promise.all([...this.#runs.keys()].map((name) => this.kill(name)));
  }

  /** Kills all running processes, prevents further starts, and deletes the temporary directories. */
  async close(): Promise<void> {
    await this.killAll();
    for (const directory of this.#directories.splice(0)) rmSync(directory, { recursive: true, force: true });
    this.#updateGuard();
  }

  #updateGuard(...moreKills: readonly string[]): void {
    const kills = [...this.#runs.values()].flatMap(({ commands }) => commands).map(({ tree }) => tree.killScript);
    // A process that is being killed can still create a file, which makes the first removal fail.
    const removals = this.#directories.map(shellWord).map((path) => `rm -rf ${path} || { sleep 1; rm -rf ${path}; }`);
    this.#guard.set([...kills, ...moreKills, ...removals].join("; "));
  }
}

/** Returns false if all processes have ended. */
const send = ({ commands }: Pick<ProcessRun, "commands">, signal: NodeJS.Signals): boolean =>
  commands.map((command) => command.send(signal)).includes(true);

/** Puts the end that counts for all first: an unasked one, or else a kill, or else an error after SIGTERM. */
async function endsOf(commands: readonly RunningCommand[]): Promise<readonly [TimedEnd, ...TimedEnd[]]> {
  const ends = commands.map(async ({ ended, pid }, position): Promise<TimedEnd> => {
    const end = await ended;
    if (end.askedBy === undefined) send({ commands }, "SIGKILL");
    return { end, position, pid, atMs: Date.now() };
  });
  const rankOf = ({ end }: TimedEnd): number =>
    [end.askedBy === undefined, end.askedBy === "SIGKILL", !isOrderly(statusOf(end)), true].indexOf(true);
  const [first, ...others] = (await Promise.all(ends)).sort((a, b) => rankOf(a) - rankOf(b) || a.atMs - b.atMs);
  assert(first !== undefined, "a start has a command");
  return [first, ...others];
}
