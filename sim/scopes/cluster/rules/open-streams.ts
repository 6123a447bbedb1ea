/*
 * Checks what a member owes its open streams while its situation changes: it loses its leader, installs a snapshot, or
 * reaches its limit of streams. A history cannot show this, because it records neither the options of a stream nor
 * whether a member knew a leader. The check `watch` and the store scope compare the events.
 * Source: etcd v3 API, Watch and Lease; etcd's Go client, WithRequireLeader.
 */
import type { Input, Output, RefusalName, StreamId, StreamReply, WatchId } from "../../../../core/index.ts";
import type { WatchedProcess } from "./watched-process.ts";

type InputOf<Type extends Input["type"]> = Extract<Input, { type: Type }>;

interface Stream {
  readonly opened: InputOf<"streamOpened">;
  hasRequests: boolean;
  /** The keep-alives and watch creations without an answer, oldest first, and since when the oldest is due. */
  readonly unanswered: InputOf<"streamRequest">["request"][];
  dueSinceMs: number;
  /** The watches that asked for periodic progress notices, and since when the member could have sent one. */
  readonly notified: Map<WatchId, { readonly startRevision: number; silentSinceMs: number }>;
  /** For each reply that the client has not reported as read, the size of its keys and values. */
  readonly unread: number[];
}

/** etcd looks for a leader once in an election timeout, and ends the streams after three looks without one. */
const leaderlessTimeouts = { min: 2, max: 4 };

export class OpenStreams {
  readonly #watched: WatchedProcess;
  readonly #streams = new Map<StreamId, Stream>();
  /** The time for which the member has ticked. Unlike its clock, it stands still during a pause. */
  #elapsedMs = 0;
  #lastTickMs = 0;
  #ticks = 0;
  /** The last tick with a leader, and the last without one. */
  #ledTick = 0;
  #leaderlessTick = 0;
  /** The first tick without a leader since the member last had one for a whole election timeout. */
  #unstableSinceTick = 0;

  constructor(watched: WatchedProcess) {
    this.#watched = watched;
  }

  afterStep(inputs: readonly Input[], outputs: readonly Output[]): void {
    let hasTicked = false;
    for (const input of inputs) {
      if (input.type === "tick") {
        this.#advanceTime(input.nowMs);
        hasTicked = true;
      } else if (input.type === "streamOpened") this.#open(input);
      else if (input.type === "streamRequest") this.#noteRequest(input);
      else if (input.type === "streamDrained") this.#noteDrained(input);
    }
    this.#noteLeader();
    for (const output of outputs) {
      if (output.type === "streamReply") this.#noteReply(output.streamId, output.reply);
      else if (output.type === "streamEnded") this.#checkEnd(output.streamId, output.refusal);
    }
    // Replies of this step may precede the close.
    for (const input of inputs) if (input.type === "streamClosed") this.#streams.delete(input.streamId);
    if (hasTicked) for (const stream of this.#streams.values()) this.#checkDuties(stream);
  }

  #advanceTime(nowMs: number): void {
    this.#elapsedMs += Math.min(nowMs - this.#lastTickMs, this.#watched.config.tickMs);
    this.#lastTickMs = nowMs;
    this.#ticks += 1;
  }

  #noteLeader(): void {
    const { member, config } = this.#watched;
    if (member.raft.leaderId !== undefined) this.#ledTick = this.#ticks;
    else {
      if (this.#ticks - this.#leaderlessTick > config.electionTicks + 1) this.#unstableSinceTick = this.#ticks;
      this.#leaderlessTick = this.#ticks;
    }
  }

  #open(opened: InputOf<"streamOpened">): void {
    const stream = { opened, hasRequests: false, unanswered: [], dueSinceMs: 0, notified: new Map(), unread: [] };
    this.#streams.set(opened.streamId, stream);
  }

  #noteRequest({ streamId, request }: InputOf<"streamRequest">): void {
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    stream.hasRequests = true;
    if (request.type !== "watchCreate" && request.type !== "leaseKeepAlive") return;
    if (stream.unanswered.push(request) === 1) stream.dueSinceMs = this.#elapsedMs;
  }

  /** A stream that was full until this step may have missed the notice that was due in it. */
  #noteDrained({ streamId, replies }: InputOf<"streamDrained">): void {
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    if (!this.#hasSpace(stream)) for (const watch of stream.notified.values()) watch.silentSinceMs = this.#elapsedMs;
    stream.unread.splice(0, replies);
  }

  #noteReply(streamId: StreamId, reply: StreamReply): void {
    const stream = this.#openStream(streamId);
    if (stream === undefined) return;
    const isAnswer = reply.type === "leaseKeepAlive" || reply.created;
    const request = isAnswer ? stream.unanswered.shift() : undefined;
    if (isAnswer) stream.dueSinceMs = this.#elapsedMs;
    if (reply.type !== "watch") return;
    const { watchId, events, canceled } = reply;
    if (request?.type === "watchCreate" && request.progressNotify)
      stream.notified.set(watchId, { startRevision: request.startRevision, silentSinceMs: 0 });
    const watch = stream.notified.get(watchId);
    if (watch !== undefined) watch.silentSinceMs = this.#elapsedMs;
    if (canceled) stream.notified.delete(watchId);
    let bytes = 0;
    for (const { keyValue, prevKv } of events) bytes += sizeOf(keyValue) + (prevKv === undefined ? 0 : sizeOf(prevKv));
    stream.unread.push(bytes);
  }

  #openStream(streamId: StreamId): Stream | undefined {
    const stream = this.#streams.get(streamId);
    if (stream === undefined) this.#watched.fail("stream-used-after-end", `it used stream ${streamId} after its end`);
    return stream;
  }

  /** A member may end a stream only for a reason that applies to it. */
  #checkEnd(streamId: StreamId, refusal: RefusalName | undefined): void {
    const { config, fail } = this.#watched;
    const stream = this.#openStream(streamId);
    if (stream === undefined) return;
    const open = this.#streams.size;
    this.#streams.delete(streamId);
    const { kind, requireLeader } = stream.opened;
    const wrong = (why: string): void =>
      fail("stream-ended-wrongly", `it ended a ${kind} stream with ${refusal}, ${why}`);
    if (refusal === "tooManyRequests" && !stream.hasRequests && open <= config.streamsMax)
      wrong(`although only ${open - 1} of ${config.streamsMax} streams were open`);
    // A keep-alive that times out without a leader has this refusal too.
    if (refusal !== "noLeader" || (kind === "leaseKeepAlive" && stream.unanswered.length > 0)) return;
    const unstableTicks = this.#ticks - this.#unstableSinceTick;
    if (!requireLeader) wrong("although its client did not require a leader");
    else if (stream.hasRequests && stream.unanswered.length === 0) {
      if (unstableTicks < leaderlessTimeouts.min * config.electionTicks)
        wrong(`only ${unstableTicks} ticks after it lost its leader`);
    }
  }

  /** Call this after `afterStep`, if the opening was the only work of the step. */
  checkAdmission({ streamId, kind, requireLeader }: InputOf<"streamOpened">): void {
    const { member, config, fail } = this.#watched;
    const { leaderId, configuration } = member.raft;
    if (!this.#streams.has(streamId)) return;
    const wrong = (why: string): void => fail("stream-admitted-wrongly", `it admitted a ${kind} stream ${why}`);
    if (requireLeader && leaderId === undefined) wrong("that requires a leader, although it knows none");
    if (configuration.learners.includes(member.identity.memberId)) wrong("as a learner");
    if (this.#streams.size > config.streamsMax) wrong(`beyond its limit of ${config.streamsMax}`);
  }

  #checkDuties(stream: Stream): void {
    const { config, fail } = this.#watched;
    const { opened, unanswered, notified } = stream;
    const leaderlessTicks = this.#ticks - this.#ledTick;
    if (opened.requireLeader && leaderlessTicks > leaderlessTimeouts.max * config.electionTicks) {
      const text = `it keeps a ${opened.kind} stream that requires a leader after ${leaderlessTicks} ticks without one`;
      fail("stream-outlives-leader", text);
    }
    const waitedMs = this.#elapsedMs - stream.dueSinceMs;
    if (unanswered[0] !== undefined && waitedMs > config.requestTimeoutMs + 2 * config.tickMs)
      fail(
        "stream-request-unanswered",
        `it has neither answered nor refused a ${unanswered[0].type} in ${waitedMs} ms`,
      );
    if (notified.size > 0) this.#checkNotices(stream);
  }

  /** A notice is due after a whole interval without a reply. An interval may be a tenth longer than its setting. */
  #checkNotices(stream: Stream): void {
    const { member, config, fail } = this.#watched;
    const canNotify = !member.hasPostponed && member.counts.watches.behind === 0 && this.#hasSpace(stream);
    for (const watch of stream.notified.values()) {
      if (!canNotify || watch.startRevision > member.currentRevision) watch.silentSinceMs = this.#elapsedMs;
      const silentMs = this.#elapsedMs - watch.silentSinceMs;
      if (silentMs > 2 * (1.1 * config.watchProgressMs + 2 * config.tickMs))
        fail("progress-notice-missing", `an idle watch that asked for progress notices got none in ${silentMs} ms`);
    }
  }

  #hasSpace({ unread }: Stream): boolean {
    const { watchRepliesMax, watchStreamBytesMax, watchBytesMax } = this.#watched.config;
    if (unread.length >= watchRepliesMax) return false;
    let bytes = 0;
    for (const stream of this.#streams.values()) for (const size of stream.unread) bytes += size;
    return bytes < Math.min(watchStreamBytesMax, watchBytesMax);
  }
}

const sizeOf = ({ key, value }: { readonly key: Uint8Array; readonly value: Uint8Array }): number =>
  key.length + value.length;
