/*
 * A client that logs in with a password, and again whenever its token is no longer valid, for example after a restart of
 * the member. A member refuses such a call before it has any effect, so repeating it leaves one call in the history.
 */
import { type LeaseId, type Request, refusals } from "../../../../core/index.ts";
import {
  type CallResult,
  type CallSettings,
  type ClientOptions,
  EtcdClient,
  type KeepAliveResult,
  type Pending,
  type WatchHandlers,
  type WatchStream,
} from "../../../client/client.ts";
import { plainRange } from "../../../client/plain-range.ts";
import { needsToken } from "../../../cluster/admin-client.ts";
import type { Credentials } from "../../../cluster/credentials.ts";

const loginMs = 10_000;
const wrongPassword = refusals.authFailed.text;
/** Unlike an old token, these last until an operator changes the users. */
const lastingDenial = /user name is empty|permission denied|user name not found/;
const tokenTest = { ...plainRange, key: Buffer.from("/faultline-drill/"), countOnly: true, serializable: true };

export class LoggedInClient extends EtcdClient {
  /** Why the member has refused the user in the last finished call. Undefined if that call has ended otherwise. */
  denial: string | undefined;
  readonly #user: Credentials["user"];
  #token: string | undefined;
  #login: Promise<boolean> | undefined;
  #isPasswordWrong = false;
  #isClosed = false;

  /** @param user undefined: the client never logs in */
  constructor(options: ClientOptions, user: Credentials["user"]) {
    super(options);
    this.#user = user;
  }

  override call(request: Request, settings: CallSettings = {}): Pending<CallResult> {
    const { result, cancel } = this.#withToken(settings, (all) => super.call(request, all));
    return { result: result.then((it) => this.#noted(it)), cancel };
  }

  override keepAlive(leaseId: LeaseId, settings: CallSettings = {}): Pending<KeepAliveResult> {
    return this.#withToken(settings, (all) => super.keepAlive(leaseId, all));
  }

  /** Newer releases of etcd give their status only to a user. */
  override async version(settings: CallSettings): Promise<string | undefined> {
    if (this.#user !== undefined) await this.#withToken(settings, (all) => super.call(tokenTest, all)).result;
    return super.version(this.#settingsWithToken(settings));
  }

  /** A stream keeps the token with which it was opened, so a call tests the token first. */
  override watch(handlers: WatchHandlers, settings: CallSettings = {}): WatchStream {
    if (this.#user === undefined) return super.watch(handlers, settings);
    let isClosed = false;
    const test = this.#withToken({ timeoutMs: loginMs }, (all) => super.call(tokenTest, all));
    const opened = test.result.then(({ type }) => {
      if (isClosed || this.#isClosed) return undefined;
      if (type === "reply") return super.watch(handlers, this.#settingsWithToken(settings));
      handlers.ended("UNAVAILABLE: the member did not answer before the stream was opened");
      return undefined;
    });
    const later = (act: (stream: WatchStream) => void): void => void opened.then((stream) => stream && act(stream));
    return {
      request: (request) => later((stream) => stream.request(request)),
      taken: () => later((stream) => stream.taken()),
      close: () => {
        isClosed = true;
        later((stream) => stream.close());
      },
    };
  }

  override close(): void {
    this.#isClosed = true;
    super.close();
  }

  #noted(result: CallResult): CallResult {
    if (result.type === "status") this.denial = lastingDenial.test(result.text) ? result.text : undefined;
    else
      this.denial = result.type === "connectionRefused" && result.reason === wrongPassword ? wrongPassword : undefined;
    return result;
  }

  #withToken<Result extends CallResult | KeepAliveResult>(
    settings: CallSettings,
    send: (settings: CallSettings) => Pending<Result>,
  ): Pending<Result | { readonly type: "connectionRefused"; readonly reason?: string }> {
    if (this.#user === undefined) return send(settings);
    const used = this.#token;
    let pending = send(this.#settingsWithToken(settings));
    let isCancelled = false;
    const result = pending.result.then(async (first) => {
      if (first.type !== "status" || !needsToken.test(first.text) || this.#isClosed) return first;
      const hasToken = used !== this.#token || (await this.#logIn());
      // A login needs a quorum. Without one, the call has certainly not been carried out.
      if (!hasToken || isCancelled || this.#isClosed)
        return { type: "connectionRefused" as const, ...(this.#isPasswordWrong && { reason: wrongPassword }) };
      pending = send(this.#settingsWithToken(settings));
      return pending.result;
    });
    const cancel = (): void => {
      isCancelled = true;
      pending.cancel();
    };
    return { result, cancel };
  }

  #settingsWithToken(settings: CallSettings): CallSettings {
    return this.#token === undefined ? settings : { ...settings, token: this.#token };
  }

  /** Concurrent calls share one login. @returns whether it succeeded */
  #logIn(): Promise<boolean> {
    const { name = "", password = "" } = this.#user ?? {};
    this.#login ??= super.call({ type: "authenticate", name, password }, { timeoutMs: loginMs }).result.then((it) => {
      this.#login = undefined;
      this.#isPasswordWrong = it.type === "status" && it.text === wrongPassword;
      if (it.type !== "reply" || it.reply.answer.type !== "authenticate") return false;
      this.#token = it.reply.answer.token;
      return true;
    });
    return this.#login;
  }
}
