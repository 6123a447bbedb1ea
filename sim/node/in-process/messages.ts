/*
 * `MessageChannel` and `BroadcastChannel` within one process. Node's own ports would deliver in real time, and a broadcast
 * would reach all processes. Source: the page "Worker threads" of Node's documentation.
 */

import { getEventListeners, getMaxListeners, setMaxListeners } from "node:events";
import worker from "node:worker_threads";
import { check } from "../sandbox/dry-run.ts";
import { phases, type ScriptProcess } from "./loop/process.ts";
import { requireString } from "./loop/timers.ts";

type Listener = Parameters<EventTarget["addEventListener"]>[1];
type Options = Parameters<EventTarget["addEventListener"]>[2];
type Handler = ((event: Event) => void) | null;
type Callback = (value: unknown) => void;
type Transfers = Iterable<object> | { readonly transfer?: Iterable<object> } | null;

interface Message {
  readonly data: unknown;
  readonly ports: readonly MessagePort[];
}

/** Follows the last message of a closed port. */
const closing: Message = { data: undefined, ports: [] };
const realClone = structuredClone;
/** While a value is copied: the ports that may be in it. */
let transferred: readonly object[] | undefined;
const cloneError = (text: string): Error => new DOMException(text, "DataCloneError");

/** The queue of one port or of one `BroadcastChannel`. */
class Inbox {
  readonly messages: Message[] = [];
  target: EventTarget | undefined;
  peer: Inbox | undefined;
  isStarted = false;
  isClosed = false;
  hasRef = false;
  readonly owner: ScriptProcess;
  readonly #deliver: () => void;

  constructor(owner: ScriptProcess) {
    this.owner = owner;
    this.#deliver = owner.bound(() => this.#deliverNext());
  }

  push(message: Message): void {
    if (this.isClosed) return;
    this.messages.push(message);
    this.owner.post(phases.poll, this.#deliver);
  }

  start(): void {
    if (this.isStarted) return;
    this.isStarted = true;
    for (const _ of this.messages) this.owner.post(phases.poll, this.#deliver);
  }

  setRef(hasRef: boolean): void {
    this.hasRef = hasRef && !this.isClosed;
    this.owner.keepAlive(this, this.hasRef);
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.messages.length = 0;
    this.setRef(false);
    this.peer?.push(closing);
    if (this.peer !== undefined) this.owner.post(phases.close, () => this.target?.dispatchEvent(new Event("close")));
  }

  #deliverNext(): void {
    const [next] = this.messages;
    if (next === closing) return void this.close();
    if (next === undefined || !this.isStarted) return;
    this.messages.shift();
    // Node's class accepts only its own ports, and turns undefined into null.
    const fields = { data: { value: next.data }, ports: { value: Object.freeze(next.ports) } };
    this.target?.dispatchEvent(Object.defineProperties(new MessageEvent("message"), fields));
  }
}

const inboxes = new WeakMap<object, Inbox>();

/** What both kinds of receiver have. */
class Receiver extends EventTarget {
  #handler: Handler = null;
  readonly #callHandler = (event: Event): void => this.#handler?.call(this, event);

  constructor() {
    super();
    let handler: Handler = null;
    // `structuredClone` reads this property, and so shows each receiver in a value.
    const get = (): Handler => {
      if (transferred?.includes(this) === false)
        throw cloneError("Object that needs transfer was found in message but not listed in transferList");
      return transferred === undefined ? handler : null;
    };
    const set = (given: Handler): void => {
      handler = given;
    };
    Object.defineProperty(this, "onmessageerror", { get, set, enumerable: true, configurable: true });
  }

  get onmessage(): Handler {
    return this.#handler;
  }

  set onmessage(handler: Handler) {
    this.#handler = handler;
    if (handler) this.addEventListener("message", this.#callHandler);
    else this.removeEventListener("message", this.#callHandler);
  }

  ref(): this {
    inboxes.get(this)?.setRef(true);
    return this;
  }

  unref(): this {
    inboxes.get(this)?.setRef(false);
    return this;
  }
}

/** A port that was transferred has no inbox, and does nothing. */
class MessagePort extends Receiver {
  static readonly defaultMaxListeners = 10;
  readonly #listeners = new Map<string, Map<Callback, (event: Event) => void>>();

  postMessage(...given: [value?: unknown, transfers?: Transfers]): void {
    const [value, transfers] = given;
    if (given.length === 0 || typeof (transfers ?? {}) !== "object") check(realClone, given);
    const inbox = inboxes.get(this);
    if (inbox === undefined || !inbox.owner.admits("postMessage")) return;
    const moved = listOf(transfers);
    if (moved.includes(this)) throw cloneError("Transfer list contains source port");
    const message = copyOf(value, moved);
    if (!inbox.isClosed) inbox.peer?.push(message);
  }

  start(): void {
    inboxes.get(this)?.start();
  }

  close(done?: Callback): void {
    if (typeof done === "function") this.once("close", done);
    inboxes.get(this)?.close();
  }

  hasRef(): boolean {
    return inboxes.get(this)?.hasRef ?? false;
  }

  /** The first listener for messages starts the port, and keeps the process alive. */
  override addEventListener(...given: [type: string, listener: Listener, options?: Options]): void {
    if (given[0] === "message" && this.listenerCount("message") === 0) this.ref().start();
    super.addEventListener(...given);
  }

  override removeEventListener(...given: [type: string, listener: Listener, options?: Options]): void {
    super.removeEventListener(...given);
    const [type] = given;
    const inbox = inboxes.get(this);
    if (type !== "message" || this.listenerCount(type) > 0 || inbox === undefined) return;
    inbox.isStarted = false;
    this.unref();
  }

  /** Such a callback gets the value of a message, and not its event. */
  on(type: string, callback: Callback, once = false): this {
    if (!isListener(callback)) return this;
    const ofType = this.#listeners.get(type) ?? new Map();
    const listener = (event: Event): void => {
      if (once) this.off(type, callback);
      callback.call(this, "data" in event ? event.data : event);
    };
    if (ofType.has(callback)) return this;
    this.#listeners.set(type, ofType.set(callback, listener));
    this.addEventListener(type, listener);
    return this;
  }

  once(type: string, callback: Callback): this {
    return this.on(type, callback, true);
  }

  off(type: string, callback: Callback): this {
    if (!isListener(callback)) return this;
    const listener = this.#listeners.get(type)?.get(callback);
    this.#listeners.get(type)?.delete(callback);
    if (listener !== undefined) this.removeEventListener(type, listener);
    return this;
  }

  addListener(type: string, callback: Callback): this {
    return this.on(type, callback);
  }

  removeListener(type: string, callback: Callback): this {
    return this.off(type, callback);
  }

  removeAllListeners(type?: string): this {
    for (const each of type === undefined ? new Set(["message", ...this.#listeners.keys()]) : [type]) {
      for (const listener of getEventListeners(this, each)) this.removeEventListener(each, Object(listener));
      this.#listeners.delete(each);
    }
    return this;
  }

  emit(type: string, value?: unknown): boolean {
    requireString(type);
    const hasListeners = this.listenerCount(type) > 0;
    this.dispatchEvent(Object.defineProperty(new MessageEvent(type), "data", { value }));
    return hasListeners;
  }

  eventNames(): string[] {
    return [...new Set(["message", ...this.#listeners.keys()])].filter((type) => this.listenerCount(type) > 0);
  }

  setMaxListeners(count: number): void {
    setMaxListeners(count, this);
  }

  getMaxListeners(): number {
    return getMaxListeners(this);
  }

  listenerCount(type: string): number {
    return getEventListeners(this, type).length;
  }
}

/** Node throws its error for a value of a wrong type, and ignores an empty one. */
function isListener(given: Callback): boolean {
  new EventTarget().removeEventListener("any", given);
  return Boolean(given);
}

const listOf = (given?: Transfers): object[] => [
  ...(given && Symbol.iterator in given ? given : (given?.transfer ?? [])),
];

function portOf(inbox: Inbox): MessagePort {
  const port = new MessagePort();
  inboxes.set(port, inbox);
  inbox.target = port;
  return port;
}

/** `structuredClone` makes a plain object of each port. The new port then takes the place of that object. */
function copyOf(value: unknown, moved: readonly object[]): Message {
  const oldPorts = moved.filter((it) => it instanceof MessagePort);
  const transfer: never[] = Object(moved.filter((it) => !(it instanceof MessagePort)));
  let copies: unknown[];
  try {
    transferred = oldPorts;
    copies = realClone([value, ...oldPorts], { transfer });
  } finally {
    transferred = undefined;
  }
  const [data, ...marks] = copies;
  const ports = oldPorts.map((old) => {
    const inbox = inboxes.get(old);
    if (inbox === undefined) throw cloneError("MessagePort in transfer list is already detached");
    inboxes.delete(old);
    inbox.isStarted = false;
    inbox.setRef(false);
    inbox.owner.post(phases.close, () => old.dispatchEvent(new Event("close")));
    return portOf(inbox);
  });
  return { data: ports.length === 0 ? data : replaced(data, new Map(marks.map((it, at) => [it, ports[at]]))), ports };
}

/** @param results by the object that each replaces. It also gets each object that was visited */
function replaced(value: unknown, results: Map<unknown, unknown>): unknown {
  if (results.has(value)) return results.get(value);
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return value;
  results.set(value, value);
  if (value instanceof Map) for (const [key, each] of value) value.set(key, replaced(each, results));
  if (value instanceof Set) for (const each of [...value]) if (value.delete(each)) value.add(replaced(each, results));
  for (const [key, each] of Object.entries(value)) Reflect.set(value, key, replaced(each, results));
  return value;
}

/** Only a channel makes ports. Node's constructor throws the error. */
const ShownPort = new Proxy(MessagePort, { construct: () => Reflect.construct(worker.MessagePort, []) });

/** Returns the classes for the globals and for node:worker_threads. */
export function channelsOf(owner: ScriptProcess): object {
  const open = new Set<BroadcastChannel>();

  class MessageChannel {
    readonly port1: MessagePort;
    readonly port2: MessagePort;

    constructor() {
      const [first, second] = [new Inbox(owner), new Inbox(owner)];
      first.peer = second;
      second.peer = first;
      this.port1 = portOf(first);
      this.port2 = portOf(second);
    }
  }

  class BroadcastChannel extends Receiver {
    readonly name: string;

    constructor(...given: [name?: unknown]) {
      super();
      if (given.length === 0) Reflect.construct(worker.BroadcastChannel, []);
      this.name = `${given[0]}`;
      inboxes.set(this, Object.assign(new Inbox(owner), { target: this, isStarted: true }));
      open.add(this.ref());
    }

    postMessage(...given: [value?: unknown]): void {
      if (given.length === 0) check(realClone, given);
      if (!open.has(this)) throw new DOMException("BroadcastChannel is closed.", "InvalidStateError");
      if (!owner.admits("postMessage")) return;
      const { data } = copyOf(given[0], []);
      for (const other of open)
        if (other !== this && other.name === this.name) inboxes.get(other)?.push(copyOf(data, []));
    }

    close(): void {
      open.delete(this);
      inboxes.get(this)?.close();
    }
  }

  return { MessageChannel, MessagePort: ShownPort, BroadcastChannel };
}

/** They stand for objects that Node can clone, such as `process.env`. Only such a value itself is copied, not a part of another. */
export const cloneableProxies = new WeakSet<object>();

/** The global `structuredClone`. Node's own function does not know these ports. */
export function cloneWithPorts(...given: Parameters<typeof structuredClone>): unknown {
  if (cloneableProxies.has(Object(given[0]))) return realClone({ ...Object(given[0]) }, given[1]);
  const moved = given[1]?.transfer;
  return Array.isArray(moved) && moved.some((it) => inboxes.has(it))
    ? copyOf(given[0], moved).data
    : realClone(...given);
}

/** As that of node:worker_threads. */
export function receiveMessageOnPort(port: object): { readonly message: unknown } | undefined {
  if (!(port instanceof Receiver)) check(worker.receiveMessageOnPort, [port]);
  const messages = inboxes.get(port)?.messages ?? [];
  const next = messages[0] === closing ? undefined : messages.shift();
  return next && { message: next.data };
}
