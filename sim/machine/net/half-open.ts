/*
 * Decides which connections of a folder stay half open when the machine at their other end has lost power, and lists them.
 *
 * Without keep-alive, Linux keeps them all. Two kinds are reset here when that machine is back, because they would make a
 * correct system fail: those of the test's own commands, and the idle ones of a pool, whose next use fails once.
 */

import type { Timeline } from "../timeline.ts";
import type { Socket, Traffic } from "./socket.ts";

/** The surviving end of a connection. */
export interface HalfOpenEnd {
  readonly machine: number;
  readonly peer: number;
  /** That of the server. */
  readonly port: number;
  readonly sinceMs: number;
  readonly socket: Socket;
}

/** Bytes that follow an answer after this time are a message for a subscriber. */
const pushMsMin = 50;

/** One for each run. */
export class HalfOpenConnections {
  readonly ends: HalfOpenEnd[] = [];
  readonly #timeline: Timeline;
  readonly #runsCommand: (machine: number) => boolean;

  /** @param runsCommand whether a command makes the present call of that machine */
  constructor(timeline: Timeline, runsCommand: (machine: number) => boolean) {
    this.#timeline = timeline;
    this.#runsCommand = runsCommand;
  }

  /** Takes each new connection, with the addresses of its machines. */
  follow({ client, server, port }: { readonly [part in "client" | "server" | "port"]: number }): Traffic {
    const isOfCommand = this.#runsCommand(client);
    let isWaiting = false;
    let answeredMs = Number.POSITIVE_INFINITY;
    return {
      noteSent: ({ isClient }) => {
        const { nowMs } = this.#timeline;
        isWaiting = isClient || nowMs - answeredMs >= pushMsMin;
        answeredMs = isClient ? Number.POSITIVE_INFINITY : Math.min(answeredMs, nowMs);
      },
      staysOpen: (socket) => {
        if (!socket.isOpen || (socket.isClient && (isOfCommand || !isWaiting))) return false;
        const [machine, peer] = socket.isClient ? [client, server] : [server, client];
        this.ends.push({ machine, peer, port, socket, sinceMs: this.#timeline.nowMs });
        return true;
      },
    };
  }
}
