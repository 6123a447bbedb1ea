/*
 * Signed tokens (JWT), an alternative to simple tokens. Members do not store them; the public key is sufficient to
 * verify them. A token contains the user and the auth revision of its creation. It becomes invalid with any change of
 * users or roles. Source: etcd v3 API, Auth, identity of a call.
 */

import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from "node:crypto";
import type { Credential } from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import { unaryCalls } from "../../../core/wire/calls.ts";
import { pemText, readCertificateFile } from "../../client/text-file.ts";
import type { SignMethod, TokenOptions } from "../flags/token-options.ts";
import { StartError } from "../start-error.ts";
import type { CallOptions, OpenStream, StreamAnswers, UnaryAnswer } from "./call-bridge.ts";
import { type CallTarget, unknownStatus } from "./call-router.ts";

/** Loaded with the first token, because most members use simple tokens. */
const jose = () => import("jose");

/**
 * Reads the keys and signs and verifies a token with them, so that a key that does not fit is found before a login
 * needs it.
 *
 * @returns undefined for simple tokens
 * @throws StartError that names the key and the reason
 */
export async function openSignedTokens(options: TokenOptions): Promise<SignedTokens | undefined> {
  if (options.kind === "simple") return undefined;
  try {
    const tokens = new SignedTokens(options);
    await tokens.tryKeys();
    return tokens;
  } catch (error) {
    throw new StartError("cannot start", `auth: invalid auth options: ${messageOf(error)}`);
  }
}

/** @throws an error that names the file */
function readKey(path: string, parse: (content: Buffer) => KeyObject): KeyObject {
  const content = readCertificateFile(path);
  try {
    return parse(content);
  } catch (error) {
    throw new Error(`${path} does not contain a key of the expected kind: ${messageOf(error)}`);
  }
}

const readPem = (path: string, parse: (content: string) => KeyObject): KeyObject =>
  readKey(path, (content) => parse(pemText(path, content)));

export class SignedTokens {
  readonly #method: SignMethod;
  readonly #ttlMs: number;
  readonly #verifyKey: KeyObject;
  /** undefined: this member can only verify tokens. */
  readonly #signKey: KeyObject | undefined;
  readonly #options: Extract<TokenOptions, { readonly kind: "jwt" }>;

  /** @throws if a key file is missing or invalid */
  constructor(options: Extract<TokenOptions, { readonly kind: "jwt" }>) {
    this.#options = options;
    this.#method = options.method;
    this.#ttlMs = options.ttlMs;
    if (options.method.startsWith("HS")) {
      this.#verifyKey = readKey(options.privateKey, createSecretKey);
      this.#signKey = this.#verifyKey;
      return;
    }
    this.#signKey = options.privateKey === "" ? undefined : readPem(options.privateKey, createPrivateKey);
    if (options.publicKey !== "") this.#verifyKey = readPem(options.publicKey, createPublicKey);
    else if (this.#signKey !== undefined) this.#verifyKey = createPublicKey(this.#signKey);
    else throw new Error("neither a public nor a private key is given");
  }

  /** @throws an error that names the key that cannot be used, and the reason */
  async tryKeys(): Promise<void> {
    const { method, publicKey, privateKey } = this.#options;
    const problem = (path: string, error: unknown): Error =>
      new Error(`the key in ${path} cannot be used for ${method}: ${messageOf(error)}`);
    const token = await this.sign("", 0).catch((error: unknown) => {
      throw problem(privateKey, error);
    });
    const { jwtVerify, errors } = await jose();
    try {
      // Without a private key, the signature is wrong, which shows that the public key was accepted.
      await jwtVerify(token ?? unsignedToken(method), this.#verifyKey, { algorithms: [method] });
    } catch (error) {
      if (!(error instanceof errors.JWSSignatureVerificationFailed)) {
        throw problem(publicKey === "" ? privateKey : publicKey, error);
      }
      if (token !== undefined) throw new Error(`the keys in ${publicKey} and ${privateKey} do not belong together`);
    }
  }

  /** @returns undefined if this member can only verify tokens */
  async sign(user: string, authRevision: number, passwordStamp?: number): Promise<string | undefined> {
    if (this.#signKey === undefined) return undefined;
    const expirySeconds = Math.floor((Date.now() + this.#ttlMs) / 1_000);
    const { SignJWT } = await jose();
    return new SignJWT({ username: user, revision: authRevision, stamp: passwordStamp })
      .setProtectedHeader({ alg: this.#method, typ: "JWT" })
      .setExpirationTime(expirySeconds)
      .sign(this.#signKey);
  }

  async check(token: string): Promise<Credential> {
    const { jwtVerify } = await jose();
    try {
      const { payload } = await jwtVerify(token, this.#verifyKey, { algorithms: [this.#method] });
      const { username, revision, stamp } = payload;
      if (typeof username !== "string" || typeof revision !== "number" || !Number.isSafeInteger(revision)) {
        return { type: "invalid" };
      }
      return {
        type: "signed",
        user: username,
        authRevision: revision,
        ...(typeof stamp === "number" && { passwordStamp: stamp }),
      };
    } catch {
      return { type: "invalid" };
    }
  }
}

const unsignedToken = (alg: SignMethod): string =>
  [{ alg, typ: "JWT" }, {}, 0].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");

/** Verifies the tokens of incoming calls. Calls without a token and Authenticate calls pass unchanged. */
export class TokenChecker implements CallTarget {
  readonly #target: CallTarget;
  readonly #tokens: SignedTokens;

  constructor(target: CallTarget, tokens: SignedTokens) {
    this.#target = target;
    this.#tokens = tokens;
  }

  unary(path: string, bytes: Uint8Array, options: CallOptions, to: UnaryAnswer): () => void {
    const { credential } = options;
    if (credential?.type !== "token" || path === unaryCalls.authenticate.path) {
      return this.#target.unary(path, bytes, options, to);
    }
    let isCancelled = false;
    let giveUp = (): void => {
      isCancelled = true;
    };
    this.#tokens
      .check(credential.token)
      .then((checked) => {
        if (!isCancelled) giveUp = this.#target.unary(path, bytes, { ...options, credential: checked }, to);
      })
      .catch((error: unknown) => to.fail(unknownStatus(messageOf(error))));
    return () => giveUp();
  }

  open(path: string, options: CallOptions, to: StreamAnswers): OpenStream | undefined {
    const { credential } = options;
    if (credential?.type !== "token") return this.#target.open(path, options, to);
    let stream: OpenStream | undefined;
    let isChecked = false;
    // What the client sends while its token is being verified.
    const waiting: ((stream: OpenStream) => void)[] = [];
    const forward = (event: (stream: OpenStream) => void): void => {
      if (!isChecked) waiting.push(event);
      else if (stream !== undefined) event(stream);
    };
    this.#tokens
      .check(credential.token)
      .then((checked) => {
        stream = this.#target.open(path, { ...options, credential: checked }, to);
        isChecked = true;
        for (const event of waiting) forward(event);
      })
      .catch((error: unknown) => to.end(unknownStatus(messageOf(error))));
    return {
      message: (bytes) => forward((each) => each.message(bytes)),
      halfClosed: () => forward((each) => each.halfClosed()),
      gone: () => forward((each) => each.gone()),
    };
  }
}
