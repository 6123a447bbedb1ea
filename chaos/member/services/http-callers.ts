/*
 * Identifies the user of an HTTP request from a browser or a client of API v2: by a password (RFC 7617), a token or a
 * client certificate. The result is a v3 client with that user's credential, so the core checks every permission.
 */
import { createHmac, randomBytes } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { TLSSocket } from "node:tls";
import { type Credential, type RefusalName, refusals } from "../../../core/index.ts";
import { credentialOf } from "../calls/call-bridge.ts";
import type { CallTarget } from "../calls/call-router.ts";
import { commonNameOf } from "../ports/certificate-rules.ts";
import { CallFailure, OwnClient } from "./client.ts";

export interface HttpCallersOptions {
  readonly target: CallTarget;
  readonly isAuthEnabled: () => boolean;
  /** The common name of a client certificate is the user of requests without another credential. */
  readonly certificateUsers: boolean;
}

/** Number of remembered logins. A further one replaces the oldest. */
const tokensMax = 1_000;

export const isRefusal = (error: unknown, ...names: readonly RefusalName[]): boolean =>
  error instanceof CallFailure && names.some((name) => refusals[name].text === error.status.text);

/** Whether the call failed because of its user: unknown, not proven, or without permission. */
export const isUnauthorized = (error: unknown): boolean =>
  isRefusal(error, "userEmpty", "userNotFound", "authFailed", "authNoPassword", "passwordTooLong") ||
  isRefusal(error, "invalidAuthToken", "authOldRevision", "permissionDenied");

export class HttpCallers {
  readonly #options: HttpCallersOptions;
  /** Tokens by a keyed hash of name and password. Each request carries the password, and bcrypt is slow. */
  readonly #tokens = new Map<string, string>();
  readonly #hashKey = randomBytes(32);

  constructor(options: HttpCallersOptions) {
    this.#options = options;
  }

  /** @throws CallFailure if authentication is enabled and the request has no valid user */
  async clientOf({ headers, socket }: IncomingMessage, signal: AbortSignal): Promise<OwnClient> {
    if (!this.#options.isAuthEnabled()) return this.#client(undefined, signal);
    const { authorization } = headers;
    if (authorization !== undefined) {
      const login = /^Basic +(.*)$/i.exec(authorization)?.[1];
      return login === undefined
        ? this.#verified(credentialOf(authorization), signal)
        : this.#logIn(Buffer.from(login, "base64").toString(), signal);
    }
    const hasName = this.#options.certificateUsers && socket instanceof TLSSocket;
    const user = hasName ? commonNameOf(socket.getPeerCertificate()) : "";
    return this.#verified(user === "" ? undefined : { type: "certificate", user }, signal);
  }

  /** @param login name:password */
  async #logIn(login: string, signal: AbortSignal): Promise<OwnClient> {
    const hash = createHmac("sha256", this.#hashKey).update(login).digest("base64");
    const token = this.#tokens.get(hash);
    try {
      if (token !== undefined) return await this.#verified({ type: "token", token }, signal);
    } catch (error) {
      // The token has expired, or the password has changed.
      if (!isUnauthorized(error)) throw error;
      this.#tokens.delete(hash);
    }
    const [name = "", ...rest] = login.split(":");
    const request = { type: "authenticate", name, password: rest.join(":") } as const;
    const { answer } = await this.#client(undefined, signal).call<"authenticate">(request);
    const [oldest = ""] = this.#tokens.keys();
    if (this.#tokens.size >= tokensMax) this.#tokens.delete(oldest);
    this.#tokens.set(hash, answer.token);
    return this.#client({ type: "token", token: answer.token }, signal);
  }

  /** Every valid user may ask for the status, and the member answers without a leader. */
  async #verified(credential: Credential | undefined, signal: AbortSignal): Promise<OwnClient> {
    const client = this.#client(credential, signal);
    await client.call<"status">({ type: "status" });
    return client;
  }

  #client(credential: Credential | undefined, signal: AbortSignal): OwnClient {
    const options = { requireLeader: false, ...(credential === undefined ? {} : { credential }) };
    return new OwnClient(this.#options.target, options, signal);
  }
}
