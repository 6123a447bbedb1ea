/*
 * Keeps one connection to another member open, and sends queued messages over it. Connection attempts are repeated for
 * ever with a bounded delay. Unsent messages are lost with their connection.
 *
 * When the connection is silent, a second one is opened, because TCP alone would need minutes to notice that packets
 * arrive again. The one that answers first is kept. So a member that was only busy loses no message. A move to
 * other addresses works in the same way.
 */
import type { Socket } from "node:net";
import { type PeerCodecVersion, peerCodecVersion } from "../../../core/index.ts";
import { addressOf } from "../flags/urls.ts";
import { PeerConnection } from "./connection.ts";
import type { Connect } from "./dial.ts";
import { dialError } from "./health.ts";
import { SendQueue } from "./send-queue.ts";
import { otherGreeting } from "./stream.ts";

export interface ChannelOptions {
  readonly connect: Connect;
  readonly greeting: (version: PeerCodecVersion) => Uint8Array;
  readonly queuedBytesMax: number;
  /** Closes the connection if the other member reads nothing for this long although data is waiting. */
  readonly writeTimeoutMs: number;
  /** Called after each answer, and when the connection becomes silent or is lost. */
  readonly onStatus: (roundTripMs?: number) => void;
  readonly onSent: (sizeBytes: number) => void;
  readonly onFailure: (failure: ChannelFailure) => void;
}

/** `passing`: the other member may only be down. `lasting`: an operator must act. `stuck`: the write timeout expired. */
export interface ChannelFailure {
  readonly kind: "passing" | "lasting" | "refused" | "stuck";
  readonly text: string;
}

const dialTimeoutMs = 1_000;
const retryMinMs = 25;
const retryMaxMs = 250;
/**
 * A connection counts as silent after this time without an answer: at first, and at most. The time is doubled with each
 * second connection that is silent too. An answer sets it to the minimum, or to twice the round trip if that is longer.
 */
const answerTimeoutMinMs = 2_000;
const answerTimeoutMaxMs = 16_000;

const foreignText =
  "the server at this URL is not a Faultline member (a stock etcd?); one cluster cannot contain both; restore a snapshot into a new cluster instead";
const rejectedCertificateText =
  "the peer closed the connection after the TLS handshake; its log says why it rejects this certificate";

export class PeerChannel {
  readonly #options: ChannelOptions;
  readonly #queue: SendQueue;
  /** URLs or "host:port", tried in turn. */
  #addresses: readonly string[];
  #current: PeerConnection | undefined;
  /** The socket that is not in use yet: it is connecting, or it belongs to {@link #candidate}. */
  #dialling: Socket | undefined;
  /** Replaces the current connection when it is answered. */
  #candidate: PeerConnection | undefined;
  #state: "new" | "started" | "stopped" = "new";
  #isAnswered = false;
  #isRefused = false;
  /** True until a connection to the addresses of the last {@link move} is in use. */
  #isMoving = false;
  #flushing = false;
  #retryTimer: NodeJS.Timeout | undefined;
  #retryMs = retryMinMs;
  #attempts = 0;
  /** For the next attempt only, so that the first connection to an upgraded member has the present version. */
  #nextVersion: PeerCodecVersion = peerCodecVersion;
  #answerTimeoutMs = answerTimeoutMinMs;

  constructor(addresses: readonly string[], options: ChannelOptions) {
    this.#addresses = addresses;
    this.#options = options;
    this.#queue = new SendQueue(options.queuedBytesMax);
  }

  /** The version of the messages on the connection; undefined if there is none. */
  get version(): PeerCodecVersion | undefined {
    return this.#current?.version;
  }

  get isOpen(): boolean {
    return this.#current !== undefined;
  }

  /** True while the other member answers. */
  get isAnswered(): boolean {
    return this.#isAnswered;
  }

  /** True while a large amount of data is on its way, and the other member continues to read it. */
  get isDelivering(): boolean {
    return this.#current?.isDelivering === true && this.#current.silentMs < this.#options.writeTimeoutMs;
  }

  start(): void {
    this.#state = "started";
    this.#dial();
  }

  stop(): void {
    this.#state = "stopped";
    this.#isAnswered = false;
    clearTimeout(this.#retryTimer);
    this.#cancelDial();
    this.#current?.socket.destroy();
  }

  /**
   * Connects to new addresses immediately, and again with each tick. The existing connection stays in use until a new
   * one answers: the member may not know its new URLs yet, or not listen there.
   */
  move(addresses: readonly string[]): void {
    if (addresses.join() === this.#addresses.join()) return;
    this.#addresses = addresses;
    this.#isMoving = true;
    this.#attempts = 0;
    this.#retryMs = retryMinMs;
    this.#cancelDial();
    this.#dial();
  }

  /** The other member has connected to this one, so the next attempt need not wait. */
  noteOnline(): void {
    // Two members that refuse each other would otherwise connect in turns without a pause.
    if (this.#current === undefined && !this.#isRefused) this.#dial();
  }

  /** Closes the connection, and reports the loss before the socket does. A new connection follows. */
  abandon(): void {
    this.#isAnswered = false;
    this.#current?.socket.destroy();
    this.#current = undefined;
    this.#queue.clear();
    this.#cancelDial();
    this.#options.onStatus();
    this.#dial();
  }

  /** @returns the number of older messages that were dropped, because the queue was full */
  send(message: Uint8Array): number {
    if (!this.#flushing) {
      this.#flushing = true;
      // Deferred until the end of the current step, so that its messages to one member share frames.
      process.nextTick(() => this.#flush());
    }
    return this.#queue.add(message);
  }

  /** Call it every `probeMs`. */
  tick(): void {
    const current = this.#current;
    current?.tick();
    this.#candidate?.tick();
    if (this.#candidate !== undefined && this.#candidate.silentMs > this.#answerTimeoutMs) this.#cancelDial();
    if (current === undefined) return;
    if (this.#isMoving) this.#dial();
    if (current.silentMs > this.#options.writeTimeoutMs && current.socket.writableLength > 0) {
      this.#options.onFailure({ kind: "stuck", text: "write: i/o timeout" });
      current.socket.destroy();
    } else if (current.silentMs > this.#answerTimeoutMs) {
      this.#options.onFailure({ kind: "passing", text: `no answer to a probe for ${current.silentMs}ms` });
      this.#isAnswered = false;
      this.#options.onStatus();
      this.#dial();
    }
  }

  #flush(): void {
    this.#flushing = false;
    const connection = this.#current;
    if (connection === undefined) return;
    while (!this.#queue.isEmpty && !connection.socket.writableNeedDrain) {
      this.#options.onSent(connection.write(this.#queue.takeFrame()));
    }
  }

  #dial(): void {
    if (this.#state !== "started" || this.#dialling !== undefined) return;
    clearTimeout(this.#retryTimer);
    const { connect, onFailure } = this.#options;
    const address = this.#addresses.at(this.#attempts++ % this.#addresses.length) ?? "";
    const version = this.#nextVersion;
    this.#nextVersion = peerCodecVersion;
    const { socket, ready, explain } = connect(address);
    this.#dialling = socket;
    const place = addressOf(address);
    const timer = setTimeout(() => {
      onFailure({ kind: "passing", text: `dial tcp ${place}: i/o timeout` });
      socket.destroy();
    }, dialTimeoutMs);
    socket.once(ready, () => {
      clearTimeout(timer);
      this.#established(socket, version);
    });
    socket.on("error", (error) => {
      const text = explain(error);
      onFailure(text === undefined ? { kind: "passing", text: dialError(place, error) } : { kind: "lasting", text });
    });
    socket.once("close", () => {
      clearTimeout(timer);
      if (this.#dialling === socket) this.#cancelDial();
      if (this.#current?.socket === socket) this.#lost(ready === "secureConnect");
      this.#retryLater();
    });
  }

  #cancelDial(): void {
    const socket = this.#dialling;
    this.#dialling = undefined;
    this.#candidate = undefined;
    socket?.destroy();
  }

  #established(socket: Socket, version: PeerCodecVersion): void {
    const { greeting, onFailure } = this.#options;
    const connection: PeerConnection = new PeerConnection(
      socket,
      { version, bytes: greeting(version) },
      {
        onAnswer: (roundTripMs) => this.#answered(connection, roundTripMs),
        onRefusal: (text) => {
          this.#isRefused = true;
          if (text === otherGreeting && version === peerCodecVersion) {
            this.#nextVersion = 9;
            this.#retryMs = retryMinMs;
            // The next attempt must reach the same address.
            this.#attempts--;
            return;
          }
          this.#retryMs = retryMaxMs;
          onFailure({ kind: "refused", text });
        },
        onForeign: () => {
          this.#retryMs = retryMaxMs;
          onFailure({ kind: "lasting", text: foreignText });
          socket.destroy();
        },
      },
    );
    socket.on("drain", () => this.#flush());
    if (this.#current === undefined) this.#adopt(connection);
    else {
      this.#candidate = connection;
      if (!this.#isAnswered) this.#answerTimeoutMs = Math.min(this.#answerTimeoutMs * 2, answerTimeoutMaxMs);
    }
  }

  #answered(connection: PeerConnection, roundTripMs: number | undefined): void {
    if (connection === this.#candidate) this.#adopt(connection);
    else if (connection !== this.#current) return;
    else if (!this.#isAnswered) this.#cancelDial();
    if (roundTripMs !== undefined) {
      this.#answerTimeoutMs = Math.min(Math.max(answerTimeoutMinMs, roundTripMs * 2), answerTimeoutMaxMs);
    }
    this.#retryMs = retryMinMs;
    this.#isRefused = false;
    this.#isAnswered = true;
    this.#options.onStatus(roundTripMs);
  }

  #adopt(connection: PeerConnection): void {
    const previous = this.#current;
    this.#current = connection;
    this.#isMoving = false;
    this.#dialling = undefined;
    this.#candidate = undefined;
    // Messages queued for the previous connection are outdated.
    this.#queue.clear();
    previous?.socket.destroy();
  }

  #lost(isSecure: boolean): void {
    if (isSecure && !this.#isAnswered && !this.#isRefused) {
      this.#options.onFailure({ kind: "lasting", text: rejectedCertificateText });
    }
    this.#current = undefined;
    this.#isAnswered = false;
    this.#queue.clear();
    if (this.#candidate !== undefined) this.#adopt(this.#candidate);
    this.#options.onStatus();
  }

  #retryLater(): void {
    if (this.#state !== "started" || this.#current !== undefined || this.#dialling !== undefined) return;
    clearTimeout(this.#retryTimer);
    this.#retryTimer = setTimeout(() => this.#dial(), this.#retryMs);
    this.#retryMs = Math.min(this.#retryMs * 2, retryMaxMs);
  }
}
