/*
 * One end of a TCP connection: an ordered stream with a window, a half-close and resets.
 */
import type { Random } from "../../../../core/index.ts";
import type { Later } from "../../../../scenarios/later.ts";
import { errno } from "../errno.ts";
import type { Address } from "./addresses.ts";

export const readable = 1;
export const writable = 2;
/** The bytes that may be on their way or unread. Linux's buffers have about this size. */
const windowBytes = 1 << 20;
/** A write of this size is always split. A smaller one is split less often, but at least once in ten times. */
const alwaysSplitBytes = 1 << 16;
/** Half of all splits fall into so many bytes at the beginning of a write, where a header is. */
const headerBytes = 16;

/**
 * A keep-alive probe finds a peer that has lost power after this time. Go waits 15 s or more, and etcd's peers 30 s, which
 * is longer than a run waits for a member to catch up.
 */
export const keepAliveMs = 2_000;

export type { Address };

/** What a descriptor needs of any socket. `read` and `write` return a count, or a negative error number. */
export interface Channel {
  readonly type: "socket";
  onReady: (mode: number) => void;
  read(target: Uint8Array): number;
  write(bytes: Uint8Array): number;
  close(isSilent?: boolean): void;
}

/** A port that accepts connections. */
export interface Listener {
  readonly type: "listener";
  readonly address: Address;
  readonly backlog: Socket[];
  onReady: (mode: number) => void;
  close(isSilent?: boolean): void;
}

/** Handles a packet at its receiver. Returns true if it delivered bytes to an open socket. */
export type Arrival = () => unknown;
/**
 * Carries the packets of one direction, in order. `bytes` is absent for a packet without data.
 *
 * @param isRest the bytes are the second part of a write, and must arrive later than the first
 */
export type Carrier = (arrive: Arrival, bytes?: Uint8Array, isRest?: boolean) => void;

/** What a socket needs for its direction of a connection. */
export interface End {
  readonly address: Address;
  readonly carry: Carrier;
  readonly later: Later;
  /** Decides where its writes are split. Absent: they never are. */
  readonly splits?: Random | undefined;
  /** After a power loss it only answers packets. Absent: it resets its connection by itself. */
  readonly awaitsProbes?: boolean;
}

export class Socket implements Channel {
  readonly type = "socket";
  readonly address: Address;
  /** 0 while the connection works, or else an error number. */
  status = 0;
  /** It notices at once that its peer has lost power. */
  isProbing = false;
  /** Whether it sends keep-alive probes. */
  keepsAlive: () => boolean = () => true;
  /** Called when the socket becomes readable or writable. */
  onReady: (mode: number) => void = () => undefined;
  readonly #carry: Carrier;
  readonly #end: End;
  #peer: Socket = this;
  #inbox: Uint8Array[] = [];
  #unreadBytes = 0;
  #hasEnd = false;
  #isClosed = false;
  #isPair = false;
  /** It has ended abruptly, so the rest of a split write is no longer sent. Nothing can follow that gap. */
  #rests: "sent" | "dropped" | "missing" = "sent";

  private constructor(end: End) {
    this.address = end.address;
    this.#carry = end.carry;
    this.#end = end;
  }

  /**
   * Returns the end of the client.
   *
   * @param accept runs when the request arrives. Returns false if no process listens
   */
  static connect(client: End, server: End, accept: (socket: Socket) => boolean): Socket {
    const [near, far] = [new Socket(client), new Socket(server)];
    near.#peer = far;
    far.#peer = near;
    near.status = errno.EINPROGRESS;
    near.#carry(() => {
      far.#carry(() => near.#setStatus(isAccepted ? 0 : errno.ECONNREFUSED));
      const isAccepted = accept(far);
      far.#isClosed = !isAccepted;
    });
    return near;
  }

  /** The ends of a pipe or of a Unix socket. Bytes take no time, and a write learns at once that the peer is closed. */
  static pair(server: Address, later: Later): readonly [client: Socket, server: Socket] {
    const carry: Carrier = (arrive) => void arrive();
    const near = new Socket({ address: { ip: 0, port: 0 }, carry, later });
    const far = new Socket({ address: server, carry, later });
    [near.#peer, far.#peer, near.#isPair, far.#isPair] = [far, near, true, true];
    return [near, far];
  }

  get peerAddress(): Address {
    return this.#peer.address;
  }

  /** Copies the bytes. Returns how many it took, or a negative error number. */
  write(bytes: Uint8Array): number {
    const peer = this.#peer;
    if (this.status !== 0 || (this.#isPair && peer.#isClosed)) return -errno.EPIPE;
    if (peer.#unreadBytes >= windowBytes) return -errno.EAGAIN;
    const copy = Buffer.from(bytes.subarray(0, windowBytes - peer.#unreadBytes));
    peer.#unreadBytes += copy.length;
    const splitAt = this.#end.splits && splitPointOf(copy.length, this.#end.splits);
    if (splitAt === undefined) this.#send(copy, false);
    else {
      this.#send(copy.subarray(0, splitAt), false);
      this.#send(copy.subarray(splitAt), true);
    }
    return copy.length;
  }

  #send(bytes: Uint8Array, isRest: boolean): void {
    const arrive = (): boolean => {
      if (isRest && this.#rests === "dropped") this.#rests = "missing";
      return this.#rests !== "missing" && this.#peer.#receive(bytes);
    };
    this.#carry(arrive, bytes, isRest);
  }

  /** Returns the number of bytes read, 0 at the end of the stream, or a negative error number. */
  read(target: Uint8Array): number {
    let count = 0;
    while (count < target.length) {
      const part = this.take(target.length - count);
      if (part === undefined) break;
      target.set(part, count);
      count += part.length;
    }
    return count > 0 || this.#hasEnd ? count : -(this.status || errno.EAGAIN);
  }

  /** Returns the oldest bytes that have arrived, without a copy. */
  take(bytesMax = windowBytes): Uint8Array | undefined {
    const [first] = this.#inbox;
    if (first === undefined) return undefined;
    if (first.length <= bytesMax) this.#inbox.shift();
    else this.#inbox[0] = first.subarray(bytesMax);
    const wasFull = this.#unreadBytes >= windowBytes;
    this.#unreadBytes -= Math.min(first.length, bytesMax);
    // The update of the window travels like any packet, so it does not pass a blocked link.
    if (wasFull) this.#carry(() => this.#peer.onReady(writable));
    return first.length <= bytesMax ? first : first.subarray(0, bytesMax);
  }

  /** The bytes that have arrived and are not read yet, the oldest first. */
  get unread(): readonly Uint8Array[] {
    return this.#inbox;
  }

  /** Whether a write would find room in the window. */
  get hasRoom(): boolean {
    return this.#peer.#unreadBytes < windowBytes;
  }

  /** Whether no further bytes will arrive. */
  get hasEnded(): boolean {
    return this.#hasEnd || (this.status !== 0 && this.status !== errno.EINPROGRESS);
  }

  /** Whether the peer has ended its direction in order. */
  get hasPeerEnded(): boolean {
    return this.#hasEnd;
  }

  /** Ends this direction. */
  end(): void {
    const peer = this.#peer;
    this.#carry(() => {
      peer.#hasEnd = this.#rests !== "missing";
      peer.onReady(readable);
    });
  }

  /** @param isSilent the peer learns of the end only when it sends or probes, as after a power loss */
  close(isSilent = false): void {
    const hasUnreadBytes = this.#inbox.length > 0;
    this.#discard();
    if (isSilent || hasUnreadBytes) this.#rests = "dropped";
    if (this.#isPair) this.#closePair();
    else if (isSilent) this.#vanish();
    else if (hasUnreadBytes) this.#reset();
    else this.end();
  }

  /** As a close after SO_LINGER with no time. */
  closeWithReset(): void {
    this.#discard();
    this.#rests = "dropped";
    this.#reset();
  }

  #vanish(): void {
    const [peer, { later, awaitsProbes }] = [this.#peer, this.#end];
    const probe = (): void => (awaitsProbes ? peer.#carry(() => this.#reset()) : this.#reset());
    // A peer that waits for the window would never send. Its probes of the window meet a reset.
    if (peer.isProbing || this.#unreadBytes >= windowBytes) probe();
    else if (!awaitsProbes || peer.keepsAlive()) later(keepAliveMs, probe);
  }

  /** Resets both ends at once, after packets were lost. */
  abort(): void {
    for (const end of [this, this.#peer]) end.#setStatus(errno.ECONNRESET);
  }

  #discard(): void {
    this.#isClosed = true;
    this.#inbox = [];
    this.onReady = () => undefined;
  }

  #closePair(): void {
    this.end();
    this.#peer.onReady(writable);
  }

  #receive(bytes: Uint8Array): boolean {
    if (this.#isClosed) {
      this.#reset();
      return false;
    }
    this.#inbox.push(bytes);
    this.onReady(readable);
    return true;
  }

  #reset(): void {
    this.#carry(() => this.#peer.#setStatus(errno.ECONNRESET));
  }

  #setStatus(status: number): void {
    if (this.status === 0 || this.status === errno.EINPROGRESS) this.status = status;
    this.onReady(readable | writable);
  }
}

/** Returns the length of the first part, or undefined if the write stays whole. */
function splitPointOf(length: number, random: Random): number | undefined {
  if (length < 2 || random.below(alwaysSplitBytes) >= Math.max(length, alwaysSplitBytes / 10)) return undefined;
  return 1 + random.below(random.below(2) === 0 ? length - 1 : Math.min(length - 1, headerBytes));
}
