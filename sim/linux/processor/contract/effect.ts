/*
 * What one instruction reads and writes. The search for loops that wait relies on it: a missing place can make it skip
 * the rounds of a computation.
 */
import type { Place } from "./places.ts";

/** The operations through which a counter can be followed, each with its operands. */
type Operation =
  /** A destination and a source. The rest of the destination gets zeros, or for "extend" the sign. */
  | "move"
  | "extend"
  /** One source for each target. */
  | "movePair"
  /** A destination and the terms of a sum. A constant term may be missing. */
  | "address"
  /** Two inputs. For "mask", all results follow from those bits of the first that the second has. */
  | "add"
  | "subtract"
  | "compare"
  | "mask"
  | "exchange"
  | "exchangeAdd"
  /** The memory, its new value, and its expected value. */
  | "compareExchange"
  | "nothing";

/** One execution of an instruction. */
export interface Effect<At = Place> {
  /** "opaque": the places are incomplete, or the result does not follow from them. */
  readonly operation: Operation | "other" | "opaque";
  readonly operands: readonly (At | bigint)[];
  /** These get the results, and a constant drops one. Absent: the first operands get them. */
  readonly targets?: readonly (At | bigint)[] | undefined;
  readonly reads: readonly At[];
  readonly writes: readonly At[];
  readonly writtenFlags: readonly Place[];
  /** The places that decide an address, or the next instruction. */
  readonly steering: readonly At[];
  readonly isAtomic: boolean;
}

/** A register in the sum of an address. */
export interface Term extends Place {
  readonly isSigned?: boolean;
}

/** Memory whose address depends on registers. */
export interface Reference {
  /** An index appears as often as its scale says. */
  readonly terms: readonly Term[];
  readonly displacement: bigint;
  readonly isOfThread: boolean;
  readonly sizeBytes: number;
}

/** A place as the code names it. */
export type Where = Place | Reference;
