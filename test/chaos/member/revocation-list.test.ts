/*
 * Certificate revocation lists: what is read from valid ones, and that damaged ones are refused.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { readRevocationList, serialText } from "../../../chaos/member/ports/revocation-list.ts";
import { forAll } from "../../kit/for-all.ts";

/** One element of ASN.1 in DER. */
function der(tag: number, ...content: readonly Buffer[]): Buffer {
  const bytes = Buffer.concat(content);
  const long = Buffer.alloc(4);
  long.writeUInt32BE(bytes.length);
  const length = bytes.length < 0x80 ? Buffer.from([bytes.length]) : Buffer.concat([Buffer.from([0x84]), long]);
  return Buffer.concat([Buffer.from([tag]), length, bytes]);
}
const time = (text: string): Buffer => der(text.length === 13 ? 0x17 : 0x18, Buffer.from(text));
const list = (serials: readonly Buffer[], ...times: readonly string[]): Buffer =>
  der(
    0x30,
    der(
      0x30,
      der(0x02, Buffer.from([1])),
      der(0x30),
      der(0x30),
      ...times.map(time),
      ...(serials.length === 0
        ? []
        : [der(0x30, ...serials.map((serial) => der(0x30, der(0x02, serial), time("260101000000Z"))))]),
      der(0xa0, der(0x30)),
    ),
  );

const serial = fc.uint8Array({ minLength: 1, maxLength: 20 }).map((bytes) => Buffer.from(bytes));

forAll([fc.array(serial, { maxLength: 20 })])("every serial number of a list is found", (serials) => {
  const found = readRevocationList(list(serials, "260101000000Z", "20600201000000Z"));
  expect([...found.serials].sort()).toEqual([...new Set(serials.map((one) => serialText(one.toString("hex"))))].sort());
  expect(found.nextUpdate).toEqual(new Date("2060-02-01T00:00:00Z"));
});

test("several lists in one PEM file are joined, and the earliest next update counts", () => {
  const pem = (bytes: Buffer): string =>
    `-----BEGIN X509 CRL-----\n${bytes.toString("base64")}\n-----END X509 CRL-----\n`;
  const first = list([Buffer.from([1])], "260101000000Z");
  const second = list([Buffer.from([2])], "260101000000Z", "260301000000Z");
  const found = readRevocationList(Buffer.from(`comment\n${pem(first)}${pem(second)}`));
  expect([...found.serials]).toEqual(["1", "2"]);
  expect(found.nextUpdate).toEqual(new Date("2026-03-01T00:00:00Z"));
});

forAll([fc.nat(), fc.integer({ min: 1, max: 255 })])("damage never loops or crashes", (at, change) => {
  const bytes = list([Buffer.from([1]), Buffer.from([2])], "260101000000Z");
  bytes[at % bytes.length] = ((bytes[at % bytes.length] ?? 0) + change) % 256;
  try {
    expect(readRevocationList(bytes).serials.size).toBeLessThan(10);
  } catch (error) {
    expect(error).toBeInstanceOf(Error);
  }
});

test("a file that ends too soon is refused with its place", () => {
  const bytes = list([Buffer.from([1])], "260101000000Z");
  expect(() => readRevocationList(bytes.subarray(0, 20))).toThrow("an invalid length at byte 1");
  expect(() => readRevocationList(Buffer.from("no list"))).toThrow("unexpected data at byte 0");
});
