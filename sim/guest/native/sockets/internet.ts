/*
 * TCP and UDP of a native guest, on the sockets of its machine. Source: ip(7), ipv6(7), tcp(7) and udp(7).
 */

import type { Machine } from "../../machine/machine.ts";
import { type Address, anyIp, isLoopback, loopback6 } from "../../machine/net/addresses.ts";
import { DatagramSocket } from "../../machine/net/datagram-socket.ts";
import { families, type GuestSocket, options } from "../../machine/net/guest-socket.ts";
import { StreamSocket } from "../../machine/net/stream-socket.ts";
import { ready } from "../files/open-file.ts";
import { noBytes, padded, shorts } from "../linux/bytes.ts";
import { countOf, E, lack, Refusal, resultOf } from "../linux/errors.ts";
import { family, type Message, option, SocketFile, type SocketKind, shut } from "./socket-file.ts";

const unbound: Address = { ip: anyIp, port: 0 };
/** The first 12 bytes of an address of IPv4 within IPv6. */
const mappedPrefix = Buffer.from("00000000000000000000ffff", "hex");
const tcpStates = { established: 1, synSent: 2, finWait2: 5, close: 7, closeWait: 8, listen: 10 } as const;
const isMulticast = (ip: number): boolean => ip >>> 28 === 14 || ip === 0xffff_ffff;

/** A `sockaddr_in` or a `sockaddr_in6`. */
export function addressBytes(ownFamily: number, { ip, port }: Address): Buffer {
  const bytes = padded(ownFamily === family.ipv4 ? 16 : 28, shorts(ownFamily));
  bytes.writeUInt16BE(port, 2);
  if (ownFamily === family.ipv4) bytes.writeUInt32BE(ip, 4);
  else if (ip === loopback6) bytes[23] = 1;
  else if (ip !== anyIp) bytes.writeUInt32BE(ip, 8 + mappedPrefix.copy(bytes, 8));
  return bytes;
}

abstract class InternetSocket<Inner extends GuestSocket> extends SocketFile {
  protected readonly inner: Inner;
  protected readonly machine: Machine;
  /** Where its last datagram went. */
  protected receiver: Address | undefined;
  /** The address that `bind` has chosen. */
  protected boundIp = anyIp;

  constructor(machine: Machine, kind: SocketKind, flags: number, inner: Inner) {
    super(kind, flags);
    this.machine = machine;
    this.inner = inner;
    inner.onReady = () => this.notify();
  }

  get name(): Buffer {
    return addressBytes(this.kind.family, this.inner.address ?? unbound);
  }

  get peerName(): Buffer | undefined {
    return this.inner.peer && addressBytes(this.kind.family, this.inner.peer);
  }

  override get isLoopback(): boolean {
    const ip = (this.receiver ?? this.inner.peer)?.ip;
    return ip !== undefined && (ip === anyIp || ip === this.machine.ip || isLoopback(ip));
  }

  bind(bytes: Buffer): number {
    const address = this.addressOf(bytes, E.ADDRNOTAVAIL);
    const result = this.inner.address === undefined ? resultOf(this.inner.bind(address)) : E.INVAL;
    if (result === 0) this.boundIp = address.ip;
    return result;
  }

  override setOption(name: string, value: Buffer): number {
    const result = super.setOption(name, value);
    if (result < 0 || value.length < 4) return result;
    if (name === option.reusePort) this.inner.options.set(options.reusePort, value.readInt32LE());
    if (name === option.keepAlive) this.inner.options.set(options.keepAlive, value.readInt32LE());
    if (name === option.onlyIpv6) this.inner.options.set(options.onlyIpv6, value.readInt32LE());
    if (name === option.linger) this.inner.options.set(options.linger, value.readInt32LE() ? value.readInt32LE(4) : -1);
    return 0;
  }

  /** A machine has only one address of IPv6, which is ::1. @param elsewhere the error for any other */
  protected addressOf(bytes: Buffer, elsewhere: number): Address {
    const given = bytes.length < 2 ? undefined : bytes.readUInt16LE();
    if (bytes.length < (given === family.ipv6 ? 24 : 16)) throw new Refusal(E.INVAL);
    const port = bytes.readUInt16BE(2);
    if (given === family.ipv6 && this.kind.family === family.ipv6) {
      const [prefix, ip] = [bytes.subarray(8, 20), bytes.readUInt32BE(20)];
      if (prefix.equals(mappedPrefix)) return { ip, port };
      if (prefix.some((byte) => byte !== 0) || ip > 1) throw new Refusal(elsewhere);
      return { ip: ip === 0 && elsewhere === E.ADDRNOTAVAIL ? anyIp : loopback6, port };
    }
    if (given !== family.ipv4) throw new Refusal(E.AFNOSUPPORT);
    return { ip: bytes.readUInt32BE(4), port };
  }

  protected override close(isSilent: boolean): void {
    this.inner.close(isSilent);
  }
}

const familyOnMachine = (kind: SocketKind): number => (kind.family === family.ipv6 ? families.ipv6 : families.ipv4);

/** Only one call reports an error of its connection, as on Linux. */
export class TcpSocket extends InternetSocket<StreamSocket> {
  /** A call of `connect` has reported the outcome. */
  #hasToldOutcome = false;
  #hasToldError = false;

  static create(machine: Machine, kind: SocketKind, flags: number): TcpSocket {
    return new TcpSocket(machine, kind, flags, new StreamSocket(machine, familyOnMachine(kind)));
  }

  override get peerName(): Buffer | undefined {
    return this.#status === 0 ? super.peerName : undefined;
  }

  override get origin(): Buffer | undefined {
    return super.peerName;
  }

  override get isListening(): boolean {
    return this.inner.listener !== undefined && !(this.shutBits & shut.reading);
  }

  override get unreadBytes(): number {
    return this.inner.connection?.unread.reduce((sum, part) => sum + part.length, 0) ?? 0;
  }

  /** Of TCP_INFO, only the state is known. */
  override getOption(name: string): Buffer {
    const value = super.getOption(name);
    return name === option.tcpInfo ? padded(value.length, Buffer.of(this.#state)) : value;
  }

  override listen(): number {
    if (this.inner.listener !== undefined) return 0;
    if (this.inner.connection !== undefined) return E.INVAL;
    if (this.inner.address === undefined) this.inner.bind(unbound);
    return resultOf(this.inner.listen());
  }

  override accept(flags: number): SocketFile | number {
    if (!this.isListening) return E.INVAL;
    const accepted = this.inner.accept();
    if (typeof accepted === "number") return resultOf(accepted);
    const socket = new TcpSocket(this.machine, this.kind, flags, accepted).inherit(this);
    socket.#hasToldOutcome = true;
    return socket;
  }

  connect(bytes: Buffer): number {
    const status = this.#status;
    if (status === E.INPROGRESS) return E.ALREADY;
    if (status !== E.NOTCONN && !this.#hasToldOutcome) {
      this.#hasToldOutcome = true;
      return status === E.CONNRESET ? 0 : this.takeError();
    }
    if (this.isListening || (status !== E.NOTCONN && status !== E.CONNREFUSED)) return E.ISCONN;
    const address = this.addressOf(bytes, E.NETUNREACH);
    [this.#hasToldOutcome, this.#hasToldError] = [false, false];
    return resultOf(this.inner.connect(address));
  }

  override takeError(): number {
    if (!this.#hasError) return 0;
    this.#hasToldError = true;
    return this.#status;
  }

  override shutDown(bits: number): number {
    if (this.inner.listener !== undefined) {
      if (this.isListening && bits & shut.reading) this.inner.close();
    } else if (this.inner.shutDown(bits) !== 0) return E.NOTCONN;
    super.shutDown(bits);
    return 0;
  }

  override poll(): number {
    const { connection, listener } = this.inner;
    if (this.isListening) return listener?.backlog.length ? ready.in : 0;
    if (connection === undefined) return ready.out | ready.hangUp;
    if (this.#status === E.INPROGRESS) return 0;
    const [hasEnded, isMute] = [connection.hasEnded || this.shutBits & shut.reading, this.shutBits & shut.writing];
    const isOver = this.#status !== 0 || (hasEnded && isMute);
    const reading = hasEnded ? ready.in | ready.peerEnded : connection.unread.length > 0 ? ready.in : 0;
    const writing = isOver || isMute || connection.hasRoom ? ready.out : 0;
    return reading | writing | (isOver ? ready.hangUp : 0) | (this.#hasError ? ready.error : 0);
  }

  receive(length: number, peeks: boolean): Message | number {
    const { connection } = this.inner;
    if (connection === undefined) return E.NOTCONN;
    const count = Math.min(length, this.unreadBytes);
    if (count === 0) {
      if (!connection.hasPeerEnded && this.#hasError) return this.takeError();
      return length === 0 || connection.hasEnded || this.shutBits & shut.reading ? { bytes: noBytes } : E.AGAIN;
    }
    if (peeks) return { bytes: Buffer.concat(connection.unread, count) };
    const bytes = Buffer.allocUnsafe(count);
    return { bytes: bytes.subarray(0, this.inner.read(bytes)) };
  }

  send({ bytes }: Message): number {
    if (this.#status === E.INPROGRESS) return E.AGAIN;
    if (this.#status !== 0) return (!this.inner.connection?.hasPeerEnded && this.takeError()) || E.PIPE;
    return bytes.length === 0 && !(this.shutBits & shut.writing) ? 0 : countOf(this.inner.write(bytes));
  }

  protected override close(isSilent: boolean): void {
    if (this.inner.listener === undefined || this.isListening) super.close(isSilent);
  }

  get #status(): number {
    const { connection } = this.inner;
    return connection === undefined ? E.NOTCONN : resultOf(connection.status);
  }

  get #state(): number {
    if (this.isListening) return tcpStates.listen;
    if (this.#status !== 0) return this.#status === E.INPROGRESS ? tcpStates.synSent : tcpStates.close;
    const isMute = (this.shutBits & shut.writing) !== 0;
    if (this.inner.connection?.hasPeerEnded) return isMute ? tcpStates.close : tcpStates.closeWait;
    return isMute ? tcpStates.finWait2 : tcpStates.established;
  }

  get #hasError(): boolean {
    return !this.#hasToldError && ![0, E.INPROGRESS, E.NOTCONN].includes(this.#status);
  }
}

/** Without multicast and broadcast. */
export class UdpSocket extends InternetSocket<DatagramSocket> {
  static create(machine: Machine, kind: SocketKind, flags: number): UdpSocket {
    return new UdpSocket(machine, kind, flags, new DatagramSocket(machine, familyOnMachine(kind)));
  }

  override get unreadBytes(): number {
    return this.inner.oldest?.bytes.length ?? 0;
  }

  connect(bytes: Buffer): number {
    if (bytes.length < 2 || bytes.readUInt16LE() !== family.none) {
      return resultOf(this.inner.connect(this.addressOf(bytes, E.NETUNREACH)));
    }
    // getaddrinfo of glibc uses one socket to find the source address for each of its results.
    this.inner.peer = undefined;
    this.inner.address &&= { ...this.inner.address, ip: this.boundIp };
    return 0;
  }

  override takeError(): number {
    return resultOf(this.inner.takeError());
  }

  override poll(): number {
    const { oldest, hasError } = this.inner;
    return ready.out | (oldest || this.shutBits & shut.reading ? ready.in : 0) | (hasError ? ready.error : 0);
  }

  receive(_length: number, peeks: boolean): Message | number {
    const { oldest, hasError } = this.inner;
    if (hasError) return this.takeError();
    if (oldest === undefined) return this.shutBits & shut.reading ? { bytes: noBytes } : E.AGAIN;
    if (!peeks) this.inner.take(noBytes);
    return { bytes: oldest.bytes, address: addressBytes(this.kind.family, oldest.from) };
  }

  send({ bytes, address }: Message): number {
    const to = address === undefined ? this.inner.peer : this.addressOf(address, E.NETUNREACH);
    if (to === undefined) return E.DESTADDRREQ;
    this.receiver = to;
    if (isMulticast(to.ip)) lack("multicast or broadcast");
    return this.shutBits & shut.writing ? E.PIPE : countOf(this.inner.send(bytes, to));
  }
}
