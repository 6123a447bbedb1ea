/*
 * Explains the crash of a native process with its signal and its last system calls.
 */
import type { MadeCall } from "./kernel/execution.ts";
import type { Process } from "./kernel/process.ts";
import { signalName } from "./kernel/signals.ts";
import type { Thread } from "./kernel/thread.ts";
import { E, resultText } from "./linux/errors.ts";
import type { Fault } from "./linux/tracee.ts";
import { callName } from "./linux/x86-64.ts";

const callsMax = 8;
/** SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE and SIGSEGV. Processes use the other signals to end each other. */
const crashSignals = [4, 5, 6, 7, 8, 11];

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

/** Remembers the last calls and the last fault of each process. */
export class CrashNotes {
  readonly #calls = new WeakMap<Process, MadeCall[]>();
  readonly #faults = new WeakMap<Process, Fault & { readonly instructionAt: number }>();

  noteCall(process: Process, call: MadeCall): void {
    const calls = this.#calls.get(process) ?? [];
    if (calls.length === 0) this.#calls.set(process, calls);
    if (calls.push(call) > callsMax) calls.shift();
  }

  noteFault(process: Process, { tracee }: Thread, fault: Fault): void {
    this.#faults.set(process, { ...fault, instructionAt: tracee.registers.instructionAt });
  }

  /** The lines for the log of its node. Empty unless the process has crashed. */
  reportOf(process: Process): readonly string[] {
    const signal = (process.endStatus ?? 0) & 0x7f;
    if (!crashSignals.includes(signal)) return [];
    const fault = this.#faults.get(process);
    const calls = (this.#calls.get(process) ?? []).map((call) => `    ${callText(call)}`);
    const head = `${signalName(signal)}: the end of ${process.name}`;
    // A process that raises the signal itself has logged why, unless its handler only passes a fault on. Indented lines do
    // not count as a further reason.
    const first =
      fault?.signal !== signal
        ? `  ${head}`
        : `${head}, by the instruction at ${numberText(fault.instructionAt)} for the address ${numberText(fault.address)}`;
    return [first, "  its last system calls:", ...calls];
  }
}
