/*
 * Chooses a simulated date on which a user's certificates are valid.
 */

import { X509Certificate } from "node:crypto";
import { constants, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { isReadable, mayAccess } from "../../../reports/host/paths.ts";

/** In milliseconds since 1970. */
export interface Validity {
  readonly fromMs: number;
  readonly toMs: number;
  readonly file?: string;
}

/** A fault may set a clock back, so a run begins well after the start of a certificate. */
const certificateAgeMs = 12 * 3_600_000;
const [entriesMax, fileBytesMax] = [2_000, 65_536];
const certificateFile = /\.(?:pem|crt|cer|cert|der)$/i;
/** A password hides their dates, so the time of the file stands for them. */
const keyStoreFile = /\.(?:p12|pfx|jks|keystore)$/i;

/** The certificates in the format PEM. */
export function certificatesIn(bytes: Buffer): readonly string[] {
  if (!bytes.includes("-----BEGIN CERTIFICATE-----")) return [];
  return bytes.toString("latin1").match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
}

/** Empty for a damaged certificate, with which a user may test a server. */
export function validityOf(certificate: string | Buffer): readonly Validity[] {
  try {
    const { validFrom, validTo } = new X509Certificate(certificate);
    return [{ fromMs: Date.parse(validFrom), toMs: Date.parse(validTo) }];
  } catch (error) {
    if (!`${Object(error).code}`.startsWith("ERR_OSSL")) throw error;
    return [];
  }
}

/** A time soon after the start of the newest certificate. Undefined: none is newer than the usual time. */
export function timeWithin(all: readonly Validity[], usualMs: number): number | undefined {
  const [newest] = all.toSorted((a, b) => b.fromMs - a.fromMs);
  if (newest === undefined || newest.fromMs <= usualMs) return undefined;
  return newest.fromMs + Math.min(certificateAgeMs, (newest.toMs - newest.fromMs) / 2);
}

/** The newest comes first. A certificate of the future is left out, so it stays invalid. */
export const findCertificates = (paths: readonly string[], contents: readonly Buffer[], nowMs: number): Validity[] =>
  [...validitiesBelow(paths), ...contents.flatMap(certificatesIn).flatMap(validityOf)]
    .filter(({ fromMs }) => fromMs <= nowMs)
    .sort((a, b) => b.fromMs - a.fromMs);

const validitiesBelow = (paths: readonly string[]): Validity[] =>
  nearestEntriesOf(paths).flatMap((file) => validitiesOfFile(file).map((it) => ({ ...it, file })));

/** These files and folders, and a bounded number of the nearest entries below them. */
export function nearestEntriesOf(paths: readonly string[]): string[] {
  const found = new Set(paths);
  for (const path of found) {
    if (found.size > entriesMax) break;
    if (!mayAccess(path, constants.R_OK) || !statSync(path, { throwIfNoEntry: false })?.isDirectory()) continue;
    for (const name of readdirSync(path).sort())
      if (!/^(?:\.git|\.?venv|node_modules|reports)$/.test(name)) found.add(join(path, name));
  }
  return [...found];
}

function validitiesOfFile(path: string): readonly Validity[] {
  if (!(certificateFile.test(path) || keyStoreFile.test(path)) || !isReadable(path)) return [];
  const { size, mtimeMs } = statSync(path);
  // A larger file is a list of public authorities.
  if (size > fileBytesMax) return [];
  if (keyStoreFile.test(path)) return [{ fromMs: Math.floor(mtimeMs), toMs: Number.POSITIVE_INFINITY }];
  const bytes = readFileSync(path);
  const texts = certificatesIn(bytes);
  return texts.length > 0 ? texts.flatMap(validityOf) : validityOf(bytes);
}
