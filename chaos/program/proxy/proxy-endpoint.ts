/*
 * The address at which a process under test reaches one member. It serves gRPC and the JSON gateway with the member's own
 * servers, and passes each call to a transport, which records it and applies the faults.
 *
 * A broken connection behind the proxy breaks the client's connection too. While the member cannot be reached, new
 * connections are reset, so that a client with several endpoints chooses another one.
 */
import type { Socket } from "node:net";
import { rpcCodeNumbers } from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import { droppedStatus, refusedStatus, type Status, type Transport } from "../../../scenarios/program/transport.ts";
import { GrpcTransport } from "../../member/grpc/transport.ts";
import { Port } from "../../member/ports/port.ts";
import { callTargetOf } from "./call-target.ts";
import { proxyHttp } from "./proxy-http.ts";

const host = "127.0.0.1";
const probeEveryMs = 50;
/** No history records this call. Any answer of a server shows that it can be reached. */
const probePath = "/grpc.health.v1.Health/Check";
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

export class ProxyEndpoint {
  readonly #transport: Transport;
  readonly #member: number;
  readonly #grpc: GrpcTransport;
  readonly #port: Port;
  readonly #sockets = new Set<Socket>();
  #state: "serving" | "refusing" | "closed" = "serving";

  /** @param member the position of the member in the plan */
  constructor(transport: Transport, member: number) {
    this.#transport = transport;
    this.#member = member;
    const target = callTargetOf(this.#open, {
      headOf: ({ requireLeader, credential }) => ({
        member,
        requireLeader,
        token: credential?.type === "token" ? credential.token : undefined,
      }),
      goneReason: "the client canceled the call or closed its connection",
    });
    this.#grpc = new GrpcTransport(target, limits);
    this.#port = new Port({
      protocols: [this.#grpc],
      http: proxyHttp({ target, messageBytesMax: requestBytesMax }),
      connectionLimit: { take: (socket) => this.#take(socket) },
    });
  }

  /** Listens on a free port, and returns the URL. */
  async listen(): Promise<string> {
    return `http://${host}:${await this.#port.listen({ url: `http://${host}:0`, host, port: 0, secure: false })}`;
  }

  close(): Promise<void> {
    this.#state = "closed";
    this.#port.destroy();
    return this.#grpc.stop(0);
  }

  readonly #open: Transport = (head, listener) => {
    const end = (status: Status): void => {
      if (status.text === refusedStatus.text) this.#refuse();
      if (isBroken(status)) for (const socket of this.#sockets) socket.resetAndDestroy();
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
      socket.resetAndDestroy();
      return false;
    }
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
    return true;
  }

  #refuse(): void {
    if (this.#state !== "serving") return;
    this.#state = "refusing";
    this.#probe();
  }

  #probe(): void {
    if (this.#state !== "refusing") return;
    const end = (status: Status): void => {
      if (isBroken(status)) setTimeout(() => this.#probe(), probeEveryMs).unref();
      else if (this.#state === "refusing") this.#state = "serving";
    };
    const head = { member: this.#member, path: probePath, requireLeader: false, token: undefined };
    const call = this.#transport(head, { message: (_bytes, taken) => taken(), end });
    call.send(new Uint8Array(0));
    call.halfClose();
  }
}

const isBroken = ({ text }: Status): boolean => text === refusedStatus.text || text === droppedStatus.text;
