/*
 * Ends a run in which a node uses a part of Node that is not simulated. Only the listed parts work, so a function that a
 * later release of Node adds is refused too.
 */

import { AsyncResource } from "node:async_hooks";
import { clearTimeout } from "node:timers";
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
    const refusal = refusalOf(owner, `${name}.${key}`);
    // Each use of an object, such as `dns.promises`, begins with one of its properties.
    Reflect.set(
      own,
      key,
      isData ? value : typeof value === "function" ? refusal : new Proxy(refusal, insideOf(refusal)),
    );
  }
  return own;
}

const insideOf = (refusal: () => never): ProxyHandler<() => never> => ({
  get: (target, key) => Reflect.get(target, key) ?? (typeof key === "string" ? refusal : undefined),
});

/** Returns these properties of the object, as far as this release of Node has them. @param names separated by spaces */
export const picked = (real: object, names: string): Record<string, unknown> =>
  Object.fromEntries(names.split(" ").flatMap((name) => (name in real ? [[name, Reflect.get(real, name)]] : [])));

/** Node's names for the asynchronous resources that end in simulated time, and give the same result in each run. */
const simulatedResources = new Set(
  [
    "TickObject Microtask Immediate FSREQCALLBACK ZLIB HTTPINCOMINGMESSAGE HTTPCLIENTREQUEST BLOBREADER",
    "CHECKPRIMEREQUEST CIPHERREQUEST DERIVEBITSREQUEST HASHREQUEST KEYEXPORTREQUEST PBKDF2REQUEST SCRYPTREQUEST",
    "SIGNREQUEST VERIFYREQUEST",
  ].flatMap((line) => line.split(" ")),
);

/** The last line of defence. Call it with each asynchronous resource that Node creates while the process runs. */
export function checkResource(owner: ScriptProcess, type: string, resource: object): void {
  if (simulatedResources.has(type) || resource instanceof AsyncResource) return;
  if (type === "UDPWRAP" && isReplacedHandle()) return;
  if (type === "Timeout") {
    // The timer is not in Node's lists yet.
    void Promise.resolve().then(() => Reflect.apply(clearRealTimer, undefined, [resource]));
    // With this timer, an HTTP server compares the age of its requests with the real clock.
    if (/checkConnections/.test(Reflect.get(resource, "_onTimeout").name)) return;
  }
  const isRandom = /^(?:KEY(?:PAIR)?GEN|RANDOM)/.test(type);
  owner.giveUp(isRandom ? "generates a key with real random numbers" : `uses a real resource of Node (${type})`);
}
