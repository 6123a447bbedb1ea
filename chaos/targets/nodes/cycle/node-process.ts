/*
 * The starts and ends of one node's server. The drill knows those that its commands cause. With the preset, its runtime
 * adds the log, the status of each exit, and the ends that no fault has caused.
 */
import { appendFileSync } from "node:fs";
import { unreachable } from "../../../../core/index.ts";
import { messageOf } from "../../../../core/text.ts";
import { type End, endOf, killedBy } from "../../../../scenarios/run/process-ends.ts";
import { showsBug } from "../../../../scenarios/run/process-exit.ts";
import type { LogReader } from "../preset/server-log.ts";
import type { ServerEvent } from "../runtimes/runtime.ts";

interface Listener {
  readonly logFile: string;
  started(): void;
  /** @param isExpected a command of the drill has caused it */
  ended(end: End, isExpected: boolean): void;
}

type Cause = "kill" | "stop";
type ExitEvent = Extract<ServerEvent, { readonly type: "exit" }>;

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
  /** The ends that the drill has caused, and that the log has not shown yet. */
  #expected: Cause[] = [];
  #exit: (ExitEvent & { readonly cause: Cause | "operator" | undefined }) | undefined;

  constructor(listener: Listener) {
    this.#listener = listener;
  }

  /** Whether the runtime shows a start without any line of the server, which then probably logs to a file. */
  get logsElsewhere(): boolean {
    return this.#hasRestarted && !this.#hasLogged;
  }

  /** Call it before a command that ends the process, and with undefined if the process has survived it. */
  expect(end: Cause | undefined): void {
    this.#expected = end === undefined ? [] : [...this.#expected, end];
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
    this.#expected = [];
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
        // The log has missed the exit.
        if (!hasEnded) this.#expected.shift();
        this.#readStart();
        break;
      case "started":
        if (hasEnded || this.end !== undefined) this.#readStart();
        break;
      case "stopping":
        if (!hasEnded) this.#inLog = "stopping";
        break;
      case "exit":
        if (!hasEnded) this.#readExit(event);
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
    this.#lines = [];
    this.started();
  }

  #readExit(exit: ExitEvent): void {
    const cause = this.#expected.shift() ?? (this.#inLog === "stopping" ? "operator" : undefined);
    if (cause !== "kill") this.#exit = { ...exit, cause };
    this.#inLog = "ended";
    setTimeout(this.flush, lastLinesMs).unref();
  }

  /** Reports an exit that still waits for its last lines. */
  readonly flush = (): void => {
    if (this.#exit === undefined) return;
    const { status, mayBeAsked, cause } = this.#exit;
    this.#exit = undefined;
    const log = [...this.#lines];
    const end: End =
      mayBeAsked && !showsBug({ status, log })
        ? { status, reason: "stopped", wasAsked: true, log }
        : endOf({ status }, { ...withoutDiskFaults, log, wasAsked: cause !== undefined });
    this.ended(end, cause === "stop");
  };
}
