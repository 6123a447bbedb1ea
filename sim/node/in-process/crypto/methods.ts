/*
 * The parts of node:crypto that a node must not use as they are. The sandbox seeds the random bytes, but not those that
 * OpenSSL takes for a key, a signature or a padding.
 */

import crypto, { type Hash, KeyObject, type webcrypto } from "node:crypto";
import { types } from "node:util";
import { isDrawingForUndici } from "../../internals/undici-random.ts";
import { randomBytesAliases } from "../../sandbox/random-sources.ts";
import { phases, type ScriptProcess } from "../loop/process.ts";
import { curveNamed, seedKey, signatureOf } from "./curves.ts";
import { keyFunctionsOf } from "./keys.ts";

type Method = (this: unknown, ...given: unknown[]) => unknown;
type Replaced = readonly [host: object, methods: object];

const { sign, createSign, subtle } = crypto;
const { sign: signStream, update } = crypto.Sign.prototype;
const privateKeys: object = Object.getPrototypeOf(crypto.generateKeyPairSync("ed25519").privateKey);
const signInWeb = subtle.sign;
const steadyAlgorithm = /^(?:AES-|ChaCha|HMAC|Ed25519|Ed448|RSASSA-PKCS1)/i;
const maskBytesMin = 8_192;
/** A `Sign` does not show its digest, so each has a second one. */
const hashes = new WeakMap<object, Hash>();

/** Returns each object with its replaced methods. No process may be running. */
export function cryptoMethodsOf(owner: ScriptProcess): readonly Replaced[] {
  const { ofModule, ofSubtle } = keyFunctionsOf(owner);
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
  const fill = crypto.randomFillSync;
  // A refill depends on the earlier runs of the thread, so it must not take seeded bytes. The masks are not sent.
  const randomFillSync = (...given: Parameters<typeof fill>): unknown =>
    Number(given[2]) >= maskBytesMin && isDrawingForUndici() ? given[0] : fill(...given);
  const [, later] = preceded(crypto, { randomBytes: answerLater, randomFill: answerLater });
  const aliases = Object.fromEntries(randomBytesAliases.map((name) => [name, Reflect.get(later, "randomBytes")]));
  return [
    [crypto, { randomFillSync, ...later, ...aliases }],
    ...signersOf(owner),
    preceded(subtle, {
      encrypt: (it) => requireSteady(owner, it[0]),
      wrapKey: (it) => requireSteady(owner, it[3]),
    }),
    // A cipher would take a real random salt.
    preceded(privateKeys, { export: ([options]) => Object(options).cipher && refuse(owner) }),
    [crypto, ofModule],
    [subtle, ofSubtle],
    [crypto.ECDH.prototype, { generateKeys }],
  ];
}

function generateKeys(this: crypto.ECDH, ...form: []): Buffer {
  return seedKey(this).getPublicKey(...form);
}

const refuse = (owner: ScriptProcess): never => owner.refuse("signs or encrypts with real random numbers");

function requireSteady(owner: ScriptProcess, algorithm: unknown): void {
  const name: unknown = Object(algorithm).name ?? algorithm;
  // Node rejects the call if it gets no name.
  if (name !== undefined && !steadyAlgorithm.test(String(name))) refuse(owner);
}

/** Node signs first, and so checks the arguments. A signature of ECDSA is then replaced by a seeded one. */
function signersOf(owner: ScriptProcess): readonly Replaced[] {
  const requireRepeatable = (algorithm: unknown, key: unknown): void => {
    const once = (): Buffer => Reflect.apply(sign, crypto, [algorithm, Buffer.alloc(0), key]);
    if (!once().equals(once())) refuse(owner);
  };
  const ofModule = {
    sign(algorithm: string | null, data: Uint8Array, key: KeyObject, done?: Method): unknown {
      const signDigest = signerOf(key);
      if (signDigest === undefined) requireRepeatable(algorithm, key);
      const answer =
        typeof done === "function"
          ? (error: unknown, real: unknown) => (error ? done(error) : done(error, seeded ?? real))
          : done;
      const result: unknown = Reflect.apply(sign, crypto, [algorithm, data, key, answer]);
      // The caller may change its data before the answer.
      const seeded = signDigest?.(digestOf(algorithm ?? "sha256", data));
      return result && (seeded ?? result);
    },
    createSign(...given: Parameters<typeof createSign>): crypto.Sign {
      const stream = createSign(...given);
      hashes.set(stream, crypto.createHash(given[0].replace(/^dss1$/i, "sha1")));
      return stream;
    },
  };
  const ofStream = {
    update(this: crypto.Sign, ...given: [string | Uint8Array]): unknown {
      const result: unknown = Reflect.apply(update, this, given);
      hashes.get(this)?.update(...given);
      return result;
    },
    sign(this: crypto.Sign, key: KeyObject, encoding?: BufferEncoding | "buffer"): unknown {
      const [hash, signDigest] = [hashes.get(this), signerOf(key)];
      if (hash === undefined || signDigest === undefined) requireRepeatable("sha256", key);
      const real: unknown = Reflect.apply(signStream, this, [key, encoding]);
      const seeded = hash && signDigest?.(hash.digest());
      return seeded && encoding && encoding !== "buffer" ? seeded.toString(encoding) : (seeded ?? real);
    },
  };
  const ofSubtle = {
    sign(
      algorithm: webcrypto.EcdsaParams,
      key: webcrypto.CryptoKey,
      data: Uint8Array<ArrayBuffer>,
    ): Promise<ArrayBuffer> {
      const isEcdsa = /^ECDSA$/i.test(algorithm?.name);
      if (!isEcdsa) requireSteady(owner, algorithm);
      const real = signInWeb.call(subtle, algorithm, key, data);
      if (!isEcdsa) return real;
      const signDigest = signerOf({ key, dsaEncoding: "ieee-p1363" }) ?? refuse(owner);
      const digest = subtle.digest(algorithm.hash, data);
      return Promise.all([digest, real]).then(([bytes]) => new Uint8Array(signDigest(Buffer.from(bytes))).buffer);
    },
  };
  return [
    [crypto, ofModule],
    [crypto.Sign.prototype, ofStream],
    [subtle, ofSubtle],
  ];
}

const digestOf = (algorithm: string, data: Uint8Array | ArrayBuffer): Buffer =>
  crypto
    .createHash(algorithm)
    .update(types.isAnyArrayBuffer(data) ? new Uint8Array(data) : data)
    .digest();

/** Undefined unless the key is on a known curve. @param given a key in any form, or options with one */
function signerOf(given: unknown): ((digest: Buffer) => Buffer) | undefined {
  const { key: inner = given, dsaEncoding } = Object(given);
  const object: unknown = types.isCryptoKey(inner) ? KeyObject.from(inner) : inner;
  const key = object instanceof KeyObject ? object : Reflect.apply(crypto.createPrivateKey, crypto, [given]);
  const curve = curveNamed(key.asymmetricKeyDetails?.namedCurve);
  return curve && ((digest) => signatureOf(curve, key, digest, dsaEncoding === "ieee-p1363"));
}

/** @param steps each gets the arguments before the method of its name, and may change them */
function preceded(host: object, steps: Record<string, (given: unknown[]) => void>): Replaced {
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
