/*
 * The bytes of a user's connection as readable messages.
 */
import { constants, deflateRawSync, gzipSync } from "node:zlib";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { maskOf } from "../../../scenarios/secrets/mask.ts";
import { briefDecoderOf } from "../../../sim/world/messages/decoder.ts";
import { keptMessagesOf } from "../../../sim/world/messages/kept.ts";
import { TraceRecorder } from "../../../sim/world/trace-recorder.ts";

const secret = "s3cr3t-Zq8xW4vN7pLm";
const bytesOf = (part: string | Buffer): Buffer => (typeof part === "string" ? Buffer.from(part, "latin1") : part);

/** The writes are 1 ms apart. The client is a. */
type Sent = readonly [from: "a" | "b", bytes: string | Buffer, arrivedBytes?: number];

function eventsOf(writes: readonly Sent[]) {
  let atMs = 0;
  const recorder = new TraceRecorder(() => ({ atMs, historyLength: 1 }));
  const { request, response } = recorder.tapsOf({ client: "a", server: "b", decode: briefDecoderOf(maskOf([secret])) });
  for (const [from, part, arrivedBytes = part.length] of writes) {
    const tap = from === "a" ? request : response;
    tap.sent(bytesOf(part));
    tap.arrived(arrivedBytes);
    atMs++;
  }
  return recorder.events;
}

const textsOf = (writes: readonly Sent[], kind = "send"): string[] =>
  eventsOf(writes).flatMap((event) => (event.kind === kind ? event.text : []));

/** @param flags 0x81 is a whole text */
function frame(flags: number, content: string | Buffer, isMasked = false): Buffer {
  const [payload, key] = [bytesOf(content), isMasked ? [7, 99, 200, 31] : []];
  const [short = 0, ...long] =
    payload.length < 126 ? [payload.length] : [126, payload.length >> 8, payload.length & 255];
  const head = Buffer.of(flags, short | (isMasked ? 0x80 : 0), ...long, ...key);
  return Buffer.concat([head, payload.map((byte, at) => byte ^ (key[at % 4] ?? 0))]);
}

const post = 'POST /append HTTP/1.1\r\nHost: b\r\nX-Term: 3\r\nContent-Length: 7\r\n\r\n{"n":1}';
const chunked = "HTTP/1.1 200 OK\r\nDate: today\r\nTransfer-Encoding: chunked\r\n\r\n";
const get = "GET /k HTTP/1.1\r\nHost: b\r\nConnection: keep-alive\r\n\r\n";
const upgrade = (protocol: string): string => `Connection: Upgrade\r\nUpgrade: ${protocol}\r\n\r\n`;
const [opening, opened] = [
  `GET /sync HTTP/1.1\r\n${upgrade("websocket")}`,
  `HTTP/1.1 101 OK\r\n${upgrade("websocket")}`,
];
const handshake: Sent[] = [
  ["a", opening],
  ["b", opened],
];
const handshakeTexts = ["a→b GET /sync | Upgrade: websocket", "b→a 101 OK | Upgrade: websocket"];

test.for<[string, Sent[], string[]]>([
  [
    "requests that share a connection and a packet",
    [
      ["a", post + get],
      ["b", `${chunked}2\r\nok\r\n0\r\n\r\nHTTP/1.1 404 Not Found\r\nContent-Length: 4\r\n\r\nnone`],
    ],
    ['a→b POST /append | {"n":1} | X-Term: 3', "a→b GET /k", "b→a 200 OK | ok", "b→a 404 Not Found | none"],
  ],
  [
    "the answer to HEAD, which has a length but no body",
    [
      ["a", get.replace("GET", "HEAD") + get],
      ["b", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nv1"],
    ],
    ["a→b HEAD /k", "a→b GET /k", "b→a 200 OK", "b→a 200 OK | v1"],
  ],
  [
    "a body that streams events",
    [
      ["a", get],
      ["b", `${chunked}8\r\ndata: 1\n\r\n`],
      ["b", "8\r\ndata: 2\n\r\n"],
    ],
    ["a→b GET /k", "b→a 200 OK | data: 1", "b→a data: 2"],
  ],
  [
    "a compressed body",
    [
      ["a", get],
      ["b", "HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\n\r\n"],
      ["b", gzipSync("value 7")],
    ],
    ["a→b GET /k", "b→a 200 OK | value 7 | Content-Encoding: gzip"],
  ],
  ["a request whose end is missing", [["a", post.slice(0, -2)]], ['a→b POST /append | {"n":… | X-Term: 3']],
  [
    "a WebSocket with masks, fragments and control frames",
    [
      ...handshake,
      ["a", Buffer.concat([frame(0x01, '{"op":', true), frame(0x89, "", true)])],
      ["a", frame(0x80, '"put"}', true)],
      ["b", Buffer.concat([frame(0x81, "ab ".repeat(50)), frame(0x88, "\x03\xe8bye")])],
    ],
    [
      ...handshakeTexts,
      "a→b WebSocket ping",
      'a→b {"op":"put"}',
      `b→a ${"ab ".repeat(50).trim()}`,
      "b→a WebSocket close 1000 bye",
    ],
  ],
  [
    "compressed messages of a WebSocket, of which the second refers to the first",
    [
      ...handshake,
      ...["", "the same words"].map((earlier): Sent => {
        const options = { finishFlush: constants.Z_SYNC_FLUSH, dictionary: Buffer.from(earlier) };
        return ["b", frame(0xc1, deflateRawSync("the same words", options).subarray(0, -4))];
      }),
    ],
    [...handshakeTexts, "b→a the same words", "b→a the same words"],
  ],
  [
    "lines of JSON after an upgrade",
    [
      ["a", `GET / HTTP/1.1\r\n${upgrade("feed")}`],
      ["b", `HTTP/1.1 101 OK\r\n${upgrade("feed")}{"cursor":0}\n{"cur`],
      ["b", 'sor":1}\n'],
    ],
    ["a→b GET / | Upgrade: feed", "b→a 101 OK | Upgrade: feed", 'b→a {"cursor":0}', 'b→a {"cursor":1}'],
  ],
  [
    "lines of text",
    [
      ["a", "SET k "],
      ["a", "7\n"],
      ["b", "OK\n"],
    ],
    ["a→b SET k 7", "b→a OK"],
  ],
  ["a command of Redis", [["a", "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n"]], ["a→b GET k"]],
  ["broken HTTP", [["a", "GET / HTTP/1.1\r\nno header\r\n\r\n"]], ["a→b GET / | no header"]],
  ["binary numbers", [["a", "\x03\x01\x02\xff"]], ["a→b (4 bytes) 030102ff"]],
  ["binary values", [["a", "\x03\x01\x05hello\x00"]], ["a→b (9 bytes) hello"]],
  ["TLS", [["a", "\x17\x03\x03\0\x05hello"]], ["a→b (encrypted by TLS, 10 bytes)"]],
])("the trace reads %s", ([, writes, texts]) => {
  expect(textsOf(writes)).toEqual(texts);
});

test("the messages do not depend on where the packets end", async () => {
  const streams = [
    bytesOf(`${post}POST /b HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n2\r\nyz\r\n0\r\n\r\n${get}`),
    bytesOf('{"a":1}\n{"b":[2]}\n[3]\n'),
    Buffer.concat([bytesOf(opening), frame(0x01, "one", true), frame(0x80, "two", true), frame(0x81, "3", true)]),
  ];
  const property = fc.property(fc.constantFrom(...streams), fc.uniqueArray(fc.nat(200)), (whole, places) => {
    const ends = [...places.filter((at) => at > 0 && at < whole.length).sort((a, b) => a - b), whole.length];
    const parts = ends.map((end, at): Sent => ["a", whole.subarray(ends[at - 1] ?? 0, end)]);
    const answer: Sent[] = whole.includes("Upgrade") ? [["b", opened]] : [];
    expect(textsOf([...parts, ...answer])).toEqual(textsOf([["a", whole], ...answer]));
  });
  await fc.assert(property);
});

test("of a packet that a broken connection cuts, only the whole messages arrive", () => {
  expect(textsOf([["a", '{"a":1}\n{"b":2}\n', 10]], "receive")).toEqual(['a→b {"a":1}']);
});

test("a datagram that arrives twice is received twice", () => {
  const recorder = new TraceRecorder(() => ({ atMs: 0, historyLength: 1 }));
  const { request } = recorder.tapsOf({ client: "a", server: "b", decode: briefDecoderOf(maskOf()) });
  request.sent(bytesOf("vote"));
  for (const _ of [1, 2]) request.arrived(4);
  expect(recorder.events.map(({ kind }) => kind)).toEqual(["send", "receive", "receive"]);
});

const [start, end] = [secret.slice(0, 12), secret.slice(12)];

test.for<[string, Sent[]]>([
  ["a header", [["a", get.replace("Host: b", `Authorization: Bearer ${start}-of-no-known-secret`)]]],
  ["the fragments of a WebSocket", [...handshake, ["a", frame(0x01, start, true)], ["a", frame(0x80, end, true)]]],
  ["a frame whose end is missing", [...handshake, ["a", frame(0x81, secret, true).subarray(0, -3)]]],
  [
    "two chunks",
    [
      ["a", get],
      ["b", `${chunked}c\r\n${start}\r\n`],
      ["b", `7\r\n${end}\r\n0\r\n\r\n`],
    ],
  ],
  ["a long word that is cut", [["a", `${"x".repeat(90)}${secret}\n`]]],
  ["a long text that is cut", [["a", `${"x ".repeat(495)}${secret} and more\n`]]],
])("a secret in %s stays hidden", ([, writes]) => {
  const printed = JSON.stringify(eventsOf(writes));
  expect(printed).toContain("***");
  expect(printed).not.toContain(secret.slice(0, 4));
});

test("a binary message with a secret gets no preview", () => {
  expect(textsOf([["a", `\x01\x13${secret}`]])).toEqual(["a→b (21 bytes)"]);
});

test("of a long run, a result keeps the messages between nodes that are nearest to its violation", () => {
  const trace = Array.from({ length: 10_000 }, (_, message) => {
    const ends = { lane: message === 3_000 ? "client" : "n1", to: "n2" };
    return { kind: "send", isOfUser: true, text: "", position: message, atMs: message, message, ...ends } as const;
  });
  const violations = [{ rule: "r", text: "", calls: [], watches: [], atMs: 3_000 }];
  const checks = [{ name: "c", verdict: "violated", judged: 1, detail: "", violations } as const];
  const kept = keptMessagesOf(trace, { checks, history: [] }, ["n1", "n2"]);
  expect([kept.size, ...[999, 1_000, 3_000, 5_000, 5_001].map((it) => kept.has(it))]).toEqual([
    4_000,
    false,
    true,
    false,
    true,
    false,
  ]);
});
