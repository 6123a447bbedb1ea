/*
 * Decides at which byte a connection breaks. The simulated network and the proxy of a drill show it each message that is
 * about to arrive. A message is one write, or in a drill one chunk that the proxy has read.
 */

import type { FaultOf } from "../../../scenarios/plan/faults/faults.ts";
import { RareMessages, topicOf } from "./topics.ts";

export type BreakPoint = Omit<FaultOf<"breakConnection">, "fault" | "from" | "to">;

/** The message at which a connection breaks. */
export interface Break {
  readonly bytes: Uint8Array;
  /** It comes from the end that has accepted the connection. */
  readonly isReply: boolean;
  /** So many of its bytes still arrive. */
  readonly keptBytes: number;
  /** Both ends read the end of the stream, and get no reset. */
  readonly isOrderly: boolean;
}

/** Returns undefined if that message of one connection passes. */
export type Breaker = (bytes: Uint8Array, isReply: boolean) => Break | undefined;

/** A fault that waits for its message. `Ends` is what a world knows of a connection. */
export interface WaitingBreak<Ends> {
  readonly at: BreakPoint;
  fits(ends: Ends): boolean;
  onBreak(hit: Break, ends: Ends): void;
}

export class ConnectionBreaks<Ends> {
  /** In the order of their beginning, with the number of connections that were opened before. */
  readonly #waiting = new Map<WaitingBreak<Ends>, { readonly olderConnections: number; toSkip: number }>();
  #rare: RareMessages | undefined;
  #connections = 0;

  /** Reading each message takes time, so only a run that waits for a rare one calls this. */
  countTopics(): void {
    this.#rare ??= new RareMessages();
  }

  /** The fault breaks one connection, unless `end` comes first. */
  arm(waiting: WaitingBreak<Ends>): void {
    this.#waiting.set(waiting, { olderConnections: this.#connections, toSkip: waiting.at.skip ?? 0 });
  }

  /** Returns whether it still waited. */
  end(waiting: WaitingBreak<Ends>): boolean {
    return this.#waiting.delete(waiting);
  }

  /** Call it for each new connection. */
  follow(ends: Ends): Breaker {
    const number = this.#connections++;
    let messages = 0;
    return (bytes, isReply) => {
      const [position, isRare] = [messages++, this.#rare?.count(topicOf(bytes)) === true];
      for (const [waiting, state] of this.#waiting) {
        const { point, percent = 0, isOrderly = false } = waiting.at;
        const isDue =
          waiting.fits(ends) &&
          (point === "handshake"
            ? number >= state.olderConnections && position === state.toSkip
            : (point === "rareMessage" ? isRare : isReply === (point === "reply")) && state.toSkip-- <= 0);
        if (!isDue) continue;
        const hit = { bytes, isReply, keptBytes: keptBytesOf(bytes.length, percent), isOrderly };
        this.end(waiting);
        waiting.onBreak(hit, ends);
        return hit;
      }
      return undefined;
    };
  }
}

/** Each share between 0 and 100 % loses at least the last byte, and keeps the first of several. */
const keptBytesOf = (length: number, percent: number): number =>
  percent === 0 ? 0 : Math.max(Math.min(1, length - 1), Math.floor((length * percent) / 100));
