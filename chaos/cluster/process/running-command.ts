/*
 * One command with its children. Signals go to all of them, and it has ended when none is left.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { type ExitStatus, isCrashSignal, isSignal, statusOfCommand } from "../../../scenarios/run/exit.ts";
import { type ProcessTree, sendSignal } from "./process-tree.ts";

/** A program with its arguments and its surroundings. */
export interface CommandStart {
  readonly command: string;
  readonly args: readonly string[];
  readonly env: { readonly [variable: string]: string | undefined };
  readonly logFile: string;
  /** Default: the working directory of this process. */
  readonly cwd?: string;
  /** Its children may have sessions of their own, as those of PostgreSQL. Kills and pauses then search for them. */
  readonly mayLeaveGroup?: boolean | undefined;
}

/** Both fields are null for a server in the background, whose status only `init` gets. */
interface Ending {
  readonly exitCode: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** How a command has ended, and what the supervisor had done before. */
export interface CommandEnd extends Ending {
  /** Whether the supervisor ended the process, or expected it to end by itself. */
  readonly expected: boolean;
  /** The last signal with which the supervisor has asked it to end. */
  readonly askedBy?: "SIGTERM" | "SIGKILL";
  /** It has not waited for its children after SIGTERM, so its status says nothing about theirs. */
  readonly isOfWrapper?: true;
}

/** The end of a real process in the terms of all worlds. */
export function statusOf({ exitCode, signal }: Ending): ExitStatus {
  if (signal !== null) return { type: "signal", signal };
  return exitCode === null ? { type: "unseen" } : statusOfCommand(exitCode);
}

/** It has its own process group, so that Ctrl-C at the terminal reaches only this process, which then stops it in order. */
export class RunningCommand {
  readonly pid: number;
  readonly tree: ProcessTree;
  readonly ended: Promise<CommandEnd>;
  isEndExpected = false;
  readonly #mayLeaveGroup: boolean;
  /** "orphaned": the first process has ended, and its children go on. */
  #state: "running" | "orphaned" | "ended" = "running";
  #askedBy: CommandEnd["askedBy"];
  #hadChildrenAtStop = false;

  /** Appends its output to the log file. If it cannot be run, returns the promise of the reason. */
  static start(start: CommandStart, tree: ProcessTree): RunningCommand | Promise<string> {
    const { command, args, env, cwd, logFile, mayLeaveGroup = false } = start;
    const log = openSync(logFile, "a");
    const marker = mayLeaveGroup ? [tree.openMarker(dirname(logFile))] : [];
    const child = spawn(command, [...args], {
      // The assertions of a Go server write to the log by its name.
      env: { ...env, ...tree.variables, FAULTLINE_NODE_LOG: resolve(logFile) },
      cwd,
      stdio: ["ignore", log, log, ...marker],
      detached: true,
    });
    for (const file of [log, ...marker]) closeSync(file);
    if (child.pid === undefined)
      return once(child, "error").then(([{ message }]) => `${command} cannot be run: ${message}`);
    const exited = once(child, "exit").then(([exitCode, signal]) => ({ exitCode, signal }));
    return new RunningCommand(child.pid, tree, mayLeaveGroup, exited);
  }

  private constructor(pid: number, tree: ProcessTree, mayLeaveGroup: boolean, exited: Promise<Ending>) {
    this.pid = pid;
    this.tree = tree;
    this.#mayLeaveGroup = mayLeaveGroup;
    tree.adopt(pid);
    this.ended = exited.then((own) => this.#endAfter(own));
  }

  /** Returns false if all its processes have ended. */
  send(signal: NodeJS.Signals): boolean {
    if (this.#state === "ended") return false;
    if (signal === "SIGTERM" || signal === "SIGKILL") this.#askedBy = signal;
    if (signal === "SIGTERM") this.#hadChildrenAtStop ||= this.tree.scan().length > 1;
    // After SIGTERM, a server ends its children itself.
    const isForGroup = this.#state === "running" && (!this.#mayLeaveGroup || signal === "SIGTERM");
    if (isForGroup) return sendSignal(-this.pid, signal);
    if (signal === "SIGKILL") this.tree.kill();
    else this.tree.signal(signal);
    return true;
  }

  async #endAfter(own: Ending): Promise<CommandEnd> {
    // A scan is too slow for each kill. Only a script that succeeds may have left a daemon outside its group.
    const mayHaveDaemon = own.exitCode === 0 || this.#mayLeaveGroup;
    const hasChildren = sendSignal(-this.pid, 0) || (mayHaveDaemon && this.tree.scan().length > 0);
    const last = hasChildren ? await this.#endOfChildren(own) : own;
    this.#state = "ended";
    // The children of a wrapper that dies of SIGTERM can be gone before its end is reported.
    const hasLeftChildren = hasChildren || (this.#hadChildrenAtStop && isSignal(statusOf(own), "SIGTERM"));
    const isOfWrapper = this.#askedBy === "SIGTERM" && hasLeftChildren;
    return {
      ...last,
      ...(isOfWrapper && { isOfWrapper }),
      expected: this.isEndExpected,
      ...(this.#askedBy && { askedBy: this.#askedBy }),
    };
  }

  /**
   * Waits for the children that outlive their parent: a server in the background, or one that still shuts down. A parent
   * that fails takes them along, or a forgotten helper would hide the crash of the server.
   */
  async #endOfChildren(parent: Ending): Promise<Ending> {
    const hasFailed = (parent.exitCode !== 0 && this.#askedBy === undefined) || isCrashSignal(statusOf(parent));
    this.#state = "orphaned";
    if (hasFailed || this.#askedBy === "SIGKILL") this.tree.kill();
    await this.tree.ended(Number.POSITIVE_INFINITY);
    return hasFailed || this.#askedBy === "SIGTERM" ? parent : { exitCode: null, signal: this.#askedBy ?? null };
  }
}
