/*
 * All that the simulator knows about a processor, and about the binary interface that Linux has on it.
 */
import type { Effect, Where } from "./effect.ts";
import type { Registers } from "./registers.ts";

/** One kind of processor. Its users take facts from it, and never ask which one it is. */
export interface Processor {
  readonly names: Names;
  readonly requirements: Requirements;
  readonly identity: Identity;
  readonly calls: SystemCalls;
  readonly layouts: Layouts;
  readonly registers: RegisterAccess;
  readonly code: MachineCode;
  readonly instructions: Instructions;
  readonly stacks: Stacks;
}

interface Names {
  /** For plans and messages. */
  readonly text: "x86-64" | "arm64";
  /** As Node calls it. */
  readonly node: string;
  /** As container images and Go call it. */
  readonly image: string;
  /** As uname(2) calls it. */
  readonly linux: string;
  /** `e_machine` of ELF. */
  readonly elf: number;
}

/** What a computer must have to run guests. Its pages must also have `pageBytes`. */
interface Requirements {
  /** The oldest release of Linux. Undefined: each one that runs Node. */
  readonly linux: readonly [major: number, minor: number] | undefined;
  /** The width of the addresses of a process. */
  readonly addressBits: number;
  /** As /proc/cpuinfo names them. Guests are told that they may use these. */
  readonly features: readonly string[];
}

/** What a guest learns about its processor, in place of the real model. */
interface Identity {
  /** The pairs of the auxiliary vector for AT_HWCAP, AT_HWCAP2 and AT_MINSIGSTKSZ. */
  readonly facts: readonly number[];
  /** These make libraries choose the same code on most models. */
  readonly variables: Readonly<Record<string, string>>;
  /** The text of /proc/cpuinfo. */
  cpuInfo(): string;
}

interface SystemCalls {
  /** The names from the number 0 on, with "-" for a gap. From 424 on, all processors have the same numbers. */
  readonly names: string;
  /** Takes the fourth and the fifth argument of clone(2). */
  cloneArguments(fourth: number, fifth: number): readonly [childIdAt: number, threadPointer: number];
}

interface Layouts {
  /** The end of the range into which Linux loads programs. Sanitizers leave the terabyte below it to the program. */
  readonly programsBelow: number;
  /** The size of `struct stat`, and the offsets that differ. The group follows the owner. */
  readonly status: Readonly<Record<"sizeBytes" | "links" | "mode" | "owner" | "deviceNumber", number>>;
  /** The flags of open(2) whose values differ. */
  readonly openFlags: Readonly<Record<"direct" | "directory" | "noFollow" | "largeFile", number>>;
  /** MAP_32BIT, or 0 if there is none. */
  readonly lowMappingFlag: number;
  readonly epollEventBytes: number;
  /** The size of the two times in `struct semid_ds`, with their padding. */
  readonly semaphoreTimesBytes: number;
  /** MINSIGSTKSZ. */
  readonly signalStackBytesMin: number;
}

/** One request of ptrace(2) that moves a part of `Registers.words`. */
export interface RegisterTransfer {
  readonly request: number;
  /** Absent for a request that takes the bytes without a `struct iovec`. */
  readonly set?: number;
  readonly offset: number;
  readonly sizeBytes: number;
}

/** How the supervisor reaches the registers of a stopped thread. */
export interface RegisterAccess {
  create(): Registers;
  readonly loads: readonly RegisterTransfer[];
  readonly stores: readonly RegisterTransfer[];
  /** The general register that the kernel neither shows nor sets at a stop of PTRACE_SYSEMU. */
  readonly hiddenAtEarlyStop: number | undefined;
  /** The set with the extended registers: those of floating point and vectors. */
  readonly extendedSet: number;
  /** The size of their first part, which is the set NT_PRFPREG on each model. */
  readonly floatingBytes: number;
}

/** The pieces of the launcher and of the vDSO. With them, no compiler is needed. */
export interface MachineCode {
  /** The version of the symbols in the vDSO, with its hash for ELF. */
  readonly vdsoVersion: { readonly name: string; readonly hash: number };
  /** Three symbols, with their offsets in `vdso`. */
  readonly vdsoFunctions: Readonly<Record<string, number>>;
  /** The functions whose clocks show the time in the shared page. */
  vdso(places: { readonly ownAt: number; readonly sharedAt: number }): Buffer;
  /** Makes a system call. */
  call(number: number, ...values: readonly number[]): Buffer;
  /** Skips the code if the last call had this result. */
  unless(result: number, code: Buffer): Buffer;
  /** Makes the call of `Registers.enterGate`, which ends at byte 4, and then the call `end` with its result. */
  gate(end: number): Buffer;
  /** Completes the setup that only this processor needs, and raises SIGTRAP, after which the thread can go on. */
  readonly firstStop: Buffer;
  /**
   * A function of the supervisor. It makes the calls of a table, up to the number 0 or an error, which it returns.
   * Each row has a number and four arguments.
   */
  series(tableAt: number): Buffer;
}

/** A private mapping of a real file. */
export interface MappedCode {
  readonly path: string;
  readonly offset: number;
  readonly at: number;
  readonly sizeBytes: number;
}

/** A thread that stands before an invalid instruction, or at a breakpoint. */
export interface Trap {
  readonly registers: Registers;
  readonly code: Buffer;
  randomBytes(length: number): Buffer;
}

/** Gives seeded values to the instructions that read the processor's generator. */
export interface RandomTraps {
  /** Replaces the certain instructions in a new mapping. Returns the addresses that need a breakpoint. */
  place(mapping: MappedCode, patch: (at: number, byte: number) => void): readonly number[];
  /** The writes into `struct user` that set these breakpoints, as far as the processor has registers for them. */
  breakpointWrites(addresses: readonly number[]): readonly (readonly [offset: number, value: number])[];
  /** Carries out the instruction if it is one of them. Returns whether it is. */
  answer(trap: Trap): boolean;
}

interface Instructions {
  /** The length of the longest instruction. */
  readonly bytesMax: number;
  /** Describes the first instruction of the code, which lies at that address. */
  effectOf(code: Buffer, at: number): Effect<Where>;
  /** The number of general registers, and also that of vector registers. */
  readonly registerCount: number;
  /** The bit in `Registers.flags` for each bit of `flag`, from the lowest on. */
  readonly flagBits: readonly (number | undefined)[];
  /** The offsets in the extended registers of each row that has 16 bytes of all vector registers. */
  readonly vectorRows: readonly number[];
  /** The extended registers without those rows. */
  furtherRegisters(extended: Buffer): Buffer;
  /** Undefined: a guest that uses such an instruction gets real random values. */
  readonly randomTraps: RandomTraps | undefined;
}

interface Stacks {
  /** Positions in `Registers.numbered`. A call leaves its return address in `link`, or else on the stack. */
  readonly register: Readonly<Record<"frame" | "stack" | "instruction", number>> & { readonly link?: number };
  /** Matches the seven bytes before a return address, in hexadecimal digits. */
  readonly endsWithCall: RegExp;
  /** Matches the nine bytes to which a handler returns, which make the system call rt_sigreturn. */
  readonly signalReturnCode: RegExp;
  /** The frame of a signal, from the top of the stack at that call. */
  readonly signalFrame: {
    /** The distance from the top of the stack at the start of the handler. */
    readonly entryOffset: number;
    /** This register points to that offset in the frame when the handler has returned. */
    readonly anchor: { readonly register: number; readonly offset: number };
    readonly signalOffset: number;
    /** Covers the signal's number and all that `Registers.leaveHandler` reads. */
    readonly sizeBytes: number;
  };
}
