/*
 * Stores the messages in flight in a state, in one canonical order.
 *
 * Links of order "any" can deliver every message next; their messages are sorted by number. "ordered" links deliver
 * messages in the order of sending, like the stream between two real members, and lose the messages that are skipped.
 * Their messages are kept link by link, oldest first.
 */
import type { Messages } from "./messages.ts";

export class InFlightMessages {
  readonly #messages: Messages;
  readonly #isOrdered: boolean;

  constructor(messages: Messages, links: "ordered" | "any") {
    this.#messages = messages;
    this.#isOrdered = links === "ordered";
  }

  /** Whether two neighbouring messages are on the same ordered link. */
  follows(message: number, before: number): boolean {
    return this.#isOrdered && this.#messages.linkOf(message) === this.#messages.linkOf(before);
  }

  /**
   * Appends to `next` the messages of `state` that remain in flight after the message at `position` was delivered.
   *
   * @param how.isCopied the message stays in flight; earlier messages on an ordered link are lost all the same
   * @param isKept false for obsolete messages
   */
  take(
    state: Row,
    how: { readonly start: number; readonly position: number; readonly isCopied: boolean },
    next: Row,
    isKept: (message: number) => boolean,
  ): void {
    const { start, position } = how;
    const taken = state.cells[position] as number;
    for (let at = start; at < state.length; at++) {
      const message = state.cells[at] as number;
      const isPassedOver = at < position && this.follows(message, taken);
      const isTaken = at === position && !how.isCopied;
      if (!isPassedOver && !isTaken && isKept(message)) next.cells[next.length++] = message;
    }
  }

  /** Inserts a sent message into `row`, whose messages begin at `start`. */
  send(row: Row, start: number, message: number): void {
    const rank = this.#rankOf(message);
    let at = row.length++;
    while (at > start && this.#rankOf(row.cells[at - 1] as number) > rank) {
      row.cells[at] = row.cells[at - 1] as number;
      at -= 1;
    }
    row.cells[at] = message;
  }

  #rankOf(message: number): number {
    return this.#isOrdered ? this.#messages.linkOf(message) : message;
  }
}

/** A cluster state: the first `length` cells. */
export interface Row {
  cells: Int32Array;
  length: number;
}
