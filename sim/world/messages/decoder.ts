/*
 * Turns the bytes of a user's connection into readable messages, for the trace and for the diagram. It knows HTTP/1.1,
 * WebSockets and lines. In any other protocol, a message is all that one side writes at once.
 */

import { StringDecoder } from "node:string_decoder";
import { crc32c } from "../../../core/index.ts";
import { counted } from "../../../core/text.ts";
import { isOpaque, type MessageText, messageTextOf, withShortWords } from "../../../scenarios/history/message-text.ts";
import type { Mask } from "../../../scenarios/secrets/mask.ts";
import type { Decoder, Write } from "../trace-recorder.ts";
import { type Burst, type Frame, isText, joined, plainFramesOf } from "./frames.ts";
import { headerOf, httpStreamOf } from "./http.ts";
import { webSocketFramesOf } from "./web-socket.ts";

type Both<Value> = { readonly [Name in Write["direction"]]: Value };

const readBytesMax = 4_096;
const previewBytes = 8;
/** A write that comes later than this after the previous one begins a new burst. */
const gapMs = 0.2;

/** The first message of the server after one of the client counts as its answer. */
export const messageDecoderOf = (mask: Mask) =>
  function* (_: unknown, inOrder: readonly Write[] = []) {
    const frames = framesOf(burstsOf(inOrder));
    const next = { request: 0, response: 0 };
    let previous: Write["direction"] | undefined;
    for (const { direction, end: written } of inOrder) {
      const own = frames[direction];
      for (let frame = own[next[direction]]; frame && frame.end <= written; frame = own[++next[direction]]) {
        const isAnswer = direction === "response" && previous === "request";
        yield { direction, end: frame.end, ...textOfFrame(frame, mask), isAnswer, isRoutine: true, frame };
        previous = direction;
      }
    }
  } satisfies Decoder;

/** For the nodes of a store file. Its texts lack the usual headers, and begin with the size of a binary message. */
export const briefDecoderOf = (mask: Mask): Decoder =>
  function* (writes, inOrder) {
    for (const { direction, end, label, frame } of messageDecoderOf(mask)(writes, inOrder)) {
      const isSized = frame.head === undefined && !isOpaque(label) && !isText(frame.bytes);
      const size = isSized ? `(${counted(frame.bytes.length, "byte")}) ` : "";
      yield { direction, end, label: size + withShortWords(label), isRoutine: true, isOfUser: true };
    }
  };

function burstsOf(inOrder: readonly Write[]): Both<Burst[]> {
  const bursts: Both<Burst[]> = { request: [], response: [] };
  let parts: Uint8Array[] = [];
  for (const [at, { direction, end, bytes, atMs, hasArrived }] of inOrder.entries()) {
    const next = inOrder[at + 1];
    parts.push(bytes);
    if (next?.direction === direction && next.atMs - atMs < gapMs && next.hasArrived === hasArrived) continue;
    bursts[direction].push({ bytes: Buffer.concat(parts), end });
    parts = [];
  }
  return bursts;
}

function framesOf({ request, response }: Both<readonly Burst[]>): Both<readonly Frame[]> {
  const isHttp = /^[A-Z]+ \S+ HTTP\/1\.\d\r\n/.test(joined(request).toString("latin1", 0, 4 * readBytesMax));
  const upgrades = isHttp && joined(response).includes("HTTP/1.1 101 ");
  const asked = isHttp ? httpStreamOf(request, { upgrades }) : undefined;
  const answered = asked && httpStreamOf(response, { upgrades, requests: asked.heads });
  if (asked === undefined || answered === undefined)
    return { request: plainFramesOf(request), response: plainFramesOf(response) };
  const last = answered.heads.at(-1);
  const restOf = last && headerOf(last, "upgrade")?.toLowerCase() === "websocket" ? webSocketFramesOf : plainFramesOf;
  const withRest = ({ frames, rest }: typeof asked): Frame[] => [
    // The head of an upgrade ends where the other protocol begins, which can be within a burst.
    ...frames.map((it) => (it.end === rest[0]?.end ? { ...it, end: it.end - rest[0].bytes.length } : it)),
    ...restOf(rest),
  ];
  return { request: withRest(asked), response: withRest(answered) };
}

/** The mask also hides the beginning of a secret before an ellipsis. */
const ellipsis = Buffer.from("…");

function textOfFrame({ head, name, bytes, isCut }: Frame, mask: Mask) {
  if (name !== undefined && bytes.length === 0) return { text: name, label: name };
  const start = head === undefined ? [] : [Buffer.from(`${head}\r\n\r\n`, "latin1")];
  const whole = Buffer.concat([...start, bytes, ...(isCut ? [ellipsis] : [])]);
  const { isPartial, text, label } = printedTextOf(whole, mask);
  const read = whole.toString("utf8", 0, readBytesMax);
  // The mask does not know the hexadecimal form of a secret.
  const hasPreview = isOpaque(label) && !label.includes("TLS") && mask(read) === read;
  const wrap = (words: string): string =>
    [name, words, hasPreview && whole.toString("hex", 0, previewBytes)].filter(Boolean).join(" ");
  return { text: wrap(text), label: wrap(label), ...(isPartial && { checksum: crc32c(whole) }) };
}

/** Reads only the first bytes of a message. */
export function printedTextOf(bytes: Uint8Array, mask: Mask, bytesMax = readBytesMax): MessageText {
  const startOf = (length: number): string => new StringDecoder().write(Buffer.from(bytes.subarray(0, length)));
  // The mask would miss a secret that the bound cuts in two.
  const masked = mask(startOf(bytesMax + readBytesMax));
  return messageTextOf(masked.slice(0, startOf(bytesMax).length), bytes.length);
}
