/*
 * Ends a run in which a node uses a part of Node that is not simulated. Only the listed parts work, so a function that a
 * later release of Node adds is refused too.
 */

import { AsyncResource } from "node:async_hooks";
import { clearTimeout } from "node:timers";
import { isKnownFileRequest } from "../../node-internals/files.ts";
import { checksConnections } from "../../node-internals/http.ts";
import { isDrawingForUndici } from "../../node-internals/undici-random.ts";
import type { ScriptProcess } from "./loop/process.ts";
import { isReplacedHandle } from "./net/udp.ts";

const clearRealTimer = clearTimeout;

/** A function or a class that ends the run when it is called. */
export function refusalOf(owner: ScriptProcess, name: string): () => never {
  return function refused() {
    return owner.refuse(`uses ${name}`);
  };
}

/**
 * Returns an object with the properties of `real`. Packages import much that they never call, so only a call is refused.
 *
 * @param own the properties that work
 */
export function refusing<Own extends object>(owner: ScriptProcess, name: string, real: object, own: Own): Own {
  for (const key in real) {
    if (key in own) continue;
    const { value, get } = Reflect.getOwnPropertyDescriptor(real, key) ?? { value: Reflect.get(real, key) };
    const isData = get === undefined && (Object(value) !== value || key === "constants");
    Reflect.set(own, key, isData ? value : standInOf(owner, `${name}.${key}`, value));
  }
  return own;
}

/** Returns a replacement for each of these members of the object. @param prefix precedes a name in the message */
export const standInsOf = (owner: ScriptProcess, prefix: string, real: object, names: readonly string[]): object =>
  Object.fromEntries(names.map((key) => [key, standInOf(owner, prefix + key, Reflect.get(real, key))]));

function standInOf(owner: ScriptProcess, name: string, real: unknown): unknown {
  const refusal = refusalOf(owner, name);
  if (typeof real !== "function") return objectStandIn(refusal);
  const isStatic = (key: string): boolean =>
    !(key in refusal) && typeof Reflect.getOwnPropertyDescriptor(real, key)?.value === "function";
  return Object.assign(
    refusal,
    Object.fromEntries(
      Object.getOwnPropertyNames(real)
        .filter(isStatic)
        .map((key) => [key, refusal]),
    ),
  );
}

/** Each member of the object is again such an object, so that a call or a loop is refused at any depth. */
function objectStandIn(refusal: () => never): object {
  const isUse = (key: string | symbol) =>
    typeof key === "string" || key === Symbol.iterator || key === Symbol.asyncIterator;
  const standIn: object = new Proxy(refusal, {
    get: (target, key) => Reflect.get(target, key) ?? (isUse(key) ? standIn : undefined),
  });
  return standIn;
}

/** Returns these properties of the object, as far as this release of Node has them. @param names separated by spaces */
export const picked = (real: object, names: string): Record<string, unknown> =>
  Object.fromEntries(names.split(" ").flatMap((name) => (name in real ? [[name, Reflect.get(real, name)]] : [])));

/** Node's names for the asynchronous resources that end in simulated time, and give the same result in each run. */
const simulatedResources = new Set(
  [
    "TickObject Microtask Immediate ZLIB HTTPINCOMINGMESSAGE HTTPCLIENTREQUEST BLOBREADER",
    "CHECKPRIMEREQUEST CIPHERREQUEST DERIVEBITSREQUEST HASHREQUEST KEYEXPORTREQUEST PBKDF2REQUEST SCRYPTREQUEST",
    "SIGNREQUEST VERIFYREQUEST HTTP2SESSION HTTP2STREAM HTTP2PING HTTP2SETTINGS JSSTREAM WRITEWRAP SHUTDOWNWRAP",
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
