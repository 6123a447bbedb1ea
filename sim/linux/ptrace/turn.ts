/*
 * The real calls that take a thread from one stop to the next: store its registers, resume it, wait for it, and load its
 * registers. They are one call into native code, because each such call costs about as much as a system call.
 */
import { longs, pageBytes } from "../bytes.ts";
import type { RegisterTransfer } from "../processor/contract/processor.ts";
import type { Registers } from "../processor/contract/registers.ts";
import { processor } from "../processor/current.ts";
import { callNumber } from "./call-numbers.ts";
import { supervisor } from "./supervisor.ts";

/** `__WALL` of wait4(2). */
export const allChildren = 0x4000_0000;
/** The lowest byte of the status of a stopped thread. */
export const stoppedMark = 0x7f;

const { loads, stores } = processor.registers;
const [ptrace, wait4] = [callNumber("ptrace"), callNumber("wait4")];
/** Positions in the table, in words of 32 bits. Each call has ten: its number and four arguments. */
const word = { request: 10 * stores.length + 2, status: 128, vectors: 132, registers: 192 } as const;

/** One for each thread of the supervisor. Its methods return 0, or the error of the first call that has failed. */
export class Turn {
  readonly #table = supervisor().allocate(pageBytes);
  readonly #registers = this.#table.words
    .subarray(word.registers)
    .subarray(0, processor.registers.create().words.length);
  readonly #makeCalls = supervisor().series(this.#table);
  /** The positions of the thread's id. */
  readonly #ids: readonly number[];
  #vectorsEnd = 4 * word.vectors;
  readonly #transfers = { store: stores.map((it) => this.#rowOf(it)), load: loads.map((it) => this.#rowOf(it)) };

  constructor() {
    const [{ at, bytes }, { store, load }] = [this.#table, this.#transfers];
    const calls = [...store, [ptrace, 0, 0, 0, 0], [wait4, 0, at + 4 * word.status, allChildren, 0], ...load];
    longs(...calls.flat()).copy(bytes);
    this.#ids = calls.map(([number], row) => 10 * row + (number === wait4 ? 2 : 4));
  }

  /** As wait4(2) has given it in the last turn. `stoppedMark` if an earlier call has failed. */
  get status(): number {
    return this.#table.words[word.status] ?? 0;
  }

  /** Resumes the thread with that request of ptrace(2). */
  take(realId: number, registers: Registers, request: number): number {
    const { words } = this.#table;
    this.#registers.set(registers.words);
    for (const position of this.#ids) words[position] = realId;
    words[word.request] = request;
    words[word.status] = stoppedMark;
    const result = this.#makeCalls();
    registers.load(this.#registers);
    return result;
  }

  /** Only moves the registers, and leaves the thread stopped. */
  transfer(realId: number, registers: Registers, direction: "load" | "store"): number {
    this.#registers.set(registers.words);
    for (const [, request, , set, at] of this.#transfers[direction]) {
      const result = supervisor().shortCall(ptrace, request, realId, set, at);
      if (result < 0) return result;
    }
    registers.load(this.#registers);
    return 0;
  }

  #rowOf({ request, set, offset, sizeBytes }: RegisterTransfer): readonly [number, number, number, number, number] {
    const { at, bytes } = this.#table;
    const [dataAt, vectorAt] = [at + 4 * word.registers + offset, at + this.#vectorsEnd];
    if (set === undefined) return [ptrace, request, 0, 0, dataAt];
    this.#vectorsEnd += longs(dataAt, sizeBytes).copy(bytes, this.#vectorsEnd);
    return [ptrace, request, 0, set, vectorAt];
  }
}
