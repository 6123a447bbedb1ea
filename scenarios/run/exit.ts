/*
 * What a world knows about the end of one process. WebAssembly, native guests and drills all use these names.
 */

import { unreachable } from "../../core/index.ts";
import type { Calls } from "./excuses/evidence.ts";

/** The origin of a signal. "kernel" stands for a wrong instruction or address, and for a timer. */
export type SignalSender = "kernel" | "itself" | "otherProcess" | "faultline";

/** How a process has ended. */
export type ExitStatus =
  | { readonly type: "code"; readonly code: number }
  /** `signal` is a name such as "SIGABRT". Only the simulator knows the sender. */
  | { readonly type: "signal"; readonly signal: string; readonly sender?: SignalSender }
  | { readonly type: "powerLoss" }
  /** It ran in the background, where a drill gets no status. */
  | { readonly type: "unseen" };

/** One call in the stack of a native thread. A function that was inlined, or that ended with a tail call, has no frame. */
export interface StackFrame {
  /** Absent if no symbol covers the instruction. */
  readonly function?: string;
  /** The name of the program or library, without a folder. "?" for generated code and for a bad address. */
  readonly module: string;
  /** Of the next instruction: within the function if there is one, or else the address that addr2line takes. */
  readonly offset: number;
  /**
   * False for the C library, the loader, sanitizers and the standard library of the language. Such frames may differ
   * between computers. In a static program without symbols, all frames count as its own.
   */
  readonly isOwn: boolean;
}

/** The end of one process of a node. */
export interface Exit {
  readonly status: ExitStatus;
  /** The file name of its program. Absent if Faultline has killed the whole node, or if the node can only have one. */
  readonly program?: string | undefined;
  /** An end is reported again, with the same id, if it becomes that of a wrapper or of the whole node. */
  readonly processId?: number | undefined;
  /** Another process of the node has started it, and the node goes on without it. */
  readonly isChild?: boolean | undefined;
  /** It is neither a server nor a worker, but a program whose result its parent handles. Only the simulator knows that. */
  readonly isTool?: boolean | undefined;
  /** The signal that asks its node to shut down. Absent: SIGTERM. */
  readonly stopSignal?: string;
  /** The command has not waited for its children after SIGTERM, so a drill may have missed the end of the server. */
  readonly isOfWrapper?: boolean | undefined;
  /** Of the thread that has crashed, innermost first. Only native guests have this field and the next two. */
  readonly stack?: readonly StackFrame[] | undefined;
  /** The instruction that has raised its signal, and the address that it has used. */
  readonly fault?: { readonly instructionAt: number; readonly address: number } | undefined;
  /** Its last system calls as strace prints them, oldest first. */
  readonly lastCalls?: readonly string[] | undefined;
  /** How long before the end it has written each of its last lines. Only the simulator knows that. */
  readonly logAgesMs?: readonly number[] | undefined;
  /** What its calls had met. Only the simulator knows that. */
  readonly calls?: Calls | undefined;
}

/** The signals that a shell reports as 128 plus their number, and that no usual program has as its own exit code. */
const signalsOfCodes: { readonly [code: number]: string } = {
  132: "SIGILL",
  133: "SIGTRAP",
  134: "SIGABRT",
  135: "SIGBUS",
  136: "SIGFPE",
  137: "SIGKILL",
  139: "SIGSEGV",
  143: "SIGTERM",
};

/** The status of a command of a node. A wrapper such as `sh -c` turns the signal that has ended its server into a code. */
export function statusOfCommand(code: number): ExitStatus {
  const signal = signalsOfCodes[code];
  return signal === undefined ? { type: "code", code } : { type: "signal", signal };
}

/** Whether the process has ended with exit code 0. */
export const isSuccess = (status: ExitStatus): boolean => status.type === "code" && status.code === 0;

/** Whether one of these signals has ended the process. */
export const isSignal = (status: ExitStatus, ...names: readonly string[]): boolean =>
  status.type === "signal" && names.includes(status.signal);

/** Whether a process that has got SIGTERM has ended without an error. */
export const isOrderly = (status: ExitStatus): boolean => isSuccess(status) || isSignal(status, "SIGTERM");

/** Whether it has ended by a signal for a wrong address or instruction. */
export const isFault = (status: ExitStatus): boolean => isSignal(status, "SIGSEGV", "SIGBUS", "SIGILL", "SIGFPE");

/** Whether it has ended by a fault or an abort. Processes use the other signals to end each other. */
export const isCrashSignal = (status: ExitStatus): boolean =>
  isFault(status) || isSignal(status, "SIGABRT", "SIGTRAP", "SIGSYS");

/** For example "exit code 1" or "SIGABRT". */
export function statusText(status: ExitStatus): string {
  switch (status.type) {
    case "code":
      return `exit code ${status.code}`;
    case "signal":
      return status.signal;
    case "powerLoss":
      return "power lost";
    case "unseen":
      return "in the background";
    default:
      return unreachable(status);
  }
}
