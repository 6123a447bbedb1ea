/*
 * The registers of arm64, and the frame of a signal. Source: arch/arm64 of Linux.
 */
import { ints, joinHalves, padded, roundUp } from "../../bytes.ts";
import type { RegisterAccess } from "../contract/processor.ts";
import type { Registers, SignalFrame } from "../contract/registers.ts";
import { signalReturnOffset } from "./code.ts";

/** The positions in `user_pt_regs`, and then those of two further sets. `kernelCall` is the kernel's copy of x8. */
export const reg = {
  call: 8,
  frame: 29,
  link: 30,
  sp: 31,
  pc: 32,
  flags: 33,
  threadPointer: 34,
  kernelCall: 35,
} as const;
const [conditionFlags, stepFlag, zeroRegister] = [0xf000_0000, 0x20_0000, 31];
/** `mrs` of cntfrq_el0, and of cntvct_el0 and cntvctss_el0. */
const [frequencyRead, counterReads] = [0xd53b_e000, [0xd53b_e040, 0xd53b_e0c0]];

/** The extended registers begin with the vectors. Two words of control follow, and two that are unused. */
export const vectorBytes = 512;
const [floatingBytes, vectorsMagic] = [vectorBytes + 16, 0x4650_8001];

/** The offsets in the frame of a signal, which has `siginfo_t`, `ucontext_t`, and a record of x29 and x30. */
export const saved = {
  context: 128,
  stack: 144,
  mask: 168,
  fault: 304,
  registers: 312,
  vectors: 592,
  record: 4_688,
} as const;

/** NT_PRSTATUS, NT_ARM_TLS and NT_ARM_SYSTEM_CALL. */
const sets = {
  general: { set: 1, offset: 0, sizeBytes: 8 * reg.threadPointer },
  threadPointer: { set: 0x401, offset: 8 * reg.threadPointer, sizeBytes: 8 },
  call: { set: 0x404, offset: 8 * reg.kernelCall, sizeBytes: 4 },
};

/** Uses PTRACE_GETREGSET and PTRACE_SETREGSET. */
export const registers: RegisterAccess = {
  create: () => new Arm64Registers(),
  loads: [sets.general, sets.threadPointer].map((set) => ({ request: 0x4204, ...set })),
  stores: Object.values(sets).map((set) => ({ request: 0x4205, ...set })),
  hiddenAtEarlyStop: 7,
  extendedSet: 2,
  floatingBytes,
};

class Arm64Registers implements Registers {
  readonly words = new Int32Array(2 * reg.kernelCall + 2);
  readonly bytes = Buffer.from(this.words.buffer, 0, sets.general.sizeBytes);
  readonly isCallOf32Bits = false;

  get call(): number {
    return this.#get(reg.call) | 0;
  }

  get instructionAt(): number {
    return this.#get(reg.pc);
  }

  get stackAt(): number {
    return this.#get(reg.sp);
  }

  set stackAt(at: number) {
    this.#set(reg.sp, at);
  }

  get threadPointer(): number {
    return this.#get(reg.threadPointer);
  }

  set threadPointer(at: number) {
    this.#set(reg.threadPointer, at);
  }

  get flags(): number {
    return this.#get(reg.flags);
  }

  set flags(flags: number) {
    this.#set(reg.flags, flags);
  }

  get numbered(): readonly number[] {
    return Array.from({ length: reg.flags }, (_, register) => this.#get(register));
  }

  get state(): string {
    return this.bytes.toString("latin1", 0, 8 * reg.flags);
  }

  argument(position: number): number {
    return this.#get(position);
  }

  general(number: number): Buffer {
    return this.bytes.subarray(8 * number, 8 * number + 8);
  }

  skipInstruction(lengthBytes: number): void {
    this.#set(reg.pc, this.instructionAt + lengthBytes);
  }

  setResult(value: number): void {
    this.#set(0, value);
  }

  /** A real timer decides when single steps take place, so their flag must not show. The kernel sets it for each step. */
  load(words: Int32Array): void {
    this.words.set(words);
    this.words[2 * reg.flags] = this.flags & ~stepFlag;
  }

  skipCall(): void {
    this.#set(reg.kernelCall, -1);
  }

  repeatCall(number: number, firstArgument: number): number {
    this.#set(0, firstArgument);
    this.#set(reg.call, number);
    this.skipInstruction(-4);
    return firstArgument;
  }

  enterGate(gateAt: number, number: number, values: readonly number[]): void {
    for (let position = 0; position < 6; position++) this.#set(position, values[position] ?? 0);
    this.#set(reg.call, number);
    this.#set(reg.pc, gateAt);
  }

  enterProgram({ entryAt, stackAt }: { readonly entryAt: number; readonly stackAt: number }): void {
    this.words.fill(0, 0, 2 * reg.flags);
    this.flags &= ~conditionFlags;
    this.#set(reg.pc, entryAt);
    this.stackAt = stackAt;
  }

  enterHandler(frame: SignalFrame): Buffer {
    const bytes = padded(saved.record + 16, frame.info);
    const at = roundUp((frame.stackTop ?? this.stackAt) - bytes.length - 15, 16);
    frame.alternateStack.copy(bytes, saved.stack);
    bytes.writeBigUInt64LE(frame.mask, saved.mask);
    frame.info.copy(bytes, saved.fault, 16, 24);
    // The other bits of the flags depend on the real processor.
    this.bytes.copy(bytes, saved.registers, 0, 8 * reg.flags);
    bytes.writeInt32LE(this.flags & conditionFlags, saved.registers + 8 * reg.flags);
    const [vectors, controls] = [frame.extended.subarray(0, vectorBytes), frame.extended.subarray(vectorBytes, -8)];
    Buffer.concat([ints(vectorsMagic, floatingBytes), controls, vectors]).copy(bytes, saved.vectors);
    this.bytes.copy(bytes, saved.record, 8 * reg.frame, 8 * reg.sp);
    for (const [position, value] of [frame.signal, at, at + saved.context].entries()) this.#set(position, value);
    this.#set(reg.frame, at + saved.record);
    this.#set(reg.link, frame.hasRestorer ? frame.returnAt : frame.vdsoCodeAt + signalReturnOffset);
    this.#set(reg.pc, frame.handler);
    this.stackAt = at;
    return bytes;
  }

  leaveHandler(read: (at: number, length: number) => Buffer): bigint {
    const [bytes, { flags }] = [read(this.stackAt, saved.vectors), this];
    bytes.copy(this.bytes, 0, saved.registers);
    this.flags = ((flags & ~conditionFlags) | (this.flags & conditionFlags)) >>> 0;
    return bytes.readBigUInt64LE(saved.mask);
  }

  readCounter(code: Buffer, ticks: number): boolean {
    const word = padded(4, code).readUInt32LE();
    const target = word % 32;
    const isFrequency = word - target === frequencyRead;
    if (!isFrequency && !counterReads.includes(word - target)) return false;
    if (target !== zeroRegister) this.#set(target, isFrequency ? 1e9 : ticks);
    this.skipInstruction(4);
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
