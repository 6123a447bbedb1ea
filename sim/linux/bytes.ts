/*
 * Reads and writes the integers and texts of Linux's structures.
 */

const wordValues = 2 ** 32;
/** A number holds all integers whose upper half lies within this bound. */
const exactHigh = 2 ** 20;

/** The unit of mappings. */
export const pageBytes = 4_096;
/** The end of a file, or an empty value. */
export const noBytes = Buffer.alloc(0);

/** Rounds up to a multiple of the unit. */
export const roundUp = (count: number, unit = pageBytes): number => Math.ceil(count / unit) * unit;

/** Joins the halves of a signed integer. A value beyond 2^52 stays that large, and keeps only its lower half exactly. */
export const joinHalves = (low: number, high: number): number =>
  (low >>> 0) + Math.max(-exactHigh, Math.min(exactHigh, high)) * wordValues;

/** Reads a signed integer of 64 bits. */
export const get64 = (bytes: Buffer, at = 0): number => joinHalves(bytes.readInt32LE(at), bytes.readInt32LE(at + 4));

/** Writes a signed integer of 64 bits. */
export function set64(bytes: Buffer, at: number, value: number): void {
  bytes.writeInt32LE(value | 0, at);
  bytes.writeInt32LE(Math.floor(value / wordValues) | 0, at + 4);
}

/** A structure whose fields have 64 bits. */
export function longs(...values: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(8 * values.length);
  for (let position = 0; position < values.length; position++) set64(bytes, 8 * position, values[position] ?? 0);
  return bytes;
}

/** A structure whose fields have 32 bits. */
export function ints(...values: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(4 * values.length);
  for (const [position, value] of values.entries()) bytes.writeInt32LE(value | 0, 4 * position);
  return bytes;
}

/** A structure whose fields have 16 bits. */
export function shorts(...values: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(2 * values.length);
  for (const [position, value] of values.entries()) bytes.writeUInt16LE(value & 0xffff, 2 * position);
  return bytes;
}

/** Joins the parts, and fills the rest of that size with zeros. */
export const padded = (sizeBytes: number, ...parts: readonly Uint8Array[]): Buffer => Buffer.concat(parts, sizeBytes);

/** A text with the zero that ends it. */
export const cText = (text: string): Buffer => Buffer.from(`${text}\0`);

/** The text before the first zero. */
export function textIn(bytes: Buffer): string {
  const end = bytes.indexOf(0);
  return bytes.toString("utf8", 0, end < 0 ? bytes.length : end);
}

/** Bytes from hexadecimal digits. A semicolon begins a comment. */
export const hex = (text: string): Buffer => Buffer.from(text.replace(/;.*|\s/g, ""), "hex");
