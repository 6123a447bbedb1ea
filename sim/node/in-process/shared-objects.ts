/*
 * The objects that all processes of a thread share, and that polyfills, patches and settings usually change.
 */

import { EventEmitter } from "node:events";
import http from "node:http";
import http2 from "node:http2";
import net from "node:net";
import stream from "node:stream";
import { inspect } from "node:util";
import { ScriptDate } from "./clocks.ts";

/** Node keeps these defaults in variables of its modules. */
const defaults: Record<string, { get(): unknown; set(value: unknown): unknown }> = {
  defaultMaxListeners: {
    get: () => EventEmitter.defaultMaxListeners,
    set: (it) => Reflect.set(EventEmitter, "defaultMaxListeners", it),
  },
  autoSelectFamily: { get: net.getDefaultAutoSelectFamily, set: net.setDefaultAutoSelectFamily },
  autoSelectFamilyAttemptTimeout: {
    get: net.getDefaultAutoSelectFamilyAttemptTimeout,
    set: net.setDefaultAutoSelectFamilyAttemptTimeout,
  },
  highWaterMark: {
    get: () => stream.getDefaultHighWaterMark(false),
    set: (it: number) => stream.setDefaultHighWaterMark(false, it),
  },
  objectHighWaterMark: {
    get: () => stream.getDefaultHighWaterMark(true),
    set: (it: number) => stream.setDefaultHighWaterMark(true, it),
  },
};

/** Shows them as plain properties. */
const defaultsAsObject = new Proxy(defaults, {
  getOwnPropertyDescriptor: (_, name) => ({ value: defaults[String(name)]?.get(), configurable: true }),
  defineProperty(_, name, { value }) {
    defaults[String(name)]?.set(value);
    return true;
  },
});

const arrayIterator: object = Object.getPrototypeOf([].values());
const asyncGenerator: object = Object.getPrototypeOf(async function* () {}).prototype;

const classes = [
  [Object, Function, Array, String, Number, Boolean, BigInt, Symbol, Promise, RegExp, Date, Error, Map, Set, WeakMap],
  [WeakSet, DataView, TypeError, RangeError, AggregateError, DOMException, Object.getPrototypeOf(Uint8Array)],
  [ArrayBuffer, Uint8Array, Buffer, URL, URLSearchParams, EventEmitter, EventTarget, net.Socket, net.Server],
  [stream.Stream, stream.Readable, stream.Writable, stream.Duplex, stream.Transform, stream.PassThrough],
  [http.Agent, http.Server, http.ClientRequest, http.IncomingMessage, http.OutgoingMessage, http.ServerResponse],
  [http2.Http2ServerRequest, http2.Http2ServerResponse, Iterator],
].flat();

/** Each with its name. */
export const watched: ReadonlyMap<object, string> = new Map<object, string>([
  ...Object.entries({ globalThis, Math, JSON, Reflect, Date: ScriptDate }).map(([name, host]) => [host, name] as const),
  [arrayIterator, "the prototype of an array's iterator"],
  [Object.getPrototypeOf(asyncGenerator), "AsyncIterator.prototype"],
  [defaultsAsObject, "Node's defaults"],
  [inspect.defaultOptions, "inspect.defaultOptions"],
  [http.METHODS, "http.METHODS"],
  [http.STATUS_CODES, "http.STATUS_CODES"],
  ...classes.flatMap((type) => [[type, type.name] as const, [type.prototype, `${type.name}.prototype`] as const]),
]);
