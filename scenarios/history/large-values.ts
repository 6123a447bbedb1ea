/*
 * A short text for a large value, so that plans and histories stay small. The text `v7.<70000 bytes>` stands for
 * itself, followed by filler up to 70,000 bytes. A value that returns with any other filler is recorded in full, so the
 * checks notice it.
 */
import { bytesOfText, textOfBytes } from "../../core/index.ts";

/** Shorter values are never abbreviated. */
const largeBytesMin = 2_048;
/** The most that etcd recommends as a request limit. */
const largeBytesMax = 10 * 1024 * 1024;
const textBytesMax = 64;
const notation = /^[^<]*\.<([1-9]\d*) bytes>/;

/** Returns a value that starts with `start`, which is short and has no "<", and is sent as that many bytes. */
export const valueOfSize = (start: string, sizeBytes: number): string =>
  sizeBytes < largeBytesMin ? start.padEnd(sizeBytes, ".") : `${start}.<${sizeBytes} bytes>`;

/** The period is a prime, so that pieces of a value in the wrong order give another filler. */
const fillerAt = (position: number): number => 33 + (position % 89);

/** Returns the bytes that a client sends for a value of a plan. */
export function bytesOfValue(text: string): Uint8Array {
  const found = text.endsWith(" bytes>") && text.length <= textBytesMax ? notation.exec(text) : null;
  const sizeBytes = found?.[0] === text ? Number(found[1]) : 0;
  if (sizeBytes < largeBytesMin || sizeBytes > largeBytesMax) return bytesOfText(text);
  const bytes = new Uint8Array(sizeBytes);
  for (let position = text.length; position < sizeBytes; position++) bytes[position] = fillerAt(position);
  bytes.set(bytesOfText(text));
  return bytes;
}

/** The inverse of {@link bytesOfValue}. */
export function valueOfBytes(bytes: Uint8Array): string {
  if (bytes.length < largeBytesMin || bytes.length > largeBytesMax) return textOfBytes(bytes);
  const found = notation.exec(textOfBytes(bytes.subarray(0, textBytesMax)));
  if (found === null || Number(found[1]) !== bytes.length) return textOfBytes(bytes);
  for (let position = found[0].length; position < bytes.length; position++) {
    if (bytes[position] !== fillerAt(position)) return textOfBytes(bytes);
  }
  return found[0];
}
