/*
 * The parts of node:crypto that a node must not use as they are. The sandbox seeds the random bytes, but not those that
 * OpenSSL takes for a signature or a padding.
 */

import crypto from "node:crypto";
import { phases, type ScriptProcess } from "./loop/process.ts";

type Method = (this: unknown, ...given: unknown[]) => unknown;

const { sign } = crypto;
const steadyAlgorithm = /^(?:AES-|ChaCha|HMAC|Ed25519|Ed448|RSASSA-PKCS1)/i;

/** Returns each object with its replaced methods. No process may be running. */
export function cryptoMethodsOf(owner: ScriptProcess): readonly (readonly [host: object, methods: object])[] {
  const refuse = (): never => owner.refuse("signs or encrypts with real random numbers");
  const trySigning = (algorithm: unknown, key: unknown): void => {
    const once = (): Buffer => Reflect.apply(sign, crypto, [algorithm, Buffer.alloc(0), key]);
    if (!once().equals(once())) refuse();
  };
  const checkAlgorithm = (algorithm: unknown): void => {
    if (!steadyAlgorithm.test(Object(algorithm).name ?? algorithm)) refuse();
  };
  // The sandbox answers in a tick, but under Node other callbacks can come first.
  const answerLater = (given: unknown[]): void => {
    const done = given.at(-1);
    if (typeof done !== "function") return;
    given[given.length - 1] = (...result: unknown[]) =>
      owner.post(
        phases.check,
        owner.bound(() => done(...result)),
      );
  };
  return [
    preceded(crypto, { sign: (it) => trySigning(it[0], it[2]), randomBytes: answerLater, randomFill: answerLater }),
    preceded(crypto.Sign.prototype, { sign: ([key]) => trySigning("sha256", key) }),
    preceded(crypto.subtle, {
      sign: (it) => checkAlgorithm(it[0]),
      encrypt: (it) => checkAlgorithm(it[0]),
      wrapKey: (it) => checkAlgorithm(it[3]),
    }),
  ];
}

/** @param steps each gets the arguments before the method of its name, and may change them */
function preceded(host: object, steps: Record<string, (given: unknown[]) => void>): readonly [object, object] {
  const methods = Object.entries(steps).map(([name, step]): [string, Method] => {
    const original: Method = Reflect.get(host, name);
    return [
      name,
      function (...given) {
        step(given);
        return original.apply(this, given);
      },
    ];
  });
  return [host, Object.fromEntries(methods)];
}
