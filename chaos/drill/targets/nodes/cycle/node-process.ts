/*
 * The starts and ends of one node's server. The drill knows those that its commands cause. With the preset, its runtime
 * adds the log, the status of each exit, and the ends that no fault has caused.
 */
import { appendFileSync } from "node:fs";
import { unreachable } from "../../../../../core/index.ts";
import { messageOf } from "../../../../../core/text.ts";
import type { ExitStatus } from "../../../../../scenarios/drive/exit.ts";
import { type End, endOf, killedBy } from "../../../../../scenarios/drive/process-ends.ts";
import type { LogReader } from "../preset/server-log.ts";
import type { ServerEvent } from "../runtimes/runtime.ts";

interface Listener {
  readonly logFile: string;
  started(): void;
  /** @param isExpected a command of the drill has caused it */
  ended(end: End, isExpected: boolean): void;
}

/** Enough for the stacks of a panic. */
const lastLinesMax = 2_000;
/** The last lines of a process can follow the notice of its exit. */
export const lastLinesMs = 500;
const withoutDiskFaults = { startedAtMs: 0, endedAtMs: 0, pauses: [], failedAtMs: undefined, isDiskRepaired: true };

export class NodeProcess implements LogReader {
  /** Undefined while it runs. */
  end: End | undefined;
  /** Why its log file is incomplete. */
  logProblem: string | undefined;
  readonly #listener: Listener;
  #lines: string[] = [];
  #hasLogged = false;
  #hasRestarted = false;
  /** The log lags behind the commands, so it has its own view. */
  #inLog: "running" | "stopping" | "ended" = "running";
  #expected: "kill" | "stop" | undefined;
  #exit: { readonly status: ExitStatus; readonly wasAsked: boolean } | undefined;

  constructor(listener: Listener) {
    this.#listener = listener;
  }

  /** Whether the runtime shows a start without any line of the server, which then probably logs to a file. */
  get logsElsewhere(): boolean {
    return this.#hasRestarted && !this.#hasLogged;
  }

  /** Call it before a command that ends the process, and with undefined if the process has survived it. */
  expect(end: "kill" | "stop" | undefined): void {
    this.#expected = end;
  }

  /** Reports a start, unless it is known already. */
  started(): void {
    if (this.end === undefined) return;
    this.end = undefined;
    this.#listener.started();
  }

  /** Reports an end, unless it is known already. */
  ended(end = killedBy("SIGKILL"), isExpected = true): void {
    if (this.end !== undefined) return;
    this.end = end;
    this.#listener.ended(end, isExpected);
  }

  noteBoot(): void {
    this.#inLog = "ended";
  }

  read(event: ServerEvent): void {
    const hasEnded = this.#inLog === "ended";
    switch (event.type) {
      case "line":
        this.#readLine(event.text);
        break;
      case "gap":
        this.logProblem = event.reason;
        break;
      case "starting":
      case "started":
        if (event.type === "starting" || hasEnded || this.end !== undefined) this.#readStart();
        break;
      case "stopping":
        if (!hasEnded) this.#inLog = "stopping";
        break;
      case "exit":
        if (!hasEnded) this.#readExit(event.status, event.wasAsked === true || this.#inLog === "stopping");
        break;
      default:
        unreachable(event);
    }
  }

  #readLine(line: string): void {
    this.#hasLogged = true;
    if (this.#lines.push(line) > lastLinesMax) this.#lines.shift();
    try {
      appendFileSync(this.#listener.logFile, `${line}\n`);
    } catch (error) {
      // A full disk must not prevent a repair.
      this.logProblem = messageOf(error);
    }
  }

  #readStart(): void {
    this.flush();
    this.#hasRestarted = true;
    this.#inLog = "running";
    this.#expected = undefined;
    this.#lines = [];
    this.started();
  }

  #readExit(status: ExitStatus, wasAsked: boolean): void {
    if (this.#expected !== "kill") this.#exit = { status, wasAsked };
    this.#inLog = "ended";
    setTimeout(this.flush, lastLinesMs).unref();
  }

  /** Reports an exit that still waits for its last lines. */
  readonly flush = (): void => {
    if (this.#exit === undefined) return;
    const [{ status, wasAsked }, isExpected] = [this.#exit, this.#expected === "stop"];
    this.#exit = undefined;
    const log = [...this.#lines];
    this.ended(endOf({ status }, { ...withoutDiskFaults, log, wasAsked: wasAsked || isExpected }), isExpected);
  };
}
