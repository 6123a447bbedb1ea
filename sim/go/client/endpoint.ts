/*
 * The port of its own machine at which a guest reaches one member. As at the proxy of real processes, a broken connection
 * behind it breaks the guest's connections, and the port is closed while the member cannot be reached.
 */
import { assert } from "../../../core/index.ts";
import { joined } from "../../../core/wire/http2/buffers.ts";
import {
  droppedStatus,
  isBroken,
  probe,
  refusedStatus,
  type Transport,
} from "../../../scenarios/targets/client/calls/transport.ts";
import type { Machine } from "../../machine/machine.ts";
import { byteSocketOf } from "../../machine/net/byte-socket.ts";
import type { Listener } from "../../machine/net/socket.ts";
import { readable, type Socket } from "../../machine/net/socket.ts";
import { GrpcConnection } from "./grpc-connection.ts";

/** n1 has etcd's usual port, and the others follow the habit of local clusters. */
export const portOf = (member: number): number => [2379, 22_379, 32_379][member] ?? 12_379 + member;

interface EndpointOptions {
  readonly machine: Machine;
  readonly member: number;
  readonly transport: Transport;
  /** Whether nothing of the member reaches the guest now, not even the answer to a ping. */
  readonly isSilent: () => boolean;
  /** The guest has spoken TLS or HTTP/1.1. */
  readonly onMalformed: () => void;
}

const askAgainMs = 50;

export class Endpoint {
  readonly #options: EndpointOptions;
  readonly #listener: Listener;
  /** Each function closes one connection. */
  readonly #connections = new Set<(reason: string) => void>();
  #state: "serving" | "refusing" | "closed" = "serving";

  constructor(options: EndpointOptions) {
    const { machine, member } = options;
    const listener = machine.network.listen(machine.ip, { ip: 0, port: portOf(member) });
    assert(typeof listener !== "number", "the endpoints of a machine open before its first process");
    this.#options = options;
    this.#listener = listener;
    listener.onReady = () => {
      for (const socket of listener.backlog.splice(0)) this.#accept(socket);
    };
  }

  close(reason: string): void {
    this.#state = "closed";
    this.#listener.close();
    this.#reset(reason);
  }

  #accept(socket: Socket): void {
    const { machine, member, isSilent, onMalformed } = this.#options;
    if (this.#state !== "serving") {
      socket.close();
      return;
    }
    const close = (reason: string): void => {
      if (!this.#connections.delete(close)) return;
      // Replies that were complete before the break still arrive.
      if (!isSilent()) flush();
      bytes.close();
      connection.close(reason);
    };
    const unsent: Uint8Array[] = [];
    const flush = (): void => {
      if (unsent.length === 0) return;
      if (!isSilent()) bytes.write(joined(unsent.splice(0)));
      else if (this.#connections.has(close)) machine.timeline.later(askAgainMs, flush);
    };
    const bytes = byteSocketOf(socket, {
      data: (piece) => connection.read(piece),
      closed: () => close("the client canceled the call or closed its connection"),
    });
    const connection = new GrpcConnection({
      member,
      transport: this.#open,
      write: (frames) => {
        if (unsent.push(frames) === 1) machine.timeline.later(0, flush);
      },
      onMalformed: () => {
        close("the client broke the protocol");
        onMalformed();
      },
    });
    this.#connections.add(close);
    socket.onReady(readable);
  }

  readonly #open: Transport = (head, listener) =>
    this.#options.transport(head, {
      message: listener.message,
      end: (status) => {
        if (status.text === refusedStatus.text) this.#refuse();
        if (isBroken(status)) this.#reset(droppedStatus.text);
        else listener.end(status);
      },
    });

  #reset(reason: string): void {
    for (const close of [...this.#connections]) close(reason);
  }

  #refuse(): void {
    const { machine, member, transport } = this.#options;
    if (this.#state !== "serving") return;
    this.#state = "refusing";
    const untilReachable = (): void => {
      if (this.#state !== "refusing") return;
      probe(transport, member, (status) => {
        if (isBroken(status)) machine.timeline.later(askAgainMs, untilReachable);
        else if (this.#state === "refusing") this.#state = "serving";
      });
    };
    machine.timeline.later(0, untilReachable);
  }
}
