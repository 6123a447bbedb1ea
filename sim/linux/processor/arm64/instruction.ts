/*
 * The fields of an instruction of arm64, and the effects that its operands imply.
 */
import type { Effect, Where } from "../contract/effect.ts";
import { generalPlace, isInteger, type Place } from "../contract/places.ts";

/** The zero register is the constant 0. */
export type Operand = Where | bigint;

/** An instruction has that form if its bits under the mask have the value. */
export type Form = readonly [mask: number, value: number, describe: (instruction: Instruction) => Effect<Where>];

/** The lowest bits of the fields Rd or Rt, Rn, Ra or Rt2, and Rm or Rs. */
export const field = { d: 0, n: 5, a: 10, m: 16 } as const;

/** One word of code. */
export class Instruction {
  readonly word: number;
  readonly at: number;

  constructor(word: number, at: number) {
    this.word = word;
    this.at = at;
  }

  /** The size of its registers in most forms. */
  get widthBytes(): number {
    return this.bits(31) ? 8 : 4;
  }

  get d(): Place | bigint {
    return this.orZero(field.d);
  }

  get n(): Place | bigint {
    return this.orZero(field.n);
  }

  get m(): Place | bigint {
    return this.orZero(field.m);
  }

  bits(from: number, count = 1): number {
    return (this.word >>> from) & (2 ** count - 1);
  }

  signed(from: number, count: number): number {
    return (this.word << (32 - from - count)) >> (32 - count);
  }

  /** The register in a field in which 31 means the stack pointer. */
  orStack(from: number, sizeBytes = this.widthBytes): Place {
    return { at: generalPlace(this.bits(from, 5)).at, sizeBytes };
  }

  /** The register in a field in which 31 means the zero register. */
  orZero(from: number, sizeBytes = this.widthBytes): Place | bigint {
    return this.bits(from, 5) === 31 ? 0n : this.orStack(from, sizeBytes);
  }
}

/** Leaves out the constants. */
export const placesIn = (operands: readonly Operand[]): Where[] => operands.filter((it) => typeof it === "object");

/** A write to a part of a register clears the rest. */
const wholeOf = (where: Where): Where => {
  if (!("at" in where)) return where;
  return { at: where.at, sizeBytes: isInteger(where) ? 8 : 16 };
};

/** The effect of an instruction that computes its targets from its sources. */
export function effect(
  operation: Effect["operation"],
  targets: readonly Operand[],
  sources: readonly Operand[],
): Effect<Where> {
  const all = [...targets, ...sources];
  return {
    operation,
    operands: operation === "move" || operation === "extend" || operation === "address" ? all : sources,
    targets,
    reads: placesIn(sources),
    writes: placesIn(targets).map(wholeOf),
    writtenFlags: [],
    steering: placesIn(all).flatMap((it) => ("terms" in it ? it.terms : [])),
    isAtomic: false,
  };
}

/** A loop with such an instruction never counts as a wait. */
export const opaque = effect("opaque", [], []);
/** The effect of hints and barriers. */
export const nothing = effect("nothing", [], []);
