/*
 * The state of a thread as one range of bytes. Memory has its own addresses, and registers and flags have negative ones.
 */
import { assert } from "../../../../core/index.ts";
import { unlessRefusal } from "../linux/errors.ts";
import type { Tracee } from "../linux/tracee.ts";

/** A register, a flag, or a part of the memory. */
export interface Place {
  readonly at: number;
  readonly sizeBytes: number;
}

/** The values of some bytes, by their addresses. */
export type Snapshot = ReadonlyMap<number, number>;

const [generalAt, flagsAt, vectorsAt] = [-1_024, -896, -512];
/** The bits in the register of flags, in iced's order: OF, SF, ZF, AF, CF, PF and DF. */
const flagBits = [11, 7, 6, 4, 0, 2, 10];
/** The offsets in the area of XSAVE: the lower halves of the vector registers, their upper halves, and all later state. */
const saved = { lower: 160, upper: 576, later: 832 } as const;
const registerNumbers = Array.from({ length: 16 }, (_, number) => number);

/** A general register, by its number in machine code. */
export const generalPlace = (number: number): Place => ({ at: generalAt + 8 * number, sizeBytes: 8 });

/** One of ymm0 to ymm15. */
export const vectorPlace = (number: number): Place => ({ at: vectorsAt + 32 * number, sizeBytes: 32 });

/** Stands for all further registers, such as those of x87 and AVX-512. Only `furtherRegistersOf` has their values. */
export const furtherPlace: Place = { at: vectorsAt - 1, sizeBytes: 1 };

/** One byte for each flag in a mask of iced's `RflagsBits`. */
export const flagPlaces = (mask: number): Place[] =>
  flagBits.flatMap((_, position) => (mask & (1 << position) ? { at: flagsAt + position, sizeBytes: 1 } : []));

/** Whether the place is an integer in memory or in a general register. */
export const isInteger = ({ at, sizeBytes }: Place): boolean => sizeBytes <= 8 && (at >= 0 || at < flagsAt);

/** The addresses of its bytes. */
export const bytesIn = ({ at, sizeBytes }: Place): number[] =>
  Array.from({ length: sizeBytes }, (_, offset) => at + offset);

/** Has all registers and these places, unless their memory is not mapped. */
export function snapshotOf(tracee: Tracee, places: readonly Place[]): Snapshot {
  const { registers, extended } = tracee;
  const snapshot = new Map<number, number>();
  const add = (at: number, bytes: Iterable<number>): void => {
    for (const [offset, byte] of [...bytes].entries()) snapshot.set(at + offset, byte);
  };
  for (const number of registerNumbers) {
    add(generalPlace(number).at, registers.general(number));
    for (const [half, offset] of [saved.lower, saved.upper].entries())
      add(vectorPlace(number).at + 16 * half, extended.subarray(offset + 16 * number).subarray(0, 16));
  }
  for (const [position, bit] of flagBits.entries()) snapshot.set(flagsAt + position, (registers.flags >> bit) & 1);
  for (const place of places) if (place.at >= 0) add(place.at, readIfMapped(tracee, place));
  return snapshot;
}

/** The registers that a snapshot lacks. */
export const furtherRegistersOf = ({ extended }: Tracee): Buffer =>
  Buffer.concat([extended.subarray(0, saved.lower), extended.subarray(saved.later)]);

/** Returns no bytes if the thread itself could not read them. */
export function readIfMapped(tracee: Tracee, { at, sizeBytes }: Place): Uint8Array {
  return unlessRefusal(() => tracee.read(at, sizeBytes)) ?? new Uint8Array();
}

/** Joins bytes, of which the lowest comes first. */
export const integerOf = (bytes: Iterable<number>): bigint =>
  [...bytes].reduceRight((value, byte) => (value << 8n) | BigInt(byte), 0n);

/** The unsigned value of an integer. */
export const readInteger = (tracee: Tracee, place: Place): bigint =>
  integerOf(place.at >= 0 ? readIfMapped(tracee, place) : registerBytes(tracee, place));

/** Keeps only the bits that fit. */
export function writeInteger(tracee: Tracee, place: Place, value: bigint): void {
  const bytes = new Uint8Array(BigUint64Array.of(value).buffer, 0, place.sizeBytes);
  if (place.at >= 0) tracee.write(place.at, bytes);
  else registerBytes(tracee, place).set(bytes);
}

function registerBytes({ registers }: Tracee, place: Place): Buffer {
  assert(isInteger(place), "only a general register has an integer", place.at);
  const offset = place.at - generalAt;
  return registers.general(offset >> 3).subarray(offset % 8, (offset % 8) + place.sizeBytes);
}
