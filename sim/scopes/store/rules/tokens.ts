/*
 * Identifies callers with core's authenticator, and compares the result with the simple tokens that must be valid at
 * this member. Source: etcd v3 API, Auth, identity of a call.
 */

import type { Credential } from "../../../../core/index.ts";
import { type Applied, Authenticator, anonymous, type Identity } from "../../../../core/store-only.ts";
import { act } from "../../recording/recorder.ts";
import type { Committed } from "../committed-log.ts";
import type { MemberView } from "../context.ts";
import type { Caller } from "../plan.ts";
import { expectSame, show } from "./expect.ts";

export class Tokens {
  readonly #member: MemberView;
  readonly #authenticator: Authenticator;
  /** In order of last use. `index` is that of the login. */
  #issued: readonly { readonly index: number; readonly user: string; readonly usedMs: number }[] = [];

  constructor(member: MemberView) {
    this.#member = member;
    this.#authenticator = new Authenticator({ machine: member.machine, config: member.config });
  }

  applied({ entry: { index }, command }: Committed, { result }: Applied): void {
    if (result?.ok !== true) return;
    if (result.answer.type === "authenticate") {
      const { user, token, authRevision } = result.answer;
      const { logins } = this.#member.cluster;
      if (index > (logins.get(user)?.index ?? 0)) logins.set(user, { index, token, authRevision });
      this.#use(index, user);
    }
    if (command?.op !== "auth") return;
    if (command.change === "disable") this.dropAll();
    if (command.change === "changePassword" || command.change === "deleteUser") {
      this.#issued = this.#issued.filter(({ user }) => user !== command.user);
    }
  }

  /** Presents the latest token of each user. */
  checkAll(): void {
    for (const user of this.#member.cluster.logins.keys()) this.identify({ user, token: "simple" });
  }

  dropAll(): void {
    this.#issued = [];
  }

  /** Returns undefined when the member refuses the token, or has not applied its login yet. */
  identify({ user, token }: Caller): Identity | undefined {
    const { cluster, state, machine, run, name } = this.#member;
    const login = user === undefined || token === undefined ? undefined : cluster.logins.get(user);
    let credential: Credential | undefined;
    let expected: Identity | string = anonymous;
    if (user !== undefined) {
      const authRevision = login !== undefined && token === "signed" ? login.authRevision : state.auth.revision;
      expected = { type: "user", name: user, authRevision };
      if (login === undefined) credential = { type: "certificate", user };
      else if (token === "signed") credential = { type: "signed", user, authRevision };
      else {
        credential = { type: "token", token: login.token };
        if (login.index > machine.appliedIndex) expected = "later";
        else if (this.#isValid(login.index)) this.#use(login.index, user);
        else expected = "invalidAuthToken";
      }
    }
    const found = this.#authenticator.identify(credential, run.nowMs);
    const actual = found.type === "known" ? found.identity : found.type === "refused" ? found.refusal : found.type;
    const of = credential ?? "a call without a credential";
    expectSame(this.#member, "wrong-identity", {
      of: typeof of === "string" ? of : show(of),
      expected: state.auth.enabled ? expected : anonymous,
      actual,
    });
    if (typeof actual !== "string") return actual;
    run.trace?.(...act(name, `does not know the token of ${user}`));
    return undefined;
  }

  #isValid(index: number): boolean {
    const { run, config } = this.#member;
    return this.#issued.some(
      (token) => token.index === index && run.nowMs - token.usedMs < config.tokenTtlSeconds * 1_000,
    );
  }

  #use(index: number, user: string): void {
    const { run, config } = this.#member;
    const others = this.#issued.filter((token) => token.index !== index);
    this.#issued = [...others, { index, user, usedMs: run.nowMs }].slice(-config.tokensMax);
  }
}
