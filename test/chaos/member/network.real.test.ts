/*
 * Links between real members: the network contract over a small proxy, and more: invalid greetings, full queues, and
 * members that come and go.
 */
import { connect, createServer, type Socket } from "node:net";
import { afterEach, describe, expect, test } from "vitest";
import { freePorts } from "../../../chaos/cluster/link/free-ports.ts";
import type { Log } from "../../../chaos/member/log/log.ts";
import { silentLog } from "../../../chaos/member/log/log.ts";
import {
  clusterIdOf,
  decodePeerMessage,
  encodePeerMessage,
  indexOf,
  memberIdOf,
  type PeerMessage,
  type SnapshotChunk,
  termOf,
} from "../../../core/index.ts";
import { answerTo, frameOf, greetingOf, uint32 } from "../../kit/peer-frames.ts";
import { waitMsMax, waitUntil } from "../../kit/wait-until.ts";
import { End, RealNetwork } from "../drill/real-network.ts";
import { networkSuite } from "./contract/network.suite.ts";

networkSuite({ name: "TCP links", open: () => new RealNetwork().open() });

describe("links", () => {
  const ends: End[] = [];
  afterEach(async () => {
    for (const end of ends.splice(0)) await end.stop();
  });
  const first = memberIdOf(1n);
  const second = memberIdOf(2n);
  const heartbeat = (number: number): PeerMessage => ({
    type: "heartbeat",
    from: first,
    to: second,
    term: termOf(1),
    commitIndex: indexOf(number),
    toIncarnation: 0,
    readRound: 0,
    knownMatch: undefined,
  });

  /** Creates two ends. The second one listens only when the test starts it. */
  async function pair(log: Log = silentLog, foreign = false): Promise<[End, End]> {
    const one = new End(first);
    const two = new End(second);
    ends.push(one, two);
    await two.start(new Map([[first, "127.0.0.1:1"]]), foreign ? { clusterId: clusterIdOf(78n), log } : { log });
    await one.start(new Map([[second, `127.0.0.1:${two.number}`]]), { log });
    one.dial();
    return [one, two];
  }
  function recordingLog(): { lines: string[]; log: Log } {
    const lines: string[] = [];
    const keep = (text: string): void => {
      lines.push(text);
    };
    return { lines, log: { debug: keep, info: keep, warn: keep, error: keep, fatal: keep } };
  }

  /** Waits for a failed attempt to connect from now on. */
  function refused(lines: readonly string[]): Promise<void> {
    const from = lines.length;
    return waitUntil(() => lines.includes("connection to peer failed", from), "a refused connection");
  }

  test("corrupt bytes close the connection: no corrupt message is delivered, and later ones are", async () => {
    const target = new End(memberIdOf(2n));
    const flipped: number[] = [];
    let passed = 0;
    let isNoisy = true;
    // Forwards the greetings, then flips a bit in every fifth piece.
    const hop = createServer((from) => {
      const to = connect(target.number, "127.0.0.1");
      for (const socket of [from, to]) socket.on("error", () => {});
      from.on("close", () => to.destroy());
      to.on("close", () => from.destroy());
      to.on("data", (piece) => from.write(piece));
      let pieces = 0;
      from.on("data", (piece: Buffer) => {
        pieces += 1;
        passed += 1;
        if (isNoisy && pieces > 3 && passed % 5 === 0) {
          const place = (passed * 7) % piece.length;
          piece[place] = (piece[place] ?? 0) ^ (1 << (passed % 8));
          flipped.push(place);
        }
        to.write(piece);
      });
    });
    await new Promise<void>((resolve) => hop.listen(0, "127.0.0.1", resolve));
    const address = hop.address();
    const port = typeof address === "object" && address !== null ? address.port : 0;
    const sender = new End(memberIdOf(3n));
    // The target knows the sender but never connects to it.
    await target.start(new Map([[memberIdOf(3n), "127.0.0.1:1"]]));
    await sender.start(new Map([[memberIdOf(2n), `127.0.0.1:${port}`]]));
    sender.dial();
    const sent = new Set<string>();
    const textOf = (message: PeerMessage): string =>
      JSON.stringify(message, (_, value: unknown) => (typeof value === "bigint" ? `${value}` : value));
    const send = (number: number): void => {
      const message: PeerMessage = { ...heartbeat(number), from: memberIdOf(3n), to: memberIdOf(2n) };
      sent.add(textOf(message));
      sender.send(message);
    };
    let number = 0;
    const sendUntil = (holds: () => boolean, what: string) =>
      waitUntil(() => {
        send(++number);
        return holds();
      }, what);
    await sendUntil(() => flipped.length >= 10 && target.received.length > 5, "flipped bits and messages");
    // After the last flipped bit, messages arrive again.
    isNoisy = false;
    const lastNoisy = number;
    const isLater = (message: PeerMessage) => message.type === "heartbeat" && message.commitIndex > lastNoisy;
    await sendUntil(() => target.received.some(isLater), "a later message");
    await sender.stop();
    await target.stop();
    hop.close();
    expect(target.received.filter((message) => !sent.has(textOf(message)))).toEqual([]);
  });

  test("a member of another cluster is refused, and both sides log it", async () => {
    const { lines, log } = recordingLog();
    const [, two] = await pair(log, true);
    await waitUntil(
      () => lines.some((line) => line.includes("request sent was ignored")),
      () => lines.join("\n"),
    );
    // The answer ends with its connection, so the message behind the greeting can no longer arrive.
    const said = [greetingOf({ cluster: 77n, from: 1n, to: 2n }), frameOf(encodePeerMessage(heartbeat(1)))];
    expect(await answerTo(two.number, Buffer.concat(said))).toContain("cluster ID mismatch");
    expect(two.received).toEqual([]);
    expect(lines).toContain("request cluster ID mismatch");
    expect(lines).toContain("request sent was ignored by remote peer due to cluster ID mismatch");
  });

  test("an invalid frame closes its connection, is logged on both sides, and affects no other connection", async () => {
    const lines: string[] = [];
    const keep = (text: string, fields: object = {}): void => {
      lines.push(`${text} ${JSON.stringify(fields)}`);
    };
    const log: Log = { debug() {}, info: keep, warn: keep, error: keep, fatal: keep };
    const [one, two] = await pair(log);
    const ids = { cluster: 77n, from: 1n, to: 2n };
    const alien: PeerMessage = { ...heartbeat(1), from: memberIdOf(5n) };
    const sent = (frame: Uint8Array): Buffer => Buffer.concat([greetingOf(ids), frame]);
    const cases: readonly { readonly bytes: Buffer; readonly answer: string; readonly logged?: string }[] = [
      { bytes: greetingOf({ ...ids, from: 9n }), answer: "9 is not a member of cluster", logged: "sender not found" },
      { bytes: greetingOf({ ...ids, to: 7n }), answer: "this is member 2, not 7", logged: "to ID mismatch" },
      { bytes: sent(uint32(0x7fff_ffff)), answer: "a frame of 2147483647 bytes is too long" },
      { bytes: sent(Buffer.concat([uint32(5), uint32(100), Buffer.of(1)])), answer: "a message exceeds its frame" },
      { bytes: sent(frameOf(Buffer.of(99, 0))), answer: "a message is malformed: peer message has format version 99" },
      { bytes: sent(frameOf(encodePeerMessage(alien))), answer: "another sender or receiver than its connection" },
    ];
    for (const { bytes, answer, logged } of cases) {
      expect(await answerTo(two.number, bytes)).toContain(answer);
      expect(lines.filter((line) => line.includes(logged ?? answer))).not.toEqual([]);
    }
    // Half a frame before the end contains no message.
    const half = Buffer.concat([greetingOf(ids), frameOf(encodePeerMessage(heartbeat(3)))]);
    const socket = connect(two.number, "127.0.0.1");
    socket.on("error", () => {});
    await new Promise<void>((resolve) => socket.end(half.subarray(0, half.length - 3), resolve));
    await waitUntil(() => one.connected === 1, "connection");
    one.send(heartbeat(4));
    await waitUntil(() => two.received.length > 0, "message");
    expect(two.received).toEqual([heartbeat(4)]);
  });

  test("a frame whose length has a flipped bit closes the connection at the next probe", async () => {
    const [, two] = await pair();
    const frame = frameOf(encodePeerMessage(heartbeat(1)));
    frame.writeUInt32LE(frame.readUInt32LE(0) ^ (1 << 24));
    const bytes = Buffer.concat([greetingOf({ cluster: 77n, from: 1n, to: 2n }), frame, uint32(0)]);
    expect(await answerTo(two.number, bytes)).toContain("a message is malformed");
  });

  test("a member that starts late or restarts is connected again", async () => {
    const { lines, log } = recordingLog();
    const [one, two] = await pair(log);
    await waitUntil(() => one.connected === 1, "connection");
    const number = two.number;
    await two.stop();
    await waitUntil(() => one.connected === 0, "loss of the connection");
    await refused(lines);
    const again = new End(second);
    again.number = number;
    ends.push(again);
    await again.start(new Map([[first, "127.0.0.1:1"]]));
    await waitUntil(() => one.connected === 1, "the new connection");
    one.send(heartbeat(9));
    await waitUntil(() => again.received.length === 1, "message");
  });

  test("a member whose URLs changed is reached at its old address until it listens at the new one", async () => {
    const { lines, log } = recordingLog();
    const [one, two] = await pair(log);
    const arrives = async (to: End, number: number): Promise<void> => {
      await waitUntil(
        () => {
          one.send(heartbeat(number));
          return to.received.length > 0;
        },
        () => `heartbeat ${number}`,
      );
    };
    await arrives(two, 1);
    await waitUntil(() => one.connected === 1, "both connections");
    // The next message notifies the member.
    const elsewhere = new End(second);
    ends.push(elsewhere);
    await elsewhere.start(new Map([[first, "127.0.0.1:1"]]));
    const { number } = elsewhere;
    await elsewhere.stop();
    one.moved(second, `127.0.0.1:${number}`);
    one.send(heartbeat(2));
    await refused(lines);
    one.send(heartbeat(3));
    const later = () => two.received.filter((message) => message.type !== "heartbeat" || message.commitIndex > 1);
    await waitUntil(() => later().length >= 2, "both heartbeats");
    expect(later()).toEqual([heartbeat(2), heartbeat(3)]);
    await two.stop();
    await elsewhere.start(new Map([[first, "127.0.0.1:1"]]));
    await arrives(elsewhere, 4);
  });

  test("a member that already listens at its new address is reached there", async () => {
    const [one, two] = await pair();
    const elsewhere = new End(second);
    ends.push(elsewhere);
    await elsewhere.start(new Map([[first, "127.0.0.1:1"]]));
    await waitUntil(() => one.connected === 1, "no connection");
    one.moved(second, `127.0.0.1:${elsewhere.number}`);
    await waitUntil(
      () => {
        one.send(heartbeat(1));
        return elsewhere.received.length > 0;
      },
      () => `nothing arrived, ${two.received.length} at the old place`,
    );
  });

  test("a link moves when the member begins to listen at its new address, although the old connection works", async () => {
    const { lines, log } = recordingLog();
    const [one, two] = await pair(log);
    const elsewhere = new End(second);
    ends.push(elsewhere);
    [elsewhere.number = 0] = await freePorts(1);
    await waitUntil(() => one.connected === 1, "no connection");
    one.moved(second, `127.0.0.1:${elsewhere.number}`);

    await refused(lines);
    await elsewhere.start(new Map([[first, "127.0.0.1:1"]]));
    await waitUntil(
      () => {
        one.send(heartbeat(1));
        return elsewhere.received.length > 0;
      },
      () => `nothing arrived, ${two.received.length} at the old place`,
    );
  });

  test("a large message arrives whole", async () => {
    const [one, two] = await pair();
    await waitUntil(() => one.connected === 1, "connection");
    const chunk: SnapshotChunk = {
      type: "snapshotChunk",
      from: first,
      to: second,
      term: termOf(1),
      transferId: 1,
      snapshotIndex: indexOf(5),
      snapshotTerm: termOf(1),
      configuration: { voters: [first, second], outgoing: [], learners: [] },
      chunk: 0,
      last: true,
      bytes: Uint8Array.from({ length: 3_000_000 }, (_none, position) => position % 251),
    };
    one.send(chunk);
    await waitUntil(() => two.received.length === 1, "message");
    const [received] = two.received;
    expect(received?.type === "snapshotChunk" && Buffer.compare(received.bytes, chunk.bytes)).toBe(0);
  });

  test("a queue that is full drops its oldest messages, never its newest", async () => {
    // The receiver reads nothing, so first the socket fills, then the queue.
    const silent = createServer({ pauseOnConnect: true });
    const port = await new Promise<number>((resolve) => {
      silent.listen(0, "127.0.0.1", () => {
        const address = silent.address();
        resolve(typeof address === "object" && address !== null ? address.port : 0);
      });
    });
    const accepted: Socket[] = [];
    silent.on("connection", (socket) => accepted.push(socket));
    const one = new End(first);
    ends.push(one);
    await one.start(new Map([[second, `127.0.0.1:${port}`]]), {
      queuedBytesMax: 1024 * 1024,
      writeTimeoutMs: waitMsMax,
    });
    one.dial();
    try {
      await waitUntil(() => one.connected === 1 && accepted.length >= 2, "connections");
      const chunk = (number: number): PeerMessage => ({
        type: "snapshotChunk",
        from: first,
        to: second,
        term: termOf(1),
        transferId: 1,
        snapshotIndex: indexOf(5),
        snapshotTerm: termOf(1),
        configuration: { voters: [first, second], outgoing: [], learners: [] },
        chunk: number,
        last: false,
        bytes: new Uint8Array(64 * 1024),
      });
      // The kernel accepts some messages, 1 MB waits, and the rest displaces the oldest ones.
      const last = 399;
      for (let number = 0; number <= last; number++) {
        one.send(chunk(number));
        await new Promise((resolve) => setImmediate(resolve));
      }
      const streams = accepted.map((socket) => {
        const pieces: Buffer[] = [];
        socket.on("data", (piece: Buffer) => pieces.push(piece)).resume();
        return pieces;
      });
      const arrived = (): number[] => streams.flatMap((pieces) => chunksIn(Buffer.concat(pieces)));
      await waitUntil(
        () => arrived().at(-1) === last,
        () => `chunk ${last}`,
      );
      const chunks = arrived();
      expect(chunks.length).toBeLessThan(last);
      expect(chunks).toEqual([...chunks].sort((a, b) => a - b));
      // There is a gap between the first sent messages and those that waited last.
      expect(chunks.slice(-10)).toEqual(Array.from({ length: 10 }, (_none, position) => last - 9 + position));
    } finally {
      silent.close();
      for (const socket of accepted) socket.destroy();
    }
  });
});

/** Returns the numbers of the snapshot chunks in complete frames. */
function chunksIn(bytes: Buffer): number[] {
  const chunks: number[] = [];
  if (bytes.length < 18 + 26) return chunks;
  // After the preface, the greeting and its text.
  const greeting = 18 + 26;
  for (
    let frame = greeting + bytes.readUInt16LE(greeting - 2);
    frame + 4 <= bytes.length;
    frame += 4 + bytes.readUInt32LE(frame)
  ) {
    const end = frame + 4 + bytes.readUInt32LE(frame);
    if (end > bytes.length) break;
    for (let at = frame + 4; at < end; at += 4 + bytes.readUInt32LE(at)) {
      const size = bytes.readUInt32LE(at);
      const message = decodePeerMessage(new Uint8Array(bytes.subarray(at + 4, at + 4 + size)));
      if ("type" in message && message.type === "snapshotChunk") chunks.push(message.chunk);
    }
  }
  return chunks;
}
