/*
 * The type of the arbitraries that "faultline/check" exports. The user's fast-check may be another copy than ours, of
 * version 4 or 5. Each accepts the arbitraries of the other at run time, but their classes have private members, so the
 * compiler does not. This type therefore names no class of fast-check.
 */
import type { Arbitrary } from "fast-check";

/** A generated value, with the context that its shrinking needs. */
interface Generated<T> {
  readonly value: T;
  readonly context: unknown;
}

/** Fits `Arbitrary<T>` of fast-check 4 and 5. The compiler infers `Value` and `Values` from the version in use. */
export interface PortableArbitrary<T> {
  generate<Value = Generated<T>>(random: unknown, biasFactor: number | undefined): Value;
  canShrinkWithoutContext(value: unknown): value is T;
  shrink<Values = IterableIterator<Generated<T>>>(value: T, context: unknown): Values;
  filter<U extends T>(refinement: (value: T) => value is U): PortableArbitrary<U>;
  filter(predicate: (value: T) => boolean): PortableArbitrary<T>;
  map<U>(mapper: (value: T) => U, unmapper?: (value: unknown) => T): PortableArbitrary<U>;
  chain<U>(chainer: (value: T) => { canShrinkWithoutContext(value: unknown): value is U }): PortableArbitrary<U>;
}

export const portable = <T>(arbitrary: Arbitrary<T>): PortableArbitrary<T> => arbitrary as PortableArbitrary<T>;
