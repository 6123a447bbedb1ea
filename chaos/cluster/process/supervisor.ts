/*
 * Starts, kills, pauses and resumes processes, each with a log file. A process and its children count as one: signals go
 * to all, and they have ended when none is left. The supervisor removes its processes and
 * temporary directories on `close`, or else after the end of this process. It knows nothing about clusters.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, rmSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { shellWord } from "../../../core/text.ts";
import { type ExitStatus, statusOfCommand } from "../../../scenarios/drive/exit.ts";
import { ExitGuard } from "./exit-guard.ts";
import { type ProcessIdentity, ProcessTree, sendSignal } from "./process-tree.ts";
import { createTemporaryDirectory } from "./temporary-directory.ts";

export interface ProcessStart {
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly env: { readonly [variable: string]: string | undefined };
  readonly logFile: string;
  /** Default: the working directory of this process. */
  readonly cwd?: string;
  /** Its children may have sessions of their own, as those of PostgreSQL. Kills and pauses then search for them. */
  readonly mayLeaveGroup?: boolean | undefined;
  /** Called when the process has ended, before `onEnd`. */
  readonly onGone?: (pid: number) => void;
}
export interface ProcessEnd {
  readonly name: string;
  /** "exit code 1", "SIGKILL". */
  readonly how: string;
  readonly exitCode: number | null;
  readonly signal: NodeJS.Signals | null;
  /** Whether the supervisor ended the process, or expected it to end by itself. */
  readonly expected: boolean;
  /** The last signal with which the supervisor has asked it to end. */
  readonly askedBy?: "SIGTERM" | "SIGKILL";
}

/** The end of a real process in the terms of all worlds. */
export function statusOf({ exitCode, signal }: Pick<ProcessEnd, "exitCode" | "signal">): ExitStatus {
  if (signal !== null) return { type: "signal", signal };
  return exitCode === null ? { type: "unseen" } : statusOfCommand(exitCode);
}

export type ProcessState = "running" | "paused" | "down";

interface ProcessRun {
  readonly pid: number;
  readonly tree: ProcessTree;
  readonly mayLeaveGroup: boolean;
  readonly ended: Promise<ProcessEnd>;
  /** The first process has ended, and its children go on. */
  isOrphaned?: true;
  paused: boolean;
  endExpected: boolean;
  /** The last signal that asked the processes to end. */
  endSignal?: "SIGTERM" | "SIGKILL";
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
  readonly #onEnd: (end: ProcessEnd) => void;
  readonly #onStart: SupervisorOptions["onStart"];
  readonly #gracefulMs: number;
  #closed = false;
  readonly #directories: string[] = [];
  readonly #guard = new ExitGuard();

  constructor(options: SupervisorOptions = {}) {
    this.#onEnd = options.onEnd ?? (() => {});
    this.#onStart = options.onStart;
    this.#gracefulMs = options.gracefulMs ?? 5_000;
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
    return this.#runs.get(name)?.pid;
  }

  /** What another thread needs to find the process and its children. */
  identityOf(name: string): ProcessIdentity | undefined {
    const run = this.#runs.get(name);
    return run && { pid: run.pid, treeId: run.tree.variables.FAULTLINE_TREE_ID };
  }

  lastEndOf(name: string): ProcessEnd | undefined {
    return this.#lastEnds.get(name);
  }

  /**
   * Starts a process and appends its output to the log file. The process gets its own process group, so that Ctrl-C at
   * the terminal reaches only this process, which then stops its processes in order.
   *
   * @throws when the command cannot be run
   */
  async start(start: ProcessStart): Promise<void> {
    if (this.#closed) throw new Error(`${start.name} is not started: the supervisor is closed`);
    if (this.#runs.has(start.name)) throw new Error(`${start.name} is running already`);
    const log = openSync(start.logFile, "a");
    const tree = new ProcessTree();
    const marker = start.mayLeaveGroup === true ? [tree.openMarker(dirname(start.logFile))] : [];
    // This process may be killed before it learns the child's id.
    this.#updateGuard(tree.killScript);
    const child = spawn(start.command, [...start.args], {
      // The assertions of a Go server write to the log by its name.
      env: { ...start.env, ...tree.variables, FAULTLINE_NODE_LOG: resolve(start.logFile) },
      cwd: start.cwd,
      stdio: ["ignore", log, log, ...marker],
      detached: true,
    });
    for (const file of [log, ...marker]) closeSync(file);
    if (child.pid !== undefined) this.#keep(start, child, child.pid, tree);
    else this.#updateGuard();
    await once(child, "spawn").catch((error: Error) => {
      throw new Error(`${start.command} cannot be run: ${error.message}`);
    });
  }

  /** Registers the process before its start is confirmed, so that `close` always finds it. */
  #keep(
    { name, onGone, mayLeaveGroup = false }: ProcessStart,
    child: ChildProcess,
    pid: number,
    tree: ProcessTree,
  ): void {
    tree.adopt(pid);
    const ended = new Promise<ProcessEnd>((resolve) => {
      child.once("exit", async (exitCode, signal) => {
        const own = { how: signal ?? `exit code ${exitCode}`, exitCode, signal };
        // A scan is too slow for each kill. Only a script that succeeds may have left a daemon outside its group.
        const hasChildren = sendSignal(-pid, 0) || ((exitCode === 0 || mayLeaveGroup) && tree.scan().length > 0);
        const last = hasChildren ? await endOfChildren(run, own) : own;
        const end = { name, ...last, expected: run.endExpected, ...(run.endSignal && { askedBy: run.endSignal }) };
        if (this.#runs.get(name) === run) this.#runs.delete(name);
        this.#lastEnds.set(name, end);
        this.#updateGuard();
        onGone?.(pid);
        this.#onEnd(end);
        resolve(end);
      });
    });
    const run: ProcessRun = { pid, tree, mayLeaveGroup, ended, paused: false, endExpected: false };
    this.#runs.set(name, run);
    this.#updateGuard();
    this.#onStart?.(name);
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
    run.endExpected = true;
    send(run, "SIGKILL");
    await run.ended;
  }

  /** Sends SIGTERM, and SIGKILL if the process does not end in time. Waits for its end. Returns false after SIGKILL. */
  async stop(name: string, withinMs = this.#gracefulMs): Promise<boolean> {
    const run = this.#runs.get(name);
    if (run === undefined) return true;
    run.endExpected = true;
    this.resume(name);
    send(run, "SIGTERM");
    const isInTime = await Promise.race([run.ended.then(() => true), delay(withinMs, false, { ref: false })]);
    if (!isInTime) await this.kill(name);
    return isInTime;
  }

  /** Sets whether an end of the process is expected from now on. */
  expectEnd(name: string, isExpected = true): void {
    const run = this.#runs.get(name);
    if (run !== undefined) run.endExpected = isExpected;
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
    const kills = [...this.#runs.values()].map(({ tree }) => tree.killScript);
    // A process that is being killed can still create a file, which makes the first removal fail.
    const removals = this.#directories.map(shellWord).map((path) => `rm -rf ${path} || { sleep 1; rm -rf ${path}; }`);
    this.#guard.set([...kills, ...moreKills, ...removals].join("; "));
  }
}

/** Returns false if all processes have ended. */
function send(run: ProcessRun, signal: NodeJS.Signals): boolean {
  if (signal === "SIGTERM" || signal === "SIGKILL") run.endSignal = signal;
  // After SIGTERM, a server ends its children itself.
  const isForGroup = run.isOrphaned === undefined && (!run.mayLeaveGroup || signal === "SIGTERM");
  if (isForGroup) return sendSignal(-run.pid, signal);
  if (signal === "SIGKILL") run.tree.kill();
  else run.tree.signal(signal);
  return true;
}

type Ending = Pick<ProcessEnd, "how" | "exitCode" | "signal">;

/**
 * Waits for the children that outlive their parent: a server in the background, or one that still shuts down. A parent
 * that fails takes them along, or a forgotten helper would hide the crash of the server.
 */
async function endOfChildren(run: ProcessRun, parent: Ending): Promise<Ending> {
  const hasFailed = parent.exitCode !== 0 && run.endSignal === undefined;
  run.isOrphaned = true;
  if (hasFailed || run.endSignal === "SIGKILL") run.tree.kill();
  await run.tree.ended(Number.POSITIVE_INFINITY);
  if (hasFailed || run.endSignal === "SIGTERM") return parent;
  return { how: run.endSignal ?? "in the background", exitCode: null, signal: run.endSignal ?? null };
}
