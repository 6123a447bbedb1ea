/*
 * The Unix sockets of a native guest, with datagrams, credentials and passed descriptors. Source: unix(7).
 */

import { assert } from "../../../core/index.ts";
import { bufferBytes } from "../../machine/net/guest-socket.ts";
import { ints, noBytes, shorts } from "../bytes.ts";
import { ready } from "../files/open-file.ts";
import { E } from "../ptrace/errors.ts";
import {
  controlTypes,
  family,
  type Message,
  option,
  SocketFile,
  type SocketKind,
  shut,
  socketLevel,
  socketType,
} from "./socket-file.ts";

/** Turns the addresses of Unix sockets into the keys of their files. Both methods throw a `Refusal`. */
export interface LocalNames {
  readonly bound: Map<object | string, LocalSocket>;
  boundElsewhere(file: object): LocalSocket | undefined;
  /** The `struct ucred` of the thread that makes the current call. */
  callerIds(kind: "real" | "effective"): Buffer;
  create(path: string): object;
  find(path: string): object;
}

const unnamed = shorts(family.local);
const addressBytesMax = 110;
/** What a message costs in a buffer beside its bytes. */
const recordBytes = 768;

interface Queued extends Message {
  readonly sender: Buffer;
}

/** Its bytes take no time. */
export class LocalSocket extends SocketFile {
  readonly #names: LocalNames;
  #name = unnamed;
  #key: object | string | undefined;
  #peer: LocalSocket | undefined;
  #backlog: LocalSocket[] | undefined;
  #backlogMax = Number.POSITIVE_INFINITY;
  /** SO_SNDBUF. */
  #bufferBytes = bufferBytes;
  #credentials: Buffer;
  #inbox: Queued[] = [];
  #usedBytes = 0;
  #isClosed = false;
  #error = 0;
  /** The sockets that wait for room in the inbox or in the backlog. */
  readonly #senders = new Set<LocalSocket>();

  constructor(kind: SocketKind, flags: number, names: LocalNames) {
    super(kind, flags);
    this.#names = names;
    this.#credentials = names.callerIds("effective");
  }

  get name(): Buffer {
    return this.#name;
  }

  get peerName(): Buffer | undefined {
    return this.#peer?.name;
  }

  override get isListening(): boolean {
    return this.#backlog !== undefined;
  }

  override get unreadBytes(): number {
    const counted = this.#isDatagram ? this.#inbox.slice(0, 1) : this.#inbox;
    return counted.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  /** Connects two new sockets with each other. */
  pairWith(other: LocalSocket): void {
    this.#peer = other;
    other.#peer = this;
  }

  bind(address: Buffer): number {
    if (this.#key !== undefined || !isLocal(address)) return E.INVAL;
    const { bound } = this.#names;
    const name = address.length > 2 ? nameOf(address) : this.#freeName();
    const key = name.startsWith("\0") ? name : this.#names.create(name);
    if (bound.has(key)) return E.ADDRINUSE;
    bound.set(key, this);
    this.#key = key;
    this.#name = Buffer.concat([
      unnamed,
      typeof key === "string" ? Buffer.from(name, "latin1") : Buffer.from(`${name}\0`),
    ]);
    return 0;
  }

  override listen(backlogMax: number): number {
    if (this.#isDatagram) return E.OPNOTSUPP;
    if (this.#key === undefined || this.#peer !== undefined) return E.INVAL;
    this.#backlog ??= [];
    this.#backlogMax = backlogMax;
    this.#wakeSenders();
    this.#credentials = this.#names.callerIds("effective");
    return 0;
  }

  override accept(flags: number): SocketFile | number {
    if (this.#backlog === undefined) return this.#isDatagram ? E.OPNOTSUPP : E.INVAL;
    const socket = this.#backlog.shift();
    if (socket === undefined) return this.shutBits & shut.reading ? E.INVAL : E.AGAIN;
    socket.flags |= flags;
    if (this.isOn(option.passCredentials)) socket.setOption(option.passCredentials, ints(1));
    this.#wakeSenders();
    return socket;
  }

  connect(address: Buffer): number {
    const target = this.#find(address);
    if (typeof target === "number") return target;
    if (this.#isDatagram) {
      this.#peer = target;
      return 0;
    }
    if (this.#peer !== undefined) return E.ISCONN;
    if (target.#backlog === undefined || target.shutBits & shut.reading) return E.CONNREFUSED;
    if (target.#backlog.length > target.#backlogMax) {
      target.#senders.add(this);
      return E.AGAIN;
    }
    const far = new LocalSocket(this.kind, 0, target.#names);
    [far.#name, far.#credentials, this.#credentials] = [
      target.#name,
      target.#credentials,
      this.#names.callerIds("effective"),
    ];
    this.pairWith(far);
    target.#backlog.push(far);
    target.notify();
    return 0;
  }

  override shutDown(bits: number): number {
    const peer = this.#isDatagram ? undefined : this.#peer;
    if (peer !== undefined) {
      peer.shutBits |= (bits & shut.reading ? shut.writing : 0) | (bits & shut.writing ? shut.reading : 0);
      peer.notify();
    }
    super.shutDown(bits);
    return 0;
  }

  override takeError(): number {
    const error = this.#error;
    this.#error = 0;
    return error;
  }

  override getOption(name: string): Buffer {
    if (name !== option.credentials) return super.getOption(name);
    return this.#peer === undefined ? ints(0, -1, -1) : this.#peer.#credentials;
  }

  override setOption(name: string, value: Buffer): number {
    const result = super.setOption(name, value);
    if (name !== option.sendBuffer) return result;
    this.#bufferBytes = this.getOption(name).readInt32LE();
    if (this.#peer !== undefined) {
      this.#peer.#senders.add(this);
      this.#peer.#wakeSenders();
    }
    return result;
  }

  override poll(): number {
    if (this.#backlog !== undefined) return this.#backlog.length > 0 || this.shutBits ? ready.in : 0;
    const peer = this.#peer;
    const isOver = this.shutBits === shut.both || (peer === undefined && !this.#isDatagram);
    const reading = this.shutBits & shut.reading ? ready.in | ready.peerEnded : this.#inbox.length > 0 ? ready.in : 0;
    const writing = peer === undefined || peer.#usedBytes < this.#bufferBytes ? ready.out : 0;
    return reading | writing | (isOver ? ready.hangUp : 0) | (this.#error ? ready.error : 0);
  }

  receive(length: number, peeks: boolean): Message | number {
    const [first] = this.#inbox;
    if (this.#peer === undefined && !this.#isDatagram)
      return this.kind.type === socketType.stream ? E.INVAL : E.NOTCONN;
    if (first === undefined) return this.takeError() || (this.shutBits & shut.reading ? { bytes: noBytes } : E.AGAIN);
    const isStream = this.kind.type === socketType.stream;
    const parts = isStream ? this.#streamParts(length) : [first];
    const last = parts.at(-1) ?? first;
    const whole = Buffer.concat(parts.map(({ bytes }) => bytes));
    const bytes = isStream ? whole.subarray(0, length) : whole;
    const controls = this.#passesCredentials
      ? [{ level: socketLevel, type: controlTypes.credentials, data: first.sender }]
      : undefined;
    if (peeks) return { bytes, address: first.address, controls };
    const rest = bytes.length < whole.length ? [{ ...last, bytes: whole.subarray(length), files: undefined }] : [];
    this.#inbox.splice(0, parts.length, ...rest);
    this.#usedBytes -= bytes.length + (parts.length - rest.length) * recordBytes;
    assert((this.#usedBytes === 0) === (this.#inbox.length === 0), "only messages use the buffer", this.#usedBytes);
    this.#wakeSenders();
    return { bytes, address: first.address, files: last.files, controls };
  }

  send({ bytes, address, files, credentials }: Message): number {
    const isStream = this.kind.type === socketType.stream;
    if (address !== undefined && isStream) return this.#peer === undefined ? E.OPNOTSUPP : E.ISCONN;
    const target = address !== undefined && this.#isDatagram ? this.#find(address) : (this.#peer ?? E.NOTCONN);
    if (typeof target === "number") return target;
    if (this.#isDatagram && target.#isClosed) return E.CONNREFUSED;
    if (this.shutBits & shut.writing || target.shutBits & shut.reading) return E.PIPE;
    if (!isStream && bytes.length > this.#bufferBytes) return E.MSGSIZE;
    if (isStream && bytes.length === 0) return 0;
    if (target.#usedBytes >= this.#bufferBytes) {
      target.#senders.add(this);
      return E.AGAIN;
    }
    const taken = isStream ? bytes.subarray(0, this.#bufferBytes - target.#usedBytes) : bytes;
    for (const file of files ?? []) file.references += 1;
    target.#inbox.push({
      bytes: taken,
      files,
      sender: credentials ?? this.#names.callerIds("real"),
      address: this.#name === unnamed ? undefined : this.#name,
    });
    target.#usedBytes += taken.length + recordBytes;
    if (target.#usedBytes >= this.#bufferBytes) target.#senders.add(this);
    target.notify();
    return taken.length;
  }

  protected override close(): void {
    this.#isClosed = true;
    if (this.#key !== undefined) this.#names.bound.delete(this.#key);
    for (const socket of this.#backlog?.splice(0) ?? []) socket.#abandon(true);
    this.#abandon(this.#inbox.length > 0);
  }

  get #passesCredentials(): boolean {
    return this.isOn(option.passCredentials);
  }

  get #isDatagram(): boolean {
    return this.kind.type === socketType.datagram;
  }

  /** @param isReset the peer has sent something that no process will read */
  #abandon(isReset: boolean): void {
    if (isReset && this.#peer !== undefined && !this.#isDatagram) this.#peer.#error = E.CONNRESET;
    const unread = this.#inbox.splice(0);
    this.#usedBytes = 0;
    this.shutDown(shut.both);
    this.#wakeSenders();
    for (const { files = [] } of unread) for (const file of files) file.release();
  }

  #wakeSenders(): void {
    for (const sender of this.#senders) {
      if (this.#usedBytes >= sender.#bufferBytes) continue;
      this.#senders.delete(sender);
      sender.notify();
    }
  }

  /** The writes that one read takes. It ends after a write with descriptors, and before other credentials. */
  #streamParts(length: number): readonly Queued[] {
    let sum = 0;
    const last = this.#inbox.findIndex(({ bytes, files, sender }, position) => {
      sum += bytes.length;
      const isLastOfSender = this.#passesCredentials && !this.#inbox[position + 1]?.sender.equals(sender);
      return sum >= length || files !== undefined || isLastOfSender;
    });
    return last < 0 ? [...this.#inbox] : this.#inbox.slice(0, last + 1);
  }

  #find(address: Buffer): LocalSocket | number {
    if (!isLocal(address) || address.length === 2) return E.INVAL;
    const name = nameOf(address);
    const key = name.startsWith("\0") ? name : this.#names.find(name);
    const target =
      this.#names.bound.get(key) ?? (typeof key === "string" ? undefined : this.#names.boundElsewhere(key));
    if (target === undefined) return E.CONNREFUSED;
    return target.kind.type === this.kind.type ? target : E.PROTOTYPE;
  }

  #freeName(): string {
    for (let number = 0; ; number++) {
      const name = `\0${number.toString(16).padStart(5, "0")}`;
      if (!this.#names.bound.has(name)) return name;
    }
  }
}

const isLocal = (address: Buffer): boolean =>
  address.length >= 2 && address.length <= addressBytesMax && address.readUInt16LE() === family.local;

/** A path, or an abstract name, which begins with a zero. */
const nameOf = (address: Buffer): string =>
  address[2] === 0 ? address.toString("latin1", 2) : address.toString("utf8", 2).replace(/\0.*/s, "");
