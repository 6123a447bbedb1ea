/*
 * Carries the calls and watches of sessions to the clients of the members, with one stream for each watch.
 */
import { assert, type LeaseId, type Request } from "../../../core/index.ts";
import type { Operation } from "../../history/history.ts";
import type {
  CallMetadata,
  CallResult,
  Cancel,
  KeepAliveResult,
  MemberClient,
  OperationResult,
  WatchStream,
} from "./member-client.ts";
import type { CallerId, CallOptions, SessionCaller, SessionLinks, WatchRequest } from "./session-links.ts";

export interface LinkOptions {
  /** Returns the clients of a caller, in the order of the members. */
  readonly clientsOf: (caller: Pick<SessionCaller, "user" | "isObserver">) => readonly MemberClient[];
  readonly nowMs: () => number;
  /** Runs the handling of one result. */
  readonly handle: (work: () => void) => void;
}

interface Link {
  readonly caller: SessionCaller;
  readonly clients: readonly MemberClient[];
  lastEventMs: number;
}

export class ClientLinks implements SessionLinks {
  readonly #options: LinkOptions;
  readonly #links: Link[] = [];
  readonly #calls = new Map<number, Cancel>();
  readonly #streams = new Map<number, WatchStream>();

  constructor(options: LinkOptions) {
    this.#options = options;
  }

  connect(caller: SessionCaller): CallerId {
    return this.#links.push({ caller, clients: this.#options.clientsOf(caller), lastEventMs: 0 }) - 1;
  }

  /** When events last arrived at a watch of the caller. */
  lastEventMsOf(caller: CallerId): number {
    return this.#links[caller]?.lastEventMs ?? 0;
  }

  call(caller: CallerId, callId: number, request: Request, options: CallOptions): void {
    const { link, client } = this.#route(caller, options);
    const done = (result: CallResult): void => this.#return(link, callId, result);
    this.#calls.set(callId, client.call(request, metadataOf(options), done));
  }

  perform(caller: CallerId, callId: number, operation: Operation, options: CallOptions): boolean {
    const { link, client } = this.#route(caller, options);
    const cancel = client.perform?.(operation, (result) => this.#return(link, callId, result));
    if (cancel !== undefined) this.#calls.set(callId, cancel);
    return cancel !== undefined;
  }

  keepAlive(caller: CallerId, callId: number, leaseId: LeaseId, options: CallOptions): void {
    const { link, client } = this.#route(caller, options);
    const done = (result: KeepAliveResult): void => this.#return(link, callId, result);
    this.#calls.set(callId, client.keepAlive(leaseId, metadataOf(options), done));
  }

  abandon(callId: number): void {
    const cancel = this.#calls.get(callId);
    this.#calls.delete(callId);
    cancel?.();
  }

  openWatch(caller: CallerId, watch: number, request: WatchRequest, options: CallOptions): void {
    const { link, client } = this.#route(caller, options);
    const { nowMs, handle } = this.#options;
    // etcd sends a late watcher all its events in one reply, which can take longer than a stuck watch is silent.
    const receiving = (): void => {
      link.lastEventMs = nowMs();
    };
    const stream = client.watch({
      receiving,
      reply: (reply) => {
        if (reply.events.length > 0) receiving();
        handle(() => link.caller.receive({ type: "watchReply", watch, reply }));
      },
      ended: (reason) => {
        this.#streams.delete(watch);
        handle(() => link.caller.receive({ type: "ended", watch, reason }));
      },
    });
    this.#streams.set(watch, stream);
    stream.request(request);
  }

  requestOnWatch(watch: number, _member: number, request: WatchRequest): void {
    this.#streams.get(watch)?.request(request);
  }

  drainedWatch(watch: number): void {
    this.#streams.get(watch)?.taken();
  }

  closeWatch(watch: number): void {
    this.#streams.get(watch)?.close();
    this.#streams.delete(watch);
  }

  /** Ends all calls and streams. The sessions get no further result. */
  close(): void {
    for (const callId of this.#calls.keys()) this.abandon(callId);
    for (const watch of this.#streams.keys()) this.closeWatch(watch);
  }

  #return({ caller }: Link, callId: number, result: CallResult | KeepAliveResult | OperationResult): void {
    // Otherwise the session has abandoned this call.
    if (this.#calls.delete(callId)) this.#options.handle(() => caller.receive({ ...result, callId }));
  }

  #route(caller: CallerId, { member }: CallOptions): { readonly link: Link; readonly client: MemberClient } {
    const link = this.#links[caller];
    const client = link?.clients[member];
    assert(link !== undefined && client !== undefined, "a session calls a member that exists", caller, member);
    return { link, client };
  }
}

/** A certificate belongs to the connection; only a token is sent with the call. */
const metadataOf = ({ credential }: CallOptions): CallMetadata =>
  credential?.type === "token" ? { token: credential.token } : {};
