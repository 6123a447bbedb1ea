/*
 * Reads and writes the places of a stopped thread.
 */
import { assert } from "../../../core/index.ts";
import { flagPlaces, generalPlace, isInteger, type Place, vectorPlace } from "../processor/contract/places.ts";
import { processor } from "../processor/current.ts";
import { unlessRefusal } from "../ptrace/errors.ts";
import type { Tracee } from "../ptrace/tracee.ts";

/** The values of some bytes, by their addresses. */
export type Snapshot = ReadonlyMap<number, number>;

const { registerCount, flagBits, vectorRows, furtherRegisters } = processor.instructions;

/** Has all registers and these places, unless their memory is not mapped. */
export function snapshotOf(tracee: Tracee, places: readonly Place[]): Snapshot {
  const { registers, extended } = tracee;
  const snapshot = new Map<number, number>();
  const add = (at: number, bytes: Iterable<number>): void => {
    for (const [offset, byte] of [...bytes].entries()) snapshot.set(at + offset, byte);
  };
  for (let number = 0; number < registerCount; number++) {
    add(generalPlace(number).at, registers.general(number));
    for (const [half, offset] of vectorRows.entries())
      add(vectorPlace(number).at + 16 * half, extended.subarray(offset + 16 * number).subarray(0, 16));
  }
  for (const [position, bit] of flagBits.entries())
    if (bit !== undefined)
      for (const { at } of flagPlaces(1 << position)) snapshot.set(at, (registers.flags >> bit) & 1);
  for (const place of places) if (place.at >= 0) add(place.at, readIfMapped(tracee, place));
  return snapshot;
}

/** The registers that a snapshot lacks. */
export const furtherRegistersOf = ({ extended }: Tracee): Buffer => furtherRegisters(extended);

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
  const offset = place.at - generalPlace(0).at;
  return registers.general(offset >> 3).subarray(offset % 8, (offset % 8) + place.sizeBytes);
}
