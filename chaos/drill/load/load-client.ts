/*
 * The client with which a drill puts load on a member that it started. Calls, keep-alives and watches use the lean client
 * of `scenarios/run` on Node's sockets; the rare other streams use the gRPC library.
 */
import { readFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { connect as connectSecurely } from "node:tls";
import type { LeaseId } from "../../../core/index.ts";
import type { ByteSocket, SocketListener } from "../../../scenarios/run/clients/connection.ts";
import { GrpcClient } from "../../../scenarios/run/clients/grpc-client.ts";
import type { Cancel } from "../../../scenarios/run/clients/member-client.ts";
import {
  type BytesResult,
  type CallFailure,
  type CallSettings,
  EtcdClient,
  type KeepAliveResult,
  type Pending,
  type WatchHandlers,
  type WatchStream,
} from "../../client/client.ts";
import { AdminClient } from "../../cluster/admin-client.ts";
import type { Certificates } from "../../cluster/certificates.ts";
import { Timers } from "./timers.ts";

export class LoadClient extends EtcdClient {
  readonly #client: GrpcClient;

  /**
   * @param certificates undefined: no TLS
   * @param windowBytes the flow control window of each connection
   */
  constructor(url: string, certificates: Certificates | undefined, windowBytes?: number) {
    super(new AdminClient(certificates ?? {}).clientOptionsOf(url));
    const address = new URL(url);
    this.#client = new GrpcClient({
      scheme: address.protocol === "https:" ? "https" : "http",
      authority: address.host,
      dial: (listener) => byteSocketOf(dial(address, certificates), listener),
      later: new Timers().later,
      windowBytes,
      onMalformed: (problem) => {
        this.malformed ??= problem;
      },
    });
  }

  /** See {@link GrpcClient.unfinishedResponseBytes}. */
  get unfinishedResponseBytes(): number[] {
    return this.#client.unfinishedResponseBytes;
  }

  override callBytes(path: string, request: Uint8Array, settings: CallSettings = {}): Pending<BytesResult> {
    return pendingOf<BytesResult>(settings, (done) => this.#client.callBytes(path, request, settings, done));
  }

  override keepAlive(leaseId: LeaseId, settings: CallSettings = {}): Pending<KeepAliveResult> {
    return pendingOf<KeepAliveResult>(settings, (done) => this.#client.keepAlive(leaseId, settings, done));
  }

  override watch(handlers: WatchHandlers, settings: CallSettings = {}): WatchStream {
    return this.#client.watch(handlers, settings);
  }

  override close(): void {
    this.#client.close();
    super.close();
  }
}

/** Starts a call, and gives it its time limit. */
function pendingOf<Result>(
  { timeoutMs }: CallSettings,
  start: (done: (result: Result) => void) => Cancel,
): Pending<Result | CallFailure> {
  let resolve: (result: Result | CallFailure) => void;
  const result = new Promise<Result | CallFailure>((given) => {
    resolve = given;
  });
  const finish = (answer: Result | CallFailure): void => {
    clearTimeout(timer);
    resolve(answer);
  };
  const cancel = start(finish);
  const giveUp = (code: string, text: string): void => {
    cancel();
    finish({ type: "status", code, text });
  };
  const timer =
    timeoutMs === undefined
      ? undefined
      : setTimeout(giveUp, timeoutMs, "DEADLINE_EXCEEDED", `no answer within ${timeoutMs} ms`);
  return { result, cancel: () => giveUp("CANCELLED", "cancelled by the client") };
}

function dial(url: URL, certificates: Certificates | undefined): Socket {
  const address = { host: url.hostname, port: Number(url.port) };
  if (certificates === undefined) return connect({ ...address, noDelay: true });
  const { caFile, certFile, keyFile } = certificates;
  const files = { ca: readFileSync(caFile), cert: readFileSync(certFile), key: readFileSync(keyFile) };
  return connectSecurely({ ...address, ...files, ALPNProtocols: ["h2"] }).setNoDelay(true);
}

function byteSocketOf(socket: Socket, listener: SocketListener): ByteSocket {
  let reason: string | undefined;
  socket.on("error", (error: NodeJS.ErrnoException) => {
    reason = error.code === "ECONNREFUSED" ? undefined : error.message;
  });
  socket.on("close", () => listener.closed(reason));
  socket.on("data", listener.data);
  return { write: (bytes) => void (socket.destroyed || socket.write(bytes)), close: () => void socket.destroy() };
}
