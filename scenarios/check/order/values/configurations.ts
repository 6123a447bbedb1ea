/*
 * The configurations that a search has tried, with a fixed limit for their memory. A configuration is a list of 32-bit
 * integers.
 */
import { IntegerLists } from "../../../history/integer-lists.ts";

/** 2^26 integers are 256 MiB. */
const wordsMax = 2 ** 26;

export class ConfigurationSet {
  readonly #lists = new IntegerLists();

  /** True if the memory limit is reached. The search must then stop. */
  get isFull(): boolean {
    return this.#lists.used > wordsMax - 2 ** 20;
  }

  clear(): void {
    this.#lists.clear();
  }

  /** Adds the first `length` integers of `entry`. Returns false if the set already contained them. */
  add(entry: readonly number[], length: number): boolean {
    const next = this.#lists.used;
    return this.#lists.positionOf(entry, 0, length) === next;
  }
}
