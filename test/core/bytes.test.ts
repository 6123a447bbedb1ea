/*
 * The conversions of core that have a fast path for small values agree with those of the platform.
 */
import { deepStrictEqual, strictEqual } from "node:assert";
import * as fc from "fast-check";
import { test } from "vitest";
import { ByteReader, bytesOfCount, bytesOfId, readCount } from "../../core/bytes/byte-io.ts";
import { ByteSlab } from "../../core/bytes/byte-slab.ts";
import { textBetween, utf8Decode, utf8Encode } from "../../core/bytes/bytes.ts";
import { UntrustedReader } from "../../core/bytes/untrusted-reader.ts";

const aroundPowersOfTwo = (bits: number): readonly bigint[] =>
  Array.from({ length: bits }, (_none, bit) => [-1n, 0n, 1n].map((offset) => (1n << BigInt(bit)) + offset)).flat();

test("an id of either sign is stored as eight big-endian bytes", () => {
  for (const id of aroundPowersOfTwo(64).flatMap((value) => [value, -value])) {
    const bytes = bytesOfId(id);
    strictEqual(Buffer.from(bytes).readBigUInt64BE(), BigInt.asUintN(64, id));
    strictEqual(new UntrustedReader(bytes).id(), BigInt.asUintN(64, id));
    strictEqual(new ByteReader(bytes).signedId(), BigInt.asIntN(64, id));
  }
});

test("a count is stored as eight big-endian bytes", () => {
  for (const count of aroundPowersOfTwo(53)) {
    const bytes = bytesOfCount(Number(count));
    strictEqual(Buffer.from(bytes).readBigUInt64BE(), count);
    strictEqual(readCount(bytes, 0), Number(count));
  }
});

test("byte strings of each length are converted and copied completely", () => {
  const slab = new ByteSlab();
  for (let length = 0; length < 100; length++) {
    const content = Uint8Array.from({ length }, (_none, position) => 255 - position);
    const bytes = Uint8Array.of(length, ...content, 0);
    strictEqual(textBetween(bytes, 1, 1 + length), Buffer.from(content).toString("latin1"));
    const copy = new UntrustedReader(bytes, undefined, slab).byteString();
    bytes.fill(0);
    deepStrictEqual(copy, content);
  }
});

test("texts with and without characters beyond ASCII are encoded as UTF-8", async () => {
  const texts = fc.string({ unit: fc.constantFrom("\0", "a", "\x7f", "\x80", "ÿ", "€", "😀"), maxLength: 3 });
  await fc.assert(
    fc.property(texts, (text) => {
      deepStrictEqual(utf8Encode(text), new TextEncoder().encode(text));
      strictEqual(utf8Decode(utf8Encode(text)), text);
    }),
  );
});
