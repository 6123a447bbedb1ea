/*
 * All messages that were ever sent, each once and numbered. States refer to messages by number.
 */
import type { RaftMessage } from "../../../../core/index.ts";
import type { CanonicalForm, Renaming } from "./canonical-form.ts";
import { Numbering } from "./numbering.ts";

export class Messages {
  readonly numbering: Numbering<RaftMessage>;
  readonly #canonicalForm: CanonicalForm;
  /** By message: position of the receiver. */
  readonly #slots: number[] = [];
  readonly #links: number[] = [];

  constructor(canonicalForm: CanonicalForm, renamings: readonly Renaming[]) {
    this.#canonicalForm = canonicalForm;
    this.numbering = new Numbering("message", renamings);
  }

  /** Returns the same number for equal messages. */
  numberOf(message: RaftMessage): number {
    const create = (): RaftMessage => {
      this.#slots.push(Number(message.to) - 1);
      this.#links.push(Number(message.from) * 16 + Number(message.to));
      return message;
    };
    return this.numbering.numberOf((renaming) => this.#canonicalForm.textOf(message, renaming), create);
  }

  at(number: number): RaftMessage {
    return this.numbering.at(number);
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
