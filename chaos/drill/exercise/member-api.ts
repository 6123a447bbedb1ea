/*
 * Calls any method of one member by its protobuf descriptor, over gRPC or through the JSON gateway, and requests its HTTP
 * routes. A call that fails throws, so an exercise reads as a list of steps.
 */

import {
  create,
  type DescMessage,
  type DescMethod,
  fromBinary,
  fromJson,
  type JsonValue,
  type Message,
  type MessageInitShape,
  type MessageShape,
  toBinary,
  toJsonString,
} from "@bufbuild/protobuf";
import { type Random, refusals } from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import { oneOf, someOf, withProbability } from "../../../scenarios/random-values.ts";
import { EtcdClient } from "../../client/client.ts";
import { AdminClient } from "../../cluster/admin-client.ts";
import type { Certificates } from "../../cluster/certificates.ts";
import type { MemberAddresses } from "../../cluster/member-flags.ts";
import { jsonRoutes } from "../../member/http/json/routes.ts";
import { HttpClient, linesOf, type Piece, type Protocol, wholeOf } from "./http-client.ts";
import { CallFailed, Mismatch } from "./outcomes.ts";

export type Method<In extends DescMessage, Out extends DescMessage> = DescMethod & { input: In; output: Out };

export interface CallOptions {
  /** The token of a login. Absent: that of the API, if it has one. "": none. */
  readonly token?: string;
  /** Cancels the call. */
  readonly signal?: AbortSignal;
  /** Absent: that of the API. The member learns it too. */
  readonly timeoutMs?: number;
  /** Never through the gateway. */
  readonly isGrpc?: boolean;
  readonly requireLeader?: boolean;
}

export interface HttpOptions extends CallOptions {
  readonly body?: string;
  readonly headers?: { readonly [name: string]: string };
}

export interface ApiOptions {
  readonly certificates: Certificates | undefined;
  readonly gatewayPercent: number;
  /** Time limit of a call that names none. */
  readonly answerMs: number;
  /** The member is Faultline's. */
  readonly isOwn: boolean;
  readonly random: Random;
  /** Learns each request: its gRPC path or HTTP route, and its message. */
  readonly onRequest?: ((route: string, message?: Message) => void) | undefined;
}

/** The connections to one member, and its token. All stories share them. */
export class MemberSession {
  readonly name: string;
  readonly grpc: EtcdClient;
  readonly http: HttpClient;
  /** Sent with every call. */
  token = "";
  /** Routes that this release of the gateway does not have. */
  readonly lacking = new Set<string>();

  constructor({ name, clientUrl }: MemberAddresses, files: Certificates | undefined) {
    this.name = name;
    this.grpc = new EtcdClient(new AdminClient(files ?? {}).clientOptionsOf(clientUrl));
    this.http = new HttpClient(clientUrl, files);
  }

  close(): void {
    this.grpc.close();
    this.http.close();
  }
}

/** One story's view of a member. Its random stream chooses the interface of each call. */
export class MemberApi {
  readonly name: string;
  readonly session: MemberSession;
  readonly #options: ApiOptions;

  constructor(session: MemberSession, options: ApiOptions) {
    this.name = session.name;
    this.session = session;
    this.#options = options;
  }

  /** Returns the first response. @throws CallFailed */
  async call<In extends DescMessage, Out extends DescMessage>(
    method: Method<In, Out>,
    init: MessageInitShape<In>,
    options: CallOptions = {},
    repeatsLeft = 20,
  ): Promise<MessageShape<Out>> {
    try {
      for await (const response of this.stream(method, [init], options)) return response;
    } catch (error) {
      // A call with a certificate is refused without effect if any right changes before it is applied.
      const isOvertaken = error instanceof CallFailed && error.reason === refusals.authOldRevision.text;
      if (!isOvertaken || this.#options.certificates === undefined || repeatsLeft === 0) throw error;
      return this.call(method, init, options, repeatsLeft - 1);
    }
    throw new CallFailed(`${method.name} at ${this.name}`, "the call ended without a response");
  }

  /**
   * Sends the requests, and yields the responses. Leaving the loop cancels the call.
   *
   * @throws CallFailed when the call ends with an error, or its time is over
   */
  async *stream<In extends DescMessage, Out extends DescMessage>(
    method: Method<In, Out>,
    inits: readonly MessageInitShape<In>[],
    given: CallOptions = {},
  ): AsyncGenerator<MessageShape<Out>> {
    const options = { token: this.session.token, timeoutMs: this.#options.answerMs, ...given };
    const messages = inits.map((init) => create(method.input, init));
    const path = `/${method.parent.typeName}/${method.name}`;
    for (const message of messages) this.#options.onRequest?.(path, message);
    const route = options.isGrpc === true ? undefined : this.#routeOf(path);
    try {
      if (route !== undefined) yield* this.#overJson(method, route, messages, options);
      if (route === undefined || this.session.lacking.has(route))
        yield* this.#overGrpc(method, path, messages, options);
    } catch (error) {
      throw failureOf(`${method.name} at ${this.name}${route === undefined ? "" : ` through ${route}`}`, error);
    }
  }

  /** @throws CallFailed if there is no complete response */
  async http(verb: string, path: string, options: HttpOptions = {}): Promise<Piece> {
    try {
      return await wholeOf(this.#send(verb, path, options, ["http2"]));
    } catch (error) {
      throw failureOf(`${verb} ${path} at ${this.name}`, error);
    }
  }

  #routeOf(path: string): string | undefined {
    const { random, gatewayPercent, certificates } = this.#options;
    // The gateway does not pass on the certificate of a client.
    if (certificates !== undefined || !withProbability(random, gatewayPercent)) return undefined;
    const routes = [...jsonRoutes].filter(
      ([route, method]) => method.path === path && !this.session.lacking.has(route),
    );
    return someOf(random, routes, 1)[0]?.[0];
  }

  async *#overGrpc<In extends DescMessage, Out extends DescMessage>(
    method: Method<In, Out>,
    path: string,
    messages: readonly MessageShape<In>[],
    { token, signal, ...settings }: CallOptions,
  ): AsyncGenerator<MessageShape<Out>> {
    signal?.throwIfAborted();
    const call = this.session.grpc.open(path, token ? { ...settings, token } : settings);
    const cancel = (): void => call.cancel();
    // The loop below reports errors. The library emits one more after `cancel`.
    call.on("error", () => undefined);
    signal?.addEventListener("abort", cancel);
    try {
      for (const message of messages) call.write(Buffer.from(toBinary(method.input, message)));
      if (method.methodKind !== "bidi_streaming") call.end();
      const isUnary = method.methodKind === "unary";
      const held: MessageShape<Out>[] = [];
      for await (const bytes of call) {
        const response = decoded(path, () => fromBinary(method.output, bytes));
        // A unary call has succeeded only when its status has arrived.
        if (isUnary) held.push(response);
        else yield response;
      }
      yield* held;
    } finally {
      signal?.removeEventListener("abort", cancel);
      cancel();
    }
  }

  async *#overJson<In extends DescMessage, Out extends DescMessage>(
    method: Method<In, Out>,
    route: string,
    messages: readonly MessageShape<In>[],
    options: CallOptions,
  ): AsyncGenerator<MessageShape<Out>> {
    const { random } = this.#options;
    const style = { useProtoFieldName: withProbability(random, 70), enumAsInteger: withProbability(random, 30) };
    const body = messages.map((message) => toJsonString(method.input, message, style)).join("\n");
    const headers = options.requireLeader === true ? { "grpc-metadata-hasleader": "true" } : {};
    const isUnary = method.methodKind === "unary";
    // A WebSocket does not show whether a response is complete. A stream in both directions has no end anyway.
    const others = method.methodKind === "bidi_streaming" ? (["http2", "webSocket"] as const) : (["http2"] as const);
    const pieces = this.#send("POST", route, { ...options, body, headers }, others);
    for await (const { status, text } of isUnary ? [await wholeOf(pieces)] : linesOf(pieces)) {
      if (status === 404 && /^Not Found$|"message": ?"Not Found"/m.test(text)) {
        this.session.lacking.add(route);
        return;
      }
      const json: GatewayLine & JsonValue = decoded(route, () => JSON.parse(text));
      const error = status === 200 ? json.error : (json.error ?? json);
      if (error !== undefined) throw new Error(typeof error === "string" ? error : error.message);
      const value = isUnary ? json : (json.result ?? null);
      yield decoded(route, () => fromJson(method.output, value, { ignoreUnknownFields: true }));
    }
  }

  /** @param others the protocols that it may use instead of HTTP/1.1, if the member is Faultline's */
  async *#send(
    verb: string,
    path: string,
    options: HttpOptions,
    others: readonly [Protocol, ...Protocol[]],
  ): AsyncGenerator<Piece> {
    const { token = this.session.token, timeoutMs = this.#options.answerMs, body = "" } = options;
    const { random, isOwn, certificates, onRequest } = this.#options;
    onRequest?.(path.split("?")[0] ?? path);
    const hasOthers = isOwn && certificates === undefined;
    // Node 20 garbage-collects an `AbortSignal.timeout` inside `AbortSignal.any`, so this needs its own timer.
    const late = new AbortController();
    const timer = setTimeout(() => late.abort(new Error(`no answer within ${timeoutMs} ms`)), timeoutMs);
    const pieces = this.session.http.send({
      protocol: hasOthers && withProbability(random, 20 * others.length) ? oneOf(random, others) : "http1",
      windowBytes: [oneOf(random, [1_024, 65_535, 2 ** 20]), oneOf(random, [16_384, 2 ** 20])],
      verb,
      path,
      body,
      headers: { ...(token === "" ? {} : { authorization: token }), ...options.headers },
      signal: AbortSignal.any([late.signal, ...(options.signal ? [options.signal] : [])]),
    });
    try {
      yield* pieces;
    } finally {
      clearTimeout(timer);
    }
  }
}

/** A response of the gateway, or one line of a stream. */
interface GatewayLine {
  readonly result?: JsonValue;
  readonly error?: string | { readonly message?: string };
  readonly message?: string;
}

/** @throws Mismatch if the member has sent something that cannot be decoded */
export function decoded<Value>(route: string, decode: () => Value): Value {
  try {
    return decode();
  } catch (error) {
    throw new Mismatch("malformed-response", `the response to ${route} cannot be decoded: ${messageOf(error)}`);
  }
}

function failureOf(what: string, error: unknown): Error {
  if (error instanceof Mismatch) return error;
  const hasDetails = error instanceof Error && "details" in error && typeof error.details === "string";
  return new CallFailed(what, hasDetails ? String(error.details) : messageOf(error));
}
