/*
 * The state machine: a map of keys, and the clients that wait for their entries. Reads also pass through the log.
 */

import { createHash } from "node:crypto";

export type Command =
  { readonly op: "put"; readonly key: string; readonly value: string } | { readonly op: "get"; readonly key: string };
export type Pairs = readonly (readonly [key: string, value: string])[];
export interface Answer {
  readonly out?: string | undefined;
  readonly error?: string;
}
export type Reply = (answer: Answer) => void;

export class Machine {
  applied = 0;
  #data = new Map<string, string>();
  readonly #waiting = new Map<number, { readonly term: number; readonly reply: Reply }>();

  get pairs(): Pairs {
    return [...this.#data];
  }

  get hash(): string {
    return createHash("sha1").update(JSON.stringify(this.pairs)).digest("base64");
  }

  /** Replies when the entry at that index is applied. */
  wait({ index, term }: { readonly index: number; readonly term: number }, reply: Reply): void {
    this.#waiting.get(index)?.reply({ error: "replaced" });
    this.#waiting.set(index, { term, reply });
  }

  /** Applies the next entry. */
  apply(term: number, command: Command | undefined): void {
    this.applied += 1;
    if (command?.op === "put") this.#data.set(command.key, command.value);
    const waiter = this.#waiting.get(this.applied);
    this.#waiting.delete(this.applied);
    waiter?.reply(waiter.term === term ? { out: command && this.#data.get(command.key) } : { error: "replaced" });
  }

  restore(index: number, pairs: Pairs): void {
    this.applied = index;
    this.#data = new Map(pairs);
    for (const { reply } of this.#waiting.values()) reply({ error: "overtaken by a snapshot" });
    this.#waiting.clear();
  }
}
