/*
 * The session that all commands of etcdctl share: endpoints, authentication and calls, which return an answer or throw
 * a CtlError. A call goes to the first endpoint that accepts it. A call that was not sent is tried at the next
 * endpoint. A call that was sent is not repeated, because it may have taken effect. Messages are those of the wire
 * protocol, because the output formats print them unchanged.
 */

import {
  create,
  type DescMessage,
  type DescMethod,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import {
  type ClientDuplexStream,
  type ClientReadableStream,
  type ServiceError,
  status as statusNumbers,
} from "@grpc/grpc-js";
import { unreachable } from "../../../core/index.ts";
import { Auth, Cluster, KV } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { type BytesResult, type CallSettings, EtcdClient } from "../../client/client.ts";
import { type Transport, TransportError } from "../../client/transport.ts";
import type { TransportFlags } from "../../client/transport-flags.ts";
import { badArguments, CtlError, ctlExit } from "../failure.ts";
import { plain } from "../raw-text.ts";
import { readPassword } from "./input.ts";
import type { Put } from "./load.ts";

export const formats = ["simple", "fields", "json", "protobuf", "table"] as const;
export type Format = (typeof formats)[number];

/** The global flags as commander parses them. */
export interface GlobalFlags extends Pick<TransportFlags, "cacert" | "cert" | "key"> {
  readonly endpoints: readonly string[];
  readonly writeOut: Format;
  readonly hex?: boolean;
  /** In milliseconds, like the next two. */
  readonly commandTimeout: number;
  readonly keepaliveTime?: number;
  readonly keepaliveTimeout?: number;
  /** 0: the default limit of the client or the server. */
  readonly maxRequestBytes?: number;
  readonly maxRecvBytes?: number;
  readonly debug?: boolean;
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly authJwtToken?: string;
  readonly insecureTransport?: string;
  readonly insecureSkipTlsVerify?: string;
}

export interface Answered<Output extends DescMessage> {
  readonly schema: Output;
  readonly message: MessageShape<Output>;
  readonly bytes: Uint8Array;
}

/** Pause between two rounds over endpoints that refuse connections. */
const retryMs = 250;
/** Time to connect to an endpoint before the next one is tried. A starting member accepts connections, and calls wait. */
const connectMs = 1_000;
/** Largest request of etcd's own client. */
const standardRequestBytesMax = 2 * 1024 * 1024;

/** Asks only at a terminal: in a script, standard input belongs to the command. */
const typedPassword = async (): Promise<string> => (process.stdin.isTTY === true ? readPassword("Password: ") : "");

interface CallOptions {
  readonly token: string | undefined;
  /** undefined: the time limit of the command. */
  readonly timeoutMs?: number | undefined;
  /** Whether to wait for a connection until the time limit. */
  readonly mayWait?: boolean;
}

export type Unary = DescMethod & { readonly methodKind: "unary" };

export class Session {
  readonly flags: GlobalFlags;
  readonly #clients = new Map<string, EtcdClient>();
  readonly #loadClients: EtcdClient[] = [];
  readonly #transport: Transport;
  /** Open streams, which would keep the process alive. */
  readonly #streams: { cancel(): void; on(event: "error", handler: () => void): unknown }[] = [];
  /** Tokens by endpoint; "" for calls that any endpoint may answer. A member may know only the tokens it issued. */
  readonly #tokens = new Map<string, Promise<string | undefined>>();
  /** Endpoints that did not serve their last call. */
  readonly #unavailable = new Set<string>();
  #user: Promise<{ readonly name: string; readonly password: string } | undefined> | undefined;

  /** @throws CtlError for an invalid endpoint */
  constructor(flags: GlobalFlags, transport: Transport) {
    this.flags = flags;
    this.#transport = transport;
    for (const endpoint of flags.endpoints) this.#client(endpoint);
  }

  get endpoints(): readonly string[] {
    return this.flags.endpoints;
  }

  /** Returns the endpoints of `--endpoints`; with `--cluster`, all client URLs that the members advertise. */
  async endpointsOf(cluster: boolean | undefined): Promise<readonly string[]> {
    if (cluster !== true) return this.endpoints;
    const { message } = await this.call(Cluster.method.memberList, { linearizable: true });
    return message.members.flatMap(({ clientURLs }) => clientURLs);
  }

  /** @throws CtlError with the server's text, or the reason why no endpoint accepted the call */
  async call<Method extends Unary>(
    method: Method,
    init: MessageInitShape<Method["input"]>,
  ): Promise<Answered<Method["output"]>> {
    return this.#callFirst(method, init, await this.#tokenAt(""));
  }

  /** Sends the call to one endpoint only. `timeoutMs` replaces the time limit of the command; infinity: none. */
  async callAt<Method extends Unary>(
    endpoint: string,
    method: Method,
    init: MessageInitShape<Method["input"]>,
    timeoutMs?: number,
  ): Promise<Answered<Method["output"]>> {
    const token = await this.#tokenAt(endpoint);
    return answered(method, await this.#callEndpoint(endpoint, method, init, { token, timeoutMs }));
  }

  /** Opens a bidirectional stream of encoded messages at the first endpoint that accepts a connection. */
  async bidi(
    method: DescMethod,
    settings: Pick<CallSettings, "requireLeader"> = {},
  ): Promise<ClientDuplexStream<Buffer, Buffer>> {
    const token = await this.#tokenAt("");
    const client = await this.#reachable();
    const stream = client.open(pathOf(method), { ...settings, token });
    this.#streams.push(stream);
    return stream;
  }

  /** Sends one request and returns the stream of answers. */
  async serverStream<Method extends DescMethod>(
    method: Method,
    init: MessageInitShape<Method["input"]>,
  ): Promise<ClientReadableStream<Buffer>> {
    const token = await this.#tokenAt("");
    const client = await this.#reachable();
    const stream = client.serverStream(pathOf(method), toBinary(method.input, create(method.input, init)), { token });
    this.#streams.push(stream);
    return stream;
  }

  /** Returns all messages of a stream. @throws CtlError if it fails or exceeds the time limit of the command */
  async wholeStream<Method extends DescMethod>(
    method: Method,
    init: MessageInitShape<Method["input"]>,
  ): Promise<Buffer[]> {
    const stream = await this.serverStream(method, init);
    const messages: Buffer[] = [];
    return new Promise((resolve, reject) => {
      setTimeout(() => reject(new CtlError("context deadline exceeded")), this.flags.commandTimeout).unref();
      stream.on("data", (message: Buffer) => messages.push(message));
      stream.on("error", (error: ServiceError) => {
        const code = error.code === statusNumbers.UNIMPLEMENTED ? "rpc error: code = Unimplemented desc = " : "";
        reject(new CtlError(code + streamErrorText(error)));
      });
      stream.on("end", () => resolve(messages));
    });
  }

  /** Creates clients for a load test, each with its own connection, spread over the endpoints. */
  async loadClients(count: number): Promise<Put[]> {
    const token = await this.#tokenAt("");
    return Array.from({ length: count }, (_, position): Put => {
      const client = this.#newClient(this.endpoints[position % this.endpoints.length] ?? "");
      this.#loadClients.push(client);
      return async (key, value) => {
        const request = toBinary(KV.method.put.input, create(KV.method.put.input, { key, value }));
        const settings = { timeoutMs: this.flags.commandTimeout, token };
        const result = await client.callBytes(pathOf(KV.method.put), request, settings).result;
        return result.type === "bytes" ? undefined : failureText(result);
      };
    });
  }

  /** Returns the body of an HTTP page at an endpoint. @throws Error with the reason if there is none */
  httpGet(endpoint: string, path: string): Promise<string> {
    return this.#transport.get(endpoint, path, this.flags.commandTimeout);
  }

  /** Prints why endpoints did not serve a command that failed. The error itself keeps etcdctl's text. */
  async printCauses(): Promise<void> {
    if (this.#unavailable.size === 0) return;
    const lines = [...this.#unavailable].map(async (endpoint) => {
      const cause = await this.#causeAt(endpoint);
      return cause === undefined ? "" : `${endpoint}: ${cause}\n`;
    });
    process.stderr.write((await Promise.all(lines)).join(""));
  }

  close(): void {
    for (const stream of this.#streams) {
      // The stream reports its cancellation as an error.
      stream.on("error", () => {});
      stream.cancel();
    }
    for (const client of [...this.#clients.values(), ...this.#loadClients]) client.close();
    this.#clients.clear();
  }

  // ---- inside ----------------------------------------------------------------------------------------------------

  /**
   * Calls the first endpoint that accepts a connection. If none does, it tries again until the time limit of the
   * command, because a member may still be starting.
   */
  async #callFirst<Method extends Unary>(
    method: Method,
    init: MessageInitShape<Method["input"]>,
    token: string | undefined,
  ): Promise<Answered<Method["output"]>> {
    const endMs = performance.now() + this.flags.commandTimeout;
    for (;;) {
      for (const endpoint of this.endpoints) {
        const timeoutMs = Math.max(1, endMs - performance.now());
        const isLast = endpoint === this.endpoints.at(-1);
        const result = await this.#callEndpoint(endpoint, method, init, { token, timeoutMs, mayWait: isLast });
        if (result.type === "status" && result.code === "DEADLINE_EXCEEDED")
          this.#printTimeout("no answer from", [endpoint]);
        if (result.type !== "connectionRefused") return answered(method, result);
        // A wrong certificate does not become valid by trying again.
        if (result.reason !== undefined && endpoint === this.endpoints.at(-1)) {
          this.#unavailable.delete(endpoint);
          throw new CtlError(`no connection: ${(await this.#causeAt(endpoint)) ?? result.reason}`);
        }
      }
      if (performance.now() + retryMs > endMs) throw this.#unreachable();
      await new Promise((resolve) => setTimeout(resolve, retryMs));
    }
  }

  async #causeAt(endpoint: string): Promise<string | undefined> {
    const { diagnose } = await import("../../client/diagnosis.ts");
    return diagnose(endpoint, this.#transport);
  }

  #unreachable(): CtlError {
    for (const endpoint of this.endpoints) this.#unavailable.add(endpoint);
    this.#printTimeout("no connection to", this.endpoints);
    return new CtlError("context deadline exceeded");
  }

  /** Prints the endpoints, because etcdctl's own text for a timeout does not name them. */
  #printTimeout(what: string, endpoints: readonly string[]): void {
    process.stderr.write(`${what} ${endpoints.join(", ")}; tried for ${this.flags.commandTimeout / 1000}s\n`);
  }

  async #callEndpoint<Method extends Unary>(
    endpoint: string,
    method: Method,
    init: MessageInitShape<Method["input"]>,
    { token, timeoutMs = this.flags.commandTimeout, mayWait = true }: CallOptions,
  ): Promise<BytesResult> {
    checkTexts(init);
    const bytes = toBinary(method.input, create(method.input, init));
    const bytesMax = this.flags.maxRequestBytes === 0 ? standardRequestBytesMax : this.flags.maxRequestBytes;
    if (bytes.length > (bytesMax ?? standardRequestBytesMax)) {
      throw new CtlError(`the request is larger than max (${bytes.length} vs. ${bytesMax}); give --max-request-bytes`);
    }
    const settings = { ...(timeoutMs === Number.POSITIVE_INFINITY ? {} : { timeoutMs }), token };
    const beganMs = performance.now();
    const client = this.#client(endpoint);
    const call = client.callBytes(pathOf(method), bytes, settings);
    const result = await (mayWait ? call.result : Promise.race([call.result, notConnected(client)]));
    // Without a connection, the call has not been sent.
    if (result.type === "connectionRefused") call.cancel();
    if (isServed(result)) this.#unavailable.delete(endpoint);
    else this.#unavailable.add(endpoint);
    if (this.flags.debug === true) {
      const took = `${(performance.now() - beganMs).toFixed(3)}ms`;
      const outcome = result.type === "bytes" ? `${result.bytes.length} bytes` : failureText(result);
      process.stderr.write(`${endpoint} ${pathOf(method)} ${bytes.length} bytes: ${outcome} (${took})\n`);
    }
    return result;
  }

  /** Returns the client of the first endpoint that accepts a connection. Streams do not fail over by themselves. */
  async #reachable(): Promise<EtcdClient> {
    const clients = this.endpoints.map((endpoint) => this.#client(endpoint));
    const reached = clients.map(async (client) => {
      if (await client.isReachable(this.flags.commandTimeout)) return client;
      throw new Error("not reachable");
    });
    try {
      return await Promise.any(reached);
    } catch (error) {
      if (error instanceof AggregateError) throw this.#unreachable();
      throw error;
    }
  }

  #tokenAt(endpoint: string): Promise<string | undefined> {
    let token = this.#tokens.get(endpoint);
    if (token === undefined) {
      token = this.#authenticate(endpoint);
      this.#tokens.set(endpoint, token);
    }
    return token;
  }

  /** @param endpoint "": the first one that accepts the call @returns undefined without a user or a password */
  async #authenticate(endpoint: string): Promise<string | undefined> {
    const { authJwtToken = "" } = this.flags;
    if (authJwtToken !== "") return authJwtToken;
    this.#user ??= this.#askUser();
    const user = await this.#user;
    if (user === undefined) return undefined;
    const method = Auth.method.authenticate;
    try {
      if (endpoint === "") return (await this.#callFirst(method, user, undefined)).message.token;
      return answered(method, await this.#callEndpoint(endpoint, method, user, { token: undefined })).message.token;
    } catch (error) {
      // A cluster without authentication ignores the user.
      if (!(error instanceof CtlError)) throw error;
      if (error.message === "etcdserver: authentication is not enabled") return undefined;
      throw new CtlError(error.message, ctlExit.badConnection);
    }
  }

  /** Returns undefined without a password: the call is then sent without a token, and the server refuses it. */
  async #askUser(): Promise<{ readonly name: string; readonly password: string } | undefined> {
    const { user } = this.flags;
    if (user === undefined) return undefined;
    const colon = user.indexOf(":");
    const name = colon < 0 || this.flags.password !== undefined ? user : user.slice(0, colon);
    const password = this.flags.password ?? (colon < 0 ? await typedPassword() : user.slice(colon + 1));
    return password === "" ? undefined : { name, password };
  }

  #client(endpoint: string): EtcdClient {
    let client = this.#clients.get(endpoint);
    if (client === undefined) {
      client = this.#newClient(endpoint);
      this.#clients.set(endpoint, client);
    }
    return client;
  }

  #newClient(endpoint: string): EtcdClient {
    const { target, credentials } = this.#reach(endpoint);
    return new EtcdClient({
      endpoint: target,
      credentials,
      keepaliveMs: this.flags.keepaliveTime,
      keepaliveTimeoutMs: this.flags.keepaliveTimeout,
      answerBytesMax: this.flags.maxRecvBytes || undefined,
    });
  }

  #reach(endpoint: string): ReturnType<Transport["reach"]> {
    try {
      return this.#transport.reach(endpoint);
    } catch (error) {
      if (error instanceof TransportError) throw badArguments(error.message);
      throw error;
    }
  }
}

function answered<Method extends Unary>(method: Method, result: BytesResult): Answered<Method["output"]> {
  if (result.type !== "bytes") throw new CtlError(failureText(result));
  const schema: Method["output"] = method.output;
  return { schema, message: fromBinary(schema, result.bytes), bytes: result.bytes };
}

/** Whether a member processed the call. A refusal of the request itself counts. */
const isServed = (result: BytesResult): boolean =>
  result.type === "bytes" ||
  (result.type === "status" && result.code !== "UNAVAILABLE" && result.text.startsWith("etcdserver: "));

/** @throws CtlError for a name or password that is not UTF-8. The encoder would replace its invalid bytes. */
function checkTexts(value: unknown): void {
  if (typeof value === "string") plain(value);
  else if (typeof value === "object" && value !== null && !(value instanceof Uint8Array)) {
    for (const inner of Object.values(value)) checkTexts(inner);
  }
}

const pathOf = (method: DescMethod): string => `/${method.parent.typeName}/${method.name}`;

function failureText(result: Exclude<BytesResult, { readonly type: "bytes" }>): string {
  switch (result.type) {
    case "status":
      return result.code === "DEADLINE_EXCEEDED" ? "context deadline exceeded" : result.text;
    case "connectionRefused":
      return result.reason === undefined ? "connection refused" : `no connection: ${result.reason}`;
    case "connectionLost":
      return "connection lost; the request may have taken effect";
    default:
      return unreachable(result);
  }
}

/** The text of an error that ended a stream. */
export function streamErrorText(error: ServiceError): string {
  return error.code === statusNumbers.DEADLINE_EXCEEDED ? "context deadline exceeded" : error.details;
}

/** Resolves only if there is no connection within `connectMs`. */
async function notConnected(client: EtcdClient): Promise<BytesResult> {
  if (!(await client.isReachable(connectMs))) return { type: "connectionRefused" };
  return new Promise<never>(() => {});
}
