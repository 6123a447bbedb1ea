/*
 * The four real calls that take a thread from one stop to the next: store its registers, resume it, wait for it, and load
 * its registers. They are one call into native code, because each such call costs about as much as a system call.
 */
import { longs, pageBytes } from "../bytes.ts";
import { supervisor } from "./supervisor.ts";
import { callNumber, type Registers, registerBytes } from "./x86-64.ts";

/** `__WALL` of wait4(2). */
export const allChildren = 0x4000_0000;
/** The requests of ptrace(2) for the general registers. */
export const registerRequest = { get: 12, set: 13 } as const;
/** The lowest byte of the status of a stopped thread. */
export const stoppedMark = 0x7f;

/** Positions in the table, in words of 32 bits. Each call has ten: its number and four arguments. */
const word = { ids: [4, 14, 22, 34], request: 12, status: 60, registers: 64 } as const;

/** One for each thread of the supervisor. */
export class Turn {
  readonly #words: Int32Array;
  readonly #registers: Int32Array;
  readonly #makeCalls: () => number;

  constructor() {
    const table = supervisor().allocate(pageBytes);
    const [ptrace, registersAt] = [callNumber("ptrace"), table.at + 4 * word.registers];
    const calls = [
      [ptrace, registerRequest.set, 0, 0, registersAt],
      [ptrace, 0, 0, 0, 0],
      [callNumber("wait4"), 0, table.at + 4 * word.status, allChildren, 0],
      [ptrace, registerRequest.get, 0, 0, registersAt],
    ];
    longs(...calls.flat()).copy(table.bytes);
    this.#words = table.words;
    this.#registers = table.words.subarray(word.registers, word.registers + registerBytes / 4);
    this.#makeCalls = supervisor().series(table);
  }

  /** As wait4(2) has given it in the last turn. `stoppedMark` if an earlier call has failed. */
  get status(): number {
    return this.#words[word.status] ?? 0;
  }

  /** Resumes the thread with that request of ptrace(2). Returns 0, or the error of the first call that has failed. */
  take(realId: number, registers: Registers, request: number): number {
    const words = this.#words;
    this.#registers.set(registers.words);
    for (const position of word.ids) words[position] = realId;
    words[word.request] = request;
    words[word.status] = stoppedMark;
    const result = this.#makeCalls();
    registers.words.set(this.#registers);
    return result;
  }
}
