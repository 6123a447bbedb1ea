/*
 * The one ssh connection to a node. It logs in for its first script, and again for the first one after a loss. Heartbeats
 * use it too, so none reaches a node at which a repair cannot log in.
 */

import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from "node:child_process";
import { Socket } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import { printNote } from "../../../reports/host/print.ts";
import {
  followRequest,
  greeting,
  prelude,
  runRequest,
  shellCommand,
  splitFrame,
  unfollowRequest,
} from "./remote-shell.ts";

/** How to reach a shell on a node. */
export interface Route {
  readonly login: string;
  readonly sshOptions: readonly string[];
  readonly usesSudo: boolean;
  /** It goes through the operator's running master, because a login of its own is refused. */
  readonly usesMaster?: boolean;
}

/** How a script has ended. After a failed login, the code and the errors are those of ssh. */
export interface ScriptResult {
  /** null: its signal has ended the wait. */
  readonly exitCode: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

interface Job {
  readonly request: string;
  readonly onLine: ((line: string) => void) | undefined;
  readonly end: (exitCode: number | null) => void;
  stdout: string;
  stderr: string;
}

/** The exit code of ssh for a failed login or a lost connection. */
export const sshFailed = 255;
/** `ufw limit` refuses the sixth login within 30 s, and counts a refused one twice. With this pause, its block ends. */
export const loginPauseSeconds = 12;
const loginWindowMs = 30_000;
const firstPauseMs = 1_000;
/** The time for the last output of ssh. A process that it leaves behind can keep its pipes open. */
const lastOutputMs = 200;
const errorLengthMax = 2_000;

/**
 * ssh uses the first value of an option, so `ssh-options` override these, and these override the operator's configuration.
 */
const standardOptions = ["BatchMode=yes", "ConnectTimeout=10", "ServerAliveInterval=5", "EscapeChar=none"];
/** Behind a shared master, `ServerAliveInterval` has no effect, and each new login would use the same dead connection. */
const withoutMaster = "ControlPath=none";
/** The drill never becomes the master of the operator's later logins. */
const withMaster = "ControlMaster=no";
const failedAuthentication = /Permission denied \(|Too many authentication failures|Authentication failed/;
const masterCheckMs = 10_000;

const keepInput = ["-o", "StdinNull=no"];
let knowsStdinNull: boolean | undefined;

/** The operator's options for a login that reads its standard input, which `-n` and `StdinNull` would close. */
export function optionsWithInput(sshOptions: readonly string[]): string[] {
  // An older ssh refuses that option, and an IgnoreUnknown of ours would replace the operator's.
  knowsStdinNull ??= spawnSync("ssh", [...keepInput, "-V", "--"], { stdio: "ignore" }).status === 0;
  const others = sshOptions.map((it) => it.replace(/^(-[46AaCqTtvx]*)n/, "$1")).filter((it) => it !== "-");
  return [...(knowsStdinNull ? keepInput : []), ...others];
}

/** The program and the arguments that start this shell on the node. */
export const sshWordsOf = ({ login, sshOptions, usesSudo, usesMaster }: Route, shell: string): string[] => [
  "ssh",
  ...optionsWithInput(sshOptions),
  ...[...standardOptions, usesMaster ? withMaster : withoutMaster].flatMap((it) => ["-o", it]),
  "--",
  login,
  usesSudo ? `sudo -n ${shell}` : shell,
];

/** It asks only the master's socket, so the node sees no second failed login. */
const hasMaster = ({ login, sshOptions }: Route): boolean =>
  spawnSync("ssh", [...sshOptions, "-O", "check", "--", login], { stdio: "ignore", timeout: masterCheckMs }).status ===
  0;

/** Returns how long the next login must wait after those at the given times, which ascend. */
export function loginWaitMs(earlierMs: readonly number[], nowMs: number): number {
  const recent = earlierMs.filter((ms) => nowMs - ms < loginWindowMs);
  const lastMs = recent.at(-1);
  if (lastMs === undefined) return 0;
  return Math.max(0, lastMs + (recent.length === 1 ? firstPauseMs : loginPauseSeconds * 1_000) - nowMs);
}

/** Returns the remedy if sudo has printed this error. */
export function sudoRemedyOf(error: string): string | undefined {
  if (!/\bsudo(?::|ers)|not allowed to execute/.test(error)) return undefined;
  return /\btty\b/i.test(error)
    ? "set Defaults:USER !requiretty for this login in sudoers"
    : "give this login NOPASSWD: ALL in sudoers";
}

const openConnections = new Set<Connection>();

/** Ends the connections of this process. A later script logs in again. */
export function closeConnections(): void {
  for (const connection of openConnections) connection.close();
}

/** Without a script in progress, it does not keep this process alive. Ctrl-C at the terminal does not reach it. */
export class Connection {
  #route: Route;
  /** While the state is not "open", none of them has been sent. */
  readonly #jobs = new Map<number, Job>();
  #state: "closed" | "opening" | "open" = "closed";
  #child: ChildProcessWithoutNullStreams | undefined;
  #loginTimesMs: readonly number[] = [];
  #lastId = 0;
  /** The last errors of ssh. */
  #errors = "";
  #followed = { id: 0, unfinishedLine: "" };

  constructor(route: Route) {
    this.#route = route;
  }

  /** The route of its last login. */
  get route(): Route {
    return this.#route;
  }

  /** Runs a script with `sh`. The signal ends only the wait, unless the script has not been sent yet. */
  run(script: string, signal: AbortSignal): Promise<ScriptResult> {
    return this.#submit((id) => runRequest(id, script), signal, undefined);
  }

  /** Runs a script until the signal, and passes each line of its output on. Only one may run at a time. */
  follow(script: string, signal: AbortSignal, onLine: (line: string) => void): Promise<ScriptResult> {
    return this.#submit((id) => followRequest(id, script), signal, onLine);
  }

  /** The scripts in progress end as after a lost connection. */
  close(): void {
    this.#end(sshFailed);
  }

  #submit(requestOf: (id: number) => string, signal: AbortSignal, onLine: Job["onLine"]): Promise<ScriptResult> {
    if (signal.aborted) return Promise.resolve({ exitCode: null, stdout: "", stderr: "" });
    return new Promise((resolve) => {
      const id = ++this.#lastId;
      const keepAlive = setInterval(() => undefined, loginWindowMs);
      const abort = (): void => end(null);
      const end = (exitCode: number | null): void => {
        clearInterval(keepAlive);
        signal.removeEventListener("abort", abort);
        this.#jobs.delete(id);
        if (onLine !== undefined) this.#send(unfollowRequest);
        resolve({ exitCode, stdout: job.stdout, stderr: this.#state === "open" ? job.stderr : this.#errors });
      };
      const job: Job = { request: requestOf(id), onLine, end, stdout: "", stderr: "" };
      signal.addEventListener("abort", abort);
      this.#jobs.set(id, job);
      this.#send(job.request);
      if (this.#state === "closed") void this.#logInAfterPause();
    });
  }

  #send(request: string): void {
    if (this.#state === "open") this.#child?.stdin.write(`${request}\n`);
  }

  async #logInAfterPause(): Promise<void> {
    this.#state = "opening";
    await pause(loginWaitMs(this.#loginTimesMs, performance.now()), undefined, { ref: false });
    if (this.#child !== undefined) return;
    if (this.#jobs.size === 0) this.#state = "closed";
    else this.#logIn();
  }

  #logIn(): void {
    this.#loginTimesMs = [...this.#loginTimesMs.slice(-1), performance.now()];
    this.#errors = "";
    const [program = "", ...args] = sshWordsOf(this.#route, shellCommand);
    const child = spawn(program, args, { detached: true });
    this.#child = child;
    if (openConnections.size === 0) process.on("exit", closeConnections);
    openConnections.add(this);
    child.unref();
    for (const pipe of child.stdio) if (pipe instanceof Socket) pipe.unref();
    // A failed write means that ssh has exited, which has its own event.
    child.stdin.on("error", () => undefined);
    child.stderr.setEncoding("utf8").on("data", (text: string) => this.#noteError(text));
    let unfinished = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      const lines = (unfinished + text).split(/\r*\n/);
      unfinished = lines.pop() ?? "";
      for (const line of lines) this.#read(line);
    });
    const end = (): void => {
      if (this.#child !== child) return;
      // Whatever the code of ssh is, the outcome of a script that has been sent is unknown.
      const exitCode = this.#state === "open" ? sshFailed : (child.exitCode ?? sshFailed);
      if (exitCode === 0) this.#noteError("\nthe login has ended without running sh; give a login with a shell");
      const isRefused = this.#state === "opening" && exitCode === sshFailed && failedAuthentication.test(this.#errors);
      if (isRefused && !this.#route.usesMaster && hasMaster(this.#route)) this.#logInThroughMaster();
      else this.#end(exitCode || 1);
    };
    child.on("error", ({ message }) => this.#noteError(message)).on("close", end);
    child.on("exit", () => setTimeout(() => setImmediate(end), lastOutputMs).unref());
  }

  #logInThroughMaster(): void {
    printNote(
      `${this.#route.login} refuses a new login, so Faultline uses your ControlMaster; keep it open, because no repair can log in without it`,
    );
    for (const pipe of this.#child?.stdio ?? []) pipe?.destroy();
    this.#route = { ...this.#route, usesMaster: true };
    this.#logIn();
  }

  #noteError(text: string): void {
    this.#errors = (this.#errors + text).slice(-errorLengthMax);
  }

  #read(line: string): void {
    if (this.#state === "open") this.#readAnswer(line);
    else if (!line.endsWith(greeting)) this.#noteError(`${line}\n`);
    else {
      this.#state = "open";
      this.#errors = "the connection has ended\n";
      this.#send(prelude);
      for (const { request } of this.#jobs.values()) this.#send(request);
    }
  }

  #readAnswer(line: string): void {
    const { other, frame } = splitFrame(line);
    const followed = this.#followed;
    followed.unfinishedLine += other;
    if (frame === undefined) {
      this.#jobs.get(followed.id)?.onLine?.(followed.unfinishedLine);
      followed.unfinishedLine = "";
      return;
    }
    const job = this.#jobs.get(frame.id);
    if (job === undefined) return;
    if (frame.kind === "begin") this.#followed = { id: frame.id, unfinishedLine: "" };
    else if (frame.kind === "exit") job.end(Number(frame.text));
    else job[frame.kind === "out" ? "stdout" : "stderr"] += `${frame.text}\n`;
  }

  #end(exitCode: number): void {
    for (const pipe of this.#child?.stdio ?? []) pipe?.destroy();
    this.#child?.kill();
    this.#child = undefined;
    this.#state = "closed";
    openConnections.delete(this);
    if (openConnections.size === 0) process.off("exit", closeConnections);
    for (const job of [...this.#jobs.values()]) job.end(exitCode);
  }
}
