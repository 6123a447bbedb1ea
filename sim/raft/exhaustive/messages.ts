/*
 * All messages that were ever sent, each once and numbered. States refer to messages by number.
 */
import type { RaftMessage } from "../../../core/index.ts";
import { type CanonicalForm, hashText, type Renaming } from "./canonical-form.ts";
import { Hash64List } from "./hash64-list.ts";

export class Messages {
  readonly #canonicalForm: CanonicalForm;
  readonly #renamings: readonly Renaming[];
  readonly #numbers = new Map<string, number>();
  readonly #all: RaftMessage[] = [];
  /** By message: position of the receiver. */
  readonly #slots: number[] = [];
  readonly #links: number[] = [];
  /** By message and renaming. */
  readonly hashes: Hash64List;

  constructor(options: {
    readonly canonicalForm: CanonicalForm;
    readonly renamings: readonly Renaming[];
  }) {
    this.#canonicalForm = options.canonicalForm;
    this.#renamings = options.renamings;
    this.hashes = new Hash64List(options.renamings.length);
  }

  get count(): number {
    return this.#all.length;
  }

  /** Returns the same number for equal messages. */
  numberOf(message: RaftMessage): number {
    const text = this.#canonicalForm.textOf(message, this.#renamings[0] ?? []);
    const known = this.#numbers.get(text);
    if (known !== undefined) return known;
    const number = this.#all.length;
    this.#numbers.set(text, number);
    this.#all.push(message);
    this.#slots.push(Number(message.to) - 1);
    this.#links.push(Number(message.from) * 16 + Number(message.to));
    for (const renaming of this.#renamings) {
      const renamed = `message ${this.#canonicalForm.textOf(message, renaming)}`;
      this.hashes.push(hashText(renamed, 1), hashText(renamed, 2));
    }
    return number;
  }

  at(number: number): RaftMessage {
    const message = this.#all[number];
    if (message === undefined) throw new Error(`no message has the number ${number}`);
    return message;
  }

  /** Position of the receiver. */
  slotOf(number: number): number {
    return this.#slots[number] as number;
  }

  /** Identifies the link: equal for messages with the same sender and receiver. */
  linkOf(number: number): number {
    return this.#links[number] as number;
  }
}
