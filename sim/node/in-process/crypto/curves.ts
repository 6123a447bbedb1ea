/*
 * Keys and signatures on elliptic curves with seeded numbers. Node's class `ECDH` does the arithmetic of the curve.
 * Source: SEC 1, section 4.1.3, and the orders in SEC 2.
 */

import crypto, { type ECDH, type KeyObject } from "node:crypto";
import { bytesOf, inverseOf, numberOf, seededBytes } from "./numbers.ts";

export interface Curve {
  /** In a JSON Web Key. */
  readonly name: string;
  readonly nameInOpenSsl: string;
  readonly order: bigint;
}

const curves: readonly Curve[] = [
  {
    name: "P-256",
    nameInOpenSsl: "prime256v1",
    order: 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n,
  },
  {
    name: "secp256k1",
    nameInOpenSsl: "secp256k1",
    order: 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n,
  },
  {
    name: "P-384",
    nameInOpenSsl: "secp384r1",
    order: 0xffffffffffffffffffffffffffffffffffffffffffffffffc7634d81f4372ddf581a0db248b0a77aecec196accc52973n,
  },
  {
    name: "P-521",
    nameInOpenSsl: "secp521r1",
    order:
      0x1fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffa51868783bf2f966b7fcc0148f709a5d03bb5c9b8899c47aebb6fb71e91386409n,
  },
];

const { generateKeys } = crypto.ECDH.prototype;

/** Undefined for a curve that has no seeded keys. */
export const curveNamed = (name: unknown): Curve | undefined =>
  curves.find((it) => it.name === name || it.nameInOpenSsl === name);

/** Gives the object a new key, on any curve. */
export function seedKey(agreement: ECDH): ECDH {
  // The real key only shows the size.
  const length = (Reflect.apply(generateKeys, agreement, []).length - 1) / 2;
  for (;;) {
    try {
      agreement.setPrivateKey(seededBytes(length));
      return agreement;
    } catch (thrown) {
      // The number is not below the order of the curve.
      if (Object(thrown).code !== "ERR_CRYPTO_INVALID_KEYTYPE") throw thrown;
    }
  }
}

/** A number, and the coordinates of that multiple of the curve's generator. */
function newPoint({ nameInOpenSsl }: Curve): Record<"d" | "x" | "y", Buffer> {
  const agreement = seedKey(crypto.createECDH(nameInOpenSsl));
  const point = agreement.getPublicKey().subarray(1);
  const length = point.length / 2;
  const d = bytesOf(numberOf(agreement.getPrivateKey()), length);
  return { d, x: point.subarray(0, length), y: point.subarray(length) };
}

export function newCurveKey(curve: Curve): KeyObject {
  const fields = Object.entries(newPoint(curve)).map(([name, bytes]) => [name, bytes.toString("base64url")]);
  return crypto.createPrivateKey({ format: "jwk", key: { kty: "EC", crv: curve.name, ...Object.fromEntries(fields) } });
}

/** Signs with ECDSA. @param isPlain the encoding "ieee-p1363" instead of DER */
export function signatureOf(curve: Curve, key: KeyObject, digest: Buffer, isPlain: boolean): Buffer {
  const { order } = curve;
  const secret = numberOf(Buffer.from(key.export({ format: "jwk" }).d ?? "", "base64url"));
  const hash = numberOf(digest) >> BigInt(Math.max(0, 8 * digest.length - order.toString(2).length));
  for (;;) {
    const { d: nonce, x } = newPoint(curve);
    const r = numberOf(x) % order;
    const s = ((inverseOf(numberOf(nonce), order) ?? 0n) * (hash + r * secret)) % order;
    if (r === 0n || s === 0n) continue;
    if (isPlain) return Buffer.concat([bytesOf(r, x.length), bytesOf(s, x.length)]);
    return tagged(0x30, Buffer.concat([derOf(r), derOf(s)]));
  }
}

/** An integer of DER has a bit for its sign. */
const derOf = (number: bigint): Buffer => tagged(2, bytesOf(number, Math.floor(number.toString(2).length / 8) + 1));

const tagged = (tag: number, content: Buffer): Buffer =>
  Buffer.from([tag, ...(content.length < 0x80 ? [] : [0x81]), content.length, ...content]);
