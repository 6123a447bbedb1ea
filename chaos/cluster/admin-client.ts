/*
 * A client for the calls that manage a cluster. It authenticates when a member asks for it, and repeats a call while
 * the cause of its failure can pass, for example during an election.
 */

import { setTimeout as pause } from "node:timers/promises";
import { type Request, refusals } from "../../core/index.ts";
import { messageOf } from "../../core/text.ts";
import { type Answered, answerTo, type CallResult, type ClientOptions, EtcdClient } from "../client/client.ts";
import { Transport, TransportError } from "../client/transport.ts";
import { ClusterError, OptionError } from "./cluster-error.ts";
import type { Credentials } from "./credentials.ts";

/** The last attempt of a call failed. */
export class CallError extends ClusterError {
  /** The server's text, or why there was no answer. */
  readonly reason: string;

  constructor(endpoint: string, reason: string) {
    super(`${endpoint}: ${reason}`);
    this.reason = reason;
  }
}

export interface Retrying {
  /** Tried in turn. */
  readonly endpoints: readonly string[];
  /** Aborted: the call fails with the reason of its last attempt. */
  readonly signal: AbortSignal;
  /** Called before the next attempt. It may throw to end the call. */
  readonly onRetry?: (failure: CallError) => void;
}

/** Longer than a member's own limit for a request, so that the member's reason arrives. */
const attemptMs = 10_000;
const retryMs = 25;
const passingRefusals = [refusals.learnerNotReady, refusals.tooManyLearners, refusals.notEnoughStarted];
/** The refusals after which a login can help. */
export const needsToken =
  /user name is empty|invalid auth token|revision of auth store is old|permission denied|user name not found/;

export class AdminClient {
  readonly #transport: Transport;
  readonly #user: Credentials["user"];
  readonly #clients = new Map<string, EtcdClient>();
  readonly #tokens = new Map<string, string>();

  /** @throws OptionError when a file cannot be used */
  constructor({ caFile: cacert, certFile: cert, keyFile: key, user }: Credentials) {
    this.#user = user;
    this.#transport = checked(
      () => new Transport({ cacert, cert, key, insecureTransport: true, insecureSkipTlsVerify: false }),
    );
  }

  /** An attempt without an answer may have taken effect, so the next one can be refused. @throws CallError */
  async call<Of extends Request>(request: Of, { endpoints, signal, onRetry }: Retrying): Promise<Answered<Of>> {
    let failure = new CallError(endpoints.join(","), "no answer");
    for (let attempt = 0; !signal.aborted; attempt++) {
      const endpoint = endpoints[attempt % endpoints.length] ?? "";
      const result = await this.#authenticated(endpoint, request, signal);
      const answer = answerTo(request, result);
      if (answer !== undefined) return answer;
      if (signal.aborted) break;
      failure = new CallError(endpoint, reasonOf(result));
      const isAnotherLeft = attempt + 1 < endpoints.length && failure.reason === refusals.notSupportedForLearner.text;
      if (!canPass(result) && !isAnotherLeft) break;
      onRetry?.(failure);
      await pause(result.type === "status" ? 4 * retryMs : retryMs);
    }
    throw failure;
  }

  /** Returns the body of one HTTP GET. @throws CallError */
  get(endpoint: string, path: string, timeoutMs: number): Promise<string> {
    return this.#transport.get(endpoint, path, timeoutMs).catch((error: unknown) => {
      throw new CallError(endpoint, messageOf(error));
    });
  }

  /** For a client of its own with the same certificates. @throws OptionError when the text is not an endpoint */
  clientOptionsOf(endpoint: string): ClientOptions {
    const { target, credentials } = checked(() => this.#transport.reach(endpoint));
    return { endpoint: target, credentials };
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
    this.#clients.clear();
  }

  async #authenticated(endpoint: string, request: Request, signal: AbortSignal): Promise<CallResult> {
    const result = await this.#send(endpoint, request, signal);
    if (this.#user === undefined || result.type !== "status" || !needsToken.test(result.text)) return result;
    this.#tokens.delete(endpoint);
    const login = await this.#send(endpoint, { type: "authenticate", ...this.#user }, signal);
    if (login.type !== "reply" || login.reply.answer.type !== "authenticate") return login;
    this.#tokens.set(endpoint, login.reply.answer.token);
    return this.#send(endpoint, request, signal);
  }

  async #send(endpoint: string, request: Request, signal: AbortSignal): Promise<CallResult> {
    if (signal.aborted) return { type: "connectionRefused" };
    const settings = { timeoutMs: attemptMs, token: this.#tokens.get(endpoint) };
    const { result, cancel } = this.#clientOf(endpoint).call(request, settings);
    signal.addEventListener("abort", cancel);
    return result.finally(() => signal.removeEventListener("abort", cancel));
  }

  #clientOf(endpoint: string): EtcdClient {
    let client = this.#clients.get(endpoint);
    if (client === undefined) {
      client = new EtcdClient(this.clientOptionsOf(endpoint));
      this.#clients.set(endpoint, client);
    }
    return client;
  }
}

/** Runs `work` with a signal that aborts after the time, with `outer`, and when `work` has ended. */
export async function within<Result>(
  { timeoutMs, signal: outer }: { readonly timeoutMs: number; readonly signal?: AbortSignal | undefined },
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  const timer = setTimeout(abort, timeoutMs);
  if (outer?.aborted === true) abort();
  outer?.addEventListener("abort", abort);
  try {
    return await work(controller.signal);
  } finally {
    clearTimeout(timer);
    outer?.removeEventListener("abort", abort);
    abort();
  }
}

function canPass(result: CallResult): boolean {
  if (result.type !== "status") return true;
  if (["UNAVAILABLE", "DEADLINE_EXCEEDED", "CANCELLED"].includes(result.code)) return true;
  return result.text === "context deadline exceeded" || passingRefusals.some(({ text }) => text === result.text);
}

function reasonOf(result: CallResult): string {
  if (result.type === "status") return result.code === "DEADLINE_EXCEEDED" ? "no answer" : result.text;
  return result.type === "connectionRefused" ? (result.reason ?? "connection refused") : "connection lost";
}

function checked<Result>(body: () => Result): Result {
  try {
    return body();
  } catch (error) {
    throw error instanceof TransportError ? new OptionError(error.message) : error;
  }
}
