/*
 * The address at which a process under test reaches one member. It serves gRPC and the JSON gateway with the member's own
 * servers, and passes each call to a transport, which records it and applies the faults.
 *
 * A broken connection behind the proxy breaks the client's connection too. While the member cannot be reached, new
 * connections are reset, so that a client with several endpoints chooses another one.
 */

import type { Socket } from "node:net";
import { rpcCodeNumbers } from "../../../../core/index.ts";
import { messageOf } from "../../../../core/text.ts";
import {
  droppedStatus,
  isBroken,
  probe,
  refusedStatus,
  type Status,
  type Transport,
} from "../../../../scenarios/targets/client/calls/transport.ts";
import type { Certificates } from "../../../cluster/certificates.ts";
import { tlsOptionsOf } from "../../../member/flags/tls-flags.ts";
import { GrpcTransport } from "../../../member/grpc/transport.ts";
import { serveOverHttp2 } from "../../../member/http/over-http2.ts";
import { silentLog } from "../../../member/log/log.ts";
import { http2Preface, Port, type PortTls } from "../../../member/ports/port.ts";
import { TlsMaterial } from "../../../member/ports/tls-material.ts";
import { callTargetOf } from "./call-target.ts";
import type { Forwarding } from "./forward-http.ts";
import { proxyHttp } from "./proxy-http.ts";
import { resetSocket } from "./reset-socket.ts";
import { Silence } from "./silence.ts";

const host = "127.0.0.1";
const probeEveryMs = 50;
/** The member enforces its own limits, so the proxy allows more. */
const requestBytesMax = 64 * 1024 * 1024;
const limits = {
  requestBytesMax,
  concurrentCallsMax: 2 ** 31 - 1,
  keepaliveIntervalMs: 0,
  keepaliveTimeoutMs: 0,
  keepaliveLeastMs: 0,
  certificateUsers: false,
};

interface EndpointOptions extends Omit<Forwarding, "whenReachable"> {
  readonly transport: Transport;
  /** The position of the member in the plan. */
  readonly member: number;
  readonly certificates: Certificates | undefined;
  readonly isSilent: () => boolean;
}

export class ProxyEndpoint {
  readonly #transport: Transport;
  readonly #member: number;
  readonly #isSecure: boolean;
  readonly #grpc: GrpcTransport;
  readonly #port: Port;
  readonly #silence: Silence;
  readonly #sockets = new Set<Socket>();
  /** The connections that the proxy has reset, until they have closed. */
  readonly #broken = new Set<Socket>();
  #state: "serving" | "refusing" | "closed" = "serving";

  constructor({ transport, member, certificates, isSilent, ...forwarding }: EndpointOptions) {
    this.#transport = transport;
    this.#member = member;
    this.#isSecure = certificates !== undefined;
    this.#silence = new Silence(isSilent);
    const target = callTargetOf(this.#open, {
      headOf: ({ requireLeader, credential }) => ({
        member,
        requireLeader,
        token: credential?.type === "token" ? credential.token : undefined,
      }),
      goneReason: () =>
        this.#broken.size > 0 ? droppedStatus.text : "the client canceled the call or closed its connection",
    });
    const whenReachable = (work: () => void): void => this.#probe(this.#open, work);
    const http = proxyHttp({ target, messageBytesMax: requestBytesMax }, { ...forwarding, whenReachable });
    this.#grpc = new GrpcTransport(target, limits);
    const accept = (socket: Socket): void => {
      this.#silence.add(socket);
      this.#grpc.accept(socket, { calls: true, http: (request) => serveOverHttp2(http, request) });
    };
    this.#port = new Port({
      protocols: [{ preface: http2Preface, accept }],
      http,
      secure: certificates && tlsOf(certificates),
      connectionLimit: { take: (socket) => this.#take(socket) },
    });
  }

  /** Listens on a free port, and returns the URL. */
  async listen(): Promise<string> {
    const origin = `${this.#isSecure ? "https" : "http"}://${host}`;
    return `${origin}:${await this.#port.listen({ url: `${origin}:0`, host, port: 0, secure: this.#isSecure })}`;
  }

  close(): Promise<void> {
    this.#state = "closed";
    this.#silence.close();
    this.#port.destroy();
    return this.#grpc.stop(0);
  }

  readonly #open: Transport = (head, listener) => {
    const end = (status: Status): void => {
      if (status.text === refusedStatus.text) this.#refuse();
      if (isBroken(status)) this.#reset();
      else listener.end(status);
    };
    const call = this.#transport(head, { message: listener.message, end });
    const send = (bytes: Uint8Array): void => {
      try {
        call.send(bytes);
      } catch (error) {
        // A request that the history cannot describe must not reach a member.
        call.cancel(messageOf(error));
        end({ code: rpcCodeNumbers.INVALID_ARGUMENT, text: `faultline cannot record this call: ${messageOf(error)}` });
      }
    };
    return { ...call, send };
  };

  #take(socket: Socket): boolean {
    if (this.#state !== "serving") {
      resetSocket(socket);
      return false;
    }
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
    return true;
  }

  #reset(): void {
    for (const socket of this.#sockets) {
      this.#broken.add(socket);
      // The calls of the connection end in its other listeners.
      socket.once("close", () => setImmediate(() => this.#broken.delete(socket)));
      resetSocket(socket);
    }
    this.#sockets.clear();
  }

  #refuse(): void {
    if (this.#state !== "serving") return;
    this.#state = "refusing";
    const untilReachable = (): void =>
      this.#probe(this.#transport, (status) => {
        if (this.#state !== "refusing") return;
        if (isBroken(status)) setTimeout(untilReachable, probeEveryMs).unref();
        else this.#state = "serving";
      });
    untilReachable();
  }

  #probe(transport: Transport, end: (status: Status) => void): void {
    if (this.#state !== "closed") probe(transport, this.#member, end);
  }
}

/** The proxy asks for no client certificate. */
function tlsOf({ certFile, keyFile }: Certificates): PortTls {
  const tls = tlsOptionsOf(new Map(), "client");
  return {
    tls,
    material: new TlsMaterial({ certFile, keyFile, caFile: "", crlFile: "" }, tls, silentLog),
    log: silentLog,
  };
}
