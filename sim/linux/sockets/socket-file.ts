/*
 * What all sockets of a native guest have. Addresses and options keep the form in which calls pass them.
 * Source: socket(7).
 */
import { bufferBytes } from "../../machine/net/guest-socket.ts";
import { get64, ints, longs, padded } from "../bytes.ts";
import { fileType, O, OpenFile, plainStatus } from "../files/open-file.ts";
import { E } from "../ptrace/errors.ts";
import type { FileStatus } from "../ptrace/file-status.ts";

/** The address families. */
export const family = { none: 0, local: 1, ipv4: 2, ipv6: 10, netlink: 16 } as const;
/** The types of socket(2). */
export const socketType = { stream: 1, datagram: 2, raw: 3, packets: 5 } as const;

/** The arguments of socket(2). */
export interface SocketKind {
  readonly family: number;
  readonly type: number;
  readonly protocol: number;
}

/** SOL_SOCKET. */
export const socketLevel = 1;
/** SCM_RIGHTS and SCM_CREDENTIALS. */
export const controlTypes = { files: 1, credentials: 2 } as const;

/** A control message. */
export interface Control {
  readonly level: number;
  readonly type: number;
  readonly data: Buffer;
}

/** The bytes of one read, or one datagram. */
export interface Message {
  readonly bytes: Uint8Array;
  /** The sender of a message that is received, or the receiver of one that is sent. */
  readonly address?: Buffer | undefined;
  /** SCM_RIGHTS. The message holds a reference of each. */
  readonly files?: readonly OpenFile[] | undefined;
  /** SCM_CREDENTIALS, if the sender has chosen among its ids. */
  readonly credentials?: Buffer | undefined;
  /** The other control messages, for which the receiver has asked with an option. */
  readonly controls?: readonly Control[] | undefined;
  /** MSG_OOB: the last byte is urgent. */
  readonly isUrgent?: boolean | undefined;
}

/** The bytes that a call is about to send. */
export interface Sending {
  readonly bytes: Uint8Array;
  /** Of their receiver, if the socket knows one. */
  readonly ip?: number | undefined;
  /** Only for a TCP connection that works. */
  readonly connection?: { readonly clientPort: number; readonly isReply: boolean };
}

/** Each has the level and the number of an option. */
export const option = {
  type: "1/3",
  error: "1/4",
  sendBuffer: "1/7",
  receiveBuffer: "1/8",
  urgentInline: "1/10",
  linger: "1/13",
  passCredentials: "1/16",
  credentials: "1/17",
  receiveTimeout: "1/20",
  sendTimeout: "1/21",
  listens: "1/30",
  protocol: "1/38",
  family: "1/39",
  onlyIpv6: "41/26",
  tcpInfo: "6/11",
};

const defaults = new Map([
  [option.sendBuffer, ints(bufferBytes)],
  [option.receiveBuffer, ints(bufferBytes)],
  [option.linger, ints(0, 0)],
  [option.receiveTimeout, longs(0, 0)],
  [option.sendTimeout, longs(0, 0)],
  [option.tcpInfo, Buffer.alloc(232)],
  ["0/2", ints(64)], // IP_TTL
  ["6/2", ints(1_460)], // TCP_MAXSEG
  ["6/4", ints(7_200)], // TCP_KEEPIDLE
  ["6/5", ints(75)], // TCP_KEEPINTVL
  ["6/6", ints(9)], // TCP_KEEPCNT
]);

/** A lenient socket reports 0 for these. */
const strictDefaults = new Map([
  ...defaults,
  ["0/14", ints(1_500)], // IP_MTU
  ["0/33", ints(1)], // IP_MULTICAST_TTL
  ["0/34", ints(1)], // IP_MULTICAST_LOOP
  ["1/18", ints(1)], // SO_RCVLOWAT
  ["1/19", ints(1)], // SO_SNDLOWAT
  ["6/7", ints(6)], // TCP_SYNCNT
  ["6/13", padded(16, Buffer.from("cubic"))], // TCP_CONGESTION
  ["41/16", ints(64)], // IPV6_UNICAST_HOPS
]);
const bufferBytesMin = new Map([
  [option.sendBuffer, 4_608],
  [option.receiveBuffer, 2_304],
]);

/** The values of shutdown(2), plus one. */
export const shut = { reading: 1, writing: 2, both: 3 } as const;

/** A method returns a negative error number if it fails. */
export abstract class SocketFile extends OpenFile {
  readonly kind: SocketKind;
  /** Only the sockets of a container differ in these. */
  identity: Pick<FileStatus, "inode" | "owner" | "group"> | undefined;
  /** Bits of `shut`. */
  protected shutBits = 0;
  /** Most options have no effect. */
  readonly #options = new Map<string, Buffer>();

  constructor(kind: SocketKind, flags: number) {
    super(O.readWrite | (flags & O.nonBlocking));
    this.kind = kind;
  }

  abstract get name(): Buffer;
  abstract get peerName(): Buffer | undefined;
  abstract bind(address: Buffer): number;
  /** EAGAIN and EINPROGRESS: a socket that blocks waits, and calls it again. */
  abstract connect(address: Buffer): number;
  /** A datagram may be longer than `length`. */
  abstract receive(length: number, peeks: boolean): Message | number;
  abstract send(message: Message): number;

  /** The peer of an accepted socket, also if the connection has ended since. */
  get origin(): Buffer | undefined {
    return this.peerName;
  }

  /** Whether its last packet went over the network to its own machine. */
  get isLoopback(): boolean {
    return false;
  }

  sendingOf({ bytes }: Message): Sending {
    return { bytes };
  }

  get isListening(): boolean {
    return false;
  }

  /** Whether the next byte of the stream is the urgent one. */
  get isAtUrgentMark(): boolean {
    return false;
  }

  /** MSG_OOB. It never waits. */
  receiveUrgent(_peeks: boolean): Message | number {
    return E.OPNOTSUPP;
  }

  listen(_backlogMax: number): number {
    return E.OPNOTSUPP;
  }

  accept(_flags: number): SocketFile | number {
    return E.OPNOTSUPP;
  }

  /** @param bits of `shut` */
  shutDown(bits: number): number {
    this.shutBits |= bits;
    this.notify();
    return this.peerName === undefined ? E.NOTCONN : 0;
  }

  /** SO_ERROR, but negative. */
  takeError(): number {
    return 0;
  }

  getOption(name: string): Buffer {
    const { type, protocol, family: ownFamily } = this.kind;
    const facts = { [option.type]: type, [option.protocol]: protocol, [option.family]: ownFamily };
    const fact =
      name === option.error ? -this.takeError() : name === option.listens ? Number(this.isListening) : facts[name];
    return fact === undefined ? (this.#options.get(name) ?? strictDefaults.get(name) ?? ints(0)) : ints(fact);
  }

  setOption(name: string, value: Buffer): number {
    const bytesMin = bufferBytesMin.get(name);
    if (name.startsWith("1/") && value.length < (defaults.get(name)?.length ?? 4)) return E.INVAL;
    if (bytesMin === undefined) this.#options.set(name, value);
    else this.#options.set(name, ints(Math.max(bytesMin, 2 * Math.min(bufferBytes, value.readUInt32LE()))));
    return 0;
  }

  /** Whether the guest has switched that option on. */
  protected isOn(name: string): boolean {
    return this.#options.get(name)?.some(Boolean) === true;
  }

  /** Infinite unless that option is set. */
  timeoutNs(name: string): number {
    const value = this.#options.get(name);
    return (value && get64(value) * 1e9 + get64(value, 8) * 1e3) || Number.POSITIVE_INFINITY;
  }

  override status(): FileStatus {
    return { ...plainStatus(fileType.socket | 0o777), ...this.identity };
  }

  /** An accepted socket has the options of its listener. */
  protected inherit(listener: SocketFile): this {
    for (const [name, value] of listener.#options) this.#options.set(name, value);
    return this;
  }
}
