/*
 * Gives the sockets and servers of node:net simulated handles. node:http and `fetch` use them too.
 */

import { Server, Socket } from "node:net";
import { dialedBy } from "../../../../reports/socket-trace.ts";
import type { ScriptProcess } from "../loop/process.ts";
import type { Timeout, Timers } from "../loop/timers.ts";
import { symbolOf } from "./handle.ts";
import { TcpHandle } from "./tcp-handle.ts";

/** Node's own methods. The sandbox and the fault `dropClient` replace them for the client. */
const { connect, write, setTimeout: setRealTimeout } = Socket.prototype;
const listen: (...given: unknown[]) => void = Reflect.get(Server.prototype, "_listen2");

/** The methods of `Socket.prototype` for that process. */
export function socketMethodsOf(owner: ScriptProcess, timers: Timers): Record<string, unknown> {
  const idleTimers = new WeakMap<Socket, Timeout>();
  return {
    write,
    connect(this: Socket, ...given: unknown[]): Socket {
      if ("encrypted" in this) owner.refuse("uses TLS");
      if (dialedBy(given).path) owner.refuse("uses a Unix socket");
      if (Reflect.get(this, symbolOf(this, "kBuffer"))) owner.refuse("gives a socket the option onread");
      if (this.destroyed || !Reflect.get(this, "_handle")) attach(this, new TcpHandle(owner));
      return Reflect.apply(connect, this, given);
    },
    setTimeout(this: Socket, timeout: number, onTimeout?: () => void): Socket {
      if (this.destroyed) return this;
      // Node throws its own error then.
      if (!Number.isFinite(timeout) || timeout < 0) return setRealTimeout.call(this, timeout);
      idleTimers.get(this)?.close();
      // This method of Node stays silent while a write makes progress.
      const onIdle = () => this.destroyed || Reflect.apply(Reflect.get(this, "_onTimeout"), this, []);
      if (timeout > 0)
        idleTimers.set(this, timers.functions.setTimeout(onIdle, Math.min(timeout, 2 ** 31 - 1)).unref());
      if (onTimeout !== undefined) this[timeout === 0 ? "off" : "once"]("timeout", onTimeout);
      return Object.assign(this, { timeout });
    },
    // Node calls it after each read and each write.
    _unrefTimer(this: Socket): void {
      idleTimers.get(this)?.refresh();
    },
    // Node's own method accepts only a real handle.
    resetAndDestroy(this: Socket): Socket {
      const reset = (): Socket => Object.assign(this, { resetAndClosing: true }).destroy();
      return this.connecting ? this.once("connect", reset) : reset();
    },
  };
}

/** Does what Node does with a new handle. Only the constructor of a socket offers Node's function for reads. */
function attach(socket: Socket, handle: TcpHandle): void {
  const lender: Socket = Reflect.construct(Socket, [{ handle, manualStart: true }]);
  const asyncId = symbolOf(lender, "async_id_symbol");
  Reflect.apply(Reflect.get(socket, "_undestroy"), socket, []);
  Reflect.set(handle, symbolOf(handle, "owner_symbol"), socket);
  Object.assign(socket, { _handle: handle, _peername: null, _sockname: null, [asyncId]: Reflect.get(lender, asyncId) });
}

type Listening = [address: string | null, port: number, family: number, backlog?: number, fd?: number, flags?: number];

/** The methods of `Server.prototype` for that process. Node calls `_listen2` when it has resolved the address. */
export const serverMethodsOf = (owner: ScriptProcess): Record<string, unknown> => ({
  _listen2(this: Server, ...[given, port, family, backlog, fd, flags]: Listening): void {
    if (port === -1 || typeof fd === "number") owner.refuse("listens on a Unix socket or a descriptor");
    const handle = new TcpHandle(owner);
    const address = given ?? "::";
    // `listen` reports the error of these calls.
    if (address.includes(":")) handle.bind6(address, port, flags);
    else handle.bind(address, port);
    listen.call(Object.assign(this, { _handle: handle }), address, port, family, backlog, fd, flags);
  },
});
