/*
 * The queue of a blocked connection is bounded. When it is full, the oldest messages are dropped, because the newest
 * ones carry the current state.
 */
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { expect } from "vitest";
import { silentLog } from "../../../chaos/member/log/log.ts";
import { PeerNetwork } from "../../../chaos/member/network.ts";
import { clusterIdOf, indexOf, memberIdOf, type PeerMessage, termOf } from "../../../core/index.ts";

/** A connection that accepts nothing until the test allows it. */
class StuckSocket extends EventEmitter {
  writableNeedDrain = false;
  readonly written: Uint8Array[] = [];
  write(bytes: Uint8Array): boolean {
    this.written.push(bytes);
    return false;
  }
  cork(): void {}
  uncork(): void {}
  destroy(): void {
    this.emit("close");
  }
}

const [from, to] = [memberIdOf(1n), memberIdOf(2n)];
const heartbeat = (number: number): PeerMessage => ({
  type: "heartbeat",
  from,
  to,
  term: termOf(1),
  commitIndex: indexOf(number),
  toIncarnation: 0,
  readRound: 0,
  knownMatch: undefined,
});
const immediate = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

export async function reproduce(): Promise<void> {
  // The first connection of a link carries its heartbeats.
  const socket = new StuckSocket();
  const sockets = [socket];
  const network = new PeerNetwork({
    memberId: from,
    clusterId: clusterIdOf(77n),
    peers: [{ memberId: to, addresses: ["there"] }],
    encode: (message) => new TextEncoder().encode(message.type === "heartbeat" ? `<${message.commitIndex}>` : ""),
    decode: () => ({ malformed: "nothing is sent back" }),
    onMessage: () => {},
    log: silentLog,
    // The network uses an event emitter's methods of a socket, and those of the class.
    connect: () => ({
      socket: (sockets.shift() ?? new StuckSocket()) as unknown as Socket,
      ready: "connect",
      explain: () => undefined,
    }),
  });
  try {
    network.start();
    socket.emit("connect");
    socket.writableNeedDrain = true;
    const last = 10_000;
    for (let number = 1; number <= last; number++) network.send(heartbeat(number));
    await immediate();
    socket.writableNeedDrain = false;
    socket.written.length = 0;
    socket.emit("drain");
    const sent = Buffer.concat(socket.written).toString("latin1");
    expect(sent).toContain(`<${last}>`);
    expect(sent).not.toContain("<1>");
  } finally {
    network.stop();
  }
}
