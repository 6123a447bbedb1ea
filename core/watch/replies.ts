/*
 * Sends watch replies, and limits how many of them each stream and all streams together may hold before clients receive
 * them. Answers to requests are always sent. Events and notices wait until the stream has space; the hub checks that
 * with `hasRoom`. Replies leave in the order of the calls. Source: etcd v3 API, Watch.
 */
import { assert, at } from "../assert.ts";
import type { MemberConfig } from "../config.ts";
import type { Revision, StreamId, WatchId } from "../ids.ts";
import type { WatchEvent, WatchReply } from "../request.ts";
import { costOf } from "../sliced.ts";

/** A reply without its header. The member adds the header, with the given revision. */
export type WatchReplyBody = Omit<WatchReply, "header"> & { readonly headerRevision: number };

export type ReplyBounds = Pick<MemberConfig, "watchRepliesMax" | "watchStreamBytesMax" | "watchBytesMax">;

/** The replies of a stream that the client has not received yet. */
export interface StreamBuffer {
  readonly id: StreamId;
  /** Number of replies sent but not received. Only answers to requests may exceed watchRepliesMax. */
  untaken: number;
  /** Size of the keys and values in each of these replies, oldest first, and their sum. Answers to requests count 0. */
  readonly untakenBytes: number[];
  heldBytes: number;
}

/** The world needs about as long to send a reply as to read a stored entry, and less for each of its events. */
export const replyCost = 1;
const eventCost = 1 / 16;

export class WatchReplies {
  readonly #bounds: ReplyBounds;
  readonly #emit: (streamId: StreamId, reply: WatchReplyBody) => void;
  /** Size of the keys and values that all streams hold. */
  #heldBytes = 0;
  /** In this incarnation. */
  eventsSent = 0;

  constructor(options: {
    readonly config: ReplyBounds;
    readonly emit: (streamId: StreamId, reply: WatchReplyBody) => void;
  }) {
    this.#bounds = options.config;
    this.#emit = options.emit;
  }

  /**
   * A stream without unreceived events can always receive some. So a client that reads always makes progress, even when
   * others fill the common limit.
   */
  hasRoom(stream: StreamBuffer): boolean {
    const { watchRepliesMax, watchStreamBytesMax, watchBytesMax } = this.#bounds;
    if (stream.untaken >= watchRepliesMax) return false;
    return stream.heldBytes === 0 || (stream.heldBytes < watchStreamBytesMax && this.#heldBytes < watchBytesMax);
  }

  /** Whether half of the stream's own limit is free. */
  isHalfFree(stream: StreamBuffer): boolean {
    const { watchRepliesMax, watchStreamBytesMax } = this.#bounds;
    return stream.untaken * 2 <= watchRepliesMax && stream.heldBytes * 2 <= watchStreamBytesMax;
  }

  /** The client has received that many more replies, oldest first. */
  taken(stream: StreamBuffer, replies: number): void {
    stream.untaken = Math.max(0, stream.untaken - replies);
    let bytes = 0;
    for (const each of stream.untakenBytes.splice(0, replies)) bytes += each;
    stream.heldBytes -= bytes;
    this.#heldBytes -= bytes;
    assert(stream.heldBytes >= 0 && this.#heldBytes >= 0, "a stream returns at most what it holds", stream.heldBytes);
  }

  /** The stream has ended; its replies no longer count. */
  closed(stream: StreamBuffer): void {
    this.#heldBytes -= stream.heldBytes;
  }

  /** Sends a reply without events. Absent fields are false, 0 or empty. */
  answer(
    stream: StreamBuffer,
    fields: Partial<Omit<WatchReplyBody, "fragment" | "events">> & {
      readonly headerRevision: number;
      readonly watchId: WatchId;
    },
  ): void {
    const reply: WatchReplyBody = {
      type: "watch",
      headerRevision: fields.headerRevision,
      watchId: fields.watchId,
      created: fields.created ?? false,
      canceled: fields.canceled ?? false,
      compactRevision: fields.compactRevision ?? 0,
      cancelReason: fields.cancelReason ?? "",
      fragment: false,
      events: [],
    };
    this.#send(stream, reply, 0);
  }

  /** @returns the cost; see costOf */
  events(
    stream: StreamBuffer,
    sent: { readonly headerRevision: Revision; readonly watchId: WatchId; readonly events: readonly WatchEvent[] },
  ): number {
    const { headerRevision, watchId, events } = sent;
    this.eventsSent += events.length;
    const reply: WatchReplyBody = {
      type: "watch",
      headerRevision,
      watchId,
      created: false,
      canceled: false,
      compactRevision: 0,
      cancelReason: "",
      fragment: false,
      events,
    };
    const bytes = sizeOf(events);
    this.#send(stream, reply, bytes);
    return costOf(replyCost + events.length * eventCost, bytes);
  }

  #send(stream: StreamBuffer, reply: WatchReplyBody, bytes: number): void {
    stream.untaken += 1;
    stream.untakenBytes.push(bytes);
    stream.heldBytes += bytes;
    this.#heldBytes += bytes;
    this.#emit(stream.id, reply);
  }
}

/** Events that {@link sizeOf} measures. A pass over 300,000 would delay heartbeats. */
const samplesMax = 4_096;

/** Size of the keys and values of the events; at least 1. For very many events it is an estimate from a sample. */
function sizeOf(events: readonly WatchEvent[]): number {
  const stride = Math.ceil(events.length / samplesMax);
  let bytes = 0;
  for (let position = 0; position < events.length; position += stride) {
    const { keyValue, prevKv } = at(events, position);
    bytes += keyValue.key.length + keyValue.value.length;
    if (prevKv !== undefined) bytes += prevKv.key.length + prevKv.value.length;
  }
  return 1 + bytes * stride;
}
