/*
 * Calls any method of one member by its protobuf descriptor, over gRPC or through the JSON gateway, and requests its HTTP
 * routes. A call that fails throws, so an exercise reads as a list of steps.
 */

import { type Random, refusals } from "../../../../../core/index.ts";
import { messageOf } from "../../../../../core/text.ts";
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
} from "../../../../../core/wire/any-message.ts";
import { gatewayPaths } from "../../../../../core/wire/gateway-paths.ts";
import { oneOf, someOf, withProbability } from "../../../../random-values.ts";
import { readAll, readUntil, type Signal, type Source, start, type Work, waitFor } from "../../../../run/work.ts";
import type { ExercisedCluster, MemberLink, Piece, Protocol } from "./exercised-cluster.ts";
import { fieldsText, type Journal } from "./journal.ts";
import { CallFailed, Mismatch } from "./outcomes.ts";

export type Method<In extends DescMessage, Out extends DescMessage> = DescMethod & { input: In; output: Out };

export interface CallOptions {
  /** The token of a login. Absent: that of the API, if it has one. "": none. */
  readonly token?: string;
  /** Cancels the call. */
  readonly signal?: Signal;
  /** Absent: that of the API. The member learns it too. */
  readonly timeoutMs?: number;
  /** Never through the gateway. */
  readonly isGrpc?: boolean;
  readonly requireLeader?: boolean;
  /** Gets the call, in place of the journal of the API. */
  readonly journal?: Journal;
}

export interface HttpOptions extends CallOptions {
  /** Absent: a random one. */
  readonly protocol?: Protocol;
  readonly body?: string;
  readonly headers?: { readonly [name: string]: string };
}

export interface ApiOptions {
  readonly cluster: Pick<ExercisedCluster, "later" | "isOwn" | "hasCertificates">;
  readonly gatewayPercent: number;
  /** Time limit of a call that names none. */
  readonly answerMs: number;
  readonly random: Random;
  readonly journal?: Journal;
  /** Learns each request: its gRPC path or HTTP route, and its message. */
  readonly onRequest?: ((route: string, message?: Message) => void) | undefined;
}

/** The link to one member, and its token. All stories share them. */
export interface MemberSession {
  readonly link: MemberLink;
  /** Sent with every call. */
  token: string;
  /** Routes that this release of the gateway does not have. */
  readonly lacking: Set<string>;
}

export const sessionOf = (link: MemberLink): MemberSession => ({ link, token: "", lacking: new Set() });

/** One story's view of a member. Its random stream chooses the interface of each call. */
export class MemberApi {
  readonly name: string;
  readonly session: MemberSession;
  readonly #options: ApiOptions;

  constructor(session: MemberSession, options: ApiOptions) {
    this.name = session.link.name;
    this.session = session;
    this.#options = options;
  }

  /** Returns the first response. @throws CallFailed */
  *call<In extends DescMessage, Out extends DescMessage>(
    method: Method<In, Out>,
    init: MessageInitShape<In>,
    options: CallOptions = {},
    repeatsLeft = 20,
  ): Work<MessageShape<Out>> {
    const responses = this.stream(method, [init], options);
    try {
      const response = yield* responses.next();
      if (response !== undefined) return response;
    } catch (error) {
      // A call with a certificate is refused without effect if any right changes before it is applied.
      const isOvertaken = error instanceof CallFailed && error.reason === refusals.authOldRevision.text;
      if (!isOvertaken || !this.#options.cluster.hasCertificates || repeatsLeft === 0) throw error;
      return yield* this.call(method, init, options, repeatsLeft - 1);
    } finally {
      responses.close();
    }
    throw new CallFailed(`${method.name} at ${this.name}`, "the call ended without a response");
  }

  /** Sends the requests. The source throws CallFailed when the call ends with an error, or its time is over. */
  stream<In extends DescMessage, Out extends DescMessage>(
    method: Method<In, Out>,
    inits: readonly MessageInitShape<In>[],
    options: CallOptions = {},
  ): Source<MessageShape<Out>> {
    const { session } = this;
    const messages = inits.map((init) => create(method.input, init));
    for (const message of messages) this.#options.onRequest?.(pathOf(method), message);
    let route = options.isGrpc === true ? undefined : this.#routeOf(method);
    const what = `${method.name} at ${this.name}${route === undefined ? "" : ` through ${route}`}`;
    const { journal = this.#options.journal } = options;
    const request = fieldsText(inits.length === 1 ? inits[0] : inits);
    const noteFailure = journal?.add("call", `${what}: ${request}`, { method: method.name, request });
    const overGrpc = () => this.#overGrpc(method, messages, options);
    let responses = route === undefined ? overGrpc() : this.#overJson(method, route, messages, options);
    return {
      *next() {
        try {
          const response = yield* responses.next();
          if (response !== undefined || route === undefined || !session.lacking.has(route)) return response;
          responses.close();
          [route, responses] = [undefined, overGrpc()];
          return yield* responses.next();
        } catch (error) {
          noteFailure?.(messageOf(error));
          throw failureOf(what, error);
        }
      },
      close: () => responses.close(),
    };
  }

  /** @throws CallFailed if there is no complete response */
  *http(verb: string, path: string, options: HttpOptions = {}): Work<Piece> {
    const what = `${verb} ${path} at ${this.name}`;
    this.#options.journal?.add("call", what, { method: verb, request: path });
    try {
      return yield* wholeOf(this.#send(verb, path, options, ["http2"]));
    } catch (error) {
      throw failureOf(what, error);
    }
  }

  /** Returns the first lines of a response that may never end, or fewer if it does. @throws CallFailed */
  *httpLines(verb: string, path: string, count: number, options: HttpOptions = {}): Work<readonly string[]> {
    const what = `${verb} ${path} at ${this.name}`;
    this.#options.journal?.add("call", what, { method: verb, request: path });
    const pieces = this.#send(verb, path, options, ["http2"]);
    const lines: string[] = [];
    try {
      yield* readUntil({ ...linesOf(pieces), close: pieces.close }, ({ text }) => lines.push(text) >= count);
    } catch (error) {
      throw failureOf(what, error);
    }
    return lines;
  }

  #routeOf({ name, parent }: DescMethod): string | undefined {
    const { random, gatewayPercent, cluster } = this.#options;
    // The gateway does not pass on the certificate of a client.
    if (cluster.hasCertificates || !withProbability(random, gatewayPercent)) return undefined;
    const routes = Object.entries(gatewayPaths[parent.typeName] ?? {})
      .flatMap(([path, method]) => (method === name ? `/v3/${path}` : []))
      .filter((route) => !this.session.lacking.has(route));
    return someOf(random, routes, 1)[0];
  }

  #overGrpc<In extends DescMessage, Out extends DescMessage>(
    method: Method<In, Out>,
    messages: readonly MessageShape<In>[],
    options: CallOptions,
  ): Source<MessageShape<Out>> {
    const { token = this.session.token, timeoutMs = this.#options.answerMs, requireLeader = false } = options;
    const path = pathOf(method);
    const encoded = this.#limited(options, () =>
      this.session.link.grpc({
        path,
        messages: messages.map((message) => toBinary(method.input, message)),
        staysOpen: method.methodKind === "bidi_streaming",
        metadata: { timeoutMs, requireLeader, ...(token !== "" && { token }) },
      }),
    );
    return {
      *next() {
        // A unary call has succeeded only when its status has arrived.
        const [bytes] = method.methodKind === "unary" ? yield* readAll(encoded) : [yield* encoded.next()];
        return bytes && decoded(path, () => fromBinary(method.output, bytes));
      },
      close: encoded.close,
    };
  }

  #overJson<In extends DescMessage, Out extends DescMessage>(
    method: Method<In, Out>,
    route: string,
    messages: readonly MessageShape<In>[],
    options: CallOptions,
  ): Source<MessageShape<Out>> {
    const { random } = this.#options;
    const { lacking } = this.session;
    const style = { useProtoFieldName: withProbability(random, 70), enumAsInteger: withProbability(random, 30) };
    const body = messages.map((message) => toJsonString(method.input, message, style)).join("\n");
    const headers = options.requireLeader === true ? { "grpc-metadata-hasleader": "true" } : {};
    const isUnary = method.methodKind === "unary";
    // A WebSocket does not show whether a response is complete. A stream in both directions has no end anyway.
    const others = method.methodKind === "bidi_streaming" ? (["http2", "webSocket"] as const) : (["http2"] as const);
    const pieces = this.#send("POST", route, { ...options, body, headers }, others);
    const lines = linesOf(pieces);
    return {
      *next() {
        const line = yield* isUnary ? wholeOf(pieces) : lines.next();
        if (line === undefined) return undefined;
        const { status, text } = line;
        if (status === 404 && /^Not Found$|"message": ?"Not Found"/m.test(text)) {
          lacking.add(route);
          return undefined;
        }
        const json: GatewayLine & JsonValue = decoded(route, () => JSON.parse(text));
        const error = status === 200 ? json.error : (json.error ?? json);
        if (error !== undefined) throw new Error(typeof error === "string" ? error : error.message);
        const value = isUnary ? json : (json.result ?? null);
        return decoded(route, () => fromJson(method.output, value, { ignoreUnknownFields: true }));
      },
      close: pieces.close,
    };
  }

  /** @param others the protocols that it may use instead of HTTP/1.1, if the member is Faultline's */
  #send(verb: string, path: string, options: HttpOptions, others: readonly [Protocol, ...Protocol[]]): Source<Piece> {
    const { token = this.session.token, body = "" } = options;
    const { random, cluster, onRequest } = this.#options;
    onRequest?.(path.split("?")[0] ?? path);
    const hasOthers = cluster.isOwn && !cluster.hasCertificates;
    return this.#limited(options, () =>
      this.session.link.http({
        protocol:
          options.protocol ??
          (hasOthers && withProbability(random, 20 * others.length) ? oneOf(random, others) : "http1"),
        windowBytes: [oneOf(random, [1_024, 65_535, 2 ** 20]), oneOf(random, [16_384, 2 ** 20])],
        verb,
        path,
        body,
        headers: { ...(token === "" ? {} : { authorization: token }), ...options.headers },
      }),
    );
  }

  /** Opens a source, and ends it with an error when the signal aborts or the time is over. */
  #limited<Item>({ signal, timeoutMs = this.#options.answerMs }: CallOptions, open: () => Source<Item>): Source<Item> {
    let source = signal?.isAborted === true ? undefined : open();
    let reason = "the client has cancelled it";
    let interrupt: ((error: Error) => void) | undefined;
    const close = (): void => {
      const [given, waiting] = [source, interrupt];
      // The timer below must not keep the responses in memory.
      [source, interrupt] = [undefined, undefined];
      forget?.();
      given?.close();
      waiting?.(new Error(reason));
    };
    const forget = source && signal?.listen(close);
    this.#options.cluster.later(timeoutMs, () => {
      if (source !== undefined) reason = `no answer within ${timeoutMs} ms`;
      close();
    });
    const next = (): Work<Item | undefined> =>
      waitFor((done, fail) => {
        if (source === undefined) throw new Error(reason);
        interrupt = fail;
        start(source.next(), done, fail);
      });
    return { next, close };
  }
}

const pathOf = ({ name, parent }: DescMethod): string => `/${parent.typeName}/${name}`;

function* wholeOf(source: Source<Piece>): Work<Piece> {
  const pieces = yield* readAll(source);
  return { status: pieces.at(-1)?.status ?? 0, text: pieces.map(({ text }) => text).join("") };
}

/** The lines of a response that are not empty. The last one need not end. */
function linesOf(pieces: Source<Piece>): Pick<Source<Piece>, "next"> {
  const lines: string[] = [];
  let [status, rest, hasEnded] = [0, "", false];
  return {
    *next() {
      while (lines.length === 0 && !hasEnded) {
        const piece = yield* pieces.next();
        hasEnded = piece === undefined;
        status = piece?.status ?? status;
        const [first = "", ...others] = (piece?.text ?? "\n").split("\n");
        const parts = [rest + first, ...others];
        rest = parts.pop() ?? "";
        lines.push(...parts.filter((line) => line !== ""));
      }
      const text = lines.shift();
      return text === undefined ? undefined : { status, text };
    },
  };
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
  return error instanceof Mismatch ? error : new CallFailed(what, messageOf(error));
}
