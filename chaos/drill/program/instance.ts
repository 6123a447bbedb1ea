/*
 * One instance of a user's command, as faults see it. Signals go to its whole process group, because commands such as
 * `go run`, `npm start` and shell scripts do their work in a child process.
 */
import { spawn } from "node:child_process";
import { appendFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import type { ProgramEvent } from "../../../scenarios/history/history.ts";
import type { TargetProcess } from "../../../scenarios/program/fault-targets.ts";
import { ExitGuard } from "../../cluster/exit-guard.ts";

export interface InstanceOptions {
  readonly name: string;
  readonly words: readonly string[];
  readonly env: { readonly [variable: string]: string | undefined };
  /** Receives the standard output of all incarnations. */
  readonly outputFile: string;
  readonly onEvent: (kind: ProgramEvent["kind"], text: string) => void;
  /** Called when the command ends by itself. `failure` is undefined for exit code 0. */
  readonly onExit: (failure: string | undefined) => void;
  readonly onStartError: (error: Error) => void;
  /** Called by `close` when the command is gone. */
  readonly onClose: () => Promise<void>;
}

interface Incarnation {
  readonly pid: number | undefined;
  /** Resolves after the last line of output. */
  readonly ended: Promise<void>;
}

/** Time between SIGTERM and SIGKILL. */
const gracefulMs = 5_000;
/** A daemon that has left the process group can keep the pipes open for ever. */
const lastOutputMs = 1_000;

export class Instance implements TargetProcess {
  state: TargetProcess["state"] = "exited";
  readonly clients: ReadonlySet<string>;
  readonly #options: InstanceOptions;
  readonly #guard = new ExitGuard();
  /** Undefined while no process group exists, so that a reused process id is never signalled. */
  #current: Incarnation | undefined;
  #endIsExpected = false;

  constructor(options: InstanceOptions) {
    this.#options = options;
    this.clients = new Set([options.name]);
  }

  /** Also makes the first start. It waits for the end of a killed incarnation, which may still hold a port or a lock. */
  restart(): void {
    this.state = "running";
    const start = (): void => {
      if (this.#current !== undefined || (this.state !== "running" && this.state !== "paused")) return;
      this.#current = this.#spawn();
      if (this.state === "paused") this.#signal("SIGSTOP");
    };
    if (this.#current === undefined) start();
    else this.#current.ended.then(start, this.#options.onStartError);
  }

  kill(): void {
    this.#change("killed", "SIGKILL");
    this.#options.onEvent("killed", "");
  }

  pause(): void {
    this.#change("paused", "SIGSTOP");
    this.#options.onEvent("paused", "");
  }

  resume(): void {
    this.#change("running", "SIGCONT");
    this.#options.onEvent("resumed", "");
  }

  /** Ends the command, and resolves when it is gone. Its exit code is not reported. */
  async close(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    this.#change("killed", signal);
    this.#signal("SIGCONT");
    const timer = setTimeout(() => this.#signal("SIGKILL"), gracefulMs);
    await this.#current?.ended;
    clearTimeout(timer);
    await this.#options.onClose();
  }

  #change(state: TargetProcess["state"], signal: NodeJS.Signals): void {
    this.state = state;
    if (state === "killed") this.#endIsExpected = true;
    this.#signal(signal);
  }

  #spawn(): Incarnation {
    const { words, env, outputFile, onEvent, onExit, onStartError } = this.#options;
    const [command = "", ...args] = words;
    const child = spawn(command, args, { env, stdio: ["ignore", "pipe", "pipe"], detached: true });
    child.once("error", onStartError);
    if (child.pid === undefined) return { pid: undefined, ended: Promise.resolve() };
    this.#guard.set(`kill -9 -${child.pid}`);
    this.#endIsExpected = false;
    onEvent("started", "");
    child.stdout.on("data", (bytes: Buffer) => appendFileSync(outputFile, bytes));
    for (const input of [child.stdout, child.stderr])
      createInterface({ input }).on("line", (line) => onEvent("output", line));
    const closed = new Promise((resolve) => child.once("close", resolve));
    const exited = new Promise<string>((resolve) =>
      child.once("exit", (code, signal) => resolve(signal ?? `exit code ${code}`)),
    );
    const ended = exited.then(async (how) => {
      const isOwnEnd = !this.#endIsExpected;
      // The children of the command end with it.
      this.#signal("SIGKILL");
      await Promise.race([closed, sleep(lastOutputMs, undefined, { ref: false })]);
      child.stdout.destroy();
      child.stderr.destroy();
      this.#current = undefined;
      this.#guard.set("");
      if (!isOwnEnd) return;
      this.state = "exited";
      onEvent("exited", how);
      onExit(how === "exit code 0" ? undefined : how);
    });
    return { pid: child.pid, ended };
  }

  #signal(signal: NodeJS.Signals): void {
    const pid = this.#current?.pid;
    if (pid === undefined) return;
    try {
      process.kill(-pid, signal);
    } catch (error) {
      // The group has ended. macOS reports EPERM for a group of zombies.
      if (!(error instanceof Error && "code" in error && (error.code === "ESRCH" || error.code === "EPERM")))
        throw error;
    }
  }
}
