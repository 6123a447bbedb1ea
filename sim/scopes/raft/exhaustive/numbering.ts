/*
 * Numbers the parts of cluster states: messages, states of members, and histories of paths. Equal parts get the same
 * number. Each part has one 64-bit hash for each renaming, in two columns of 32-bit integers. The hash of a state is the
 * sum of the hashes of its parts, for each half separately, so the order of the parts does not matter.
 */
import type { Renaming } from "./canonical-form.ts";

export class Numbering<Part> {
  /** Number of hashes for each part. */
  readonly width: number;
  /** By part and renaming. */
  low = new Int32Array(1 << 12);
  high = new Int32Array(1 << 12);
  readonly #kind: string;
  readonly #renamings: readonly Renaming[];
  readonly #numbers = new Map<string, number>();
  readonly #parts: Part[] = [];

  /** @param kind enters the hashes, so that equal texts of different kinds of parts differ */
  constructor(kind: string, renamings: readonly Renaming[]) {
    this.#kind = kind;
    this.#renamings = renamings;
    this.width = renamings.length;
  }

  at(number: number): Part {
    const part = this.#parts[number];
    if (part === undefined) throw new Error(`no ${this.#kind} has the number ${number}`);
    return part;
  }

  /** Returns the number of the part with that canonical text. Only a new part is created. */
  numberOf(textOf: (renaming: Renaming) => string, create: (number: number) => Part): number {
    const text = textOf(this.#renamings[0] ?? []);
    const known = this.#numbers.get(text);
    if (known !== undefined) return known;
    const number = this.#parts.length;
    this.#numbers.set(text, number);
    this.#parts.push(create(number));
    for (const [position, renaming] of this.#renamings.entries()) {
      const at = number * this.width + position;
      if (at === this.low.length) [this.low, this.high] = [doubled(this.low), doubled(this.high)];
      const renamed = `${this.#kind} ${position === 0 ? text : textOf(renaming)}`;
      this.low[at] = hashText(renamed, 1);
      this.high[at] = hashText(renamed, 2);
    }
    return number;
  }
}

export function doubled(column: Int32Array<ArrayBuffer>): Int32Array<ArrayBuffer> {
  const larger = new Int32Array(column.length * 2);
  larger.set(column);
  return larger;
}

/** Half of a 64-bit hash of a text; use a different seed for each half. */
function hashText(text: string, seed: number): number {
  let hash = Math.imul(seed, 0x9e3779b1) | 0;
  for (let position = 0; position < text.length; position++) {
    hash = Math.imul(hash ^ text.charCodeAt(position), 0x5bd1e995);
    hash ^= hash >>> 15;
  }
  hash = Math.imul(hash ^ text.length ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) | 0;
}
