/*
 * One end of a TCP connection: an ordered stream with a window, a half-close and resets.
 */

import { assert, type Random } from "../../../core/index.ts";
import type { Break } from "../../../reports/host/connections/breaks.ts";
import type { Later } from "../../../scenarios/later.ts";
import { errno } from "../errno.ts";
import type { Timeline } from "../timeline.ts";
import type { Address } from "./addresses.ts";
import { type Path, type TcpLimits, TcpTimers } from "./tcp-timers.ts";

export const readable = 1;
export const writable = 2;
/** The bytes that may be on their way or unread. Linux's buffers have about this size. */
const windowBytes = 1 << 20;
/** Linux takes a whole segment, however small a buffer is. The first one on its loopback device has this size. */
const segmentBytes = 32_741;
/** Linux doubles this pause between two requests. A longer one would count against the server's time for a recovery. */
const connectAgainMs = 1_000;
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
  /** A request that finds more connections in the backlog gets no answer. Absent: no limit. */
  backlogMax?: number;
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

/** Both ends of one connection report to it. */
export interface Traffic {
  noteSent(socket: Socket): void;
  /** Its peer has vanished, and it sends no probes. */
  staysOpen(socket: Socket): boolean;
}

/** What a socket needs for its direction of a connection. */
export interface End {
  readonly address: Address;
  /** The machine of its peer, and the address that it sees in place of the peer's own. */
  readonly forwarded?: { readonly peerMachine: number; readonly peerAddress: Address } | undefined;
  readonly carry: Carrier;
  readonly later: Later;
  /** Decides where its writes are split. Absent: they never are. */
  readonly splits?: Random | undefined;
  /** After a power loss it only answers packets. Absent: it resets its connection by itself. */
  readonly awaitsProbes?: boolean;
  /** Absent: each peer without keep-alive stays open then. */
  readonly traffic?: Traffic | undefined;
  /** Its reset arrives before the peer's next call, as that of a process on the same machine does. */
  readonly isNear?: boolean;
  /** Absent: it is no end of TCP. */
  readonly path?: Path;
}

/** Handles the request for a connection at the server's machine. */
interface Acceptor {
  isFull(): boolean;
  /** Returns false if no process listens. */
  accept(socket: Socket): boolean;
}

/** SO_SNDBUF and SO_RCVBUF. Undefined: Linux would let that buffer grow. */
interface Buffers {
  readonly sendBytes: number | undefined;
  readonly receiveBytes: number | undefined;
}

export class Socket implements Channel {
  readonly type = "socket";
  readonly address: Address;
  /** 0 while the connection works, or else an error number. */
  status = 0;
  /** It has opened its connection over TCP. */
  isClient = false;
  /** It notices at once that its peer has lost power. */
  isProbing = false;
  /** Whether it sends keep-alive probes. */
  keepsAlive: () => boolean = () => true;
  /** Called when the socket becomes readable or writable. */
  onReady: (mode: number) => void = () => undefined;
  /** Called before another byte becomes the urgent one. */
  onUrgent: () => void = () => undefined;
  /** Called when a fault holds back what a client has sent. */
  onHeld: (() => void) | undefined;
  readonly #carry: Carrier;
  readonly #end: End;
  #peer: Socket = this;
  #inbox: Uint8Array[] = [];
  #unreadBytes = 0;
  #takenBytes = 0;
  /** The position of the newest urgent byte in the stream that it receives. */
  #urgentAt = -1;
  #bytesInFlight = 0;
  #sendBufferBytes = Number.POSITIVE_INFINITY;
  #receiveBufferBytes = Number.POSITIVE_INFINITY;
  #timers: TcpTimers | undefined;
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

  /** Returns the end of the client. */
  static connect(client: End, server: End, acceptor: Acceptor): Socket {
    const [near, far] = [new Socket(client), new Socket(server)];
    near.#peer = far;
    far.#peer = near;
    near.status = errno.EINPROGRESS;
    near.isClient = true;
    const request = (): void => {
      if (near.status === errno.ETIMEDOUT) return;
      if (acceptor.isFull()) {
        near.#timers?.noteIgnored();
        client.later(connectAgainMs, () => near.isConnecting && !near.#isClosed && near.#carry(request));
        return;
      }
      far.#carry(() => near.#setStatus(isAccepted ? 0 : errno.ECONNREFUSED));
      const isAccepted = acceptor.accept(far);
      far.#isClosed = !isAccepted;
    };
    near.#carry(request);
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
    return this.#end.forwarded?.peerAddress ?? this.#peer.address;
  }

  /** The address to which its packets really go. */
  get routedIp(): number {
    return this.#end.forwarded?.peerMachine ?? this.#peer.address.ip;
  }

  /** From now on, the connection can time out. Call it again after each change of the limits. */
  limitTime(timeline: Timeline, limits: () => TcpLimits): void {
    const { path } = this.#end;
    if (path === undefined || (this.status !== 0 && !this.isConnecting)) return;
    this.#timers ??= new TcpTimers(this, timeline, path, limits);
    this.#timers.update();
  }

  limitBuffers({ sendBytes, receiveBytes }: Buffers): void {
    const blocked = [this, this.#peer].filter((end) => !end.hasRoom);
    if (sendBytes !== undefined) this.#sendBufferBytes = Math.max(sendBytes, segmentBytes);
    if (receiveBytes !== undefined) this.#receiveBufferBytes = Math.max(receiveBytes, 2 * segmentBytes);
    for (const end of blocked) if (end.hasRoom) end.onReady(writable);
  }

  /** Gives up the connection. Its bytes in flight never arrive, and its peer is not told. */
  timeOut(): void {
    assert(
      !this.#isClosed && (this.status === 0 || this.isConnecting),
      "only an open connection times out",
      this.status,
    );
    this.#rests = "missing";
    this.#setStatus(errno.ETIMEDOUT);
    this.#vanish();
  }

  /** Copies the bytes. Returns how many it took, or a negative error number. */
  write(bytes: Uint8Array): number {
    const peer = this.#peer;
    if (this.status !== 0 || (this.#isPair && peer.#isClosed)) return -errno.EPIPE;
    if (!this.hasRoom) return -errno.EAGAIN;
    const copy = Buffer.from(bytes.subarray(0, this.#roomBytes));
    peer.#unreadBytes += copy.length;
    this.#bytesInFlight += copy.length;
    this.#timers?.noteSent();
    this.#end.traffic?.noteSent(this);
    const splitAt = this.#end.splits && splitPointOf(copy.length, this.#end.splits);
    if (splitAt === undefined) this.#send(copy, false);
    else {
      this.#send(copy.subarray(0, splitAt), false);
      this.#send(copy.subarray(splitAt), true);
    }
    if (peer.#end.isNear && peer.#isClosed && peer.#rests === "sent" && !peer.hasBytesInFlight) {
      this.#hasEnd = true;
      this.#setStatus(errno.ECONNRESET);
    }
    return copy.length;
  }

  #send(bytes: Uint8Array, isRest: boolean): void {
    const arrive = (): boolean => {
      if (this.#bytesInFlight >= this.#sendBufferBytes) this.#peer.#carry(() => this.onReady(writable));
      this.#bytesInFlight -= bytes.length;
      assert(this.#bytesInFlight >= 0, "each byte arrives at most once", this.#bytesInFlight);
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
    const wasFull = this.#peer.isWindowFull;
    this.#takenBytes += Math.min(first.length, bytesMax);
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
    return this.#roomBytes > 0;
  }

  /** Whether it can send more only after its peer has read. */
  get isWindowFull(): boolean {
    return this.#freeWindowBytes <= 0;
  }

  get hasBytesInFlight(): boolean {
    return this.#bytesInFlight > 0;
  }

  get isConnecting(): boolean {
    return this.status === errno.EINPROGRESS;
  }

  get #freeWindowBytes(): number {
    const peer = this.#peer;
    return Math.min(windowBytes, this.#sendBufferBytes + peer.#receiveBufferBytes) - peer.#unreadBytes;
  }

  get #roomBytes(): number {
    return Math.min(this.#freeWindowBytes, this.#sendBufferBytes - this.#bytesInFlight);
  }

  /** As `write`, but the last byte is urgent. Its receiver learns that just before the byte arrives. */
  writeUrgent(bytes: Uint8Array): number {
    const peer = this.#peer;
    const at = peer.#takenBytes + peer.#unreadBytes + bytes.length - 1;
    if (bytes.length <= this.#roomBytes) {
      this.#carry(() => {
        peer.onUrgent();
        peer.#urgentAt = at;
      });
    }
    return this.write(bytes);
  }

  /** The bytes that are to be read before the urgent one. Negative if there is none. */
  get bytesBeforeUrgent(): number {
    return this.#urgentAt - this.#takenBytes;
  }

  /** Whether no further bytes will arrive. */
  get hasEnded(): boolean {
    return this.#hasEnd || (this.status !== 0 && this.status !== errno.EINPROGRESS);
  }

  /** Whether a read could still wait for its peer. */
  get isOpen(): boolean {
    return !this.#isClosed && !this.hasEnded;
  }

  /** Whether the peer has ended its direction in order. */
  get hasPeerEnded(): boolean {
    return this.#hasEnd;
  }

  /** Ends this direction. */
  end(): void {
    const peer = this.#peer;
    this.#carry(() => {
      if (peer.status === errno.ETIMEDOUT) return peer.#reset();
      peer.#hasEnd = this.#rests !== "missing";
      peer.onReady(readable);
    });
  }

  /** @param isSilent the peer learns of the end only when it sends or probes, as after a power loss */
  close(isSilent = false): void {
    const hasUnreadBytes = this.#inbox.length > 0;
    this.#discard();
    if (this.status === errno.ETIMEDOUT) return;
    if (isSilent || hasUnreadBytes) this.#rests = "dropped";
    if (this.#isPair) this.#closePair();
    else if (isSilent) this.#vanish();
    else if (hasUnreadBytes) this.#reset();
    else this.end();
  }

  /** As a close after SO_LINGER with no time. */
  closeWithReset(): void {
    this.#discard();
    if (this.status === errno.ETIMEDOUT) return;
    this.#rests = "dropped";
    this.#reset();
  }

  #vanish(): void {
    const [peer, { later, awaitsProbes, traffic }] = [this.#peer, this.#end];
    const probe = (): void => (awaitsProbes ? peer.#carry(() => this.#reset()) : this.#reset());
    // A peer that waits for the window would never send. Its probes of the window meet a reset.
    if (peer.isProbing || peer.isWindowFull) probe();
    else if (!awaitsProbes || peer.keepsAlive()) later(keepAliveMs, probe);
    else if (traffic?.staysOpen(peer) === false) later(keepAliveMs, probe);
  }

  /** Resets both ends at once, after packets were lost. */
  abort(): void {
    for (const end of [this, this.#peer]) end.#setStatus(errno.ECONNRESET);
  }

  /** Ends the connection between its ends, as a proxy would. Call it on the client's end. */
  breakOff({ bytes, keptBytes, isReply, isOrderly }: Break): void {
    if (keptBytes > 0) (isReply ? this : this.#peer).#receive(bytes.subarray(0, keptBytes));
    if (!isOrderly) this.abort();
    for (const end of [this, this.#peer].filter(({ status }) => status === 0)) {
      end.#hasEnd = true;
      end.onReady(readable);
    }
  }

  #discard(): void {
    this.#isClosed = true;
    this.#inbox = [];
    this.#timers?.stop();
    this.onReady = () => undefined;
  }

  #closePair(): void {
    this.end();
    this.#peer.onReady(writable);
  }

  #receive(bytes: Uint8Array): boolean {
    if (this.#isClosed || this.status === errno.ETIMEDOUT) {
      this.#reset();
      return false;
    }
    this.#inbox.push(bytes);
    this.#timers?.noteReceived();
    this.onReady(readable);
    return true;
  }

  #reset(): void {
    this.#carry(() => this.#peer.#setStatus(errno.ECONNRESET));
  }

  #setStatus(status: number): void {
    if (this.status === 0 || this.status === errno.EINPROGRESS) this.status = status;
    if (status === 0) this.#timers?.update();
    else this.#timers?.stop();
    this.onReady(readable | writable);
  }
}

/** Returns the length of the first part, or undefined if the write stays whole. */
function splitPointOf(length: number, random: Random): number | undefined {
  if (length < 2 || random.below(alwaysSplitBytes) >= Math.max(length, alwaysSplitBytes / 10)) return undefined;
  return 1 + random.below(random.below(2) === 0 ? length - 1 : Math.min(length - 1, headerBytes));
}
