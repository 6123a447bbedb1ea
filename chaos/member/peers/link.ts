/*
 * The connection that this member opens to one other member to send messages. It is probed regularly. A silent
 * connection is replaced, because TCP alone would need minutes to notice that packets arrive again. The time until then
 * grows while no connection answers: on a busy machine, a member may need longer than that for its answer. Connection
 * attempts
 * are repeated for ever with a bounded delay. The queue is bounded, and unsent messages are lost with the connection.
 */
import type { Socket } from "node:net";
import { hexOf, type MemberId, type PeerMessage } from "../../../core/index.ts";
import { peerTimeoutLeastMs } from "../flags/flags.ts";
import { addressOf } from "../flags/urls.ts";
import type { Log } from "../log/log.ts";
import type { PeerTraffic } from "../metrics/peer-traffic.ts";
import { type Connect, connectPlain } from "./dial.ts";
import { dialError, PeerHealth } from "./health.ts";
import { frameOf, greetingOf, type PeerSelf, probeAnswer, probeFrame, refused, removedText } from "./stream.ts";

export interface PeerAddress {
  readonly memberId: MemberId;
  /** URLs or "host:port", tried in turn. */
  readonly addresses: readonly string[];
}

export interface PeerLinkOptions extends PeerSelf {
  readonly encode: (message: PeerMessage) => Uint8Array;
  readonly log: Log;
  /** Opens connections. Absent: plain TCP, and no connections to members that are still unknown here. */
  readonly connect?: Connect;
  /** The other member reports that this member was removed from the cluster. */
  readonly onRemoved?: (by: MemberId) => void;
  /** The connection to that member was established or lost. */
  readonly onLink?: (memberId: MemberId, connected: boolean) => void;
  /**
   * Maximum size of the queue. When it is exceeded, the oldest message is dropped, because newer ones carry newer
   * state.
   */
  readonly queuedBytesMax?: number;
  /** Closes the connection if the other member reads nothing for this long although data is waiting. */
  readonly writeTimeoutMs?: number;
}

/** Starts of refusals for which etcd has a log message of its own. */
const refusalCauses: { readonly [start: string]: string } = {
  "cluster ID mismatch": " due to cluster ID mismatch",
  "incompatible version": " due to server version incompatibility",
};
const dialTimeoutMs = 1_000;
const retryMinMs = 25;
const retryMaxMs = 250;
const probeMs = 500;
/**
 * Replaces the connection after this time without an answered probe: at first, and at most. It is doubled with each
 * replacement, and returns to the minimum, or to twice the last round trip if that is longer, with an answer.
 */
const answerTimeoutMinMs = 2_000;
const answerTimeoutMaxMs = 16_000;
const queuedMessagesMax = 4_096;
const standardQueuedBytesMax = 64 * 1024 * 1024;

export class PeerLink {
  #peer: PeerAddress;
  readonly #options: PeerLinkOptions;
  readonly #traffic: PeerTraffic;
  #socket: Socket | undefined;
  /** Time since which the other member answers probes; undefined: it does not. */
  #connectedSinceMs: number | undefined;
  #dialling: Socket | undefined;
  #retryTimer: NodeJS.Timeout | undefined;
  #probeTimer: NodeJS.Timeout | undefined;
  #retryMs = retryMinMs;
  #attempts = 0;
  #lastAnswerMs = 0;
  #answerTimeoutMs = answerTimeoutMinMs;
  /** Time of the unanswered probe, if any. */
  #probedMs: number | undefined;
  #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  #flushing = false;
  #stopped = false;
  #dropped = 0;
  #lastRefusal = "";
  #lastProblem = "";
  #health: PeerHealth;

  constructor(peer: PeerAddress, options: PeerLinkOptions, traffic: PeerTraffic) {
    this.#peer = peer;
    this.#options = options;
    this.#traffic = traffic;
    this.#health = new PeerHealth(peer.memberId, options.log, performance.now());
  }

  get connected(): boolean {
    return this.#socket !== undefined;
  }

  get memberId(): MemberId {
    return this.#peer.memberId;
  }
  get connectedSinceMs(): number | undefined {
    return this.#connectedSinceMs;
  }

  /**
   * Connects to new addresses immediately. The existing connection stays in use until then: the member may not know its
   * new URLs yet, or not listen there.
   */
  move(addresses: readonly string[]): void {
    if (addresses.join() === this.#peer.addresses.join()) return;
    this.#peer = { memberId: this.#peer.memberId, addresses };
    this.#attempts = 0;
    this.#retryMs = retryMinMs;
    const dialled = this.#dialling;
    this.#dialling = undefined;
    dialled?.destroy();
    if (this.#probeTimer !== undefined) this.#dial();
  }

  /** The other member has connected to this one, so the next attempt need not wait. */
  noteOnline(): void {
    const isWaiting = this.#probeTimer !== undefined && this.#socket === undefined;
    // Two members that refuse each other would otherwise connect in turns without a pause.
    if (isWaiting && this.#lastRefusal === "") this.#dial();
  }

  #setConnected(alive: boolean): void {
    if (alive === (this.#connectedSinceMs !== undefined)) return;
    this.#connectedSinceMs = alive ? performance.now() : undefined;
    this.#traffic.noteConnected(this.#peer.memberId, alive);
    const fields = { "remote-peer-id": hexOf(this.#peer.memberId) };
    if (alive) this.#options.log.info("established TCP streaming connection with remote peer", fields);
    else if (!this.#stopped) this.#options.log.warn("lost TCP streaming connection with remote peer", fields);
    this.#options.onLink?.(this.#peer.memberId, alive);
  }

  start(): void {
    this.#health = new PeerHealth(this.#peer.memberId, this.#options.log, performance.now());
    this.#dial();
    this.#probeTimer = setInterval(() => this.#probe(), probeMs);
  }

  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#retryTimer);
    clearInterval(this.#probeTimer);
    this.#dialling?.destroy();
    this.#socket?.destroy();
    this.#setConnected(false);
  }

  send(message: PeerMessage): void {
    if (this.#socket === undefined) {
      this.#traffic.noteUnsent(this.#peer.memberId);
      return;
    }
    const bytes = this.#options.encode(message);
    if (message.type === "append") this.#traffic.noteAppend(message.to, bytes.length);
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
    const bytesMax = this.#options.queuedBytesMax ?? standardQueuedBytesMax;
    while (this.#queue.length > queuedMessagesMax || this.#queuedBytes > bytesMax) this.#dropOldest();
    if (this.#flushing) return;
    this.#flushing = true;
    // Deferred until the end of the current step, so that all its messages to one member form one frame.
    process.nextTick(() => this.#flush());
  }

  #dropOldest(): void {
    this.#queuedBytes -= this.#queue.shift()?.length ?? 0;
    this.#dropped += 1;
    this.#traffic.noteUnsent(this.#peer.memberId);
  }

  #flush(): void {
    this.#flushing = false;
    const socket = this.#socket;
    if (socket === undefined || socket.writableNeedDrain || this.#queue.length === 0) return;
    const frame = frameOf(this.#queue, this.#queuedBytes);
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#traffic.noteSent(this.#peer.memberId, frame.length);
    socket.write(frame);
  }

  #probe(): void {
    this.#health.check(performance.now(), this.#connectedSinceMs !== undefined);
    if (this.#dropped > 0) {
      this.#options.log.warn("dropped internal Raft message since sending buffer is full", {
        "remote-peer-id": hexOf(this.#peer.memberId),
        dropped: this.#dropped,
      });
      this.#dropped = 0;
    }
    const socket = this.#socket;
    if (socket === undefined) return;
    if (performance.now() - this.#lastAnswerMs > this.#answerTimeoutMs) {
      this.#health.error = `no answer to a probe for ${this.#answerTimeoutMs}ms`;
      this.#setConnected(false);
      this.#dial();
    }
    if (socket.writableNeedDrain) return;
    this.#probedMs ??= performance.now();
    socket.write(probeFrame);
  }

  /** Opens a new connection. The old one stays in use until the new one is established. */
  #dial(): void {
    if (this.#stopped || this.#dialling !== undefined) return;
    clearTimeout(this.#retryTimer);
    const address = this.#peer.addresses[this.#attempts++ % this.#peer.addresses.length] ?? "";
    const { socket, ready, explain } = (this.#options.connect ?? connectPlain)(address);
    this.#dialling = socket;
    const place = addressOf(address);
    const timer = setTimeout(() => {
      this.#health.error = `dial tcp ${place}: i/o timeout`;
      socket.destroy();
    }, dialTimeoutMs);
    socket.once(ready, () => {
      clearTimeout(timer);
      this.#dialling = undefined;
      this.#adopt(socket);
    });
    socket.on("error", (error) => {
      this.#options.log.debug("connection to peer failed", {
        "remote-peer-id": hexOf(this.#peer.memberId),
        error: error.message,
      });
      this.#health.error = explain(error) ?? dialError(place, error);
      this.#noteProblem(explain(error));
    });
    socket.once("close", () => {
      clearTimeout(timer);
      if (this.#dialling === socket) this.#dialling = undefined;
      if (this.#socket === socket) this.#lost(ready === "secureConnect");
      this.#retryLater();
    });
  }

  #adopt(socket: Socket): void {
    const previous = this.#socket;
    if (previous !== undefined) this.#answerTimeoutMs = Math.min(this.#answerTimeoutMs * 2, answerTimeoutMaxMs);
    this.#socket = socket;
    previous?.destroy();
    this.#lastAnswerMs = performance.now();
    this.#probedMs = this.#lastAnswerMs;
    // Messages queued for the previous connection are outdated.
    this.#queue = [];
    this.#queuedBytes = 0;
    socket.write(greetingOf(this.#options, this.#peer.memberId));
    socket.write(probeFrame);
    socket.on("drain", () => this.#flush());
    socket.on("data", (piece: Buffer) => this.#receive(piece));
    // Something is written twice a second, so an idle socket means that the other member does not read.
    socket.setTimeout(this.#options.writeTimeoutMs ?? peerTimeoutLeastMs, () => this.#stuck(socket));
  }

  #stuck(socket: Socket): void {
    this.#health.error = "write: i/o timeout";
    this.#options.log.warn("closed connection to a peer that reads nothing", {
      "remote-peer-id": hexOf(this.#peer.memberId),
      "write-timeout": `${this.#options.writeTimeoutMs ?? peerTimeoutLeastMs}ms`,
    });
    socket.destroy();
  }

  #receive(piece: Buffer): void {
    if (piece[0] !== refused && piece[0] !== probeAnswer) {
      this.#retryMs = retryMaxMs;
      this.#noteProblem(
        "the server at this URL is not a Faultline member (a stock etcd?); one cluster cannot contain both; restore a snapshot into a new cluster instead",
      );
      this.#socket?.destroy();
      return;
    }
    if (piece[0] !== refused) {
      this.#lastAnswerMs = performance.now();
      if (this.#probedMs !== undefined) {
        const roundTripMs = this.#lastAnswerMs - this.#probedMs;
        this.#health.roundTripMs = roundTripMs;
        this.#answerTimeoutMs = Math.min(Math.max(answerTimeoutMinMs, roundTripMs * 2), answerTimeoutMaxMs);
        this.#traffic.noteRoundTrip(this.#peer.memberId, roundTripMs);
        this.#probedMs = undefined;
      }
      this.#retryMs = retryMinMs;
      this.#lastRefusal = "";
      this.#lastProblem = "";
      this.#setConnected(true);
      return;
    }
    const reason = piece.subarray(1).toString("utf8");
    this.#retryMs = retryMaxMs;
    this.#health.error = reason;
    if (reason !== this.#lastRefusal) {
      const cause = Object.entries(refusalCauses).find(([start]) => reason.startsWith(start))?.[1] ?? "";
      this.#options.log.warn(`request sent was ignored by remote peer${cause}`, {
        "remote-peer-id": hexOf(this.#peer.memberId),
        error: reason,
      });
    }
    this.#lastRefusal = reason;
    if (reason === removedText) this.#options.onRemoved?.(this.#peer.memberId);
  }

  #lost(secure: boolean): void {
    this.#socket = undefined;
    const spoke = this.#connectedSinceMs !== undefined;
    this.#setConnected(false);
    this.#queue = [];
    this.#queuedBytes = 0;
    if (secure && !spoke && this.#lastRefusal === "") {
      this.#noteProblem(
        "the peer closed the connection after the TLS handshake; its log says why it rejects this certificate",
      );
    }
  }

  /** Logs a persistent problem once, not for each attempt. */
  #noteProblem(problem: string | undefined): void {
    if (problem === undefined || problem === this.#lastProblem || this.#stopped) return;
    this.#lastProblem = problem;
    this.#options.log.warn("cannot connect to remote peer", {
      "remote-peer-id": hexOf(this.#peer.memberId),
      error: problem,
    });
  }

  #retryLater(): void {
    if (this.#stopped || this.#socket !== undefined || this.#dialling !== undefined) return;
    clearTimeout(this.#retryTimer);
    this.#retryTimer = setTimeout(() => this.#dial(), this.#retryMs);
    this.#retryMs = Math.min(this.#retryMs * 2, retryMaxMs);
  }
}
