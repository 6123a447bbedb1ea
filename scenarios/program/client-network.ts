/*
 * The network between one client and the members, with its faults. It works the same in both worlds.
 */
import { callsByPath } from "../../core/wire/calls.ts";
import {
  type CallHead,
  type CallListener,
  droppedStatus,
  type OpenCall,
  refusedStatus,
  type Status,
  type Transport,
} from "./transport.ts";

interface Flow {
  readonly member: number;
  readonly listener: CallListener;
  /** Undefined until the call has left the client. */
  call: OpenCall | undefined;
}

/** A refusal takes time. Otherwise a client that retries at once would stop virtual time. */
const refusalMs = 5;

export class ClientNetwork {
  readonly #members: Transport;
  /** Calls that have not ended for the client. */
  readonly #flows = new Set<Flow>();
  /** Messages in both directions that wait for the repair, in order. */
  readonly #held: (() => void)[] = [];
  #state: "connected" | "cutOff" | "disconnected" = "connected";
  #losesReply = false;

  constructor(members: Transport) {
    this.#members = members;
  }

  readonly open = (head: CallHead, listener: CallListener): OpenCall => {
    const flow: Flow = { member: head.member, listener, call: undefined };
    this.#flows.add(flow);
    if (this.#state === "disconnected") setTimeout(() => this.#end(flow, refusedStatus), refusalMs);
    else this.#carry(() => this.#connect(flow, head));
    return {
      send: (bytes) => this.#carry(() => flow.call?.send(bytes)),
      halfClose: () => this.#carry(() => flow.call?.halfClose()),
      cancel: (reason) => {
        // The cancellation follows a held request, so a call can take effect after its deadline.
        if (this.#flows.delete(flow)) this.#carry(() => flow.call?.cancel(reason));
      },
    };
  };

  /** Holds all messages, as TCP does while packets are lost. */
  cutOff(): void {
    this.#state = "cutOff";
  }

  disconnect(): void {
    this.#state = "disconnected";
    this.#release();
    for (const flow of [...this.#flows]) this.#drop(flow);
  }

  loseReply(): void {
    this.#losesReply = true;
  }

  /** Ends `cutOff` and `disconnect`. */
  reconnect(): void {
    this.#state = "connected";
    this.#release();
  }

  heal(): void {
    this.#losesReply = false;
    this.reconnect();
  }

  #connect(flow: Flow, head: CallHead): void {
    const receive = (bytes: Uint8Array, taken: () => void): void => {
      if (!this.#flows.has(flow)) return;
      if (this.#losesReply && callsByPath.get(head.path)?.kind === "unary") {
        this.#losesReply = false;
        for (const other of [...this.#flows]) if (other.member === flow.member) this.#drop(other);
      } else flow.listener.message(bytes, taken);
    };
    flow.call = this.#members(head, {
      message: (bytes, taken) => this.#carry(() => receive(bytes, taken)),
      end: (status) => this.#carry(() => this.#end(flow, status)),
    });
  }

  #carry(deliver: () => void): void {
    if (this.#state === "cutOff" || this.#held.length > 0) this.#held.push(deliver);
    else deliver();
  }

  #release(): void {
    while (this.#held.length > 0) this.#held.shift()?.();
  }

  #drop(flow: Flow): void {
    flow.call?.cancel(droppedStatus.text);
    flow.call = undefined;
    this.#end(flow, droppedStatus);
  }

  #end(flow: Flow, status: Status): void {
    if (this.#flows.delete(flow)) flow.listener.end(status);
  }
}
