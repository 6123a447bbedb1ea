/*
 * Lends copies of stored entries to the visitor of a scan, and overwrites them when it returns. A real backend reuses
 * its buffers too, so code that keeps lent bytes must fail in the simulator as well.
 */
import { ByteSlab, type Visit } from "../../../core/index.ts";

/** Longer byte strings get a new buffer each time. */
const reusedBytesMax = 256;

export class Lender {
  readonly #slab = new ByteSlab();
  /** Buffers by length. */
  readonly #keys: (Uint8Array | undefined)[] = [];
  readonly #values: (Uint8Array | undefined)[] = [];
  #lent: Uint8Array | undefined;

  /** Returns a copy that the next call overwrites. */
  lend(value: Uint8Array | undefined): Uint8Array | undefined {
    this.#lent?.fill(0xff);
    this.#lent = value === undefined ? undefined : this.#slab.take(value.length);
    if (value !== undefined) this.#lent?.set(value);
    return this.#lent;
  }

  lendTo(visit: Visit): Visit {
    return (key, value) => {
      const lentKey = this.#copy(key, this.#keys);
      const lentValue = this.#copy(value, this.#values);
      const goesOn = visit(lentKey, lentValue);
      overwrite(lentKey);
      overwrite(lentValue);
      return goesOn;
    };
  }

  #copy(bytes: Uint8Array, buffers: (Uint8Array | undefined)[]): Uint8Array {
    const { length } = bytes;
    const copy = buffers[length] ?? this.#slab.take(length);
    if (length <= reusedBytesMax) buffers[length] = copy;
    copy.set(bytes);
    return copy;
  }
}

/** For short byte strings, a loop is faster than `fill`. */
function overwrite(bytes: Uint8Array): void {
  for (let position = 0; position < bytes.length; position++) bytes[position] = 0xff;
}
