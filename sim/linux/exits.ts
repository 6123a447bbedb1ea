/*
 * Describes the end of each native process. A crash also gets the sender of its signal, its stack and its last system calls.
 */

import { assert } from "../../core/index.ts";
import {
  type Exit,
  type ExitStatus,
  isCrashSignal,
  type SignalSender,
  statusOfCommand,
} from "../../scenarios/run/exit.ts";
import { isRuntimeError } from "../../scenarios/run/logs/crash-log.ts";
import type { GuestExit } from "../machine/process.ts";
import { handledCrashOf, stackOf } from "./backtrace/stack.ts";
import { crashSignals } from "./backtrace/unwind.ts";
import type { CallEvidence } from "./call-evidence.ts";
import type { MadeCall } from "./kernel/execution.ts";
import type { Process } from "./kernel/process.ts";
import { origin, type SignalInfo, signalName } from "./kernel/signals.ts";
import type { Thread } from "./kernel/thread.ts";
import type { ProcessLogs } from "./logs.ts";
import { callName } from "./ptrace/call-numbers.ts";
import { E, resultText } from "./ptrace/errors.ts";
import type { Fault } from "./ptrace/tracee.ts";

const callsMax = 8;
const servingCalls = new Set(["listen", "accept", "accept4"]);
/** A wrapper passes the exit code of its child on within this time. */
const passesOnWithinMs = 1_000;

const numberText = (value: number): string =>
  value > 0xffff && value < 2 ** 47 && value >> 12 !== -1 ? `0x${value.toString(16)}` : `${value | 0}`;

/** `[1234] openat(-100, 0x4d0000001000, 0) "/data/log" = ENOENT`. Only the first three arguments are shown. */
function callText({ threadId, number, firstArguments, path, result }: MadeCall): string {
  const outcome =
    result === undefined
      ? ""
      : ` = ${result < 0 ? resultText(result === E.RESTART ? E.INTR : result) : numberText(result)}`;
  return `[${threadId}] ${callName(number)}(${firstArguments.map(numberText).join(", ")})${path === undefined ? "" : ` "${path}"`}${outcome}`;
}

interface Notes {
  readonly calls: MadeCall[];
  /** By the number of a signal. */
  readonly origins: Map<number, { readonly sender: SignalSender } & Pick<Exit, "fault">>;
  stack?: Exit["stack"];
  /** The signal in whose handler it has ended itself. It counts in place of the status that the handler has chosen. */
  hiddenSignal?: number | undefined;
  hasServed?: boolean;
  /** Its last child that has failed, and its own last line at that time. */
  failure?: { readonly exit: GuestExit; readonly atMs: number; readonly line: string | undefined };
}

/** Collects what the ends of the processes of one start need. */
export class ExitNotes {
  readonly #notes = new WeakMap<Process, Notes>();
  readonly #logs: ProcessLogs;
  readonly #evidence: CallEvidence;

  constructor(logs: ProcessLogs, evidence: CallEvidence) {
    this.#evidence = evidence;
    this.#logs = logs;
  }

  noteCall(process: Process, call: MadeCall): void {
    const notes = this.#notesOf(process);
    if (notes.calls.push(call) > callsMax) notes.calls.shift();
    notes.hasServed ||= servingCalls.has(callName(call.number));
  }

  noteFault(process: Process, { tracee }: Thread, { signal, address }: Fault): void {
    const fault = { address, instructionAt: tracee.registers.instructionAt };
    this.#notesOf(process).origins.set(signal, { sender: "kernel", fault });
  }

  noteSignal(process: Process, info: SignalInfo): void {
    const [{ origins }, sender] = [this.#notesOf(process), senderOf(info, process)];
    // A handler often raises its signal again, which does not change where that came from.
    if (sender !== "itself" || !origins.has(info.signal)) origins.set(info.signal, { sender });
  }

  /** Call it when a thread ends its own process, while the real thread still exists. @param status as of wait(2) */
  noteLastStep(process: Process, thread: Thread, status: number): void {
    const notes = this.#notesOf(process);
    if (thread.state !== "ended" && this.#mayHideCrash(process, status))
      notes.hiddenSignal = handledCrashOf(thread, process);
    if (isCrashSignal(this.#statusOf(process, notes.hiddenSignal ?? status))) notes.stack = stackOf(thread, process);
  }

  /** Call it once for each process that has ended. A wrapper gets the end of the child whose status it passes on. */
  exitOf(process: Process, { isChild, atMs }: { readonly isChild: boolean; readonly atMs: number }): GuestExit {
    const own = this.#ownExitOf(process, isChild);
    const exit = { ...(this.#passedOn(process, own, atMs) ?? own), isChild };
    const { parent } = process;
    if (parent !== undefined && exit.code !== 0)
      this.#notesOf(parent).failure = { exit, atMs, line: this.#logs.linesOf(parent).at(-1) };
    return exit;
  }

  #mayHideCrash(process: Process, endStatus: number): boolean {
    const [{ origins }, status] = [this.#notesOf(process), this.#statusOf(process, endStatus)];
    if (!crashSignals.some((signal) => origins.has(signal))) return false;
    if (status.type !== "signal") return true;
    // A runtime such as the JVM reports the fault before it aborts.
    return status.sender === "itself" && !(isCrashSignal(status) && isRuntimeError(this.#logs.linesOf(process)));
  }

  #ownExitOf(process: Process, isChild: boolean): GuestExit {
    const { endStatus, name: program, id: processId } = process;
    assert(endStatus !== undefined, "only a process that has ended has an exit");
    const { calls, origins, stack, hiddenSignal, hasServed } = this.#notesOf(process);
    const [signal, exact] = [endStatus & 0x7f, this.#statusOf(process, hiddenSignal ?? endStatus)];
    const code = signal === 0 ? endStatus >> 8 : 128 + signal;
    const status = exact.type === "code" && !isChild ? statusOfCommand(code) : exact;
    // A command may end because of an error that only its child has logged.
    const log = isChild || isCrashSignal(exact) ? this.#logs.linesOf(process) : this.#logs.familyLinesOf(process);
    const exit = { status, code, program, processId, log: [...log], calls: this.#evidence.callsOf(process) };
    if (!isCrashSignal(exact)) return { ...exit, isTool: !hasServed && runsTool(process) };
    return { ...exit, stack, fault: origins.get(hiddenSignal ?? signal)?.fault, lastCalls: calls.map(callText) };
  }

  #passedOn(process: Process, { code, status, fault }: GuestExit, atMs: number): GuestExit | undefined {
    const { failure } = this.#notesOf(process);
    if (failure?.exit.code !== code || fault !== undefined) return undefined;
    const sender = status.type === "signal" ? status.sender : undefined;
    // A shell prints the name of the signal, and exits. A program such as `timeout` raises that signal in silence.
    if (sender === undefined && code > 128 && failure.exit.status.type === "signal") return failure.exit;
    const isPrompt = atMs - failure.atMs <= passesOnWithinMs && failure.line === this.#logs.linesOf(process).at(-1);
    const isWrapper = sender === undefined || (sender === "itself" && process.name !== failure.exit.program);
    return isPrompt && isWrapper ? failure.exit : undefined;
  }

  #statusOf(process: Process, status: number): ExitStatus {
    const signal = status & 0x7f;
    if (signal === 0) return { type: "code", code: status >> 8 };
    const { sender = "kernel" } = this.#notesOf(process).origins.get(signal) ?? {};
    return { type: "signal", signal: signalName(signal), sender };
  }

  #notesOf(process: Process): Notes {
    const known = this.#notes.get(process);
    if (known !== undefined) return known;
    const notes: Notes = { calls: [], origins: new Map() };
    this.#notes.set(process, notes);
    return notes;
  }
}

/** Whether it runs another program than its parent, or a script such as `python3 -c …`, for a parent that is still there. */
function runsTool({ image, firstImage, parent }: Process): boolean {
  if (image === firstImage || parent?.image !== firstImage) return false;
  const [, flag, ...rest] = image.words;
  const isInlineScript = (flag === "-c" || flag === "-e") && rest.length === 1;
  return isInlineScript || image.program.entry.path !== firstImage.program.entry.path;
}

function senderOf({ code, sender, isFromOutside }: SignalInfo, { id }: Process): SignalSender {
  if (code === origin.kernel || code === origin.timer) return "kernel";
  if (isFromOutside) return "faultline";
  return sender === id ? "itself" : "otherProcess";
}
