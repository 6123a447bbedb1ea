/*
 * Reads text files and standard input for members and their tools: configuration, transactions, certificates and keys.
 */
import { closeSync, openSync, readSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { type DecodedText, decodeText, readDecoded, readUpTo, tooLargeText } from "../../core/wire/text-file.ts";

/** The YAML parser needs some seconds and some hundred MiB for a file of this size. */
const settingsBytesMax = 4 * 2 ** 20;
/** A revocation list of a large authority has tens of MiB. */
const certificatesBytesMax = 64 * 2 ** 20;

const gunzip = (bytes: Uint8Array, maxOutputLength: number): Uint8Array => gunzipSync(bytes, { maxOutputLength });

/** Decodes bytes that were read from `file`, whose name appears in errors. */
export const textOfFile = (file: string, bytes: Uint8Array, bytesMax: number): DecodedText =>
  decodeText(file, bytes, gunzip, bytesMax);

/** Reads a file of settings. @throws the error of the file system for a file that cannot be read */
export const readText = (path: string): DecodedText =>
  reading(path, (read) => readDecoded(path, { read, gunzip }, settingsBytesMax));

/** Reads a certificate, key or revocation list. @throws the error of the file system, or one for a file that is too large */
export function readCertificateFile(path: string): Buffer {
  const bytes = reading(path, (read) => readUpTo(read, certificatesBytesMax));
  if (bytes === undefined) throw new Error(tooLargeText(path, certificatesBytesMax));
  return Buffer.from(bytes);
}

function reading<Result>(path: string, use: (read: (into: Uint8Array) => number) => Result): Result {
  const file = openSync(path, "r");
  try {
    return use((into) => readSync(file, into));
  } finally {
    closeSync(file);
  }
}

/**
 * Returns the text of a PEM file. Text around the PEM blocks, for example names in a description of the certificate,
 * may have any encoding, so invalid bytes are not an error.
 */
export function pemText(path: string, bytes: Uint8Array): string {
  const decoded = decodeText(path, bytes, gunzip, certificatesBytesMax);
  return decoded.ok ? decoded.text : Buffer.from(bytes).toString("latin1");
}
