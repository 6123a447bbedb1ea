/*
 * The private parts of node:http2: the native objects of its sessions and streams, and the native stream through which
 * JavaScript can carry the bytes of a session. Source: lib/internal/http2/core.js and src/node_http2.cc of Node.
 */

import { Socket } from "node:net";
import process from "node:process";
import { bindingOf, probed, requireMembers, symbolOf } from "./probe.ts";

/** Gets the round trip in real time. */
export type Acknowledged = (isAcknowledged: boolean, durationMs: number, ...more: unknown[]) => void;

/** The native half of a session. */
export interface SessionHandle {
  /** Takes over the reads and the writes of a socket's handle. Node's own method accepts only a native one. */
  consume(socketHandle: object): void;
  /** Without a payload, it sends the real time. */
  ping(payload: ArrayBufferView | undefined, done: Acknowledged): boolean;
  settings(done: Acknowledged): boolean;
  goaway(code: number, ...more: unknown[]): void;
  destroy(code: number | undefined, isSocketClosed: boolean): void;
  /** Node sets it before `destroy`. */
  ondone: (() => void) | null | undefined;
}

/** The native half of a stream of a session. */
export interface StreamHandle {
  onread: (...given: unknown[]) => void;
  destroy(): void;
}

/** A native stream whose work is done by JavaScript. Its user sets the members that begin with "on", and `isClosing`. */
export interface NativeStream {
  isClosing(): boolean;
  onreadstart(): number;
  onreadstop(): number;
  /** No further write comes before `finishWrite`, which must not be called from here. */
  onwrite(request: object, chunks: readonly Uint8Array[]): number;
  /** Gets the bytes that no session takes. */
  onread(): void;
  readBuffer(bytes: Uint8Array): void;
  finishWrite(request: object, status: number): void;
}

/** Node's names for the asynchronous resources whose methods can schedule a native immediate. */
export const schedulingResources: ReadonlySet<string> = new Set(["HTTP2SESSION", "HTTP2STREAM", "JSSTREAM"]);

/** These schedule nothing. `onread` is a native field, which no code may use on a prototype. */
const readers = /^(?:constructor|onread|id|refreshState|localSettings|remoteSettings|hasPendingData|get[A-Z]\w*)$/;

/** Returns the methods of such a resource's prototype, without those that only read. */
export const schedulingMethodsOf = (prototype: object): [string, (...given: unknown[]) => unknown][] =>
  Object.getOwnPropertyNames(prototype).flatMap((name) => {
    const value = readers.test(name) ? undefined : Reflect.getOwnPropertyDescriptor(prototype, name)?.value;
    return typeof value === "function" ? [[name, value]] : [];
  });

/** The events of sessions and streams that Node emits from inside nghttp2. It emits all others in ticks. */
export const nativeEvents: ReadonlySet<unknown> = new Set(
  "aborted altsvc frameError goaway localSettings origin ping priority remoteSettings wantTrailers".split(" "),
);

/** The handle of a socket needs these fields. node:http2 then passes it to `consume`, and node:http leaves it alone. */
export const consumableByHttp2 = { isStreamBase: true, _consumed: true } as const;

/** What a node needs. Call it first while Node's own methods are in place. @throws NodeReleaseError */
export const http2Internals = probed("the module node:http2", () => {
  const { JSStream } = bindingOf<{ readonly JSStream: new () => NativeStream }>("js_stream");
  requireMembers(JSStream.prototype, { readBuffer: "function", finishWrite: "function" });
  // A session makes its native half only when its socket has connected.
  const socket = Object.assign(new Socket(), { connecting: true, _handle: { ...consumableByHttp2 } });
  const sample = process.getBuiltinModule("node:http2").connect("http://probe", { createConnection: () => socket });
  const baseOf = (object: object): object => Object.getPrototypeOf(Object.getPrototypeOf(object));
  const [sessions, streams] = [baseOf(sample), baseOf(sample.request())];
  for (const prototype of [sessions, streams])
    requireMembers(prototype, { setTimeout: "function", _onTimeout: "function" });
  const [handle, state, timer] = [symbolOf(sample, "kHandle"), symbolOf(sample, "state"), symbolOf(sample, "timeout")];
  requireMembers(Reflect.get(sample, state).streams, { values: "function" });
  const init = symbolOf(streams, "init");
  const proceed = symbolOf(streams, "proceed");
  const initStream: (id: number, handle: StreamHandle) => void = Reflect.get(streams, init);
  const setRealTimeout: (this: object, timeout: number) => object = Reflect.get(streams, "setTimeout");
  const ownerOf = (own: SessionHandle): object => Reflect.get(own, symbolOf(own, "owner_symbol"));
  return {
    NativeStream: JSStream,
    /** The prototypes that clients and servers have in common. */
    sessions,
    streams,
    /** Node's own method of both. */
    setRealTimeout,
    /** Call it from `consume` or later. */
    isServer: (own: SessionHandle): boolean => "altsvc" in ownerOf(own),
    /** Replaces the timer that Node refreshes at each activity of a session or a stream, and returns the old one. */
    swapIdleTimer<Timer extends { refresh(): unknown }>(holder: object, next: Timer | null): Timer | null {
      const earlier = Reflect.get(holder, timer);
      Reflect.set(holder, timer, next);
      return earlier;
    },
    /** Emits `timeout`, unless a write makes progress. */
    timeOut: (holder: object): void => Reflect.apply(Reflect.get(holder, "_onTimeout"), holder, []),
    /** Returns the method of `streams` that Node calls when a stream gets its native half. */
    onStream: (adopt: (stream: object, own: StreamHandle) => void): object => ({
      [init](this: object, id: number, own: StreamHandle): void {
        initStream.call(this, id, own);
        adopt(this, own);
      },
    }),
    /** Returns the members of a server's stream that send its headers. Node calls the second before a first write. */
    onRespond: (respond: (...given: never[]) => void): object => ({ respond, [proceed]: respond }),
    /** Returns a function that reads the option `streamResetBurst` of the session's server, once it has one. */
    resetBurstOf(own: SessionHandle): () => number | undefined {
      const session: { readonly server?: object } = ownerOf(own);
      return () => session.server && Reflect.get(session.server, symbolOf(session.server, "options")).streamResetBurst;
    },
    /** Frees a session and its streams without an event. Node itself would keep an open stream for ever. */
    free(own: SessionHandle): void {
      const session = ownerOf(own);
      own.destroy(0, true);
      for (const stream of Reflect.get(session, state).streams.values()) stream[handle]?.destroy();
      // The native half keeps the callbacks of unanswered settings, and they lead to the session.
      Reflect.set(session, handle, undefined);
    },
  };
});

/** Passes the callback of a new request to write through `wrap`, whether Node sets it before or after this call. */
export function wrapCompletion(request: object, wrap: (done: (status: number) => void) => unknown): void {
  let wrapped: unknown;
  const set = (done: unknown): void => {
    wrapped = typeof done === "function" ? wrap(done.bind(request)) : done;
  };
  set(Reflect.get(request, "oncomplete"));
  Object.defineProperty(request, "oncomplete", { get: () => wrapped, set });
}
