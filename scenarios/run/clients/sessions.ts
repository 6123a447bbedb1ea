/*
 * Runs the sessions of a plan: its clients, its watches, and the reads at the end of the run. Sessions are the state
 * machines of scenarios/run/session; this file wakes them, sends what they ask for, and hands them the results.
 */

import { assert, unreachable } from "../../../core/index.ts";
import type { Violation } from "../../check/verdict.ts";
import type { Plan, PlannedCall, PlannedClient } from "../../plan/plan.ts";
import { isOfStore } from "../../workloads/index.ts";
import { type ClientInput, type ClientOutput, ClientSession } from "../session/client.ts";
import { requestOf } from "../session/convert.ts";
import { type FinalReads, FinalSession } from "../session/final.ts";
import type { Recorder } from "../session/recorder.ts";
import { type WatchInput, type WatchOutput, WatchSession } from "../session/watch.ts";
import type { CallerId, SessionLinks, SessionResult } from "./session-links.ts";

type Session = { readonly requireLeader: boolean } & (
  | { readonly kind: "client"; readonly session: ClientSession }
  | { readonly kind: "watch"; readonly session: WatchSession }
  | { readonly kind: "final"; readonly session: FinalSession }
);

export interface SessionsWorld {
  nowMs(): number;
  /** Calls `wake` for the caller at that time, in an event of its own. The time may have passed. */
  wakeAt(caller: CallerId, atMs: number): void;
  /** Whether the final reads include the member at that position. */
  servesClients(member: number): boolean;
  /** The time of a call that is planned for that time. Absent: the same. */
  readonly dueMsOf?: (plannedMs: number) => number;
  finalFinished(missing: readonly Violation[], isStale: boolean): void;
}

export class PlannedSessions {
  readonly #world: SessionsWorld;
  readonly #links: SessionLinks;
  readonly #recorder: Recorder;
  readonly #members: readonly string[];
  /** User of the final reads: root may read every key. Undefined when the clients use no authentication. */
  #finalUser: string | undefined;
  readonly #sessions = new Map<CallerId, Session>();

  constructor(options: {
    readonly plan: Pick<Plan, "clients" | "watches">;
    /** A cluster that was running before can have fewer members than the plan. */
    readonly members: readonly string[];
    readonly recorder: Recorder;
    readonly world: SessionsWorld;
    readonly links: SessionLinks;
  }) {
    const { plan, recorder } = options;
    this.#world = options.world;
    this.#links = options.links;
    this.#recorder = recorder;
    this.#members = options.members;
    for (const client of plan.clients) this.#addClient(client);
    for (const watch of plan.watches) {
      const session = new WatchSession({ watch: this.#atHome(watch), members: this.#members, recorder });
      // Half of the watches require a leader, as etcd recommends; the others stay with their member without one.
      this.#add(watch, { kind: "watch", requireLeader: (watch.client & 1) === 1, session });
    }
  }

  start(): void {
    for (const caller of this.#sessions.keys()) this.#world.wakeAt(caller, this.#world.nowMs());
  }

  /** Starts a client that is not part of the plan. @param nextCall lets it call until it is stopped */
  startClient(client: PlannedClient, nextCall?: (nowMs: number) => PlannedCall): void {
    this.#world.wakeAt(this.#addClient(client, nextCall), this.#world.nowMs());
  }

  beginFinal(how: FinalReads = {}, boundMs?: number): void {
    const isAsked = (member: number): boolean => this.#world.servesClients(member);
    const options = { members: this.#members, recorder: this.#recorder, isAsked, user: this.#finalUser };
    const session = new FinalSession({ ...how, ...options, boundMs });
    this.#world.wakeAt(this.#add({ client: 0 }, { kind: "final", requireLeader: false, session }), this.#world.nowMs());
  }

  /** Clients make no new calls, and slow watchers read everything at once. */
  stopClients(): void {
    for (const [caller, { kind, session }] of this.#sessions) {
      if (kind === "client") this.#carryOut(caller, session.step({ type: "stop", nowMs: this.#world.nowMs() }));
      else if (kind === "watch") this.#carryOut(caller, session.step({ type: "hurry", nowMs: this.#world.nowMs() }));
    }
  }

  /** Clients make no new calls. Watches continue as they are. */
  pauseClients(): void {
    for (const [caller, { kind }] of this.#sessions) {
      if (kind === "client") this.#step(caller, { type: "stop", nowMs: this.#world.nowMs() });
    }
  }

  get haveClientsFinished(): boolean {
    return [...this.#sessions.values()].every(({ kind, session }) => kind !== "client" || session.finished);
  }

  get hasCallsInFlight(): boolean {
    return [...this.#sessions.values()].some(({ kind, session }) => kind === "client" && session.isCalling);
  }

  get watches(): readonly (readonly [CallerId, WatchSession])[] {
    return [...this.#sessions].flatMap(([caller, { kind, session }]) => (kind === "watch" ? [[caller, session]] : []));
  }

  closeWatches(): void {
    for (const [caller, { kind, session }] of this.#sessions) {
      if (kind === "watch") this.#carryOut(caller, session.step({ type: "close", nowMs: this.#world.nowMs() }));
    }
  }

  /** The member at that position has logged something new. */
  noticeNews(member: number): void {
    const nowMs = this.#world.nowMs();
    for (const [caller, { kind, session }] of this.#sessions) {
      if (kind === "client" && session.noticeNews(member, nowMs)) this.#world.wakeAt(caller, nowMs);
    }
  }

  wake(caller: CallerId): void {
    this.#step(caller, { type: "wake", nowMs: this.#world.nowMs() });
  }

  #addClient(client: PlannedClient, nextCall?: (nowMs: number) => PlannedCall): CallerId {
    if (client.user !== undefined) this.#finalUser = "root";
    const session = new ClientSession({
      client: this.#atHome(client),
      members: this.#members,
      recorder: this.#recorder,
      dueMsOf: nextCall === undefined ? this.#world.dueMsOf : undefined,
      nextCall,
    });
    return this.#add(client, { kind: "client", requireLeader: client.requireLeader === true, session });
  }

  #atHome<Planned extends { readonly home: number }>(planned: Planned): Planned {
    return planned.home < this.#members.length ? planned : { ...planned, home: planned.home % this.#members.length };
  }

  #add({ client: link, user }: Pick<PlannedClient, "client" | "user">, session: Session): CallerId {
    const receive = (result: SessionResult): void => this.#step(caller, this.#inputOf(result));
    const caller: CallerId = this.#links.connect({ link, user, isObserver: session.kind !== "client", receive });
    this.#sessions.set(caller, session);
    return caller;
  }

  #inputOf(result: SessionResult): ClientInput | WatchInput {
    const nowMs = this.#world.nowMs();
    switch (result.type) {
      case "watchReply":
        return { type: "reply", nowMs, watch: result.watch, reply: result.reply };
      case "ended":
        return { type: "ended", nowMs, watch: result.watch, reason: result.reason };
      case "reply":
        return { type: "reply", nowMs, callId: result.callId, reply: result.reply };
      case "status":
      case "answer":
        return { ...result, nowMs };
      case "connectionRefused":
      case "connectionLost":
        return { type: result.type, nowMs, callId: result.callId };
      default:
        return unreachable(result);
    }
  }

  #step(caller: CallerId, input: ClientInput | WatchInput): void {
    const entry = this.#sessions.get(caller);
    if (entry === undefined) return;
    // A session gets only results of its own requests, so the input is always of the session's own kind.
    const session = entry.session as { step(input: ClientInput | WatchInput): readonly (ClientOutput | WatchOutput)[] };
    this.#carryOut(caller, session.step(input));
  }

  #carryOut(
    caller: CallerId,
    outputs: ReturnType<FinalSession["step"]> | readonly (ClientOutput | WatchOutput)[],
  ): void {
    const links = this.#links;
    const requireLeader = this.#sessions.get(caller)?.requireLeader === true;
    for (const output of outputs) {
      switch (output.type) {
        case "wakeAt":
          this.#world.wakeAt(caller, output.atMs);
          break;
        case "call": {
          const { callId, operation, member, credential } = output;
          const options = { member, credential, requireLeader };
          if (links.perform?.(caller, callId, operation, options) === true) break;
          assert(!isOfStore(operation), "only a store file has such calls");
          links.call(caller, callId, requestOf(operation), options);
          break;
        }
        case "keepAlive": {
          const { callId, leaseId, member, credential } = output;
          links.keepAlive(caller, callId, leaseId, { member, credential, requireLeader: false });
          break;
        }
        case "abandon":
          links.abandon(output.callId, output.member);
          break;
        case "open": {
          const { watch, request, member, credential } = output;
          links.openWatch(caller, watch, request, { member, credential, requireLeader });
          break;
        }
        case "request":
          links.requestOnWatch(output.watch, output.member, output.request);
          break;
        case "drained":
          links.drainedWatch(output.watch, output.member, output.replies);
          break;
        case "close":
          links.closeWatch(output.watch, output.member);
          break;
        case "finished":
          this.#world.finalFinished(output.missing, output.isStale === true);
          break;
        default:
          unreachable(output);
      }
    }
  }
}
