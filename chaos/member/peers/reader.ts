/*
 * Reads messages from a connection that another member opened: a greeting, then frames. An invalid greeting is refused
 * and logged, for example one from another cluster, an incompatible release or an unknown member. Afterwards the first
 * invalid frame closes the connection, and so does silence. While bytes arrive, the reader reports progress: on a slow
 * link, the next probe may be seconds away.
 */
import type { Socket } from "node:net";
import { hexOf, type MemberId, type PeerMessage } from "../../../core/index.ts";
import { peerTimeoutLeastMs } from "../flags/flags.ts";
import type { Log } from "../log/log.ts";
import type { RateLimitedWarnings } from "../log/rate-limited-warnings.ts";
import type { PeerTraffic } from "../metrics/peer-traffic.ts";
import { releaseProblem } from "./release.ts";
import {
  type Greeting,
  greetingBytesMin,
  otherGreeting,
  type PeerSelf,
  probeAnswer,
  progressReport,
  readGreeting,
  refusalOf,
  releaseIn,
  removedText,
} from "./stream.ts";

export interface PeerReaderOptions extends PeerSelf {
  /** Must copy byte strings: a message is kept long after its frame, and must not keep the whole frame in memory. */
  readonly decode: (bytes: Uint8Array) => PeerMessage | { readonly malformed: string };
  readonly onMessage: (message: PeerMessage) => void;
  readonly log: Log;
  /** Describes the snapshot from which this member was restored. The cluster id depends on it. */
  readonly restoredFrom?: string | undefined;
  readonly isRemoved?: (memberId: MemberId) => boolean;
  /** Describes why no correct member can have sent the message; undefined if it can. */
  readonly problemOf?: (message: PeerMessage) => string | undefined;
  /** Closes the connection if nothing arrives for this long. */
  readonly readTimeoutMs?: number;
}

const frameBytesMax = 256 * 1024 * 1024;
const reusedBytesMax = 2 * 1024 * 1024;
/** Minimum time between two reports of progress. */
const reportMs = 250;

/** Reports the sender of a greeting. Returns false if it is unknown and cannot be connected to. */
export type OnGreeting = (memberId: MemberId, peerUrls: readonly string[]) => boolean;

/** Shared by all readers of a network. */
export interface PeerReaderContext {
  readonly traffic: PeerTraffic;
  readonly greeted: OnGreeting;
  readonly warnings: RateLimitedWarnings;
}

export class PeerReader {
  readonly #socket: Socket;
  readonly #options: PeerReaderOptions;
  readonly #traffic: PeerTraffic;
  readonly #greeted: OnGreeting;
  readonly #warnings: RateLimitedWarnings;
  #pieces: Buffer[] = [];
  #held = 0;
  #joined = Buffer.alloc(0);
  /** Bytes needed for the next step. */
  #wanted = greetingBytesMin;
  /** The length of the current frame, and of its messages that are not delivered yet. */
  #frameBytes = 0;
  #frameBytesLeft = 0;
  #from: MemberId | undefined;
  #ended = false;
  #reportedMs = Number.NEGATIVE_INFINITY;

  constructor(socket: Socket, options: PeerReaderOptions, context: PeerReaderContext) {
    this.#socket = socket;
    this.#options = options;
    this.#traffic = context.traffic;
    this.#greeted = context.greeted;
    this.#warnings = context.warnings;
  }

  start(): void {
    const socket = this.#socket;
    socket.on("data", (piece: Buffer) => {
      this.#take(piece);
      this.#maybeReportProgress();
    });
    socket.setTimeout(this.#options.readTimeoutMs ?? peerTimeoutLeastMs);
    socket.on("timeout", () => {
      // After a pause of this process, timers run before the waiting bytes are read.
      const { bytesRead } = socket;
      setImmediate(() => {
        if (socket.bytesRead === bytesRead) this.#timedOut();
      });
    });
  }

  #maybeReportProgress(): void {
    const nowMs = performance.now();
    if (this.#ended || this.#from === undefined || nowMs - this.#reportedMs < reportMs) return;
    this.#reportedMs = nowMs;
    this.#socket.write(progressReport);
  }

  #take(piece: Buffer): void {
    if (this.#ended) return;
    this.#pieces.push(piece);
    this.#held += piece.length;
    if (this.#held < this.#wanted) return;
    let rest = this.#pieces.length === 1 ? piece : this.#join();
    this.#pieces = [];
    while (!this.#ended && rest.length >= this.#wanted) rest = this.#consume(rest);
    this.#held = rest.length;
    if (rest.length > 0) this.#pieces.push(rest);
  }

  /** Joins the pieces in a buffer that is reused, because new memory costs more than the copy. */
  #join(): Buffer {
    if (this.#held > reusedBytesMax) return Buffer.concat(this.#pieces);
    if (this.#held > this.#joined.length)
      this.#joined = Buffer.allocUnsafeSlow(Math.min(2 * this.#held, reusedBytesMax));
    // The first piece may be the rest of this buffer. `copy` allows that.
    let position = 0;
    for (const piece of this.#pieces) position += piece.copy(this.#joined, position);
    return this.#joined.subarray(0, position);
  }

  /** A running member sends a probe twice a second, so silence means that the connection is broken. */
  #timedOut(): void {
    this.#ended = true;
    const from = this.#from === undefined ? "" : hexOf(this.#from);
    this.#warnings.warn("closed connection from a peer that sends nothing", {
      "remote-peer-id": from,
      "read-timeout": `${this.#options.readTimeoutMs ?? peerTimeoutLeastMs}ms`,
    });
    this.#socket.destroy();
  }

  #consume(bytes: Buffer): Buffer {
    if (this.#from === undefined) {
      const read = readGreeting(bytes);
      if (read === undefined) {
        this.#warnings.warn("rejected connection on peer endpoint", { error: otherGreeting });
        this.#end(otherGreeting);
        return bytes;
      }
      if (read.greeting === undefined) {
        this.#wanted = read.end;
        return bytes;
      }
      this.#checkGreeting(read.greeting);
      this.#wanted = 4;
      return bytes.subarray(read.end);
    }
    this.#wanted = 4;
    return this.#frameBytesLeft === 0 ? this.#beginFrame(bytes) : this.#consumeMessage(bytes, this.#from);
  }

  #beginFrame(bytes: Buffer): Buffer {
    const length = bytes.readUInt32LE(0);
    if (length > frameBytesMax) this.#rejectFrame(`a frame of ${length} bytes is too long`);
    else if (length === 0) this.#socket.write(Buffer.from([probeAnswer]));
    this.#frameBytes = length;
    this.#frameBytesLeft = length;
    return bytes.subarray(4);
  }

  /**
   * Delivers a message before the rest of its frame arrives. A flipped bit can add megabytes to the length of a frame.
   * A reader that waited for them would deliver nothing and still report progress, so the sender would never reconnect.
   */
  #consumeMessage(bytes: Buffer, from: MemberId): Buffer {
    const end = 4 + bytes.readUInt32LE(0);
    const fits = end <= this.#frameBytesLeft;
    if (fits && bytes.length < end) {
      this.#wanted = end;
      return bytes;
    }
    const problem = fits
      ? this.#deliver(new Uint8Array(bytes.buffer, bytes.byteOffset + 4, end - 4), from)
      : "a message exceeds its frame";
    if (problem !== undefined) {
      this.#traffic.noteMalformed(from);
      this.#rejectFrame(problem);
      return bytes;
    }
    this.#frameBytesLeft -= end;
    if (this.#frameBytesLeft === 0) this.#traffic.noteReceived(from, 4 + this.#frameBytes);
    return bytes.subarray(end);
  }

  #checkGreeting({ clusterId: theirCluster, from, to, release, peerUrls }: Greeting): void {
    const { memberId, clusterId } = this.#options;
    const log = this.#warnings;
    const unfit = releaseProblem(releaseIn(this.#options), release);
    if (unfit !== undefined) {
      log.warn("request version incompatibility", {
        "local-member-server-version": releaseIn(this.#options),
        "remote-peer-server-version": release,
        "remote-peer-id": hexOf(from),
      });
      this.#end(unfit);
    } else if (theirCluster !== clusterId) {
      const { restoredFrom } = this.#options;
      const cause =
        restoredFrom === undefined
          ? undefined
          : `member ${hexOf(memberId)} was restored from ${restoredFrom}; restore all members from the same snapshot file, with the same member list and token`;
      log.warn("request cluster ID mismatch", {
        ...(cause === undefined ? {} : { error: cause }),
        "local-member-cluster-id": hexOf(clusterId),
        "remote-peer-cluster-id": hexOf(theirCluster),
        "remote-peer-id": hexOf(from),
      });
      const mismatch = `cluster ID mismatch: this is cluster ${hexOf(clusterId)}, not ${hexOf(theirCluster)}`;
      this.#end(cause === undefined ? mismatch : `${mismatch}; ${cause}`);
    } else if (to !== memberId) {
      log.warn("request ignored (to ID mismatch)", { "local-member-id": hexOf(memberId), "requested-id": hexOf(to) });
      this.#end(`member ID mismatch: this is member ${hexOf(memberId)}, not ${hexOf(to)}`);
    } else if (this.#options.isRemoved?.(from) === true) {
      log.warn("rejected connection on peer endpoint", { error: removedText, "remote-peer-id": hexOf(from) });
      this.#end(removedText);
    } else if (!this.#greeted(from, peerUrls)) {
      log.warn("rejected connection on peer endpoint", { error: "sender not found", "remote-peer-id": hexOf(from) });
      this.#end(`sender not found: ${hexOf(from)} is not a member of cluster ${hexOf(clusterId)}`);
    }
    this.#from = from;
  }

  /** @returns the problem with the message, if it is invalid */
  #deliver(bytes: Uint8Array, from: MemberId): string | undefined {
    if (this.#options.isRemoved?.(from) === true) return removedText;
    const message = this.#options.decode(bytes);
    if ("malformed" in message) return `a message is malformed: ${message.malformed}`;
    if (message.from !== from || message.to !== this.#options.memberId) {
      return "a message has another sender or receiver than its connection";
    }
    const problem = this.#options.problemOf?.(message);
    if (problem !== undefined) return problem;
    if (message.type === "append") this.#traffic.receivedAppends.note(bytes.length);
    this.#options.onMessage(message);
    return undefined;
  }

  /** Reports data that no member of the same release sends. */
  #rejectFrame(problem: string): void {
    const from = this.#from === undefined ? "" : hexOf(this.#from);
    this.#warnings.warn("closed connection from a peer", { error: problem, "remote-peer-id": from });
    this.#end(problem);
  }

  #end(problem: string): void {
    this.#ended = true;
    this.#pieces = [];
    this.#options.log.debug("closing connection from peer", { error: problem });
    this.#socket.end(refusalOf(problem));
  }
}
