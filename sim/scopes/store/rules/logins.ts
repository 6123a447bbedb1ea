/*
 * Passes logins through core's handler of the Auth service. A password check takes time, during which the password may
 * change. A user gets a token only for the password that is valid when the token's entry is applied.
 */

import { assert, type Output, type RequestId, requestIdOf } from "../../../../core/index.ts";
import {
  type Applied,
  Authenticator,
  AuthRequestHandler,
  anonymous,
  type CommandRequest,
  type Outbox,
} from "../../../../core/store-only.ts";
import type { LoginOperation } from "../../../../scenarios/history/history.ts";
import { SimRandom } from "../../../machine/random.ts";
import { act } from "../../recording/recorder.ts";
import { type MemberView, replyOf } from "../context.ts";
import { expectSame, fail } from "./expect.ts";
import { outboxOf } from "./reads.ts";

export class Logins {
  readonly #member: MemberView;
  readonly #outbox: Outbox;
  readonly #handler: AuthRequestHandler;
  /** By request id. */
  readonly #logins: LoginOperation[] = [];
  /** By the index of the entry. */
  readonly #proposed = new Map<number, RequestId>();
  readonly #checks: Extract<Output, { type: "checkPassword" }>[] = [];

  constructor(member: MemberView) {
    const { machine, config, cluster, run } = member;
    this.#member = member;
    this.#outbox = outboxOf(member);
    const propose = (
      request: CommandRequest,
      { requestId }: { readonly requestId: RequestId | undefined },
    ): undefined => {
      assert(
        request.type === "auth" && request.change.type === "authenticate" && requestId !== undefined,
        "a login proposes a token",
      );
      const { checkedRevision } = request.change;
      cluster.log.append({ op: "login", user: this.#loginOf(requestId).user, checkedRevision }, anonymous, request);
      this.#proposed.set(cluster.log.lastIndex, requestId);
    };
    this.#handler = new AuthRequestHandler({
      authenticator: new Authenticator({ machine, config }),
      machine,
      config,
      outbox: this.#outbox,
      proposals: { propose },
      random: new SimRandom(run.steps),
    });
  }

  get isBusy(): boolean {
    return this.#checks.length > 0;
  }

  begin(login: LoginOperation): void {
    const requestId = requestIdOf(this.#logins.push(login) - 1);
    this.#handler.serve(
      requestId,
      { type: "authenticate", name: login.user, password: login.password },
      this.#member.run.nowMs,
    );
    this.#takeOutputs();
  }

  /** Completes the password checks. A password serves as its own hash. */
  advance(): void {
    for (const { requestId, password, hash } of this.#checks.splice(0)) {
      this.#handler.passwordChecked(requestId, password === hash, this.#member.run.nowMs);
      this.#takeOutputs();
    }
  }

  applied(index: number, { result }: Applied): void {
    const requestId = this.#proposed.get(index);
    if (requestId === undefined || result === undefined) return;
    if (this.#handler.settled({ requestId, result, compactTo: undefined })) this.#takeOutputs();
    else this.#checkAnswer(requestId, result.ok ? "a token" : result.refusal);
  }

  #takeOutputs(): void {
    for (const output of this.#outbox.take()) {
      if (output.type === "checkPassword") this.#checks.push(output);
      else if (output.type === "reply")
        this.#checkAnswer(output.requestId, output.reply.ok ? "a token" : output.reply.refusal);
    }
  }

  #checkAnswer(requestId: RequestId, actual: string): void {
    const { state, run, name } = this.#member;
    const login = this.#loginOf(requestId);
    const password = state.auth.users.get(login.user)?.password;
    const ofPassword = password === "" ? "authNoPassword" : password === login.password ? "a token" : "authFailed";
    run.trace?.(...act(name, `answers the login of ${login.user}: ${actual}`, replyOf(this.#member)));
    expectSame(this.#member, "wrong-identity", {
      of: login,
      expected: state.auth.enabled ? ofPassword : "authNotEnabled",
      actual,
    });
  }

  #loginOf(requestId: RequestId): LoginOperation {
    return this.#logins[requestId] ?? fail(this.#member, "wrong-identity", `login ${requestId} was never requested`);
  }
}
