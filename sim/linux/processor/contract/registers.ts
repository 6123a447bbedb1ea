/*
 * The general registers of a stopped thread, by their roles.
 */

/** What a handler of a signal finds on its stack. */
export interface SignalFrame {
  readonly signal: number;
  readonly handler: number;
  readonly returnAt: number;
  /** The action has SA_RESTORER, so `returnAt` is valid. */
  readonly hasRestorer: boolean;
  /** The address of `MachineCode.vdso`. */
  readonly vdsoCodeAt: number;
  readonly info: Buffer;
  readonly mask: bigint;
  /** As sigaltstack(2) gives it. */
  readonly alternateStack: Buffer;
  /** Undefined: the frame lies on the current stack. */
  readonly stackTop: number | undefined;
  readonly extended: Buffer;
}

/** A copy, which the thread gets when it runs again. */
export interface Registers {
  /** All of its state. */
  readonly words: Int32Array;
  /** A view of the set NT_PRSTATUS, with which `words` begins. */
  readonly bytes: Buffer;
  /** The number of the system call at which it has stopped. */
  readonly call: number;
  /** Whether that call uses the ABI of 32 bits. */
  readonly isCallOf32Bits: boolean;
  readonly instructionAt: number;
  stackAt: number;
  threadPointer: number;
  flags: number;
  /** A copy of the values, by the numbers that DWARF gives the registers. */
  readonly numbered: readonly number[];
  /** Equal for two stops only if all general registers are equal. */
  readonly state: string;
  /** Takes the words that the kernel has given. */
  load(words: Int32Array): void;
  /** The position counts from 0. An argument of 32 bits may have any upper half, so its reader needs `| 0`. */
  argument(position: number): number;
  /** A view of a register, by its number in machine code. */
  general(number: number): Buffer;
  /** Goes on after an instruction that the supervisor has carried out. */
  skipInstruction(lengthBytes: number): void;
  /** The result may replace the first argument. */
  setResult(value: number): void;
  /** The kernel does not make the call at which the thread stands. */
  skipCall(): void;
  /** The thread makes its last call again. Returns the value that the register of the result needs for that. */
  repeatCall(number: number, firstArgument: number): number;
  /** Prepares a real call. The thread then stops at the call `gateEnd`, whose first argument is the result. */
  enterGate(gateAt: number, number: number, values: readonly number[]): void;
  /** Sets the state in which a new program begins. */
  enterProgram(start: { readonly entryAt: number; readonly stackAt: number }): void;
  /** Returns the frame, which the caller writes at the new top of the stack. Its size is the same on all models. */
  enterHandler(frame: SignalFrame): Buffer;
  /** Takes the registers from the frame of a handler that has returned. Returns the mask of signals in it. */
  leaveHandler(read: (at: number, length: number) => Buffer): bigint;
  /** Carries out the instruction with this code if it reads the processor's counter of time, which runs at 1 GHz. */
  readCounter(code: Buffer, ticks: number): boolean;
}
