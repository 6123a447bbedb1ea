/*
 * A socket for UDP, or a Unix socket for datagrams. Source: udp(7) and unix(7).
 */

import { errno } from "../errno.ts";
import { type Address, anyIp, type Binding, isBroadcast, isLoopback, isMulticast, loopback } from "./addresses.ts";
import { families, GuestSocket, options } from "./guest-socket.ts";
import type { Datagram } from "./network.ts";
import { readable } from "./socket.ts";

const payloadBytesMax = 65_507;
/** Further datagrams are dropped. Each also costs the bytes of its record, as in Linux's buffer. */
const bufferBytes = 1 << 20;
const recordBytes = 512;

export class DatagramSocket extends GuestSocket {
  readonly #inbox: Datagram[] = [];
  #usedBytes = 0;
  #error = 0;
  #free: (() => void) | undefined;

  /** The datagram that `take` returns next. */
  get oldest(): Datagram | undefined {
    return this.#inbox[0];
  }

  get hasError(): boolean {
    return this.#error !== 0;
  }

  bind(wanted: Address): number {
    const { network } = this.machine;
    const binding =
      this.family === families.unix ? this.#localBindingOf(wanted) : this.bindingOf(wanted, network.datagramPorts);
    if (typeof binding === "number") return binding;
    this.#free = network.datagramPorts.bind(binding, this.#receive);
    return 0;
  }

  #localBindingOf(name: Address): Binding | number {
    const { network, disk, ip } = this.machine;
    const binding = { machine: ip, ips: [anyIp], port: network.localNames.bind(disk, name.port) };
    if (!network.datagramPorts.isFree(binding)) return errno.EADDRINUSE;
    this.address = name;
    return binding;
  }

  #localReceiverOf(name: number) {
    const { network, disk, ip } = this.machine;
    return network.localReceiverOf(ip, network.localNames.portOf(disk, name));
  }

  connect({ ip, port }: Address): number {
    if (this.family === families.unix) {
      if (this.#localReceiverOf(port) === undefined) return errno.ECONNREFUSED;
      this.peer = { ip, port };
      return 0;
    }
    this.peer = { ip: ip || loopback, port };
    this.address = this.#sourceFor(this.peer);
    return 0;
  }

  takeError(): number {
    const error = this.#error;
    this.#error = 0;
    return error;
  }

  write(bytes: Uint8Array): number {
    return this.peer === undefined ? -errno.EDESTADDRREQ : this.send(bytes, this.peer);
  }

  /** Copies the bytes. Returns their number, or a negative error number. */
  send(bytes: Uint8Array, { ip, port }: Address): number {
    const error = bytes.length > payloadBytesMax ? errno.EMSGSIZE : port === 0 ? errno.EINVAL : this.takeError();
    if (error !== 0) return -error;
    if (this.family === families.unix) {
      const receive = this.#localReceiverOf(port);
      receive?.({ from: this.address ?? { ip: 0, port: 0 }, to: { ip, port }, bytes: Uint8Array.from(bytes) });
      return receive === undefined ? -errno.ECONNREFUSED : bytes.length;
    }
    const to = { ip: ip || loopback, port };
    const datagram = { from: this.#sourceFor(to), to, bytes: Buffer.from(bytes) };
    const { network, ip: own } = this.machine;
    if (isMulticast(ip)) {
      const staysInside = isLoopback(this.getOption(options.multicastInterface) || datagram.from.ip);
      const loops = staysInside || this.options.get(options.multicastLoop) !== 0;
      network.sendToAll(own, datagram, (target) => (target === own ? loops : !staysInside));
    } else if (this.#isBroadcast(ip)) {
      if (!this.getOption(options.broadcast)) return -errno.EACCES;
      network.sendToAll(own, datagram, () => true);
    } else network.send(own, datagram, this.peer && this.#refused);
    return bytes.length;
  }

  /** A socket joins a group once for each interface, and one membership stands for all of them. */
  join(group: number): void {
    const { network, ip: machine } = this.machine;
    this.leave(group);
    network.memberships = [...network.memberships, { machine, group, socket: this }];
  }

  /** @param group absent: all groups */
  leave(group?: number): void {
    const { network } = this.machine;
    network.memberships = network.memberships.filter((it) => it.socket !== this || it.group !== (group ?? it.group));
  }

  protected override get sharesPort(): boolean {
    return super.sharesPort || this.getOption(options.reuseAddress) !== 0;
  }

  protected override mayBind(ip: number): boolean {
    return super.mayBind(ip) || isMulticast(ip) || this.#isBroadcast(ip);
  }

  #isBroadcast(ip: number): boolean {
    return isBroadcast(ip, this.machine.ip);
  }

  read(target: Uint8Array): number {
    const next = this.take(target);
    return typeof next === "number" ? -next : Math.min(next.bytes.length, target.length);
  }

  /** Copies as much of the oldest datagram as fits, and drops its rest. Returns it, or an error number. */
  take(target: Uint8Array): Datagram | number {
    if (this.#error !== 0) return this.takeError();
    const next = this.#inbox.shift();
    if (next === undefined) return errno.EAGAIN;
    this.#usedBytes -= next.bytes.length + recordBytes;
    target.set(next.bytes.subarray(0, target.length));
    return next;
  }

  close(): void {
    this.onReady = () => undefined;
    this.#free?.();
    this.leave();
  }

  #sourceFor(to: Address): Address {
    if (this.address === undefined) this.bind({ ip: anyIp, port: 0 });
    const source = this.machine.network.sourceOf(this.machine.ip, to, this.address);
    return super.mayBind(source.ip) ? source : { ip: this.machine.ip, port: source.port };
  }

  readonly #receive = (datagram: Datagram): void => {
    const { from, bytes } = datagram;
    const { peer = from } = this;
    if (peer.ip !== from.ip || peer.port !== from.port || this.#usedBytes >= bufferBytes) return;
    this.#usedBytes += bytes.length + recordBytes;
    this.#inbox.push(datagram);
    this.onReady(readable);
  };

  /** Only a connected socket learns that no process has bound the port of its peer. */
  readonly #refused = (): void => {
    this.#error = errno.ECONNREFUSED;
    this.onReady(readable);
  };
}
