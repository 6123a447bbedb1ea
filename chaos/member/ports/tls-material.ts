/*
 * Reads certificates, keys and revocation lists, and reads them again when a file changes: new connections use a
 * renewed certificate without a restart. If the new files are invalid, the old ones stay in use and the error is logged
 * once. This also covers the moment when only one file of a pair was replaced.
 */

import { X509Certificate } from "node:crypto";
import { statSync } from "node:fs";
import { createSecureContext, type SecureContextOptions } from "node:tls";
import { messageOf } from "../../../core/text.ts";
import { pemText, readCertificateFile } from "../../client/text-file.ts";
import type { TlsOptions } from "../flags/tls-flags.ts";
import type { Log } from "../log/log.ts";
import { StartError } from "../start-error.ts";
import { type RevocationList, readRevocationList, serialText } from "./revocation-list.ts";

/** Paths of the files; "": none. */
export interface TlsFiles {
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
  readonly crlFile: string;
}

export class TlsMaterial {
  readonly #files: TlsFiles;
  readonly #settings: SecureContextOptions;
  readonly #log: Log;
  #stamp: string;
  #current: Material;
  #version = 0;
  #hasWarnedOfList = false;

  /** @throws StartError that names the invalid file */
  constructor(files: TlsFiles, options: Pick<TlsOptions, "ciphers" | "minVersion" | "maxVersion">, log: Log) {
    this.#files = files;
    this.#log = log;
    const { ciphers, minVersion, maxVersion } = options;
    this.#settings = {
      minVersion,
      ...(maxVersion === undefined ? {} : { maxVersion }),
      ...(ciphers === undefined ? {} : { ciphers }),
    };
    this.#stamp = this.#stampNow();
    const read = this.#read();
    if ("problem" in read) throw new StartError("cannot use TLS files", read.problem);
    this.#current = read;
    this.#warnOfExpiredList();
  }

  /** Increases with every successful reload. */
  get version(): number {
    return this.#version;
  }

  /** Returns the current content of the files, or the previous one if they are invalid. */
  now(): SecureContextOptions {
    const stamp = this.#stampNow();
    if (stamp === this.#stamp) return this.#current.context;
    this.#stamp = stamp;
    const read = this.#read();
    if ("problem" in read) {
      this.#log.error("TLS files changed but are invalid; the previous ones stay in use", { error: read.problem });
      return this.#current.context;
    }
    this.#current = read;
    this.#version += 1;
    this.#hasWarnedOfList = false;
    this.#log.info("reloaded TLS files", { files: Object.values(this.#files).filter((path) => path !== "") });
    this.#warnOfExpiredList();
    return read.context;
  }

  /** Whether the revocation list contains the certificate. An expired list is still used, as in etcd. */
  isRevoked(serialNumber: string): boolean {
    this.#warnOfExpiredList();
    return this.#current.revocations?.serials.has(serialText(serialNumber)) === true;
  }

  /** Warns once for each version of the file. */
  #warnOfExpiredList(): void {
    const nextUpdate = this.#current.revocations?.nextUpdate;
    if (this.#hasWarnedOfList || nextUpdate === undefined || nextUpdate.getTime() >= Date.now()) return;
    this.#hasWarnedOfList = true;
    this.#log.warn("the certificate revocation list has expired; certificates revoked since then are accepted", {
      file: this.#files.crlFile,
      "next-update": nextUpdate.toISOString(),
    });
  }

  /** Changes when any of the files changes. */
  #stampNow(): string {
    return Object.values(this.#files)
      .map((path) => {
        if (path === "") return "-";
        try {
          const { ino, size, mtimeMs } = statSync(path);
          return `${ino}.${size}.${mtimeMs}`;
        } catch (error) {
          // The file is missing, or its directory cannot be read any more. Reading the file reports that.
          return messageOf(error);
        }
      })
      .join();
  }

  #read(): Material | { readonly problem: string } {
    const { certFile, keyFile, caFile, crlFile } = this.#files;
    try {
      const cert = readPem(certFile, "certificate");
      const context: SecureContextOptions = {
        ...this.#settings,
        ...(cert === undefined ? {} : { cert }),
        ...part("key", readPem(keyFile, "key")),
        ...part("ca", readPem(caFile, "certificate")),
      };
      tryContext(context, this.#files);
      const revocations = readList(crlFile);
      if (cert !== undefined) this.#warnOfDates(cert);
      return { context, revocations };
    } catch (error) {
      return { problem: messageOf(error) };
    }
  }

  /**
   * Warns about a certificate outside its validity. It is used nevertheless, as in etcd, but the other side will reject
   * it.
   */
  #warnOfDates(cert: string): void {
    const { validFrom, validTo, subject } = new X509Certificate(cert);
    const now = Date.now();
    if (Date.parse(validFrom) <= now && now <= Date.parse(validTo)) return;
    const what = now > Date.parse(validTo) ? "has expired" : "is not yet valid";
    this.#log.warn(`the certificate ${what}; clients will reject it`, {
      file: this.#files.certFile,
      subject,
      "not-before": validFrom,
      "not-after": validTo,
    });
  }
}

interface Material {
  readonly context: SecureContextOptions;
  /** undefined: no list is given. */
  readonly revocations: RevocationList | undefined;
}

/** An invalid file. The message names it. */
class FileError extends Error {
  override readonly name = "FileError";
}

const part = <Name extends string>(name: Name, value: string | undefined): { readonly [Key in Name]?: string } =>
  value === undefined ? {} : ({ [name]: value } as { readonly [Key in Name]?: string });

function readFile(path: string): Buffer {
  try {
    return readCertificateFile(path);
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code;
    const causes: { readonly [code: string]: string } = {
      ENOENT: "no such file or directory",
      EACCES: "permission denied",
      EISDIR: "is a directory",
    };
    throw new FileError(`open ${path}: ${causes[code ?? ""] ?? String(error)}`);
  }
}

function readPem(path: string, kind: "certificate" | "key"): string | undefined {
  if (path === "") return undefined;
  const text = pemText(path, readFile(path));
  if (!/-----BEGIN [A-Z ]+-----/.test(text)) throw new FileError(`${path} does not contain a ${kind} in PEM format`);
  if (kind === "certificate") {
    try {
      new X509Certificate(text);
    } catch (error) {
      throw new FileError(`${path} contains an invalid certificate: ${messageOf(error)}`);
    }
  }
  return text;
}

function readList(path: string): RevocationList | undefined {
  if (path === "") return undefined;
  const bytes = readFile(path);
  try {
    return readRevocationList(bytes);
  } catch (error) {
    throw new FileError(`${path} is not a certificate revocation list: ${messageOf(error)}`);
  }
}

/**
 * Checks that the files are valid and belong together.
 *
 * @throws FileError that names the file
 */
function tryContext(context: SecureContextOptions, { certFile, keyFile }: TlsFiles): void {
  try {
    // Without `ca`, Node would load the system's certificates, which is slow and says nothing about the files.
    createSecureContext({ ca: [], ...context });
  } catch (error) {
    const mismatch = (error as NodeJS.ErrnoException).code === "ERR_OSSL_X509_KEY_VALUES_MISMATCH";
    throw new FileError(
      mismatch
        ? `the key in ${keyFile} does not belong to the certificate in ${certFile}`
        : `certificate ${certFile} with key ${keyFile} cannot be used: ${messageOf(error)}${remedyFor(error)}`,
    );
  }
}

/** OpenSSL refuses some old certificates that etcd serves. */
const remedyFor = (error: unknown): string =>
  /md too weak|key too small/.test(messageOf(error))
    ? "; issue it again with a SHA-256 signature, and with at least 2048 bits for an RSA key"
    : "";
