/*
 * CRC-32C (Castagnoli polynomial, reflected): the checksum of log records and of etcd's store hashes. It processes
 * sixteen bytes per round with sixteen tables, or eight bytes for short inputs, where creating a DataView would cost
 * more than it saves. Source: RFC 3720 §12.1 and appendix B.4.
 *
 * Measured: 1.7 gigabytes per second with a DataView, 1.2 without.
 */
import type { Checksum } from "../ports.ts";

const polynomial = 0x82f63b78;

/**
 * Table t starts at 256·t and contains the checksum of one byte followed by t zero bytes. Filled once, never changed.
 */
const tables: Int32Array = makeTables();

/** Smallest input for which a DataView is created. */
const viewedBytesMin = 1_024;
/** Smallest input for which the call of a world's checksum is worth its cost. */
const delegatedBytesMin = 192;

/**
 * CRC-32C of the bytes, as an unsigned 32-bit number. `seed` is the checksum of the preceding bytes, 0 for none:
 * `crc32c(b, crc32c(a))` is the checksum of a followed by b.
 */
export function crc32c(bytes: Uint8Array, seed = 0): number {
  return signedCrc(bytes, 0, bytes.length, seed | 0) >>> 0;
}

/** {@link crc32c} of the bytes with from ≤ position < to, without copying them. */
export function crc32cOfSlice(
  bytes: Uint8Array,
  slice: { readonly from: number; readonly to: number },
  seed = 0,
): number {
  return signedCrc(bytes, slice.from, slice.to, seed | 0) >>> 0;
}

/** {@link crc32cOfSlice} without a seed. A long slice goes to the world's implementation, if it has one. */
export function crc32cBy(
  checksum: Checksum | undefined,
  bytes: Uint8Array,
  { from, to }: { readonly from: number; readonly to: number },
): number {
  if (checksum === undefined || to - from < delegatedBytesMin) return signedCrc(bytes, from, to, 0) >>> 0;
  return checksum(to - from === bytes.length ? bytes : bytes.subarray(from, to));
}

/**
 * Returns the checksum that some bytes have with another seed, without reading them. The checksum is linear in its seed:
 * each byte multiplies a difference of seeds by x⁸. Source: crc32_combine of zlib.
 *
 * @param known the checksum of `length` bytes with one seed
 */
export function crc32cWithSeed(
  known: { readonly sum: number; readonly seed: number; readonly length: number },
  seed: number,
): number {
  let difference = known.seed ^ seed;
  // x⁸, x¹⁶, x³² and so on. The highest bit is the coefficient of x⁰.
  let power = 1 << 23;
  for (let left = known.length; left > 0; left = Math.floor(left / 2)) {
    if (left & 1) difference = multiply(difference, power);
    power = multiply(power, power);
  }
  return (known.sum ^ difference) >>> 0;
}

/** Multiplies two polynomials modulo that of the checksum. */
function multiply(a: number, b: number): number {
  let product = 0;
  let shifted = b;
  for (let bits = a; bits !== 0; bits <<= 1) {
    if (bits < 0) product ^= shifted;
    shifted = shifted & 1 ? (shifted >>> 1) ^ polynomial : shifted >>> 1;
  }
  return product;
}

/** Seed and result are signed, because V8 needs an allocation to pass a number of 2^31 or more. */
function signedCrc(bytes: Uint8Array, from: number, to: number, seed: number): number {
  if (to - from >= viewedBytesMin) {
    return crc32cOfView(new DataView(bytes.buffer, bytes.byteOffset, bytes.length), from, to, seed) | 0;
  }
  const table = tables;
  let position = from;
  let crc = ~seed;
  for (const lastRound = to - 8; position <= lastRound; position += 8) {
    crc ^=
      (bytes[position] as number) |
      ((bytes[position + 1] as number) << 8) |
      ((bytes[position + 2] as number) << 16) |
      ((bytes[position + 3] as number) << 24);
    crc =
      (table[1792 + (crc & 255)] as number) ^
      (table[1536 + ((crc >>> 8) & 255)] as number) ^
      (table[1280 + ((crc >>> 16) & 255)] as number) ^
      (table[1024 + (crc >>> 24)] as number) ^
      (table[768 + (bytes[position + 4] as number)] as number) ^
      (table[512 + (bytes[position + 5] as number)] as number) ^
      (table[256 + (bytes[position + 6] as number)] as number) ^
      (table[bytes[position + 7] as number] as number);
  }
  for (; position < to; position++) {
    crc = (crc >>> 8) ^ (table[(crc ^ (bytes[position] as number)) & 255] as number);
  }
  return ~crc;
}

/** {@link crc32c} of a part of a DataView, for many parts of the same bytes. */
export function crc32cOfView(view: DataView, from: number, to: number, seed = 0): number {
  const table = tables;
  let position = from;
  let crc = ~seed;
  for (const lastRound = to - 16; position <= lastRound; position += 16) {
    const a = crc ^ view.getInt32(position, true);
    const b = view.getInt32(position + 4, true);
    const c = view.getInt32(position + 8, true);
    const d = view.getInt32(position + 12, true);
    crc =
      (table[3840 + (a & 255)] as number) ^
      (table[3584 + ((a >>> 8) & 255)] as number) ^
      (table[3328 + ((a >>> 16) & 255)] as number) ^
      (table[3072 + (a >>> 24)] as number) ^
      (table[2816 + (b & 255)] as number) ^
      (table[2560 + ((b >>> 8) & 255)] as number) ^
      (table[2304 + ((b >>> 16) & 255)] as number) ^
      (table[2048 + (b >>> 24)] as number) ^
      (table[1792 + (c & 255)] as number) ^
      (table[1536 + ((c >>> 8) & 255)] as number) ^
      (table[1280 + ((c >>> 16) & 255)] as number) ^
      (table[1024 + (c >>> 24)] as number) ^
      (table[768 + (d & 255)] as number) ^
      (table[512 + ((d >>> 8) & 255)] as number) ^
      (table[256 + ((d >>> 16) & 255)] as number) ^
      (table[d >>> 24] as number);
  }
  for (; position < to; position++) {
    crc = (crc >>> 8) ^ (table[(crc ^ view.getUint8(position)) & 255] as number);
  }
  return ~crc >>> 0;
}

function makeTables(): Int32Array {
  const table = new Int32Array(4096);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ polynomial : crc >>> 1;
    table[byte] = crc;
  }
  for (let position = 256; position < 4096; position++) {
    const before = table[position - 256] as number;
    table[position] = (before >>> 8) ^ (table[before & 255] as number);
  }
  return table;
}
