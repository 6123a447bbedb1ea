/*
 * Handles the calls of the Auth service. The world hashes and checks passwords, because that is slow:
 *
 *    userAdd, userChangePassword   ─▶ hashPassword ─▶ proposal with the hash
 *    authenticate  ─ read index ─▶ checkPassword ─▶ proposal of a token ─▶ answer
 *                                        └── if users or roles have changed: check again ──┘
 *
 * The proposal of a token contains the auth revision at which the password was checked. It is refused if the revision
 * has changed. Otherwise:
 * 1. A client authenticates with an old password, and the member starts to check it.
 * 2. The password is changed.
 * 3. The check succeeds against the old hash, and the client gets a token that remains valid after the change.
 */

import { unreachable } from "../../assert.ts";
import type { AuthStore } from "../../auth/auth-store.ts";
import type { AuthChange } from "../../auth/change.ts";
import { anonymous, type Credential, type Identity } from "../../auth/identity.ts";
import { generateTokenPrefix } from "../../auth/token-table.ts";
import type { MemberConfig } from "../../config.ts";
import type { RequestId, Revision } from "../../ids.ts";
import type { Random } from "../../ports.ts";
import type { AuthAnswer, AuthRequest } from "../../request.ts";
import type { Outbox } from "../outbox.ts";
import type { Proposals, Settled } from "../proposals.ts";
import type { AcceptedCall, Authenticator } from "./authentication.ts";

type Read = Extract<
  AuthRequest,
  { readonly type: "authStatus" | "userGet" | "userList" | "roleGet" | "roleList" | "authenticate" }
>;
type Login = Extract<AuthRequest, { readonly type: "authenticate" }>;
type WithPassword = Extract<AuthRequest, { readonly type: "userAdd" | "userChangePassword" }>;

type PasswordCall =
  | {
      readonly type: "hash";
      readonly request: WithPassword;
      readonly credential: Credential | undefined;
      readonly startedMs: number;
    }
  | {
      readonly type: "login";
      readonly request: Login;
      readonly startedMs: number;
      /** Auth revision of the current or latest password check. */
      checkedRevision: number;
      proposed: boolean;
    };

interface AuthRequestHandlerOptions {
  readonly machine: { readonly auth: AuthStore; readonly store: { readonly currentRevision: Revision } };
  readonly config: MemberConfig;
  readonly outbox: Outbox;
  readonly authenticator: Authenticator;
  readonly proposals: Pick<Proposals, "propose">;
  /** Generates the secret part of tokens. */
  readonly random: Random;
}

/** Holds at most `passwordCallsMax` calls, each for at most `requestTimeoutMs`. */
export class AuthRequestHandler {
  readonly #options: AuthRequestHandlerOptions;
  readonly #calls = new Map<RequestId, PasswordCall>();

  constructor(options: AuthRequestHandlerOptions) {
    this.#options = options;
  }

  /** Proposes a change, after its password was hashed. */
  write(
    requestId: RequestId,
    request: Exclude<AuthRequest, Read>,
    { identity, credential, nowMs }: AcceptedCall,
  ): void {
    switch (request.type) {
      case "userAdd":
        if (request.noPassword) {
          const { name } = request;
          this.#propose(requestId, { type: "userAdd", name, passwordHash: "", noPassword: true }, identity, nowMs);
        } else this.#hash(requestId, request, credential, nowMs);
        return;
      case "userChangePassword":
        this.#hash(requestId, request, credential, nowMs);
        return;
      case "authEnable":
      case "authDisable":
      case "userDelete":
      case "userGrantRole":
      case "userRevokeRole":
      case "roleAdd":
      case "roleDelete":
      case "roleGrantPermission":
      case "roleRevokePermission":
        this.#propose(requestId, request, identity, nowMs);
        return;
      default:
        unreachable(request);
    }
  }

  /** Answers from the applied state, or starts a password check. */
  serve(requestId: RequestId, request: Read, nowMs: number): void {
    const { auth } = this.#options.machine;
    switch (request.type) {
      case "authStatus":
        this.#answer(requestId, { type: "authStatus", enabled: auth.enabled, authRevision: auth.revision });
        return;
      case "userGet": {
        const user = auth.user(request.name);
        if (user === undefined) this.#options.outbox.refuse(requestId, "userNotFound");
        else this.#answer(requestId, { type: "userGet", roles: user.roles });
        return;
      }
      case "userList":
        this.#answer(requestId, { type: "userList", names: auth.userNames });
        return;
      case "roleGet": {
        const permissions = auth.permissionsOf(request.role);
        if (permissions === undefined) this.#options.outbox.refuse(requestId, "roleNotFound");
        else this.#answer(requestId, { type: "roleGet", permissions });
        return;
      }
      case "roleList":
        this.#answer(requestId, { type: "roleList", names: auth.roleNames });
        return;
      case "authenticate": {
        if (this.#isFull(requestId)) return;
        const call: PasswordCall = { type: "login", request, startedMs: nowMs, checkedRevision: 0, proposed: false };
        this.#calls.set(requestId, call);
        this.#check(requestId, call);
        return;
      }
      default:
        unreachable(request);
    }
  }

  passwordHashed(requestId: RequestId, hash: string, nowMs: number): void {
    const call = this.#calls.get(requestId);
    if (call?.type !== "hash") return;
    this.#calls.delete(requestId);
    const { request, credential } = call;
    // Hashing is slow, so the token may have ended since the call arrived.
    const caller = this.#options.authenticator.identify(credential, nowMs, request);
    if (caller.type !== "known") {
      this.#end(requestId, caller.type === "refused" ? caller.refusal : "invalidAuthToken");
      return;
    }
    const { name } = request;
    const change: AuthChange =
      request.type === "userAdd"
        ? { type: "userAdd", name, passwordHash: hash, noPassword: false }
        : { type: "userChangePassword", name, passwordHash: hash };
    this.#propose(requestId, change, caller.identity, nowMs);
  }

  passwordChecked(requestId: RequestId, matches: boolean, nowMs: number): void {
    const call = this.#calls.get(requestId);
    if (call?.type !== "login" || call.proposed) return;
    const { machine, config, random, proposals } = this.#options;
    const { checkedRevision } = call;
    if (checkedRevision !== machine.auth.revision) {
      this.#check(requestId, call);
      return;
    }
    if (!matches) {
      this.#end(requestId, "authFailed");
      return;
    }
    const tokenPrefix = config.simpleTokens ? generateTokenPrefix(random) : "";
    const change: AuthChange = { type: "authenticate", name: call.request.name, tokenPrefix, checkedRevision };
    const refusal = proposals.propose({ type: "auth", change }, { requestId, nowMs, identity: anonymous });
    if (refusal === undefined) call.proposed = true;
    else this.#end(requestId, refusal);
  }

  /** Returns true when the call is not finished: the auth revision has changed, so the password is checked again. */
  settled({ requestId, result }: Settled): boolean {
    if (this.#calls.size === 0) return false;
    const call = this.#calls.get(requestId);
    if (call?.type !== "login") return false;
    if (!result.ok && result.refusal === "authOldRevision") {
      call.proposed = false;
      this.#check(requestId, call);
      return true;
    }
    this.#calls.delete(requestId);
    return false;
  }

  /** The client no longer waits. */
  clientGone(requestId: RequestId): void {
    this.#calls.delete(requestId);
  }

  tick(nowMs: number): void {
    if (this.#calls.size === 0) return;
    for (const [requestId, call] of this.#calls) {
      if (nowMs - call.startedMs < this.#options.config.requestTimeoutMs) return;
      // Proposals have their own timeout.
      if (call.type === "hash" || !call.proposed) this.#end(requestId, "timedOut");
    }
  }

  #hash(requestId: RequestId, request: WithPassword, credential: Credential | undefined, nowMs: number): void {
    if (this.#isFull(requestId)) return;
    this.#calls.set(requestId, { type: "hash", request, credential, startedMs: nowMs });
    this.#options.outbox.push({ type: "hashPassword", requestId, password: request.password });
  }

  #check(requestId: RequestId, call: Extract<PasswordCall, { readonly type: "login" }>): void {
    const { auth } = this.#options.machine;
    const { name, password } = call.request;
    if (!auth.enabled) {
      this.#end(requestId, "authNotEnabled");
      return;
    }
    const user = auth.user(name);
    if (user === undefined) {
      this.#end(requestId, "authFailed");
      return;
    }
    if (user.noPassword) {
      this.#end(requestId, "authNoPassword");
      return;
    }
    call.checkedRevision = auth.revision;
    this.#options.outbox.push({ type: "checkPassword", requestId, password, hash: user.passwordHash });
  }

  #propose(requestId: RequestId, change: AuthChange, identity: Identity, nowMs: number): void {
    const refusal = this.#options.proposals.propose({ type: "auth", change }, { requestId, nowMs, identity });
    if (refusal !== undefined) this.#options.outbox.refuse(requestId, refusal);
  }

  #answer(requestId: RequestId, answer: AuthAnswer): void {
    this.#options.outbox.answer(requestId, this.#options.machine.store.currentRevision, answer);
  }

  #end(requestId: RequestId, refusal: Parameters<Outbox["refuse"]>[1]): void {
    this.#calls.delete(requestId);
    this.#options.outbox.refuse(requestId, refusal);
  }

  #isFull(requestId: RequestId): boolean {
    if (this.#calls.size < this.#options.config.passwordCallsMax) return false;
    this.#options.outbox.refuse(requestId, "tooManyRequests");
    return true;
  }
}

/** Calls that change nothing. Authentication starts with a read, so it is one of them. */
export function isAuthRead(request: AuthRequest): request is Read {
  switch (request.type) {
    case "authStatus":
    case "userGet":
    case "userList":
    case "roleGet":
    case "roleList":
    case "authenticate":
      return true;
    default:
      // All other requests change users, roles or settings.
      return false;
  }
}
