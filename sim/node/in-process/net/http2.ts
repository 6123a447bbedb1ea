/*
 * Gives the sessions of node:http2 the clock and the sockets of their process, and ends them with it. Node's own code and
 * nghttp2 speak the protocol. sandbox/http2-turns.ts lets their immediates run.
 */

import { EventEmitter } from "node:events";
import { connect, type OutgoingHttpHeaders, type ServerHttp2Stream } from "node:http2";
import {
  http2Internals,
  type NativeStream,
  nativeEvents,
  type SessionHandle,
  wrapCompletion,
} from "../../internals/http2.ts";
import type { Http2Turns } from "../../sandbox/http2-turns.ts";
import type { ScriptProcess } from "../loop/process.ts";
import { statusOf } from "../loop/system-errors.ts";
import type { Timeout, Timers } from "../loop/timers.ts";
import { refusalOf } from "../refusals.ts";
import { Http2Limits } from "./http2-limits.ts";
import { linkOf } from "./http2-link.ts";
import { TcpHandle } from "./tcp-handle.ts";

/**
 * Returns the callback for a call from native code. Such code goes on after an error, and its next callback would erase
 * the error. The callback does nothing after the end of its process, or of the run.
 */
const guarded = <Values extends unknown[]>(owner: ScriptProcess, work: (...values: Values) => void) =>
  function (this: unknown, ...values: Values): void {
    if (owner.isRunning) owner.guard(() => work.apply(this, values));
  };

/** Call it with each asynchronous resource that Node creates while the process runs. */
export function adoptHttp2(owner: ScriptProcess, turns: Http2Turns, type: string, resource: object): void {
  if (type === "HTTP2SESSION") adoptSession(owner, turns, Object(resource));
  // Empty writes, or those to a stream in memory, can follow each other for ever without a call of a socket.
  else if (type === "WRITEWRAP")
    wrapCompletion(resource, (done) => guarded(owner, (status: number) => owner.admits("write") && done(status)));
}

/** Native objects keep callbacks of the process. So the process must not lead back to the handle of a finished session. */
function adoptSession(owner: ScriptProcess, turns: Http2Turns, handle: SessionHandle): void {
  const native: SessionHandle = Object.getPrototypeOf(handle);
  const limits = new Http2Limits(owner);
  const free = (): void => {
    owner.cleanups.delete(free);
    http2Internals().free(handle);
  };
  const methods: Partial<SessionHandle> = {
    consume(given) {
      limits.isServer = http2Internals().isServer(handle);
      limits.ownResetsMax = http2Internals().resetBurstOf(handle);
      // Node has already wrapped any other stream in a native one.
      const stream: NativeStream = given instanceof TcpHandle ? linkOf(given, limits, turns) : Object(given);
      native.consume.call(handle, stream);
      owner.cleanups.add(free);
      cancelLastWrite(owner, stream);
    },
    ping: (payload, done) => native.ping.call(handle, payload, guarded(owner, done)),
    settings: (done) => native.settings.call(handle, guarded(owner, done)),
    goaway(code, ...more) {
      limits.noteOwnGoaway(code);
      native.goaway.call(handle, code, ...more);
    },
    destroy(code, isSocketClosed) {
      limits.noteOwnGoaway(code);
      limits.isDestroyed = true;
      const { ondone } = handle;
      handle.ondone = guarded(owner, () => {
        owner.cleanups.delete(free);
        ondone?.();
      });
      native.destroy.call(handle, code, isSocketClosed);
    },
  };
  Object.assign(handle, methods);
}

/** A write that is unfinished at the end of the run would keep that run in memory. */
function cancelLastWrite(owner: ScriptProcess, stream: NativeStream): void {
  const { onwrite } = stream;
  const native: NativeStream = Object.getPrototypeOf(stream);
  let unfinished: object | undefined;
  const cancel = (): void => unfinished && stream.finishWrite(unfinished, statusOf("ECANCELED"));
  stream.onwrite = (request, chunks) => {
    unfinished = request;
    owner.cleanups.add(cancel);
    return onwrite.call(stream, request, chunks);
  };
  stream.finishWrite = (request, status) => {
    if (request !== unfinished) return;
    unfinished = undefined;
    owner.cleanups.delete(cancel);
    native.finishWrite.call(stream, request, status);
  };
}

/** Returns `http2.connect` for that process. */
export const connectOf = (owner: ScriptProcess): typeof connect =>
  new Proxy(connect, {
    apply(real, _, [authority, options, ...rest]) {
      const isSecure = /^https:/i.test(Object(authority).protocol ?? authority);
      if (isSecure && options?.createConnection === undefined) owner.refuse("uses TLS");
      return real(authority, options, ...rest);
    },
  });

/** The methods of sessions and of streams for that process, by their prototypes. */
export function http2MethodsOf(owner: ScriptProcess, timers: Timers): [prototype: object, methods: object][] {
  const internals = http2Internals();
  const shared = {
    emit(this: EventEmitter, name: string, ...values: unknown[]): boolean {
      const { emit } = EventEmitter.prototype;
      if (!nativeEvents.has(name)) return emit.call(this, name, ...values);
      const hasListeners = this.listenerCount(name) > 0;
      owner.guard(() => emit.call(this, name, ...values));
      return hasListeners;
    },
    setTimeout(this: ServerHttp2Stream, timeout: number, onTimeout?: () => void): object {
      if (this.destroyed) return this;
      // Node throws its own error then.
      if (!Number.isFinite(timeout) || timeout < 0) return internals.setRealTimeout.call(this, timeout);
      const onIdle = (): void => internals.timeOut(this);
      const timer = timeout > 0 ? timers.functions.setTimeout(onIdle, Math.min(timeout, 2 ** 31 - 1)).unref() : null;
      internals.swapIdleTimer<Timeout>(this, timer)?.close();
      if (onTimeout !== undefined) this[timeout === 0 ? "off" : "once"]("timeout", onTimeout);
      return Object.assign(this, { timeout });
    },
  };
  const ofServers = {
    ...internals.onRespond(respondWithDate),
    // Native code would read a real file.
    respondWithFile: refusalOf(owner, "respondWithFile of node:http2"),
    respondWithFD: refusalOf(owner, "respondWithFD of node:http2"),
  };
  const ofStreams = internals.onStream((stream, handle) => {
    handle.onread = guarded(owner, handle.onread);
    if ("respond" in stream) Object.assign(stream, ofServers);
  });
  return [
    [internals.sessions, shared],
    [internals.streams, { ...shared, ...ofStreams }],
  ];
}

/** Takes the header Date from the global `Date`, not from the real clock. Node accepts a list too. */
function respondWithDate(this: ServerHttp2Stream, given?: OutgoingHttpHeaders | string[], options?: object): void {
  const { respond } = Object.getPrototypeOf(this);
  const { sendDate }: { sendDate?: boolean } = options ?? {};
  const hasDate = Array.isArray(given)
    ? given.some((it, at) => at % 2 === 0 && /^date$/i.test(it))
    : (given?.date ?? undefined) !== undefined;
  const needsDate = !hasDate && (sendDate ?? true) && typeof (given ?? {}) === "object";
  const dated = (date: string) => (Array.isArray(given) ? [...given, "date", date] : { ...given, date });
  respond.call(this, needsDate ? dated(new Date().toUTCString()) : given, options);
}
