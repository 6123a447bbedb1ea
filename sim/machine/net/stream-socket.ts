/*
 * A socket for TCP, a Unix socket, or one end of a pipe, from its creation to its listener or its connection.
 * Source: tcp(7) and unix(7).
 */

import { errno } from "../errno.ts";
import type { Address, Binding } from "./addresses.ts";
import { bufferBytes, families, GuestSocket, options } from "./guest-socket.ts";
import { type Listener, readable, type Socket, writable } from "./socket.ts";
import type { TcpLimits } from "./tcp-timers.ts";

/** As in WASI. */
const shutDown = { reading: 1, writing: 2 } as const;
const timeWaitMs = 60_000;

export class StreamSocket extends GuestSocket {
  /** A number for a Unix socket: its port among `LocalNames`. */
  #binding: Binding | number | undefined;
  #listener: Listener | undefined;
  #connection: Socket | undefined;
  #shutDown = 0;
  /** Only one call reports a reset or a timeout. Later reads find the end, and later writes a broken pipe. */
  #hasToldReset = false;
  /** It has ended its direction before its peer, so its connection passes through TIME_WAIT. */
  #hasEndedFirst = false;
  #holdsPortUntilMs = Number.POSITIVE_INFINITY;

  get connection(): Socket | undefined {
    return this.#connection;
  }

  get listener(): Listener | undefined {
    return this.#listener;
  }

  /** The address of a Unix socket has the number of its name. That is checked when the socket listens. */
  bind(wanted: Address): number {
    if (this.family === families.unix) {
      this.address = wanted;
      this.#binding = this.machine.network.localNames.bind(this.machine.disk, wanted.port);
      return 0;
    }
    const { listeners, heldPorts } = this.machine.network;
    const isFree = (binding: Binding): boolean =>
      listeners.isFree(binding) && (wanted.port === 0 || heldPorts.allows(binding, this.#reusesAddress));
    const binding = this.bindingOf(wanted, { isFree });
    if (typeof binding === "number") return binding;
    this.#binding = binding;
    this.#hold(binding);
    return 0;
  }

  listen(): number {
    const { network, ip } = this.machine;
    if (this.address === undefined || this.#binding === undefined) return errno.EINVAL;
    const listener =
      typeof this.#binding === "number"
        ? network.listenLocally(ip, this.#binding)
        : network.listen(ip, this.address, this.#binding);
    if (typeof listener === "number") return listener;
    this.#listener = listener;
    listener.onReady = (mode) => this.onReady(mode);
    return 0;
  }

  /** The argument of listen(2). */
  limitBacklog(backlogMax: number): void {
    if (this.#listener !== undefined) this.#listener.backlogMax = backlogMax;
  }

  override setOption(name: string, value: number): void {
    super.setOption(name, value);
    this.#applyOptions();
  }

  /** Returns the new socket, or an error number. */
  accept(): StreamSocket | number {
    if (this.#listener === undefined) return errno.EINVAL;
    const connection = this.#listener.backlog.shift();
    if (connection === undefined) return errno.EAGAIN;
    const socket = new StreamSocket(this.machine, this.family);
    for (const [name, value] of this.options) socket.options.set(name, value);
    if (typeof this.#binding === "object") socket.#hold({ ...this.#binding, ips: [connection.address.ip] });
    return socket.attach(connection);
  }

  connect(to: Address): number {
    const { network, ip, disk } = this.machine;
    const connection =
      this.family === families.unix
        ? network.connectLocally(ip, network.localNames.portOf(disk, to.port), to)
        : network.connect(ip, to, this.address);
    if (connection === undefined) return errno.ECONNREFUSED;
    this.attach(connection);
    return connection.status;
  }

  /** Aborts the connection or the request for it. The socket can then connect again. */
  disconnect(): void {
    if (this.#connection?.status === 0) this.#connection.closeWithReset();
    else this.#connection?.close();
    this.#connection = undefined;
    this.#shutDown = 0;
    this.#hasToldReset = false;
    this.#hasEndedFirst = false;
  }

  attach(connection: Socket): this {
    this.#connection = connection;
    this.address = connection.address;
    this.peer = connection.peerAddress;
    connection.onReady = (mode) => this.onReady(mode);
    connection.keepsAlive = () => Boolean(this.options.get(options.keepAlive));
    this.#applyOptions();
    return this;
  }

  /** A connection that is reset at once has still been established. */
  takeError(): number {
    const status = this.#connection?.status ?? 0;
    return status === errno.ECONNRESET ? 0 : status;
  }

  shutDown(how: number): number {
    const connection = this.#connection;
    if (connection?.status !== 0) return errno.ENOTCONN;
    if (how & ~this.#shutDown & shutDown.writing) {
      this.#hasEndedFirst = !connection.hasPeerEnded;
      connection.end();
    }
    this.#shutDown |= how;
    this.onReady(readable | writable);
    return 0;
  }

  read(target: Uint8Array): number {
    const count = this.#connection?.read(target) ?? -errno.ENOTCONN;
    if (count === -errno.ECONNRESET || count === -errno.ETIMEDOUT) return this.#tellReset() ?? 0;
    return count === -errno.EAGAIN && this.#shutDown & shutDown.reading ? 0 : count;
  }

  write(bytes: Uint8Array): number {
    const connection = this.#connection;
    if (connection === undefined || this.#shutDown & shutDown.writing) return -errno.EPIPE;
    const count = connection.write(bytes);
    return count === -errno.EPIPE && !connection.hasPeerEnded ? (this.#tellReset() ?? count) : count;
  }

  close(isSilent = false): void {
    const connection = this.#connection;
    const resets = !isSilent && this.options.get(options.linger) === 0;
    const isOrderly = !isSilent && !resets && connection?.status === 0 && connection.unread.length === 0;
    const waits = isOrderly && (this.#hasEndedFirst || !connection.hasPeerEnded);
    this.#holdsPortUntilMs = waits ? this.machine.timeline.nowMs + timeWaitMs : 0;
    if (!isSilent) for (const each of this.#listener?.backlog.splice(0) ?? []) each.closeWithReset();
    this.#listener?.close(isSilent);
    if (resets) connection?.closeWithReset();
    else connection?.close(isSilent);
  }

  /** Go sets SO_REUSEADDR for each listener on Linux, but not in WebAssembly. So it is on unless a guest switches it off. */
  get #reusesAddress(): boolean {
    return this.options.get(options.reuseAddress) !== 0;
  }

  #hold(binding: Binding): void {
    const { network, timeline } = this.machine;
    const isOver = (): boolean =>
      timeline.nowMs >= this.#holdsPortUntilMs || this.#connection?.status === errno.ECONNRESET;
    network.heldPorts.add({ binding, isReusable: this.#reusesAddress, isOver });
  }

  #applyOptions(): void {
    if (this.family === families.unix) return;
    const [sendBytes, receiveBytes] = [options.sendBuffer, options.receiveBuffer].map((name) => {
      const wanted = this.options.get(name);
      return wanted && 2 * Math.min(wanted >>> 0, bufferBytes);
    });
    this.#connection?.limitBuffers({ sendBytes, receiveBytes });
    this.#connection?.limitTime(this.machine.timeline, () => this.#limits);
  }

  get #limits(): TcpLimits {
    const keepAlive = {
      idleMs: 1_000 * (this.getOption(options.keepIdle) || 7_200),
      intervalMs: 1_000 * (this.getOption(options.keepInterval) || 75),
      probes: this.getOption(options.keepCount) || 9,
    };
    return {
      keepAlive: this.getOption(options.keepAlive) ? keepAlive : undefined,
      userTimeoutMs: this.getOption(options.userTimeout),
      connectRetries: this.getOption(options.connectRetries) || 6,
    };
  }

  #tellReset(): number | undefined {
    if (this.#hasToldReset) return undefined;
    this.#hasToldReset = true;
    return this.#connection?.status === errno.ETIMEDOUT ? -errno.ETIMEDOUT : -errno.ECONNRESET;
  }
}
