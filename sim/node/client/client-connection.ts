/*
 * One simulated TCP connection behind a `net.Socket` of a store's client. It takes the place of the socket's native
 * handle, until the socket is destroyed.
 */

import type { Socket as NodeSocket } from "node:net";
import { constants } from "node:os";
import { errno } from "../../machine/errno.ts";
import { ipText } from "../../machine/net/network.ts";
import type { Address, Socket } from "../../machine/net/socket.ts";
import { replace } from "../sandbox/replace.ts";
import { withoutStack } from "../sandbox/without-stack.ts";

type Callback = (error?: Error | null) => void;

export interface ConnectionObserver {
  /** Runs before the client's code gets an event, and when it sends. */
  readonly onActivity: () => void;
  /** Bytes have passed, so the socket is not idle. */
  readonly onTraffic: () => void;
  /** Receives what a handler of the client throws. */
  readonly onUncaught: (thrown: unknown) => void;
  readonly onClosed: () => void;
}

export class ClientConnection {
  readonly #own: NodeSocket;
  readonly #socket: Socket;
  readonly #observer: ConnectionObserver;
  readonly #restore: () => void;
  /** Node passes the next bytes, or the end of the stream, only after `done`. */
  #unsent: { bytes: Uint8Array; readonly done: Callback } | undefined;
  #endsWhenConnected: Callback | undefined;
  #isOpen = true;
  #hasToldEnd = false;

  constructor(own: NodeSocket, socket: Socket, observer: ConnectionObserver) {
    this.#own = own;
    this.#socket = socket;
    this.#observer = observer;
    // The client would otherwise wait for its time limit after each power loss, as only the first call does on Linux.
    socket.isProbing = true;
    socket.onReady = () => {
      observer.onActivity();
      this.#advance();
    };
    replace(own, { connecting: true, bytesRead: 0, bytesWritten: 0 });
    this.#restore = replace(own, {
      pending: true,
      ref: () => own,
      unref: () => own,
      resetAndDestroy: () => this.#reset(),
      _read: () => undefined,
      _writev: null,
      _write: (chunk: string | Uint8Array, encoding: BufferEncoding, done: Callback) =>
        this.#write(typeof chunk === "string" ? Buffer.from(chunk, encoding) : chunk, done),
      _final: (done: Callback) => this.#end(done),
      _destroy: (error: Error | null, done: Callback) => this.#destroy(error, done),
    });
  }

  #advance(): void {
    const [own, socket] = [this.#own, this.#socket];
    if (socket.status === errno.ECONNREFUSED) {
      own.destroy(refusalOf(ipText(socket.peerAddress.ip), socket.peerAddress.port));
      return;
    }
    if (own.connecting && socket.status === 0) this.#connected();
    this.#flush();
    for (let piece = socket.take(); piece !== undefined && this.#isOpen; piece = socket.take()) {
      const bytes = Buffer.from(piece);
      this.#observer.onTraffic();
      Object.assign(own, { bytesRead: own.bytesRead + bytes.length });
      this.#tell(() => own.push(bytes));
    }
    if (!this.#isOpen || !socket.hasEnded) return;
    const isReset = socket.status === errno.ECONNRESET;
    // Without `allowHalfOpen`, Node ends its own direction too, but only after the bytes that the client has written.
    if (isReset || (!own.allowHalfOpen && this.#unsent === undefined)) this.#close();
    if (isReset) own.destroy(systemError("read", "ECONNRESET"));
    else if (!this.#hasToldEnd) this.#tell(() => own.push(null));
    this.#hasToldEnd = true;
  }

  #connected(): void {
    const own = this.#own;
    const [remote, local] = [textOf(this.#socket.peerAddress), textOf(this.#socket.address)];
    replace(own, {
      ...{ remoteAddress: remote.address, remotePort: remote.port, remoteFamily: remote.family },
      ...{ localAddress: local.address, localPort: local.port, localFamily: local.family },
      ...{ address: () => local, connecting: false, pending: false },
    });
    this.#tell(() => own.emit("connect"));
    this.#tell(() => own.emit("ready"));
    if (this.#endsWhenConnected !== undefined) this.#end(this.#endsWhenConnected);
  }

  #write(bytes: Uint8Array, done: Callback): void {
    this.#observer.onActivity();
    this.#observer.onTraffic();
    Object.assign(this.#own, { bytesWritten: this.#own.bytesWritten + bytes.length });
    this.#unsent = { bytes, done };
    this.#flush();
  }

  #flush(): void {
    const unsent = this.#unsent;
    if (unsent === undefined) return;
    while (this.#isOpen && unsent.bytes.length > 0) {
      const count = this.#socket.status === 0 ? this.#socket.write(unsent.bytes) : -1;
      if (count < 0) return;
      unsent.bytes = unsent.bytes.subarray(count);
    }
    this.#unsent = undefined;
    this.#tell(unsent.done);
  }

  #end(done: Callback): void {
    this.#endsWhenConnected = this.#own.connecting ? done : undefined;
    if (this.#own.connecting) return;
    this.#socket.end();
    this.#tell(done);
  }

  #reset(): NodeSocket {
    if (this.#isOpen) this.#socket.closeWithReset();
    this.#isOpen = false;
    return this.#own.destroy();
  }

  #close(): void {
    if (this.#isOpen) this.#socket.close();
    this.#isOpen = false;
  }

  /** Node's own `_destroy` emits `close` without its argument if a socket has no handle. */
  #destroy(error: Error | null, done: Callback): void {
    const [own, unsent] = [this.#own, this.#unsent];
    this.#unsent = undefined;
    this.#close();
    this.#restore();
    this.#observer.onClosed();
    Object.assign(own, { connecting: false });
    done(error);
    if (unsent !== undefined) process.nextTick(unsent.done, error ?? systemError("write", "ECANCELED"));
    process.nextTick(() => own.emit("close", error !== null));
  }

  /** Under Node, the error of a handler ends only its own event. Here it would end the step of the world. */
  #tell(event: () => unknown): void {
    try {
      event();
    } catch (thrown) {
      this.#observer.onUncaught(thrown);
    }
  }
}

const textOf = ({ ip, port }: Address) => ({ address: ipText(ip), family: "IPv4", port });

const systemError = (syscall: string, code: keyof typeof constants.errno, place = ""): Error =>
  Object.assign(
    withoutStack(() => new Error(`${syscall} ${code}${place}`)),
    { errno: -constants.errno[code], code, syscall },
  );

/** The error of Node for a port at which no process listens. */
export const refusalOf = (address: string, port: number): Error =>
  Object.assign(systemError("connect", "ECONNREFUSED", ` ${address}:${port}`), { address, port });
