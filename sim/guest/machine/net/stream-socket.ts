/*
 * A socket for TCP, a Unix socket, or one end of a pipe, from its creation to its listener or its connection.
 * Source: tcp(7) and unix(7).
 */

import { errno } from "../errno.ts";
import type { Address, Binding } from "./addresses.ts";
import { families, GuestSocket, options } from "./guest-socket.ts";
import { type Listener, readable, type Socket, writable } from "./socket.ts";

/** As in WASI. */
const shutDown = { reading: 1, writing: 2 } as const;

export class StreamSocket extends GuestSocket {
  /** A number for a Unix socket: its port among `LocalNames`. */
  #binding: Binding | number | undefined;
  #listener: Listener | undefined;
  #connection: Socket | undefined;
  #shutDown = 0;
  /** Only one call reports a reset. Later reads find the end, and later writes a broken pipe. */
  #hasToldReset = false;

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
    const binding = this.bindingOf(wanted, this.machine.network.listeners);
    if (typeof binding === "number") return binding;
    this.#binding = binding;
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

  /** Returns the new socket, or an error number. */
  accept(): StreamSocket | number {
    if (this.#listener === undefined) return errno.EINVAL;
    const connection = this.#listener.backlog.shift();
    return connection === undefined ? errno.EAGAIN : new StreamSocket(this.machine, this.family).attach(connection);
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

  attach(connection: Socket): this {
    this.#connection = connection;
    this.address = connection.address;
    this.peer = connection.peerAddress;
    connection.onReady = (mode) => this.onReady(mode);
    connection.keepsAlive = () => Boolean(this.options.get(options.keepAlive));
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
    if (how & ~this.#shutDown & shutDown.writing) connection.end();
    this.#shutDown |= how;
    this.onReady(readable | writable);
    return 0;
  }

  read(target: Uint8Array): number {
    const count = this.#connection?.read(target) ?? -errno.ENOTCONN;
    if (count === -errno.ECONNRESET) return this.#tellReset() ?? 0;
    return count === -errno.EAGAIN && this.#shutDown & shutDown.reading ? 0 : count;
  }

  write(bytes: Uint8Array): number {
    const connection = this.#connection;
    if (connection === undefined || this.#shutDown & shutDown.writing) return -errno.EPIPE;
    const count = connection.write(bytes);
    return count === -errno.EPIPE && !connection.hasPeerEnded ? (this.#tellReset() ?? count) : count;
  }

  close(isSilent = false): void {
    this.#listener?.close(isSilent);
    if (!isSilent && this.options.get(options.linger) === 0) this.#connection?.closeWithReset();
    else this.#connection?.close(isSilent);
  }

  #tellReset(): number | undefined {
    if (this.#hasToldReset) return undefined;
    this.#hasToldReset = true;
    return -errno.ECONNRESET;
  }
}
