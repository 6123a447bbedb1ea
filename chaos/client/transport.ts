/*
 * Connects clients to endpoints, in plain text or over TLS. The scheme of the endpoint decides. Without a scheme, TLS
 * is used if any TLS flag is set.
 */

import { request as requestPlain } from "node:http";
import { request as requestSecure } from "node:https";
import { createSecureContext, type SecureContext } from "node:tls";
import { type ChannelCredentials, credentials } from "@grpc/grpc-js";
import { messageOf } from "../../core/text.ts";
import { addressOfEndpoint } from "./endpoints.ts";
import { pemText, readCertificateFile } from "./text-file.ts";
import { withCorrectedConnector } from "./tls-connector.ts";
import type { TransportFlags } from "./transport-flags.ts";

export interface Reached {
  /** host:port, or unix:path. */
  readonly target: string;
  readonly credentials: ChannelCredentials;
}

/** An endpoint or a file cannot be used. The message names it and the remedy. */
export class TransportError extends Error {
  override readonly name = "TransportProblem";
}

export class Transport {
  readonly hasCertificate: boolean;
  readonly #prefix: string;
  /** Without files it is created when it is needed, because loading the system's certificates is slow. */
  #secureContext: SecureContext | undefined;
  readonly #rejectUnauthorized: boolean;
  readonly #isSecureByDefault: boolean;

  /**
   * @param prefix of the flag names in error messages
   * @throws TransportError when a file cannot be used
   */
  constructor(flags: TransportFlags, prefix = "--") {
    this.#prefix = prefix;
    const { cacert, cert, key, insecureTransport, insecureSkipTlsVerify } = flags;
    if ((cert === undefined) !== (key === undefined)) {
      throw new TransportError(
        `${prefix}cert and ${prefix}key go together: ${prefix}${cert === undefined ? "cert" : "key"} is missing`,
      );
    }
    const material = {
      ca: read(`${prefix}cacert`, cacert),
      cert: read(`${prefix}cert`, cert),
      key: read(`${prefix}key`, key),
    };
    try {
      if (cacert !== undefined || cert !== undefined) this.#secureContext = createSecureContext(material);
    } catch (error) {
      const files = [cacert, cert, key].filter((path) => path !== undefined).join(", ");
      throw new TransportError(`${files} cannot be used: ${messageOf(error)}`);
    }
    this.hasCertificate = cert !== undefined;
    this.#rejectUnauthorized = !insecureSkipTlsVerify;
    this.#isSecureByDefault = cacert !== undefined || cert !== undefined || !insecureTransport;
  }

  get #context(): SecureContext {
    this.#secureContext ??= createSecureContext();
    return this.#secureContext;
  }

  get #secure(): ChannelCredentials {
    return withCorrectedConnector(
      credentials.createFromSecureContext(this.#context, { rejectUnauthorized: this.#rejectUnauthorized }),
    );
  }

  /** @throws TransportError when the text is not an endpoint */
  reach(endpoint: string): Reached {
    const unix = /^unixs?:(?:\/\/)?(.+)$/s.exec(endpoint)?.[1];
    const target = unix === undefined ? addressOfEndpoint(endpoint) : `unix:${unix}`;
    if (target === undefined) {
      throw new TransportError(
        `${this.#prefix}endpoints: "${endpoint}" is not an endpoint; use host:port, http://host:port, https://host:port, unix://path or unixs://path`,
      );
    }
    return { target, credentials: this.isSecure(endpoint) ? this.#secure : credentials.createInsecure() };
  }

  /** Sends one HTTP/1.1 GET and returns the body. Rejects with the reason if there is none. */
  get(endpoint: string, path: string, timeoutMs: number): Promise<string> {
    const secure = this.isSecure(endpoint);
    const { target } = this.reach(endpoint);
    const socketPath = target.startsWith("unix:") ? target.slice("unix:".length) : undefined;
    const url = `${secure ? "https" : "http"}://${socketPath === undefined ? target : "localhost"}${path}`;
    const where = socketPath === undefined ? {} : { socketPath };
    const tls = secure ? { secureContext: this.#context, rejectUnauthorized: this.#rejectUnauthorized } : {};
    return new Promise((resolve, reject) => {
      const request = (secure ? requestSecure : requestPlain)(
        url,
        { agent: false, timeout: timeoutMs, ...where, ...tls },
        (response) => {
          const pieces: Buffer[] = [];
          response.on("data", (piece: Buffer) => pieces.push(piece));
          response.on("error", reject);
          response.on("end", () => {
            if (response.statusCode === 200) resolve(Buffer.concat(pieces).toString("utf8"));
            else reject(new Error(`${url} answers with status ${response.statusCode}`));
          });
        },
      );
      request.on("timeout", () => request.destroy(new Error(`${url} does not answer`)));
      request.on("error", reject);
      request.end();
    });
  }

  isSecure(endpoint: string): boolean {
    return /^(https|unixs):/i.test(endpoint) || (!/^(http|unix):/i.test(endpoint) && this.#isSecureByDefault);
  }
}

function read(flag: string, path: string | undefined): string | undefined {
  if (path === undefined) return undefined;
  let text: string;
  try {
    text = pemText(path, readCertificateFile(path));
  } catch (error) {
    const missing = (error as NodeJS.ErrnoException).code === "ENOENT";
    throw new TransportError(`${flag}: open ${path}: ${missing ? "no such file or directory" : String(error)}`);
  }
  if (!/-----BEGIN [A-Z ]+-----/.test(text)) {
    throw new TransportError(`${flag}: ${path} is not a PEM file`);
  }
  return text;
}
