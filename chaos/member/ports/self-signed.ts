/*
 * Creates a self-signed certificate for --auto-tls. It encrypts connections but does not prove the identity of the
 * member. The certificate is stored in the data directory.
 */

import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { isIP } from "node:net";
import { join } from "node:path";
import { messageOf } from "../../../core/text.ts";
import { replaceFile } from "../disk/replace-file.ts";
import { syncDirectory } from "../disk/sync.ts";
import type { Log } from "../log/log.ts";
import { StartError } from "../start-error.ts";

export interface KeyPair {
  readonly certFile: string;
  readonly keyFile: string;
}

/**
 * Returns the certificate in the directory. Creates a new pair if a file is missing or incomplete.
 *
 * @param hosts names and addresses that the certificate is valid for
 * @throws StartError if it cannot be written
 */
export async function selfSignedPair(
  directory: string,
  options: { readonly hosts: readonly string[]; readonly years: number; readonly log: Log },
): Promise<KeyPair> {
  const pair = { certFile: join(directory, "cert.pem"), keyFile: join(directory, "key.pem") };
  if (isComplete(pair.certFile) && isComplete(pair.keyFile)) return pair;
  // Loaded on demand, because most starts do not need it.
  const { generate } = await import("selfsigned");
  const notAfterDate = new Date();
  notAfterDate.setFullYear(notAfterDate.getFullYear() + options.years);
  const made = await generate([{ name: "organizationName", value: "etcd" }], {
    keyType: "ec",
    curve: "P-256",
    algorithm: "sha256",
    notAfterDate,
    extensions: [
      { name: "basicConstraints", cA: false, critical: true },
      { name: "keyUsage", digitalSignature: true, keyEncipherment: true, critical: true },
      { name: "extKeyUsage", serverAuth: true, clientAuth: true },
      { name: "subjectAltName", altNames: [...new Set(options.hosts)].map(alternativeName) },
    ],
  });
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    // An interruption must not leave a new key beside an old certificate.
    rmSync(pair.certFile, { force: true });
    syncDirectory(directory);
    replaceFile(pair.keyFile, made.private);
    replaceFile(pair.certFile, made.cert);
  } catch (error) {
    const reason = messageOf(error);
    throw new StartError("cannot start", `auto TLS: cannot write the certificate: ${reason}`);
  }
  options.log.info("created a self-signed certificate", { file: pair.certFile, hosts: options.hosts });
  return pair;
}

const isComplete = (path: string): boolean =>
  existsSync(path) && /-----END [A-Z ]+-----\s*$/.test(readFileSync(path, "latin1"));

const alternativeName = (host: string) =>
  isIP(host) === 0 ? ({ type: 2, value: host } as const) : ({ type: 7, ip: host } as const);
