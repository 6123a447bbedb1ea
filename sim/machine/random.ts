/*
 * Seeded random numbers for simulated members and worlds. They use 32-bit integer arithmetic only, so every JavaScript
 * engine produces the same numbers. The path of names identifies a stream, and `fork` consumes no random numbers, so a
 * new stream does not change any other.
 * Source: generator sfc32 (C. Doty-Humphrey, PractRand), keyed by a hash of the path.
 */
import type { Random } from "../../core/index.ts";

const twoTo32 = 4_294_967_296;

/** Finalizer of murmur3: each input bit flips each output bit with probability one half. Unsigned. */
function mix32(value: number): number {
  let x = value | 0;
  x = Math.imul(x ^ (x >>> 16), 0x85ebca6b);
  x = Math.imul(x ^ (x >>> 13), 0xc2b2ae35);
  return (x ^ (x >>> 16)) >>> 0;
}

/** Combines an ordered pair into one 32-bit number, to hash counters and names into seeds. Unsigned. */
export const combine32 = (a: number, b: number): number => mix32(Math.imul(a, 0x9e3779b1) ^ mix32(b + 0x7f4a7c15));

/**
 * `bits % bound` for unsigned 32 bits. From 2^31 on, `%` is slow and returns a floating-point number. V8 would store
 * each time that is derived from it in an allocation of its own.
 */
export const remainder = (bits: number, bound: number): number => (bits - Math.floor(bits / bound) * bound) >>> 0;

/** 32-bit hash of a name: order and length matter, any UTF-16 text. */
export function hashName(name: string): number {
  let hash = 0x811c9dc5;
  for (let position = 0; position < name.length; position++) {
    hash = Math.imul(hash ^ name.charCodeAt(position), 0x01000193);
  }
  return mix32(hash ^ name.length);
}

/** A named stream of random numbers; see the Random port. */
export class SimRandom implements Random {
  readonly #key: number;
  readonly #key2: number;
  #a = 0;
  #b = 0;
  #c = 0;
  #counter = 1;

  /** @param key second half of the stream's identity: two streams are equal when seed and key are equal */
  constructor(seed: number, key = 0) {
    this.#key = mix32(seed | 0);
    this.#key2 = mix32((Math.floor(seed / twoTo32) | 0) ^ key);
    this.#a = this.#key | 0;
    this.#b = this.#key2 | 0;
    this.#c = combine32(this.#key, this.#key2) | 0;
    for (let round = 0; round < 12; round++) this.nextUint32();
  }

  nextUint32(): number {
    const sum = (this.#a + this.#b + this.#counter) | 0;
    this.#counter = (this.#counter + 1) | 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) | 0;
    this.#c = (((this.#c << 21) | (this.#c >>> 11)) + sum) | 0;
    return sum >>> 0;
  }

  below(bound: number): number {
    let draw = this.nextUint32();
    // The first comparison is nearly always false, which avoids the slow `%`.
    while (draw >= twoTo32 - bound && draw >= twoTo32 - (twoTo32 % bound)) draw = this.nextUint32();
    return remainder(draw, bound);
  }

  fork(name: string): Random {
    const hash = hashName(name);
    return new SimRandom(combine32(this.#key, hash), combine32(this.#key2, hash ^ 0x5bd1e995));
  }
}
