/*
 * Decodes machine code with the library iced. Most guests never need it, so it is loaded at its first use.
 */
import { createRequire } from "node:module";
import type * as Iced from "iced-x86";

/** The processor refuses a longer instruction. */
export const instructionBytesMax = 15;

let library: typeof Iced | undefined;

/** Its objects live in WebAssembly, so their user must free them. */
export function iced(): typeof Iced {
  const loaded: typeof Iced = library ?? createRequire(import.meta.url)("iced-x86");
  library = loaded;
  return loaded;
}

/** Decodes the first instruction of the code, which lies at that address. The instruction is valid only within `use`. */
export function decode<Result>(code: Uint8Array, at: number, use: (instruction: Iced.Instruction) => Result): Result {
  const { Decoder, DecoderOptions } = iced();
  const decoder = new Decoder(64, code.subarray(0, instructionBytesMax), DecoderOptions.None);
  decoder.ip = BigInt(at);
  const instruction = decoder.decode();
  try {
    return use(instruction);
  } finally {
    instruction.free();
    decoder.free();
  }
}
