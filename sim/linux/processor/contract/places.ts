/*
 * The state of a thread as one range of bytes. Memory has its own addresses, and registers and flags have negative ones.
 */

/** A register, a flag, or a part of the memory. */
export interface Place {
  readonly at: number;
  readonly sizeBytes: number;
}

const [generalAt, flagsAt, vectorsAt] = [-2_048, -1_536, -1_024];

/** The masks of the flags. They are those of the library iced. */
export const flag = { overflow: 1, sign: 2, zero: 4, halfCarry: 8, carry: 16, parity: 32, direction: 64 } as const;
/** The flags that give the order of two integers. */
export const orderFlags = flag.overflow | flag.sign | flag.zero | flag.carry;

/** A general register, by its number in machine code. */
export const generalPlace = (number: number): Place => ({ at: generalAt + 8 * number, sizeBytes: 8 });

/** A vector register, which may be narrower than its place. */
export const vectorPlace = (number: number): Place => ({ at: vectorsAt + 32 * number, sizeBytes: 32 });

/** Stands for all further registers, such as those of x87 and AVX-512. Only `furtherRegisters` has their values. */
export const furtherPlace: Place = { at: vectorsAt - 1, sizeBytes: 1 };

/** One byte for each flag in a mask of `flag`. */
export const flagPlaces = (mask: number): Place[] =>
  Object.values(flag).flatMap((each, position) => (mask & each ? { at: flagsAt + position, sizeBytes: 1 } : []));

/** Whether the place is an integer in memory or in a general register. */
export const isInteger = ({ at, sizeBytes }: Place): boolean => sizeBytes <= 8 && (at >= 0 || at < flagsAt);

/** The addresses of its bytes. */
export const bytesIn = ({ at, sizeBytes }: Place): number[] =>
  Array.from({ length: sizeBytes }, (_, offset) => at + offset);
