/*
 * Walks from the registers of a stopped thread to its callers. The tables of the compiler give exact frames.
 * Code without tables, such as that of Go, musl or a JIT compiler, is passed by its frame pointer or by a search for a
 * return address. A damaged stack ends the walk.
 */

import { get64 } from "../bytes.ts";
import { UnreadableTable } from "../elf/dwarf-reader.ts";
import { processor } from "../processor/current.ts";
import { unlessRefusal } from "../ptrace/errors.ts";
import type { Tracee } from "../ptrace/tracee.ts";
import { describedCaller, type RegisterValues } from "./frame-rules.ts";
import type { Modules } from "./modules.ts";

/** The place of one running function. */
export interface Activation {
  /** Where it would go on. After a call of `abort`, that may already be the next function. */
  readonly nextAt: number;
  /** An address within its current instruction. */
  readonly currentAt: number;
}

/** The frame that the kernel has put on the stack for the handler of a signal. */
export interface HandlerFrame {
  readonly signal: number;
  readonly at: number;
  /** The walk has passed code without tables, so the frame may be left over from an earlier signal. */
  readonly isGuess: boolean;
}

/** What a walk has found, innermost first. */
interface Walk {
  /** Without the handlers of a crash. */
  readonly activations: readonly Activation[];
  readonly handlers: readonly HandlerFrame[];
}

const [framesMax, searchedWordsMax] = [64, 256];
/** SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE and SIGSEGV. */
export const crashSignals: readonly number[] = [4, 5, 6, 7, 8, 11];
const { register, endsWithCall, signalReturnCode, signalFrame } = processor.stacks;

/** Returns the innermost functions, and the handlers of signals among them. */
export function unwind(tracee: Tracee, modules: Modules): Walk {
  const stack = new StackReader(tracee, modules);
  let activations: Activation[] = [];
  let values: RegisterValues = tracee.registers.numbered;
  const handlers: HandlerFrame[] = [];
  let [isInCall, isGuess, hasExactStack] = [false, false, true];
  for (let frames = 0; frames < framesMax; frames++) {
    const [nextAt, stackAt] = [values[register.instruction], values[register.stack]];
    if (nextAt === undefined || stackAt === undefined || (isInCall && !modules.isCode(nextAt))) break;
    const interruption = stack.interruptionAt(nextAt, values);
    if (interruption === undefined) {
      const currentAt = isInCall ? nextAt - 1 : nextAt;
      activations.push({ nextAt, currentAt });
      const described: RegisterValues | undefined = hasExactStack
        ? stack.describedCaller(values, currentAt)
        : undefined;
      isGuess ||= described === undefined;
      // With a link register, a function saves its return address anywhere in its frame. So a guess gives only a lower
      // bound of the caller's stack pointer, and the tables need the exact one.
      hasExactStack = described !== undefined || register.link === undefined || !modules.isCode(nextAt);
      values = described ?? stack.guessedCaller(values, stackAt, isInCall);
    } else {
      if (crashSignals.includes(interruption.signal) && frames + 1 < framesMax) activations = [];
      handlers.push({ signal: interruption.signal, at: interruption.at, isGuess });
      hasExactStack = true;
      values = interruption.values;
    }
    isInCall = interruption === undefined;
  }
  return { activations, handlers };
}

/** The three ways from a frame to the next one. */
class StackReader {
  readonly #tracee: Tracee;
  readonly #modules: Modules;

  constructor(tracee: Tracee, modules: Modules) {
    this.#tracee = tracee;
    this.#modules = modules;
  }

  /** If a handler returns to this place, returns its signal and the registers of the code that it has interrupted. */
  interruptionAt(
    nextAt: number,
    values: RegisterValues,
  ): { readonly signal: number; readonly at: number; readonly values: RegisterValues } | undefined {
    const anchorAt = values[signalFrame.anchor.register];
    if (anchorAt === undefined || !this.#hasCode(nextAt, 9, signalReturnCode)) return undefined;
    const at = anchorAt - signalFrame.anchor.offset;
    const frame = this.#read(at, signalFrame.sizeBytes);
    if (frame === undefined) return undefined;
    const registers = processor.registers.create();
    registers.leaveHandler(() => frame);
    return { signal: frame.readInt32LE(signalFrame.signalOffset), at, values: registers.numbered };
  }

  /** Returns undefined if no usable table describes that instruction. */
  describedCaller(values: RegisterValues, currentAt: number): RegisterValues | undefined {
    const module = this.#modules.at(currentAt);
    if (module === undefined) return undefined;
    try {
      const address = currentAt - module.shift;
      const description = module.callFrames.at(address);
      return description && describedCaller(description, address, { values, wordAt: this.#wordAt });
    } catch (error) {
      if (error instanceof UnreadableTable) return undefined;
      throw error;
    }
  }

  /** Returns no values if it finds no caller. */
  guessedCaller(values: RegisterValues, stackAt: number, isInCall: boolean): RegisterValues {
    const returnFrom = (slot: number): RegisterValues =>
      values.with(register.instruction, this.#wordAt(slot)).with(register.stack, slot + 8);
    // After a call through a bad pointer, and in a small function, the frame pointer is still that of the caller.
    const [{ link }, frameAt] = [register, values[register.frame]];
    if (!isInCall && link === undefined && this.#hasReturnAddress(stackAt)) return returnFrom(stackAt);
    if (!isInCall && link !== undefined && this.#isUnsaved(values[link], values))
      return values.with(register.instruction, values[link]);
    // With a link register, Go saves the frame pointer just below the top of the stack.
    const lowestAt = link === undefined ? stackAt : stackAt - 8;
    if (link !== undefined && frameAt === 0) return [];
    if (frameAt !== undefined && frameAt >= lowestAt && this.#hasReturnAddress(frameAt + 8)) {
      return returnFrom(frameAt + 8).with(register.frame, this.#wordAt(frameAt));
    }
    for (let slot = stackAt; slot < stackAt + 8 * searchedWordsMax; slot += 8) {
      if (this.#hasReturnAddress(slot)) return returnFrom(slot);
    }
    return [];
  }

  /** Whether only the link register names the caller. After a call of its own, a function finds itself there. */
  #isUnsaved(linkAt: number | undefined, values: RegisterValues): boolean {
    const [nextAt, frameAt] = [values[register.instruction], values[register.frame]];
    if (linkAt === undefined || nextAt === undefined || !this.#isReturnAddress(linkAt)) return false;
    if (!this.#modules.isCode(nextAt)) return true;
    if (frameAt !== undefined && this.#wordAt(frameAt + 8) === linkAt) return false;
    const module = this.#modules.at(nextAt);
    const [own, linked] = [nextAt, linkAt - 1].map((at) => module?.symbols.at(at - module.shift));
    return own === undefined || own !== linked;
  }

  #hasReturnAddress(slot: number): boolean {
    return this.#isReturnAddress(this.#wordAt(slot));
  }

  #isReturnAddress(address: number | undefined): boolean {
    if (address === undefined || !this.#modules.isCode(address)) return false;
    return this.#hasCode(address - 7, 7, endsWithCall) || this.#hasCode(address, 9, signalReturnCode);
  }

  #hasCode(address: number, length: number, pattern: RegExp): boolean {
    const code = this.#read(address, length);
    return code !== undefined && pattern.test(code.toString("hex"));
  }

  readonly #wordAt = (address: number): number | undefined => {
    const bytes = this.#read(address, 8);
    return bytes && get64(bytes);
  };

  /** Returns undefined for a bad address. */
  #read(address: number, length: number): Buffer | undefined {
    return unlessRefusal(() => this.#tracee.read(address, length));
  }
}
