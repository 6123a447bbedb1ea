/*
 * What the handles for TCP and UDP share. A handle is the native half of a socket of Node. Only that half is replaced, so
 * Node's own code still checks the arguments, orders the events and words the errors.
 */

import type { Address } from "../../../machine/net/addresses.ts";
import type { GuestSocket } from "../../../machine/net/guest-socket.ts";
import { phases, type ScriptProcess } from "../loop/process.ts";
import { statusOf } from "../loop/system-errors.ts";
import { infoOf, ipOfText } from "./names.ts";

/** Node calls the public methods. Each returns 0 or an error number of libuv. */
export abstract class Handle<Kind extends GuestSocket> {
  readonly #process: ScriptProcess;
  #socket: Kind | undefined;
  #fd: number | undefined;
  #hasRef = true;
  #isClosed = false;
  #isPolled = false;
  #poll = (): void => undefined;

  constructor(process: ScriptProcess) {
    this.#process = process;
  }

  /** Whether it waits for the network. */
  protected abstract get isActive(): boolean;
  /** Makes at most one callback, and calls `wake` if more may be due. */
  protected abstract advance(socket: Kind): void;
  protected abstract create(family: number): Kind;

  get isClosed(): boolean {
    return this.#isClosed;
  }

  protected get process(): ScriptProcess {
    return this.#process;
  }

  /** Undefined before its first use, after `close`, and after the end of its process. */
  protected get socket(): Kind | undefined {
    return this.#isClosed || this.#process.hasEnded ? undefined : this.#socket;
  }

  protected attach(socket: Kind): void {
    this.#socket = socket;
    this.#fd = this.#process.open.add(socket);
    socket.onReady = () => this.wake();
    this.#poll = this.#process.bound(() => {
      this.#isPolled = false;
      if (!this.#isClosed) this.advance(socket);
      this.update();
    });
  }

  /** Creates the socket if that is necessary. @param use returns 0 or a value of `errno` */
  protected at(text: string, port: number, family: number, use: (socket: Kind, address: Address) => number): number {
    const ip = ipOfText(text);
    if (ip === undefined) return statusOf("EADDRNOTAVAIL");
    if (this.#socket === undefined && !this.#process.hasEnded) this.attach(this.create(family));
    return this.socket === undefined ? 0 : statusOf(use(this.socket, { ip, port }));
  }

  protected wake(): void {
    if (this.#isPolled || this.socket === undefined) return;
    this.#isPolled = true;
    this.#process.post(phases.poll, this.#poll);
  }

  /** Call it after a change of `isActive`. */
  protected update(): void {
    this.#process.keepAlive(this, this.#hasRef && !this.#isClosed && this.isActive);
  }

  ref(): void {
    this.#hasRef = true;
    this.update();
  }

  unref(): void {
    this.#hasRef = false;
    this.update();
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  getsockname(result: object): number {
    return this.#describe(this.#socket?.address, result);
  }

  getpeername(result: object): number {
    return this.#describe(this.#socket?.peer, result);
  }

  close(done?: () => void): void {
    if (this.#fd !== undefined) this.#process.open.close(this.#fd);
    this.#isClosed = true;
    this.update();
    if (done !== undefined) this.#process.post(phases.close, this.#process.bound(done));
  }

  #describe(address: Address | undefined, result: object): number {
    if (this.#socket === undefined || address === undefined) return statusOf(this.#socket ? "ENOTCONN" : "EBADF");
    Object.assign(result, infoOf(address, this.#socket.family));
    return 0;
  }
}
