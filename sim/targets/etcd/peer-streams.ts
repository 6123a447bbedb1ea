/*
 * Finds the Raft messages in the bytes of a connection between two members. They travel in HTTP/1.1: in the endless
 * response of a stream, or in the body of a POST. A connection may end anywhere, so an incomplete message is left out.
 * Source: server/etcdserver/api/rafthttp of etcd.
 */
import { decodeRaftMessage, type RaftMessage } from "./raft-message.ts";

export interface FoundMessage {
  readonly direction: "request" | "response";
  /** The number of bytes of that direction up to the end of the message. */
  readonly end: number;
  readonly message: RaftMessage;
}

interface HttpMessage {
  readonly firstLine: string;
  readonly body: Buffer;
  readonly isComplete: boolean;
  /** Converts a length within the body to one within the connection. */
  endOf(bodyBytes: number): number;
}

type Located = readonly [message: RaftMessage | undefined, bodyEnd: number];

export function messagesOf(bytes: { readonly request: Buffer; readonly response: Buffer }): FoundMessage[] {
  const responses = [...httpMessagesOf(bytes.response)];
  return [...httpMessagesOf(bytes.request)].flatMap((request, position) => {
    const response = responses[position];
    const isStream = request.firstLine.startsWith("GET /raft/stream/") && response?.firstLine.includes(" 200 ");
    const [direction, carrier] =
      isStream && response ? (["response", response] as const) : (["request", request] as const);
    return [...locate(request.firstLine, carrier)].flatMap(([message, bodyEnd]) =>
      message === undefined ? [] : [{ direction, end: carrier.endOf(bodyEnd), message }],
    );
  });
}

function* locate(requestLine: string, { body, isComplete }: HttpMessage): Generator<Located> {
  if (requestLine.startsWith("GET /raft/stream/message/")) yield* sizedMessages(body);
  else if (requestLine.startsWith("GET /raft/stream/msgapp")) yield* appends(body);
  else if (!isComplete) return;
  else if (requestLine.startsWith("POST /raft ")) yield [decodeRaftMessage(body), body.length];
  // The database follows the message.
  else if (requestLine.startsWith("POST /raft/snapshot ")) yield [sizedMessages(body).next().value?.[0], body.length];
}

/** Returns undefined if the bytes end before the number. */
const numberAt = (bytes: Buffer, at: number): number | undefined =>
  at + 8 > bytes.length ? undefined : Number(bytes.readBigUInt64BE(at));

/** The end of a part that begins with its size. It lies beyond the bytes if the part is incomplete. */
const endOfSized = (bytes: Buffer, at: number): number => at + 8 + (numberAt(bytes, at) ?? 0);

function* sizedMessages(body: Buffer): Generator<Located, undefined> {
  for (let at = 0, end = endOfSized(body, 0); end <= body.length; at = end, end = endOfSized(body, at)) {
    yield [decodeRaftMessage(body.subarray(at + 8, end)), end];
  }
}

/** A record is a heartbeat of the stream (0), entries that continue the previous message (1), or a whole message (2). */
function* appends(body: Buffer): Generator<Located> {
  let previous: RaftMessage | undefined;
  for (let at = 0; at < body.length;) {
    const type = body[at++];
    if (type === 0) continue;
    const start = at;
    const entries = numberAt(body, at) ?? 0;
    if (type === 2) at = endOfSized(body, at);
    else {
      at += 8;
      for (let entry = 0; entry < entries; entry++) at = endOfSized(body, at);
      at += 8;
    }
    if (at > body.length) return;
    if (type === 2) previous = decodeRaftMessage(body.subarray(start + 8, at));
    else if (previous !== undefined) {
      const [index, commit] = [previous.index + previous.entries, numberAt(body, at - 8) ?? 0];
      previous = { ...previous, logTerm: previous.term, index, entries, commit };
    }
    yield [previous, at];
  }
}

function* httpMessagesOf(bytes: Buffer): Generator<HttpMessage> {
  for (let at = 0, headEnd = bytes.indexOf("\r\n\r\n"); headEnd >= 0; headEnd = bytes.indexOf("\r\n\r\n", at)) {
    const head = bytes.toString("latin1", at, headEnd);
    const start = headEnd + 4;
    const size = Number(/^content-length: (\d+)/im.exec(head)?.[1] ?? 0);
    const { chunks, end } = /^transfer-encoding: chunked/im.test(head)
      ? chunksAt(bytes, start)
      : { chunks: [{ start, size }], end: start + size };
    let [chunk, bytesBefore] = [0, 0];
    yield {
      firstLine: head.slice(0, head.indexOf("\r")),
      body: Buffer.concat(chunks.map((each) => bytes.subarray(each.start, each.start + each.size))),
      isComplete: end <= bytes.length,
      // The lengths are asked for in ascending order.
      endOf: (bodyBytes) => {
        while (bytesBefore + (chunks[chunk]?.size ?? bodyBytes) < bodyBytes) bytesBefore += chunks[chunk++]?.size ?? 0;
        return (chunks[chunk]?.start ?? end) + bodyBytes - bytesBefore;
      },
    };
    at = end;
  }
}

/** `end` is infinite if the last chunk is missing. */
function chunksAt(bytes: Buffer, first: number) {
  const chunks: { readonly start: number; readonly size: number }[] = [];
  for (let at = first, lineEnd = bytes.indexOf("\r\n", at); lineEnd >= 0; lineEnd = bytes.indexOf("\r\n", at)) {
    const [start, size] = [lineEnd + 2, Number.parseInt(bytes.toString("latin1", at, lineEnd), 16)];
    at = start + size + 2;
    if (size === 0) return { chunks, end: at };
    chunks.push({ start, size });
  }
  return { chunks, end: Number.POSITIVE_INFINITY };
}
