/*
 * The damaged records of a simulated backend. Only these have a stored form with a checksum, because an intact record
 * would always pass the check, and computing it would slow each run. A read checks that form like a real backend.
 */
import {
  type Bucket,
  damagedRecordText,
  openRecord,
  type Random,
  recordChecksumBytes,
  sealRecord,
  type Visit,
} from "../../../core/index.ts";

/** The error with which the simulated backend refuses a read. */
export class DamagedRecord extends Error {
  override readonly name = "DamagedRecord";
}

export class DamagedRecords {
  /** By the identity of the value in the backend, so that a later write of its key ends the damage. */
  readonly #stored: Map<Uint8Array, Uint8Array>;
  /** True while the member runs. The rules of the simulator read the values as they were written. */
  isVisible = false;

  constructor(original?: DamagedRecords) {
    this.#stored = new Map(original === undefined ? [] : original.#stored);
  }

  /**
   * Flips a bit in the stored form of a record.
   *
   * @returns the array that the backend must hold in the place of the value
   */
  flip(bucket: Bucket, key: Uint8Array, value: Uint8Array, random: Random): Uint8Array {
    const stored = sealRecord(bucket, key, value, new Uint8Array(value.length + recordChecksumBytes));
    const position = random.below(stored.length);
    stored[position] = (stored[position] ?? 0) ^ (1 << random.below(8));
    const marked = new Uint8Array(value);
    this.#stored.set(marked, stored);
    return marked;
  }

  /** @throws DamagedRecord */
  read(bucket: Bucket, key: Uint8Array, value: Uint8Array | undefined): Uint8Array | undefined {
    return value === undefined || this.#stored.size === 0 ? value : this.#open(bucket, key, value);
  }

  /** Returns a visitor that checks each record first. */
  checking(bucket: Bucket, visit: Visit): Visit {
    return this.#stored.size === 0 ? visit : (key, value) => visit(key, this.#open(bucket, key, value));
  }

  #open(bucket: Bucket, key: Uint8Array, value: Uint8Array): Uint8Array {
    const stored = this.isVisible ? this.#stored.get(value) : undefined;
    const opened = stored === undefined ? value : openRecord(bucket, key, stored);
    if (opened === undefined) throw new DamagedRecord(damagedRecordText(bucket, key));
    return opened;
  }
}
