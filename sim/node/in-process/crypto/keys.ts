/*
 * Generates keys from the seed. OpenSSL would take real random numbers, so these functions import seeded ones instead.
 */

import crypto, { type KeyObject, type webcrypto } from "node:crypto";
import { promisify } from "node:util";
import { check } from "../../sandbox/dry-run.ts";
import { phases, type ScriptProcess } from "../loop/process.ts";
import { requireCallback } from "../loop/timers.ts";
import { curveNamed, newCurveKey } from "./curves.ts";
import { bytesOf, inverseOf, numberOf, seededBits, seededBytes } from "./numbers.ts";

type Encoding = crypto.PrivateKeyExportOptions | crypto.PublicKeyExportOptions;

interface PairOptions {
  readonly modulusLength?: number | undefined;
  readonly publicExponent?: number | undefined;
  readonly namedCurve?: string | undefined;
  readonly paramEncoding?: string;
  readonly publicKeyEncoding?: Encoding;
  readonly privateKeyEncoding?: Encoding;
}

/** The parameters of Web Crypto for all kinds of key. */
interface Algorithm extends Omit<PairOptions, "publicExponent"> {
  readonly name: string;
  readonly publicExponent?: Uint8Array;
  readonly length?: number;
  readonly hash?: string | { readonly name: string };
}

/** Such a key in PKCS #8 is a fixed head and so many random bytes. Source: RFC 8410. */
const plainKeys: Readonly<Record<string, readonly [head: string, length: number]>> = {
  x25519: ["302e020100300506032b656e04220420", 32],
  x448: ["3046020100300506032b656f043a0438", 56],
  ed25519: ["302e020100300506032b657004220420", 32],
  ed448: ["3047020100300506032b6571043b0439", 57],
};
const publicUsages = ["verify", "encrypt", "wrapKey"];
/** OpenSSL refuses shorter keys. */
const modulusBitsMin = 512;

const { generateKeySync, generateKeyPairSync, subtle } = crypto;
const realGenerateKey = subtle.generateKey.bind(subtle);

/** Undefined for other types, and for wrong options. */
function newPrivateKey(type: string, options: PairOptions): KeyObject | undefined {
  const { modulusLength = 0, publicExponent = 65_537, namedCurve, paramEncoding = "named" } = options;
  const curve = curveNamed(namedCurve);
  const [head, length = 0] = plainKeys[type] ?? [];
  if (type === "ec" && curve !== undefined && paramEncoding === "named") return newCurveKey(curve);
  const isSized = Number.isInteger(modulusLength) && modulusLength >= modulusBitsMin;
  if (type === "rsa" && isSized && publicExponent > 1 && publicExponent % 2 === 1)
    return newRsaKey(modulusLength, BigInt(publicExponent));
  if (head === undefined) return undefined;
  const key = Buffer.concat([Buffer.from(head, "hex"), seededBytes(length)]);
  return crypto.createPrivateKey({ key, format: "der", type: "pkcs8" });
}

/** Source: RFC 8017, section 3.2. */
function newRsaKey(bits: number, e: bigint): KeyObject {
  const newPrime = (length: number): bigint => {
    // With the two highest bits of each prime, the product has the full length.
    let odd = seededBits(length) | (3n << BigInt(length - 2)) | 1n;
    while (inverseOf(e, odd - 1n) === undefined || !crypto.checkPrimeSync(bytesOf(odd))) odd += 2n;
    return odd;
  };
  const [p, q] = [newPrime(Math.ceil(bits / 2)), newPrime(Math.floor(bits / 2))];
  const d = inverseOf(e, (p - 1n) * (q - 1n)) ?? 0n;
  const numbers = { n: p * q, e, d, p, q, dp: d % (p - 1n), dq: d % (q - 1n), qi: inverseOf(q, p) ?? 0n };
  const fields = Object.entries(numbers).map(([name, number]) => [name, bytesOf(number).toString("base64url")]);
  return crypto.createPrivateKey({ format: "jwk", key: { kty: "RSA", ...Object.fromEntries(fields) } });
}

/** In all other cases, Node's own function throws its error for a wrong argument, or ends the run with its job. */
function newPair(type: string, options: PairOptions = {}): object {
  const { publicKeyEncoding, privateKeyEncoding } = options;
  const privateKey = newPrivateKey(type, options);
  if (privateKey === undefined) return Reflect.apply(generateKeyPairSync, crypto, [type, options]);
  const encoded = (key: KeyObject, encoding?: Encoding) => (encoding ? key.export(encoding) : key);
  return {
    publicKey: encoded(crypto.createPublicKey(privateKey), publicKeyEncoding),
    privateKey: encoded(privateKey, privateKeyEncoding),
  };
}

function newSecret(type: "aes" | "hmac", options: { readonly length: number }): KeyObject {
  const length = options?.length;
  const isValid = type === "aes" ? [128, 192, 256].includes(length) : Number.isInteger(length) && length >= 8;
  if (!isValid || !["aes", "hmac"].includes(type)) return generateKeySync(type, options);
  return crypto.createSecretKey(seededBytes(length >> 3));
}

/** The import checks the algorithm and the usages. */
async function newWebKey(given: Algorithm | string, isExtractable: boolean, usages: webcrypto.KeyUsage[]) {
  const algorithm: Algorithm = typeof given === "string" ? { name: given } : given;
  const name = String(algorithm?.name).toLowerCase();
  const hashBits = /384|512/.test(Object(algorithm?.hash).name ?? algorithm?.hash) ? 1_024 : 512;
  const bits = name === "hmac" ? (algorithm.length ?? hashBits) : name.startsWith("aes-") ? algorithm.length : 0;
  if (bits && bits % 8 === 0) return subtle.importKey("raw", seededBytes(bits / 8), algorithm, isExtractable, usages);
  const key = newPrivateKey(name.startsWith("rsa") ? "rsa" : /^ecd(?:h|sa)$/.test(name) ? "ec" : name, {
    ...algorithm,
    publicExponent: Number(numberOf(Buffer.from(algorithm?.publicExponent ?? []))),
  });
  if (key === undefined) return realGenerateKey(algorithm, isExtractable, usages);
  const [open, secret] = [true, false].map((isPublic) => usages.filter((it) => publicUsages.includes(it) === isPublic));
  const spki = crypto.createPublicKey(key).export({ format: "der", type: "spki" });
  const pkcs8 = key.export({ format: "der", type: "pkcs8" });
  return {
    publicKey: await subtle.importKey("spki", spki, algorithm, true, open ?? []),
    privateKey: await subtle.importKey("pkcs8", pkcs8, algorithm, isExtractable, secret ?? []),
  };
}

/** Returns the replacements for node:crypto and for `crypto.subtle`. */
export function keyFunctionsOf(owner: ScriptProcess): Record<"ofModule" | "ofSubtle", object> {
  const later = (work: () => void): void => owner.post(phases.poll, owner.bound(work));
  const withCallback =
    <Result>(make: (type: never, options: never) => Result, valuesOf: (result: Result) => readonly unknown[]) =>
    (...given: unknown[]): void => {
      const done = given.pop();
      requireCallback(done);
      const result: Result = Reflect.apply(make, undefined, given);
      later(() => Reflect.apply(Object(done), undefined, [null, ...valuesOf(result)]));
    };
  const delayed = <Result>(result: Result): Promise<Result> => new Promise((resolve) => later(() => resolve(result)));
  const promised = async (type: string, options?: PairOptions) => delayed(newPair(type, options));
  return {
    ofModule: {
      generateKeySync: newSecret,
      generateKey: withCallback(newSecret, (key) => [key]),
      generateKeyPairSync: newPair,
      generateKeyPair: Object.assign(withCallback(newPair, Object.values), { [promisify.custom]: promised }),
    },
    ofSubtle: {
      generateKey: (...given: Parameters<typeof newWebKey>) =>
        given.length < 3 ? check(realGenerateKey, given) : newWebKey(...given).then(delayed),
    },
  };
}
