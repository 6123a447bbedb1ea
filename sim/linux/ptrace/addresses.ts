/*
 * Where the parts of a guest lie in its memory.
 */
import { pageBytes } from "../bytes.ts";
import { processor } from "../processor/current.ts";

const { programsBelow } = processor.layouts;

/**
 * The addresses of a guest. The kernel's random addresses lie above `randomFrom`, and all that the simulator chooses below
 * it. So they are fixed without personality(2), which Docker's default profile refuses.
 */
export const addresses = {
  mappingsBelow: programsBelow - 0x50_0000_0000,
  programAt: programsBelow - 0x40_0000_0000,
  heapAt: programsBelow - 0x20_0000_0000,
  stackAt: programsBelow - 0x8_0000_0000,
  /** One page of code, and then one page that all guests share with the supervisor. */
  codeAt: programsBelow - 0x4_0000_0000,
  randomFrom: programsBelow,
} as const;

/** The stack of a program's first thread. */
export const layout = {
  stackBytes: 8 << 20,
  /** The first frames of all stacks of one kind have the same remainder by this, also those of goroutines. */
  stackAlignment: 2_048,
} as const;

/** The offsets in the shared page. `pace` has the time of each reading, and `scratch` the arguments of real calls. */
export const shared = { monotonicNs: 0, wallNs: 8, readings: 16, readingsNs: 24, pace: 64, scratch: 192 } as const;
/** The address of the shared page in each guest. */
export const sharedPageAt = addresses.codeAt + pageBytes;

/** The offsets in the page of code. It begins with the tables that make it a vDSO. */
export const codeOffsets = { vdso: 0x400, gate: 0x500, path: 0x520, launcher: 0x600, filter: 0xb00 } as const;

/** The length of the table `shared.pace`. Each `MachineCode.vdso` has the same number. */
export const pacedReadings = 32;
/** After this many readings without a call, that code yields. */
export const clockReadingsMax = 500;
