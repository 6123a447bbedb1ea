/*
 * The fields through which the sockets of node:net and node:dgram use their handles. A handle is the native half of a
 * socket. Source: lib/net.js, lib/dgram.js and lib/internal/stream_base_commons.js of Node.
 */

import type { Socket as UdpSocket } from "node:dgram";
import { Server, Socket } from "node:net";
import { bindingOf, NodeReleaseError, probed, requireMembers, symbolOf } from "./probe.ts";

type Listening = [address: string | null, port: number, family: number, backlog?: number, fd?: number, flags?: number];

/** The results that a handle passes to Node beside its return values. */
export type StreamField =
  "kReadBytesOrError" | "kArrayBufferOffset" | "kBytesWritten" | "kLastWriteWasAsync" | "kLastWriteErr";

const call = (holder: object, method: string): void => Reflect.apply(Reflect.get(holder, method), holder, []);

/** What the sockets of a store's client need. @throws NodeReleaseError */
export const clientSocketInternals = probed("the sockets", () => {
  requireMembers(Socket.prototype, { _undestroy: "function" });
  return {
    /** Does what Node's own `connect` does with a socket that was closed. */
    reopen(socket: Socket): void {
      call(socket, "_undestroy");
      // After the end of the peer's stream, Node has replaced this method by one that fails.
      Reflect.deleteProperty(socket, "write");
    },
  };
});

/** What the sockets of a node need. Call it first while Node's own methods are in place. @throws NodeReleaseError */
export const tcpInternals = probed("the TCP sockets", () => {
  const state = bindingOf<Record<StreamField, number> & { readonly streamBaseState: Int32Array }>("stream_wrap");
  requireMembers(state, { streamBaseState: "object", kReadBytesOrError: "number", kArrayBufferOffset: "number" });
  requireMembers(state, { kBytesWritten: "number", kLastWriteWasAsync: "number" });
  requireMembers(Socket.prototype, { _undestroy: "function", _onTimeout: "function", _unrefTimer: "function" });
  requireMembers(Server.prototype, { _listen2: "function" });
  // Only the constructor of a socket offers Node's function for reads.
  const lendTo = (handle: object): Socket => Reflect.construct(Socket, [{ handle, manualStart: true }]);
  const sample = { getAsyncId: () => 0 };
  const lender = lendTo(sample);
  requireMembers(sample, { onread: "function" });
  if (Reflect.get(lender, "_handle") !== sample) throw new Error("a socket does not keep its handle");
  const asyncId = symbolOf(lender, "async_id_symbol");
  const ownBuffer = symbolOf(lender, "kBuffer");
  const owner = symbolOf(sample, "owner_symbol");
  const listen: (...given: Listening) => void = Reflect.get(Server.prototype, "_listen2");
  return {
    report(field: StreamField, value: number): void {
      state.streamBaseState[state[field]] = value;
    },
    hasHandle: (socket: Socket): boolean => Boolean(Reflect.get(socket, "_handle")),
    /** Whether it has the option `onread`. */
    hasOwnBuffer: (socket: Socket): boolean => Boolean(Reflect.get(socket, ownBuffer)),
    /** Does what Node does with a new handle. */
    attach(socket: Socket, handle: object): void {
      const id: unknown = Reflect.get(lendTo(handle), asyncId);
      call(socket, "_undestroy");
      Reflect.set(handle, owner, socket);
      Object.assign(socket, { _handle: handle, _peername: null, _sockname: null, [asyncId]: id });
    },
    /** Emits `timeout`, unless a write makes progress. */
    timeOut: (socket: Socket): void => call(socket, "_onTimeout"),
    /** Destroys the socket through the method `reset` of its handle. */
    reset: (socket: Socket): Socket => Object.assign(socket, { resetAndClosing: true }).destroy(),
    /** Returns the method of `Socket.prototype` that Node calls after each read and each write. */
    onTraffic: (note: (socket: Socket) => void): object => ({
      _unrefTimer(this: Socket): void {
        note(this);
      },
    }),
    /** Returns the method of `Server.prototype` that Node calls when it has resolved the address. */
    onListen: (bind: (...given: Listening) => { readonly handle: object; readonly address: string }): object => ({
      _listen2(this: Server, ...given: Listening): void {
        const { handle, address } = bind(...given);
        const [, ...rest] = given;
        listen.call(Object.assign(this, { _handle: handle }), address, ...rest);
      },
    }),
  };
});

/** Replaces the handle of a new socket, before the real one has a descriptor. @throws NodeReleaseError */
export function replaceUdpHandle(socket: UdpSocket, handle: object): void {
  try {
    const state: { handle: object } = Reflect.get(socket, symbolOf(socket, "state symbol"));
    const real: { lookup: unknown; close(): void } = Object(state.handle);
    requireMembers(real, { lookup: "function", close: "function" });
    state.handle = Object.assign(handle, { lookup: real.lookup, [symbolOf(real, "owner_symbol")]: socket });
    real.close();
  } catch (thrown) {
    throw new NodeReleaseError("the UDP sockets", Object(thrown).message);
  }
}
