/*
 * Describes what the next instruction of a stopped thread reads and writes.
 */
import { pageBytes } from "../bytes.ts";
import type { Effect, Term, Where } from "../processor/contract/effect.ts";
import type { Place } from "../processor/contract/places.ts";
import { processor } from "../processor/current.ts";
import type { Tracee } from "../ptrace/tracee.ts";
import { readIfMapped, readInteger } from "./snapshots.ts";

const { bytesMax, effectOf } = processor.instructions;
/** A processor either ignores the top byte of an address, or refuses the address. */
const addressBits = 56;

/** Decodes each instruction once, so use it only while the code cannot change. */
export class Effects {
  readonly #tracee: Tracee;
  readonly #decoded = new Map<number, Effect<Where>>();

  constructor(tracee: Tracee) {
    this.#tracee = tracee;
  }

  next(): Effect {
    const at = this.#tracee.registers.instructionAt;
    const effect = this.#decoded.get(at) ?? effectOf(nextCodeOf(this.#tracee), at);
    this.#decoded.set(at, effect);
    const resolveOperand = (each: Where | bigint) => (typeof each === "bigint" ? each : this.#resolve(each));
    return {
      ...effect,
      operands: effect.operands.map(resolveOperand),
      targets: effect.targets?.map(resolveOperand),
      reads: effect.reads.map(this.#resolve),
      writes: effect.writes.map(this.#resolve),
      steering: effect.steering.map(this.#resolve),
    };
  }

  readonly #resolve = (where: Where): Place => {
    if ("at" in where) return where;
    const start = where.displacement + BigInt(where.isOfThread ? this.#tracee.registers.threadPointer : 0);
    const at = where.terms.reduce((sum, term) => sum + this.#valueOf(term), start);
    return { at: Number(BigInt.asUintN(addressBits, at)), sizeBytes: where.sizeBytes };
  };

  #valueOf(term: Term): bigint {
    const value = readInteger(this.#tracee, term);
    return term.isSigned ? BigInt.asIntN(8 * term.sizeBytes, value) : value;
  }
}

/** The bytes that can belong to the next instruction. The following page may be missing. */
export function nextCodeOf(tracee: Tracee): Buffer {
  const at = tracee.registers.instructionAt;
  const inPage = Math.min(bytesMax, pageBytes - (at % pageBytes));
  return Buffer.concat([
    readIfMapped(tracee, { at, sizeBytes: inPage }),
    readIfMapped(tracee, { at: at + inPage, sizeBytes: bytesMax - inPage }),
  ]);
}
