/*
 * The starts and ends of one node's server. The drill knows those that its commands cause. With the preset, the journal
 * adds the log, the status of each exit, and the ends that no fault has caused.
 */
import { appendFileSync } from "node:fs";
import { messageOf } from "../../../../../core/text.ts";
import { type ExitStatus, statusOfCommand } from "../../../../../scenarios/drive/exit.ts";
import { type End, endOf, killedBy } from "../../../../../scenarios/drive/process-ends.ts";
import type { JournalEntry } from "../systemd/journal.ts";

interface Listener {
  readonly logFile: string;
  started(): void;
  /** @param isExpected a command of the drill has caused it */
  ended(end: End, isExpected: boolean): void;
}

/** Enough for the stacks of a panic. */
const lastLinesMax = 2_000;
/** The last lines of a process can follow systemd's notice of its exit. */
export const lastLinesMs = 500;
const withoutDiskFaults = { startedAtMs: 0, endedAtMs: 0, pauses: [], failedAtMs: undefined, isDiskRepaired: true };

export class NodeProcess {
  /** Undefined while it runs. */
  end: End | undefined;
  /** Why its log file is incomplete. */
  logProblem: string | undefined;
  readonly #listener: Listener;
  #lines: string[] = [];
  #hasLogged = false;
  #hasRestarted = false;
  /** The journal lags behind the commands, so it has its own view. */
  #inJournal: "running" | "stopping" | "ended" = "running";
  #bootId: string | undefined;
  #expected: "kill" | "stop" | undefined;
  #exit: { readonly status: ExitStatus; readonly wasAsked: boolean } | undefined;

  constructor(listener: Listener) {
    this.#listener = listener;
  }

  /** Whether the journal shows a start without any line of the server, which then probably logs to a file. */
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

  readonly read = ({ message, isOfSystemd, bootId }: JournalEntry): void => {
    if (bootId !== (this.#bootId ?? bootId)) this.#inJournal = "ended";
    this.#bootId = bootId;
    if (isOfSystemd) this.#readNotice(message);
    else this.#readLine(message);
  };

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

  #readNotice(message: string): void {
    const hasEnded = this.#inJournal === "ended";
    const status = statusIn(message);
    // A unit of the type simple logs only "Started".
    if (message.startsWith("Starting ") || (message.startsWith("Started ") && (hasEnded || this.end !== undefined))) {
      this.flush();
      this.#hasRestarted = true;
      [this.#inJournal, this.#expected, this.#lines] = ["running", undefined, []];
      this.started();
    } else if (message.startsWith("Stopping ") && !hasEnded) this.#inJournal = "stopping";
    else if (status !== undefined && !hasEnded) {
      if (this.#expected !== "kill") this.#exit = { status, wasAsked: this.#inJournal === "stopping" };
      this.#inJournal = "ended";
      setTimeout(this.flush, lastLinesMs).unref();
    }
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

/** systemd logs the status only of an exit that it takes for a failure. */
function statusIn(notice: string): ExitStatus | undefined {
  const [, how, code, name] = /: Main process exited, code=(\w+), status=(\d+)\/(\S+)/.exec(notice) ?? [];
  if (how !== undefined)
    return how === "exited" ? statusOfCommand(Number(code)) : { type: "signal", signal: `SIG${name}` };
  return /: (?:Deactivated successfully|Succeeded)\.$/.test(notice) ? { type: "code", code: 0 } : undefined;
}
