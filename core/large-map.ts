/*
 * A Map without a limit on its size, for entries that grow with the stored data.
 *
 * V8 limits a Map to 2^24 slots. Deleted entries keep their slots, and a full table that is more than half alive tries to
 * grow. A Map with 8.4 million entries therefore throws after enough changes. This class begins another Map long before.
 */

/** Keeps the order of insertion only while one Map is enough. */
export class LargeMap<Key, Value extends NonNullable<unknown>> {
  readonly #first = new Map<Key, Value>();
  /** Created when the first Map is full. */
  #rest: LargeMap<Key, Value> | undefined = undefined;
  readonly #entriesPerMapMax: number;

  constructor(entriesPerMapMax = 2 ** 22) {
    this.#entriesPerMapMax = entriesPerMapMax;
  }

  get size(): number {
    return this.#first.size + (this.#rest?.size ?? 0);
  }

  get(key: Key): Value | undefined {
    return this.#first.get(key) ?? this.#rest?.get(key);
  }

  has(key: Key): boolean {
    return this.get(key) !== undefined;
  }

  set(key: Key, value: Value): void {
    const isInFirst = this.#first.size < this.#entriesPerMapMax ? this.#rest?.has(key) !== true : this.#first.has(key);
    if (isInFirst) this.#first.set(key, value);
    else {
      this.#rest ??= new LargeMap(this.#entriesPerMapMax);
      this.#rest.set(key, value);
    }
  }

  delete(key: Key): boolean {
    return this.#first.delete(key) || this.#rest?.delete(key) === true;
  }

  clear(): void {
    this.#first.clear();
    this.#rest = undefined;
  }

  keys(): Iterable<Key> {
    return this.#rest === undefined ? this.#first.keys() : joined(this.#first.keys(), this.#rest.keys());
  }

  values(): Iterable<Value> {
    return this.#rest === undefined ? this.#first.values() : joined(this.#first.values(), this.#rest.values());
  }

  entries(): Iterable<[Key, Value]> {
    return this.#rest === undefined ? this.#first.entries() : joined(this.#first.entries(), this.#rest.entries());
  }
}

function* joined<Item>(first: Iterable<Item>, second: Iterable<Item>): Generator<Item> {
  yield* first;
  yield* second;
}
