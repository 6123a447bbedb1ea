/*
 * Gives the sockets and servers of node:net simulated handles. node:http and `fetch` use them too.
 */

import { Socket } from "node:net";
import { dialedBy } from "../../../../reports/host/socket-trace.ts";
import { tcpInternals } from "../../internals/sockets.ts";
import type { ScriptProcess } from "../loop/process.ts";
import type { Timeout, Timers } from "../loop/timers.ts";
import { TcpHandle } from "./tcp-handle.ts";

/** Node's own methods. The sandbox and the fault `dropClient` replace them for the client. */
const { connect, write, setTimeout: setRealTimeout } = Socket.prototype;

/** The methods of `Socket.prototype` for that process. */
export function socketMethodsOf(owner: ScriptProcess, timers: Timers): Record<string, unknown> {
  const idleTimers = new WeakMap<Socket, Timeout>();
  const internals = tcpInternals();
  return {
    ...internals.onTraffic((socket) => idleTimers.get(socket)?.refresh()),
    write,
    connect(this: Socket, ...given: unknown[]): Socket {
      if ("encrypted" in this) owner.refuse("uses TLS");
      if (dialedBy(given).path) owner.refuse("uses a Unix socket");
      if (internals.hasOwnBuffer(this)) owner.refuse("gives a socket the option onread");
      if (this.destroyed || !internals.hasHandle(this)) internals.attach(this, new TcpHandle(owner));
      return Reflect.apply(connect, this, given);
    },
    setTimeout(this: Socket, timeout: number, onTimeout?: () => void): Socket {
      if (this.destroyed) return this;
      // Node throws its own error then.
      if (!Number.isFinite(timeout) || timeout < 0) return setRealTimeout.call(this, timeout);
      idleTimers.get(this)?.close();
      const onIdle = () => this.destroyed || internals.timeOut(this);
      if (timeout > 0)
        idleTimers.set(this, timers.functions.setTimeout(onIdle, Math.min(timeout, 2 ** 31 - 1)).unref());
      if (onTimeout !== undefined) this[timeout === 0 ? "off" : "once"]("timeout", onTimeout);
      return Object.assign(this, { timeout });
    },
    // Node's own method accepts only a real handle.
    resetAndDestroy(this: Socket): Socket {
      const reset = (): Socket => internals.reset(this);
      return this.connecting ? this.once("connect", reset) : reset();
    },
  };
}

/** The methods of `Server.prototype` for that process. */
export const serverMethodsOf = (owner: ScriptProcess): object =>
  tcpInternals().onListen((given, port, _family, _backlog, fd, flags) => {
    if (port === -1 || typeof fd === "number") owner.refuse("listens on a Unix socket or a descriptor");
    const handle = new TcpHandle(owner);
    const address = given ?? "::";
    // `listen` reports the error of these calls.
    if (address.includes(":")) handle.bind6(address, port, flags);
    else handle.bind(address, port);
    return { handle, address };
  });
