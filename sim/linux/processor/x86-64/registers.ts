/*
 * The registers of x86-64, and the frame of a signal. Source: arch/x86 of Linux.
 */
import { assert } from "../../../../core/index.ts";
import { ints, joinHalves, longs, padded, roundUp, set64 } from "../../bytes.ts";
import type { RegisterAccess } from "../contract/processor.ts";
import type { Registers, SignalFrame } from "../contract/registers.ts";

/** The positions in `user_regs_struct`. */
const reg = {
  ...{ r15: 0, r14: 1, r13: 2, r12: 3, rbp: 4, rbx: 5, r11: 6, r10: 7, r9: 8, r8: 9, rax: 10, rcx: 11, rdx: 12 },
  ...{ rsi: 13, rdi: 14, call: 15, rip: 16, flags: 18, rsp: 19, fs: 21 },
};
const argumentRegisters = [reg.rdi, reg.rsi, reg.rdx, reg.r10, reg.r8, reg.r9];
/** The order of the registers in `mcontext_t`. */
const contextRegisters = [
  ...[reg.r8, reg.r9, reg.r10, reg.r11, reg.r12, reg.r13, reg.r14, reg.r15, reg.rdi, reg.rsi, reg.rbp, reg.rbx],
  ...[reg.rdx, reg.rax, reg.rcx, reg.rsp, reg.rip, reg.flags],
];
/** The order in which DWARF numbers the registers. */
const dwarfRegisters = [
  ...[reg.rax, reg.rdx, reg.rcx, reg.rbx, reg.rsi, reg.rdi, reg.rbp, reg.rsp],
  ...[reg.r8, reg.r9, reg.r10, reg.r11, reg.r12, reg.r13, reg.r14, reg.r15, reg.rip],
];
/** The order in which machine code numbers them. */
const codeRegisters = [reg.rax, reg.rcx, reg.rdx, reg.rbx, reg.rsp, reg.rbp, reg.rsi, reg.rdi].concat(
  dwarfRegisters.slice(8, 16),
);
/** The processor sets it at a fault or a breakpoint. It hides a breakpoint at the next instruction. */
const resumeFlag = 0x1_0000;
/** The size of `user_regs_struct`. */
const registerBytes = 216;

/** The offsets in `ucontext_t`. The frame of a signal has the return address, this context, and then `siginfo_t`. */
export const context = { stack: 16, registers: 40, extendedAt: 224, mask: 296, size: 304 } as const;
const [redZoneBytes, signalInfoBytes, legacyStateBytes, directionFlag] = [128, 128, 512, 0x400];

/** Uses PTRACE_GETREGS, PTRACE_SETREGS and NT_X86_XSTATE. */
export const registers: RegisterAccess = {
  create: () => new X86Registers(),
  loads: [{ request: 12, offset: 0, sizeBytes: registerBytes }],
  stores: [{ request: 13, offset: 0, sizeBytes: registerBytes }],
  hiddenAtEarlyStop: undefined,
  extendedSet: 0x202,
  floatingBytes: legacyStateBytes,
};

class X86Registers implements Registers {
  readonly words = new Int32Array(registerBytes / 4);
  readonly bytes = Buffer.from(this.words.buffer);

  get call(): number {
    return this.#get(reg.call) | 0;
  }

  /** Unlike `int 0x80`, `syscall` copies the address of the next instruction. */
  get isCallOf32Bits(): boolean {
    return this.#get(reg.rcx) !== this.instructionAt;
  }

  get instructionAt(): number {
    return this.#get(reg.rip);
  }

  get stackAt(): number {
    return this.#get(reg.rsp);
  }

  set stackAt(at: number) {
    this.#set(reg.rsp, at);
  }

  get threadPointer(): number {
    return this.#get(reg.fs);
  }

  set threadPointer(at: number) {
    this.#set(reg.fs, at);
  }

  get flags(): number {
    return this.#get(reg.flags);
  }

  set flags(flags: number) {
    this.#set(reg.flags, flags);
  }

  get numbered(): readonly number[] {
    return dwarfRegisters.map((register) => this.#get(register));
  }

  get state(): string {
    return `${this.bytes.toString("latin1", 0, 8 * reg.call)}${this.instructionAt} ${this.stackAt}`;
  }

  load(words: Int32Array): void {
    this.words.set(words);
  }

  argument(position: number): number {
    return this.#get(argumentRegisters[position] ?? reg.rdi);
  }

  general(number: number): Buffer {
    const register = codeRegisters[number];
    assert(register !== undefined, "the processor has 16 general registers", number);
    return this.bytes.subarray(8 * register, 8 * register + 8);
  }

  skipInstruction(lengthBytes: number): void {
    this.#set(reg.rip, this.instructionAt + lengthBytes);
    this.flags &= ~resumeFlag;
  }

  setResult(value: number): void {
    this.#set(reg.rax, value);
  }

  skipCall(): void {
    this.#set(reg.call, -1);
  }

  repeatCall(number: number): number {
    this.#set(reg.rax, number);
    this.#set(reg.rip, this.instructionAt - 2);
    return number;
  }

  enterGate(gateAt: number, number: number, values: readonly number[]): void {
    for (const [position, register] of argumentRegisters.entries()) this.#set(register, values[position] ?? 0);
    this.#set(reg.rbx, number);
    this.#set(reg.rip, gateAt);
  }

  enterProgram({ entryAt, stackAt }: { readonly entryAt: number; readonly stackAt: number }): void {
    this.words.fill(0, 0, 2 * reg.call);
    this.#set(reg.flags, 0x202);
    this.#set(reg.rip, entryAt);
    this.stackAt = stackAt;
  }

  enterHandler(frame: SignalFrame): Buffer {
    const top = frame.stackTop ?? this.stackAt - redZoneBytes;
    const extendedAt = roundUp(top - legacyStateBytes - 63, 64);
    const contextAt = roundUp(extendedAt - context.size - signalInfoBytes - 15, 16);
    const saved = Buffer.alloc(context.size);
    frame.alternateStack.copy(saved, context.stack);
    for (const [position, register] of contextRegisters.entries()) {
      this.bytes.copy(saved, context.registers + 8 * position, 8 * register, 8 * register + 8);
    }
    set64(saved, context.extendedAt, extendedAt);
    saved.writeBigUInt64LE(frame.mask, context.mask);
    this.stackAt = contextAt - 8;
    this.#set(reg.rip, frame.handler);
    this.#set(reg.rdi, frame.signal);
    this.#set(reg.rsi, contextAt + context.size);
    this.#set(reg.rdx, contextAt);
    this.#set(reg.rax, 0);
    this.#set(reg.flags, this.#get(reg.flags) & ~directionFlag);
    // The rest of the first 512 bytes describes the real processor.
    const legacy = padded(legacyStateBytes, frame.extended.subarray(0, 28), ints(0), frame.extended.subarray(32, 416));
    return Buffer.concat([longs(frame.returnAt), padded(extendedAt - contextAt, saved, frame.info), legacy]);
  }

  leaveHandler(read: (at: number, length: number) => Buffer): bigint {
    const saved = read(this.stackAt, context.size);
    for (const [position, register] of contextRegisters.entries()) {
      saved.copy(this.bytes, 8 * register, context.registers + 8 * position, context.registers + 8 * position + 8);
    }
    return saved.readBigUInt64LE(context.mask);
  }

  readCounter(code: Buffer, ticks: number): boolean {
    const length = ["0f31", "0f01f9"].findIndex((start) => code.toString("hex").startsWith(start)) + 2;
    if (length < 2) return false;
    this.#set(reg.rax, ticks % 2 ** 32);
    this.#set(reg.rdx, Math.floor(ticks / 2 ** 32));
    if (length === 3) this.#set(reg.rcx, 0);
    this.skipInstruction(length);
    return true;
  }

  #get(register: number): number {
    return joinHalves(this.words[2 * register] ?? 0, this.words[2 * register + 1] ?? 0);
  }

  #set(register: number, value: number): void {
    this.words[2 * register] = value;
    this.words[2 * register + 1] = Math.floor(value / 2 ** 32);
  }
}
