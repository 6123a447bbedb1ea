/*
 * Identifies the caller of a request from its credential and the users and tokens that this member has applied. A
 * simple token contains the index of the log entry that created it. Until this member has applied that entry it cannot
 * validate the token, so the call waits.
 * Source: etcd v3 API, Auth, identity of a call.
 */

import type { StateMachine } from "../../apply/state-machine.ts";
import { unreachable } from "../../assert.ts";
import { anonymous, type Credential, type Identity, memberItself, type SignedLogin } from "../../auth/identity.ts";
import { passwordStampOf } from "../../auth/record.ts";
import { acceptsOlderToken } from "../../auth/signed-login.ts";
import { indexOfToken } from "../../auth/token-table.ts";
import type { MemberConfig } from "../../config.ts";
import { reached } from "../../coverage/reached.ts";
import type { RefusalName } from "../../errors.ts";
import type { Request, StreamRequest } from "../../request.ts";

export type Identified =
  | { readonly type: "known"; readonly identity: Identity }
  | { readonly type: "refused"; readonly refusal: RefusalName }
  /** Call `identify` again once the entry at that index is applied. */
  | { readonly type: "later"; readonly index: number };

/** A request whose caller is identified. */
export interface AcceptedCall {
  readonly identity: Identity;
  readonly credential: Credential | undefined;
  readonly nowMs: number;
}

/** A call that waits for the entry that created its token. */
interface PendingCall {
  readonly index: number;
  readonly startedMs: number;
  readonly resume: () => void;
  readonly refuse: (refusal: RefusalName) => void;
}

/** At most `proposalsMax` calls wait, each for at most `requestTimeoutMs`. */
export class Authenticator {
  readonly #machine: StateMachine;
  readonly #config: MemberConfig;
  /** In order of arrival. */
  #pending: PendingCall[] = [];

  constructor(options: { readonly machine: StateMachine; readonly config: MemberConfig }) {
    this.#machine = options.machine;
    this.#config = options.config;
  }

  /** While authentication is disabled, credentials are ignored and every client is anonymous. */
  identify(credential: Credential | undefined, nowMs: number, request?: Request | StreamRequest): Identified {
    const { auth, appliedIndex } = this.#machine;
    if (credential === undefined || !auth.enabled)
      return credential?.type === "member" ? memberCaller : anonymousCaller;
    switch (credential.type) {
      case "member":
        return memberCaller;
      case "invalid":
        return invalidToken;
      case "signed":
        return this.#identifySigned(credential, request);
      case "certificate":
        return userCaller(credential.user, auth.revision);
      case "token": {
        const index = this.#config.simpleTokens ? indexOfToken(credential.token) : undefined;
        if (index === undefined) return invalidToken;
        reached("auth/token-ahead-of-member", index > appliedIndex);
        if (index > appliedIndex) return { type: "later", index };
        const user = auth.tokens.use(credential.token, nowMs);
        reached("auth/token-refused", user === undefined);
        return user === undefined ? invalidToken : userCaller(user, auth.revision);
      }
      default:
        return unreachable(credential);
    }
  }

  /** A token without a stamp keeps its age, because nothing shows that its password is still valid. */
  #identifySigned(
    { user: name, authRevision, passwordStamp }: SignedLogin,
    request: Request | StreamRequest | undefined,
  ): Identified {
    const { auth, lessor } = this.#machine;
    if (passwordStamp === undefined) return userCaller(name, authRevision);
    const user = auth.user(name);
    if (user === undefined || passwordStampOf(user) !== passwordStamp)
      return { type: "refused", refusal: "authOldRevision" };
    const isAccepted =
      request !== undefined && acceptsOlderToken(request, { isRoot: auth.isRoot(name), leases: lessor });
    // An identity with a later revision would still be accepted after the next change of the password.
    return userCaller(name, isAccepted ? auth.revision : Math.min(authRevision, auth.revision));
  }

  /**
   * Whether a token with a stamp has a later auth revision than this member. Either the member lags, or the cluster was
   * restored from a snapshot. So a refusal of this token is certain only after a read index.
   */
  isAhead(credential: Credential | undefined): boolean {
    if (credential?.type !== "signed" || credential.passwordStamp === undefined) return false;
    return credential.authRevision > this.#machine.auth.revision;
  }

  /**
   * Resumes the call once the entry at its index is applied. Refuses it at the timeout, or at once if too many calls
   * wait.
   */
  addPending(call: PendingCall): void {
    if (this.#pending.length >= this.#config.proposalsMax) call.refuse("tooManyRequests");
    else this.#pending.push(call);
  }

  /** Resumes calls after entries were applied. */
  applied(): void {
    if (this.#pending.length === 0) return;
    const { appliedIndex } = this.#machine;
    const pending = this.#pending;
    this.#pending = pending.filter((call) => call.index > appliedIndex);
    for (const call of pending) {
      if (call.index <= appliedIndex) call.resume();
    }
  }

  tick(nowMs: number): void {
    if (this.#pending.length === 0) return;
    const startedMs = nowMs - this.#config.requestTimeoutMs;
    const pending = this.#pending;
    this.#pending = pending.filter((call) => call.startedMs > startedMs);
    for (const call of pending) {
      if (call.startedMs <= startedMs) call.refuse("invalidAuthToken");
    }
  }
}

const anonymousCaller: Identified = { type: "known", identity: anonymous };
const memberCaller: Identified = { type: "known", identity: memberItself };
const invalidToken: Identified = { type: "refused", refusal: "invalidAuthToken" };

const userCaller = (name: string, authRevision: number): Identified => ({
  type: "known",
  identity: { type: "user", name, authRevision },
});
