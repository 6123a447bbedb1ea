/*
 * The large numbers of keys and signatures. They come from the seed, so nothing here is secret or secure.
 */

import crypto from "node:crypto";

export const numberOf = (bytes: Buffer): bigint => BigInt(`0x0${bytes.toString("hex")}`);

/** Most significant first. @param length default: the fewest */
export function bytesOf(number: bigint, length = Math.ceil(number.toString(16).length / 2)): Buffer {
  return Buffer.from(number.toString(16).padStart(2 * length, "0"), "hex");
}

/** The sandbox has seeded this function. */
export const seededBytes = (length: number): Buffer<ArrayBuffer> => crypto.randomFillSync(Buffer.alloc(length));

export const seededBits = (bits: number): bigint => BigInt.asUintN(bits, numberOf(seededBytes(Math.ceil(bits / 8))));

/** Undefined if both have a common divisor. Source: the extended algorithm of Euclid. */
export function inverseOf(number: bigint, modulus: bigint): bigint | undefined {
  let [rest, nextRest, factor, nextFactor] = [modulus, number % modulus, 0n, 1n];
  while (nextRest !== 0n) {
    const quotient = rest / nextRest;
    [rest, nextRest] = [nextRest, rest - quotient * nextRest];
    [factor, nextFactor] = [nextFactor, factor - quotient * nextFactor];
  }
  return rest === 1n ? (factor + modulus) % modulus : undefined;
}
