/*
 * UDP of a native guest, on the sockets of its machine. Source: udp(7), ip(7) and ipv6(7).
 * Received control messages always have the default hop limit and traffic class.
 */

import { firstWallUs } from "../../machine/clock.ts";
import type { Machine } from "../../machine/machine.ts";
import { type Address, anyIp, isLoopback, isMulticast, loopback, loopback6 } from "../../machine/net/addresses.ts";
import { DatagramSocket } from "../../machine/net/datagram-socket.ts";
import { options } from "../../machine/net/guest-socket.ts";
import { ints, longs, noBytes, padded } from "../bytes.ts";
import { ready } from "../files/open-file.ts";
import { countOf, E, Refusal, resultOf } from "../ptrace/errors.ts";
import { addressBytes, familyOnMachine, InternetSocket } from "./internet.ts";
import { type Control, family, type Message, type Sending, type SocketKind, shut } from "./socket-file.ts";

/** The options that join or leave a group, with the offset of its address. A filter of sources has no effect. */
const membershipOptions = new Map([
  ["0/35", { joins: true, at: 0 }], // IP_ADD_MEMBERSHIP
  ["0/36", { joins: false, at: 0 }],
  ["0/39", { joins: true, at: 0 }], // IP_ADD_SOURCE_MEMBERSHIP
  ["0/40", { joins: false, at: 0 }],
  ["0/42", { joins: true, at: 12 }], // MCAST_JOIN_GROUP
  ["0/45", { joins: false, at: 12 }],
  ["0/46", { joins: true, at: 12 }], // MCAST_JOIN_SOURCE_GROUP
  ["0/47", { joins: false, at: 12 }],
]);

/** IP_MULTICAST_IF takes an address, an `ip_mreq`, or an `ip_mreqn` with the index of the interface. */
function interfaceIpIn(value: Buffer): number {
  const whole = padded(12, value);
  return whole.readInt32LE(8) === 1 ? loopback : whole.readUInt32BE(value.length < 8 ? 0 : 4);
}

/** Only IPv4 has multicast and broadcast. */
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
    return {
      bytes: oldest.bytes,
      address: addressBytes(this.kind.family, oldest.from),
      controls: this.#controlsOf(oldest.to),
    };
  }

  override setOption(name: string, value: Buffer): number {
    const membership = membershipOptions.get(name);
    if (membership === undefined) {
      const result = super.setOption(name, value);
      if (name === options.multicastInterface) this.inner.setOption(name, interfaceIpIn(value));
      return result;
    }
    const group = value.length < membership.at + 8 ? anyIp : value.readUInt32BE(membership.at);
    if (!isMulticast(group)) return E.INVAL;
    if (membership.joins) this.inner.join(group);
    else this.inner.leave(group);
    return 0;
  }

  /** The control messages of a datagram with that destination, in the order of Linux. */
  #controlsOf(to: Address): readonly Control[] {
    const { clock, ip: own } = this.machine;
    const [index, local] = isLoopback(to.ip) ? [1, to.ip] : [2, own];
    const seconds = Math.floor(clock.wallNs / 1e9);
    const now = (unitNs: number) =>
      longs(firstWallUs / 1e6 + seconds, Math.floor((clock.wallNs - seconds * 1e9) / unitNs));
    const controls: Control[] = [];
    const add = (name: string, type: number, data: () => Buffer): void => {
      if (this.isOn(name)) controls.push({ level: Number.parseInt(name, 10), type, data: data() });
    };
    add("1/29", 29, () => now(1_000)); // SO_TIMESTAMP
    add("1/35", 35, () => now(1)); // SO_TIMESTAMPNS
    add("41/49", 50, () => padded(20, addressBytes(family.ipv6, to).subarray(8, 24), ints(index))); // IPV6_RECVPKTINFO
    if (to.ip === loopback6) {
      add("41/51", 52, () => ints(64)); // IPV6_RECVHOPLIMIT
      add("41/66", 67, () => ints(0)); // IPV6_RECVTCLASS
    } else {
      add("0/8", 8, () => padded(12, ints(index), ints(local, to.ip).swap32())); // IP_PKTINFO
      add("0/12", 2, () => ints(isMulticast(to.ip) ? 1 : 64)); // IP_RECVTTL
      add("0/13", 1, () => Buffer.of(0)); // IP_RECVTOS
      add("0/20", 20, () => addressBytes(family.ipv4, to)); // IP_RECVORIGDSTADDR
    }
    return controls;
  }

  override sendingOf({ bytes, address }: Message): Sending {
    try {
      return { bytes, ip: (address === undefined ? this.inner.peer : this.addressOf(address, E.NETUNREACH))?.ip };
    } catch (error) {
      // `send` reports a bad address.
      if (error instanceof Refusal) return { bytes };
      throw error;
    }
  }

  send({ bytes, address }: Message): number {
    const to = address === undefined ? this.inner.peer : this.addressOf(address, E.NETUNREACH);
    if (to === undefined) return E.DESTADDRREQ;
    this.receiver = to;
    return this.shutBits & shut.writing ? E.PIPE : countOf(this.inner.send(bytes, to));
  }
}
