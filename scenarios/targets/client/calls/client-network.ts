/*
 * The network between one client and the members, with its faults. It works the same in both worlds.
 *
 * An observer sees each message before and after it passes, and may make a fault of this network at once.
 */
import { callsByPath } from "../../../../core/wire/calls.ts";
import type { Later } from "../../../later.ts";
import type { CallObserver, Side } from "../moments.ts";
import {
  type CallHead,
  type CallListener,
  droppedStatus,
  type OpenCall,
  refusedStatus,
  type Status,
  type Transport,
} from "./transport.ts";

interface NetworkOptions {
  readonly members: Transport;
  readonly later: Later;
  readonly nowMs: () => number;
  readonly observerOf: (path: string) => CallObserver | undefined;
}

interface Flow {
  readonly head: CallHead;
  readonly listener: CallListener;
  /** Undefined after the client has canceled the call. */
  observer: CallObserver | undefined;
  /** Undefined until the call has left the client, and after its connection has broken. */
  call: OpenCall | undefined;
  isDropped: boolean;
}

/** A refusal takes time. Otherwise a client that retries at once would stop virtual time. */
const refusalMs = 5;

export class ClientNetwork {
  /** The last time at which a fault of this network met a call. */
  lastDisturbedMs = Number.NEGATIVE_INFINITY;
  hasSentToken = false;
  readonly #options: NetworkOptions;
  /** Calls that have not ended for the client. */
  readonly #flows = new Set<Flow>();
  /** Messages in both directions that a slow network still carries, in order. */
  readonly #delayed: (() => void)[] = [];
  /** Messages in both directions that wait for the repair, in order. */
  readonly #held: (() => void)[] = [];
  #state: "connected" | "cutOff" | "disconnected" = "connected";
  /** The member that a disconnected client still reaches. */
  #exception = -1;
  #isPaused = false;
  #delayMs = 0;
  #losesReply = false;
  #isObserving = false;
  #lastEndMs = Number.NEGATIVE_INFINITY;

  constructor(options: NetworkOptions) {
    this.#options = options;
  }

  /** False during `cutOff`, `disconnect` and `pause`. */
  get isWorking(): boolean {
    return this.#state === "connected" && !this.#isPaused;
  }

  get isCutOff(): boolean {
    return this.#state === "cutOff";
  }

  /** The last time at which the client had an open call. */
  get lastCallMs(): number {
    return this.#flows.size > 0 ? this.#options.nowMs() : this.#lastEndMs;
  }

  readonly open = (head: CallHead, listener: CallListener): OpenCall => {
    const observer = this.#options.observerOf(head.path);
    const flow: Flow = { head, listener, observer, call: undefined, isDropped: false };
    this.#flows.add(flow);
    this.hasSentToken ||= head.token !== undefined;
    if (this.#state !== "connected") this.#noteDisturbance();
    if (this.#state === "disconnected" && head.member !== this.#exception)
      this.#options.later(refusalMs, () => this.#end(flow, refusedStatus));
    else this.#carry(() => this.#connect(flow));
    return {
      send: (bytes) => this.#send(flow, bytes),
      halfClose: () => this.#carry(() => flow.call?.halfClose()),
      cancel: (reason) => {
        flow.observer = undefined;
        // The cancellation follows a held request, so a call can take effect after its deadline.
        if (this.#remove(flow)) this.#carry(() => flow.call?.cancel(reason));
      },
    };
  };

  /** Holds all messages, as TCP does while packets are lost. */
  cutOff(): void {
    this.#state = "cutOff";
    this.#noteDisturbance();
  }

  /** @param except the position of a member that stays reachable; -1: none */
  disconnect(except = -1): void {
    this.#exception = except;
    this.#state = "disconnected";
    this.#noteDisturbance();
    // A break at a message must also lose the messages behind it.
    if (!this.#isObserving) this.#release();
    for (const flow of [...this.#flows]) if (flow.head.member !== except) this.#drop(flow);
    this.#release();
  }

  loseReply(): void {
    this.#losesReply = true;
  }

  /** Each further message takes that much longer. 0 is the repair. */
  slow(byMs: number): void {
    this.#delayMs = byMs;
  }

  /** Holds all messages while the client's process is paused. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#release();
  }

  /** Ends `cutOff` and `disconnect`. */
  reconnect(): void {
    this.#state = "connected";
    this.#release();
  }

  /** Ends all faults but `pause`, which ends with the pause of the process. */
  heal(): void {
    this.#losesReply = false;
    this.#delayMs = 0;
    this.reconnect();
  }

  #send(flow: Flow, bytes: Uint8Array): void {
    this.#observe(flow, "request", "before", bytes);
    if (!this.#flows.has(flow)) return;
    this.#carry(() => {
      flow.call?.send(bytes);
      this.#observe(flow, "request", "after", bytes);
    });
  }

  #connect(flow: Flow): void {
    if (flow.isDropped) return;
    const isUnary = callsByPath.get(flow.head.path)?.kind === "unary";
    let unaryReply: Uint8Array | undefined;
    const receive = (bytes: Uint8Array, taken: () => void): void => {
      if (!this.#flows.has(flow)) return;
      if (this.#losesReply && isUnary) {
        this.#losesReply = false;
        this.#noteDisturbance();
        for (const other of [...this.#flows]) if (other.head.member === flow.head.member) this.#drop(other);
        return;
      }
      flow.listener.message(bytes, taken);
      if (isUnary) unaryReply = bytes;
      else this.#observe(flow, "reply", "after", bytes);
    };
    flow.call = this.#options.members(flow.head, {
      message: (bytes, taken) =>
        this.#carry(() => {
          this.#observe(flow, "reply", "before", bytes);
          if (this.#isHolding) this.#held.unshift(() => receive(bytes, taken));
          else receive(bytes, taken);
        }),
      end: (status) =>
        this.#carry(() => {
          this.#end(flow, status);
          // A client accepts the reply of a unary call only with its status.
          if (unaryReply !== undefined) this.#observe(flow, "reply", "after", unaryReply);
        }),
    });
  }

  #observe(flow: Flow, kind: keyof CallObserver, side: Side, bytes: Uint8Array): void {
    if (!this.isWorking || flow.isDropped) return;
    this.#isObserving = true;
    flow.observer?.[kind](side, bytes);
    this.#isObserving = false;
  }

  get #isHolding(): boolean {
    return this.#state === "cutOff" || this.#isPaused;
  }

  #carry(deliver: () => void): void {
    if (this.#delayMs === 0 && this.#delayed.length === 0) this.#arrive(deliver);
    else {
      this.#noteDisturbance();
      this.#delayed.push(deliver);
      // Each timer takes the oldest message, so a change of the delay keeps their order.
      this.#options.later(this.#delayMs, () => this.#arrive(this.#delayed.shift() ?? deliver));
    }
  }

  #arrive(deliver: () => void): void {
    if (this.#isHolding || this.#held.length > 0) this.#held.push(deliver);
    else deliver();
  }

  #release(): void {
    while (!this.#isHolding && this.#held.length > 0) this.#held.shift()?.();
  }

  #drop(flow: Flow): void {
    flow.call?.cancel(droppedStatus.text);
    flow.call = undefined;
    flow.isDropped = true;
    this.#end(flow, droppedStatus);
  }

  #end(flow: Flow, status: Status): void {
    if (this.#remove(flow)) flow.listener.end(status);
  }

  /** Returns false if the call has ended before. */
  #remove(flow: Flow): boolean {
    if (this.#flows.has(flow)) this.#lastEndMs = this.#options.nowMs();
    return this.#flows.delete(flow);
  }

  #noteDisturbance(): void {
    if (this.#flows.size > 0) this.lastDisturbedMs = this.#options.nowMs();
  }
}
