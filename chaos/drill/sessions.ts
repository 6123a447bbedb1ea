/*
 * Drives the sessions of a scenario over gRPC with real timers: it sends what a client, watch or final session
 * requests, and returns the results. All decisions are in the sessions, which also write the history.
 */
import { type Credential, unreachable } from "../../core/index.ts";
import { defaultCheckOptions } from "../../scenarios/check/context.ts";
import type { ClientInput, ClientOutput, ClientSession } from "../../scenarios/session/client.ts";
import type { FinalOutput, FinalSession } from "../../scenarios/session/final.ts";
import type { WatchInput, WatchOutput, WatchSession } from "../../scenarios/session/watch.ts";
import type { CallSettings, EtcdClient, Pending, WatchStream } from "../client/client.ts";

export interface SessionOptions {
  /** In the order of the plan's members. */
  readonly clients: readonly EtcdClient[];
  readonly nowMs: () => number;
  /** Receives an error that a session threw: a bug of Faultline. */
  readonly broken: (error: unknown) => void;
}

/** A set of timers that can be cancelled together. */
export class Timers {
  readonly #timers = new Set<NodeJS.Timeout>();
  #open = true;

  /** Runs `work` once after the delay, unless `close` was called before. */
  at(delayMs: number, work: () => void): void {
    if (!this.#open) return;
    const timer = setTimeout(
      () => {
        this.#timers.delete(timer);
        work();
      },
      Math.max(0, Math.ceil(delayMs)),
    );
    this.#timers.add(timer);
  }

  close(): void {
    this.#open = false;
    for (const timer of this.#timers) clearTimeout(timer);
    this.#timers.clear();
  }
}

type CallingSession = ClientSession | FinalSession;

/** Drives a client session or the session of the final reads. */
export class CallDriver {
  readonly #session: CallingSession;
  readonly #options: SessionOptions;
  readonly #onFinished: ((missing: readonly string[]) => void) | undefined;
  readonly #timers = new Timers();
  readonly #pending = new Map<number, Pending<unknown>>();
  #open = true;

  /** @param onFinished called when a FinalSession has finished */
  constructor(session: CallingSession, options: SessionOptions, onFinished?: (missing: readonly string[]) => void) {
    this.#session = session;
    this.#options = options;
    this.#onFinished = onFinished;
  }

  begin(): void {
    this.#step({ type: "wake", nowMs: this.#options.nowMs() });
  }

  /** Starts no new calls. The current one can still be answered. */
  stop(): void {
    this.#step({ type: "stop", nowMs: this.#options.nowMs() });
  }

  /** Ends all calls and timers immediately. The session records nothing more. */
  close(): void {
    this.#open = false;
    this.#timers.close();
    for (const pending of this.#pending.values()) pending.cancel();
    this.#pending.clear();
  }

  #step(input: ClientInput): void {
    if (!this.#open) return;
    try {
      for (const output of this.#session.step(input)) this.#carryOut(output);
    } catch (error) {
      this.#options.broken(error);
    }
  }

  #carryOut(output: ClientOutput | FinalOutput): void {
    switch (output.type) {
      case "call":
        this.#await(output.callId, this.#clientOf(output.member).call(output.request, settingsOf(output)));
        break;
      case "keepAlive":
        this.#await(output.callId, this.#clientOf(output.member).keepAlive(output.leaseId, settingsOf(output)));
        break;
      case "abandon":
        this.#pending.get(output.callId)?.cancel();
        this.#pending.delete(output.callId);
        break;
      case "wakeAt":
        this.#timers.at(output.atMs - this.#options.nowMs(), () =>
          this.#step({ type: "wake", nowMs: this.#options.nowMs() }),
        );
        break;
      case "finished":
        this.#onFinished?.(output.missing);
        break;
      default:
        unreachable(output);
    }
  }

  #await(callId: number, pending: Pending<WithoutCall<ClientInput>>): void {
    this.#pending.set(callId, pending);
    pending.result.then((result) => {
      // The session has abandoned this call.
      if (!this.#pending.delete(callId)) return;
      this.#step({ ...result, callId, nowMs: this.#options.nowMs() } as ClientInput);
    }, this.#options.broken);
  }

  #clientOf(member: number): EtcdClient {
    const client = this.#options.clients[member];
    if (client === undefined) throw new Error(`a session calls member ${member}, there is none`);
    return client;
  }
}

/** A certificate belongs to the connection; only a token is sent with the call. */
const settingsOf = ({ credential }: { readonly credential: Credential | undefined }): CallSettings =>
  credential?.type === "token" ? { token: credential.token } : {};

/** The result of a call, without call id and time. */
type WithoutCall<Of> = Of extends { readonly callId: number } ? Omit<Of, "callId" | "nowMs"> : never;

/** Silence after which a watch counts as caught up, if its range or filter leaves that unknown. */
const caughtUpAfterMs = 400;
/** Silence after which a watch that is behind counts as stuck. The watch check allows a little less. */
const stuckAfterMs = defaultCheckOptions.watchDelayMs + 500;

/** Drives one watch session, with one stream for each watch. */
export class WatchDriver {
  readonly #session: WatchSession;
  readonly #options: SessionOptions;
  readonly #timers = new Timers();
  readonly #streams = new Map<number, WatchStream>();
  #lastEventMs = 0;
  #open = true;

  constructor(session: WatchSession, options: SessionOptions) {
    this.#session = session;
    this.#options = options;
  }

  begin(): void {
    this.#step({ type: "wake", nowMs: this.#options.nowMs() });
  }

  hurry(): void {
    this.#step({ type: "hurry", nowMs: this.#options.nowMs() });
  }

  /** Whether events up to that revision may still be on their way. Silence counts from `sinceMs` at the earliest. */
  isCatchingUp(revision: number, sinceMs: number): boolean {
    if (this.#session.hasSeen(revision)) return false;
    const silentMs = this.#options.nowMs() - Math.max(sinceMs, this.#lastEventMs);
    return silentMs < (this.#session.seesEveryRevision ? stuckAfterMs : caughtUpAfterMs);
  }

  /** Lets the session close its streams and record that. */
  finish(): void {
    this.#step({ type: "close", nowMs: this.#options.nowMs() });
    this.close();
  }

  /** Ends all calls and timers immediately. The session records nothing more. */
  close(): void {
    this.#open = false;
    this.#timers.close();
    for (const stream of this.#streams.values()) stream.close();
    this.#streams.clear();
  }

  #step(input: WatchInput): void {
    if (!this.#open) return;
    try {
      for (const output of this.#session.step(input)) this.#carryOut(output);
    } catch (error) {
      this.#options.broken(error);
    }
  }

  #carryOut(output: WatchOutput): void {
    switch (output.type) {
      case "open":
        this.#openStream(output);
        break;
      case "request":
        this.#streams.get(output.watch)?.request(output.request);
        break;
      case "drained":
        this.#streams.get(output.watch)?.taken();
        break;
      case "close":
        this.#streams.get(output.watch)?.close();
        this.#streams.delete(output.watch);
        break;
      case "wakeAt":
        this.#timers.at(output.atMs - this.#options.nowMs(), () =>
          this.#step({ type: "wake", nowMs: this.#options.nowMs() }),
        );
        break;
      default:
        unreachable(output);
    }
  }

  #openStream({ watch, member, request }: Extract<WatchOutput, { type: "open" }>): void {
    const { nowMs } = this.#options;
    const stream = this.#options.clients[member]?.watch({
      reply: (reply) => {
        if (reply.events.length > 0) this.#lastEventMs = nowMs();
        this.#step({ type: "reply", nowMs: nowMs(), watch, reply });
      },
      // etcd sends a late watcher all its events in one reply, which can take longer than a stuck watch is silent.
      receiving: () => {
        this.#lastEventMs = nowMs();
      },
      ended: (reason) => {
        this.#streams.delete(watch);
        this.#step({ type: "ended", nowMs: nowMs(), watch, reason });
      },
    });
    if (stream === undefined) throw new Error(`a session watches at member ${member}, there is none`);
    this.#streams.set(watch, stream);
    stream.request(request);
  }
}
