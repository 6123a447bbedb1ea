/*
 * Ends a run in which a node uses a part of Node that is not simulated. Only the listed parts work, so a function that a
 * later release of Node adds is refused too.
 */

import { AsyncResource } from "node:async_hooks";
import { clearTimeout } from "node:timers";
import { isKnownFileRequest } from "../internals/files.ts";
import { checksConnections } from "../internals/http.ts";
import { isDrawingForUndici } from "../internals/undici-random.ts";
import type { ScriptProcess } from "./loop/process.ts";
import { isReplacedHandle } from "./net/udp.ts";

const clearRealTimer = clearTimeout;

/** A function or a class that ends the run when it is called. */
export function refusalOf(owner: ScriptProcess, name: string): () => never {
  return function refused() {
    return owner.refuse(`uses ${name}`);
  };
}

/** It has no value, because that of a replaced member would keep its run in memory. */
type Member = readonly [name: string, kind: { readonly isAccessor: boolean; readonly enumerable: boolean }];

const members = new WeakMap<object, readonly Member[]>();
const roots: readonly unknown[] = [null, Object.prototype, Function.prototype];

/** All that have a name, also those that are inherited or not enumerable. */
function membersOf(real: object): readonly Member[] {
  const known = members.get(real);
  if (known !== undefined || roots.includes(real)) return known ?? [];
  const own = Object.entries(Object.getOwnPropertyDescriptors(real)).map(
    ([name, { get, enumerable = false }]): Member => [name, { isAccessor: get !== undefined, enumerable }],
  );
  const all = [...new Map([...membersOf(Object.getPrototypeOf(real)), ...own])];
  members.set(real, all);
  return all;
}

/**
 * Gives the object each member of `real` that it lacks. Packages import much that they never call, so only a use is refused.
 *
 * @param own has the members that work. It needs each accessor with a primitive value, because a stand-in is truthy
 */
export function refusing<Own extends object>(owner: ScriptProcess, name: string, real: object, own: Own): Own {
  for (const [key, { isAccessor, enumerable }] of membersOf(real)) {
    if (key in own) continue;
    const value: unknown = isAccessor ? undefined : Reflect.get(real, key);
    const isData = !isAccessor && (Object(value) !== value || key === "constants");
    const member = isData ? value : standInOf(owner, `${name}.${key}`, value);
    if (enumerable) Reflect.set(own, key, member);
    else Reflect.defineProperty(own, key, { value: member, writable: true, configurable: true });
  }
  return own;
}

/** Returns a replacement for each of these members of the object. @param prefix precedes a name in the message */
export const standInsOf = (owner: ScriptProcess, prefix: string, real: object, names: readonly string[]): object =>
  Object.fromEntries(names.map((key) => [key, standInOf(owner, prefix + key, Reflect.get(real, key))]));

/** That of a class also has the static members, and the methods of its instances. */
function standInOf(owner: ScriptProcess, name: string, real: unknown): object {
  const refusal = refusalOf(owner, name);
  if (typeof real !== "function") return objectStandIn(refusal);
  const fill = (own: object, from: object): void => {
    for (const [key, { isAccessor }] of membersOf(from)) {
      const value: unknown = isAccessor ? refusal : Reflect.get(from, key);
      if (!(key in own)) Reflect.set(own, key, Object(value) === value ? refusal : value);
    }
  };
  fill(refusal, real);
  if (real.prototype !== undefined) fill(refusal.prototype, real.prototype);
  return refusal;
}

/** Each member of the object is again such an object, so that a call, a loop or a conversion is refused at any depth. */
function objectStandIn(refusal: () => never): object {
  const isUse = (key: string | symbol) =>
    typeof key === "string" || key === Symbol.iterator || key === Symbol.asyncIterator || key === Symbol.toPrimitive;
  const standIn: object = new Proxy(refusal, {
    get: (target, key) => Reflect.get(target, key) ?? (isUse(key) ? standIn : undefined),
  });
  return standIn;
}

/** Returns these properties of the object. @param names separated by spaces */
export const picked = (real: object, names: string): Record<string, unknown> =>
  Object.fromEntries(names.split(" ").flatMap((name) => (name in real ? [[name, Reflect.get(real, name)]] : [])));

/** Node's names for the asynchronous resources that end in simulated time, and give the same result in each run. */
const simulatedResources = new Set(
  [
    "TickObject Microtask Immediate ZLIB HTTPINCOMINGMESSAGE HTTPCLIENTREQUEST BLOBREADER",
    "CHECKPRIMEREQUEST CIPHERREQUEST DERIVEBITSREQUEST HASHREQUEST KEYEXPORTREQUEST PBKDF2REQUEST SCRYPTREQUEST",
    "ARGON2REQUEST SIGNREQUEST VERIFYREQUEST HTTP2SESSION HTTP2STREAM HTTP2PING HTTP2SETTINGS JSSTREAM WRITEWRAP SHUTDOWNWRAP",
  ].flatMap((line) => line.split(" ")),
);

/** Node never frees the handle of a watch that it has not started. It must not keep the run in memory. */
function forget(handle: object): void {
  for (const key of Reflect.ownKeys(handle)) Reflect.deleteProperty(handle, key);
}

/** The last line of defence. Call it with each asynchronous resource that Node creates while the process runs. */
export function checkResource(owner: ScriptProcess, type: string, resource: object): void {
  if (simulatedResources.has(type) || resource instanceof AsyncResource) return;
  if (type === "FSREQCALLBACK" && isKnownFileRequest(type, resource)) return;
  if (type === "FSEVENTWRAP") return void owner.cleanups.add(() => forget(resource));
  if (type === "RANDOMBYTESREQUEST" && isDrawingForUndici()) return;
  if (type === "UDPWRAP" && isReplacedHandle()) return;
  if (type === "Timeout") {
    // The timer is not in Node's lists yet.
    void Promise.resolve().then(() => Reflect.apply(clearRealTimer, undefined, [resource]));
    if (checksConnections(resource)) return;
  }
  const isRandom = /^(?:KEY(?:PAIR)?GEN|RANDOM)/.test(type);
  owner.giveUp(isRandom ? "generates a key with real random numbers" : `uses a real resource of Node (${type})`);
}
