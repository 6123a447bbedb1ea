/*
 * What TCP and UDP of a native guest share. Source: ip(7) and ipv6(7).
 */

import type { Machine } from "../../machine/machine.ts";
import { type Address, anyIp, isLoopback, loopback6 } from "../../machine/net/addresses.ts";
import { families, type GuestSocket, options } from "../../machine/net/guest-socket.ts";
import { padded, shorts } from "../bytes.ts";
import { E, Refusal, resultOf } from "../ptrace/errors.ts";
import { family, option, SocketFile, type SocketKind } from "./socket-file.ts";

/** The address of a new socket. */
export const unbound: Address = { ip: anyIp, port: 0 };
/** The first 12 bytes of an address of IPv4 within IPv6. */
const mappedPrefix = Buffer.from("00000000000000000000ffff", "hex");
/** The options of the machine's sockets that are one integer, by their names on Linux. */
const integerOptions = new Map<string, string>(
  Object.values(options).map((name) => [name === options.onlyIpv6 ? option.onlyIpv6 : name, name]),
);

/** A `sockaddr_in` or a `sockaddr_in6`. */
export function addressBytes(ownFamily: number, { ip, port }: Address): Buffer {
  const bytes = padded(ownFamily === family.ipv4 ? 16 : 28, shorts(ownFamily));
  bytes.writeUInt16BE(port, 2);
  if (ownFamily === family.ipv4) bytes.writeUInt32BE(ip, 4);
  else if (ip === loopback6) bytes[23] = 1;
  else if (ip !== anyIp) bytes.writeUInt32BE(ip, 8 + mappedPrefix.copy(bytes, 8));
  return bytes;
}

/** Translates addresses and options for a socket of the machine. */
export abstract class InternetSocket<Inner extends GuestSocket> extends SocketFile {
  readonly inner: Inner;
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

  protected get routedIp(): number | undefined {
    return (this.receiver ?? this.inner.peer)?.ip;
  }

  override get isLoopback(): boolean {
    const ip = this.routedIp;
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
    const innerName = integerOptions.get(name);
    if (result < 0 || innerName === undefined) return result;
    // An option of IP may be a single byte.
    const first = padded(4, value).readInt32LE();
    this.inner.setOption(innerName, name !== option.linger ? first : first ? value.readInt32LE(4) : -1);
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

/** The number of that family on the machine. */
export const familyOnMachine = (kind: SocketKind): number =>
  kind.family === family.ipv6 ? families.ipv6 : families.ipv4;
