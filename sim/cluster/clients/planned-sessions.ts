/*
 * Runs the sessions of a plan: its clients, its watches, and the reads at the end of the run. Sessions are the state
 * machines of scenarios/session; this file wakes them, sends what they ask for, and hands them the results.
 */
import { unreachable } from "../../../core/index.ts";
import type { Plan, PlannedClient } from "../../../scenarios/plan/plan.ts";
import { type ClientInput, type ClientOutput, ClientSession } from "../../../scenarios/session/client.ts";
import { FinalSession } from "../../../scenarios/session/final.ts";
import type { Recorder } from "../../../scenarios/session/recorder.ts";
import { type WatchInput, type WatchOutput, WatchSession } from "../../../scenarios/session/watch.ts";
import { kindOrders, kinds } from "../event-kinds.ts";
import type { ClientLinks, LinksWorld } from "./client-links.ts";
import type { CallerId, Result } from "./client-traffic.ts";

type Session = { readonly requireLeader: boolean } & (
  | { readonly kind: "client"; readonly session: ClientSession }
  | { readonly kind: "watch"; readonly session: WatchSession }
  | { readonly kind: "final"; readonly session: FinalSession }
);

export interface SessionsWorld extends LinksWorld {
  finalFinished(missing: readonly string[]): void;
}

export class PlannedSessions {
  readonly #world: SessionsWorld;
  readonly #links: ClientLinks;
  readonly #recorder: Recorder;
  readonly #members: readonly string[];
  /** User of the final reads: root may read every key. Undefined when the clients use no authentication. */
  #finalUser: string | undefined;
  readonly #sessions = new Map<CallerId, Session>();

  constructor(options: {
    readonly plan: Plan;
    readonly recorder: Recorder;
    readonly world: SessionsWorld;
    readonly links: ClientLinks;
  }) {
    const { plan, recorder } = options;
    this.#world = options.world;
    this.#links = options.links;
    this.#recorder = recorder;
    this.#members = plan.members.map((member) => member.name);
    for (const client of plan.clients) this.#addClient(client);
    for (const watch of plan.watches) {
      const session = new WatchSession({ watch, members: this.#members, recorder });
      // Half of the watches require a leader, as etcd recommends; the others stay with their member without one.
      this.#add(watch.client, { kind: "watch", requireLeader: (watch.client & 1) === 1, session });
    }
  }

  start(): void {
    for (const caller of this.#sessions.keys()) this.#wakeAt(caller, this.#nowMs());
  }

  /** Starts a client that is not part of the plan. */
  startClient(client: PlannedClient): void {
    this.#wakeAt(this.#addClient(client), this.#nowMs());
  }

  beginFinal(): void {
    const isAsked = (slot: number): boolean => this.#world.hosts[slot]?.servesClients ?? false;
    const options = { members: this.#members, recorder: this.#recorder, isAsked, user: this.#finalUser };
    const session = new FinalSession(options);
    this.#wakeAt(this.#add(0, { kind: "final", requireLeader: false, session }), this.#nowMs());
  }

  /** Clients make no new calls, and slow watchers read everything at once. */
  stopClients(): void {
    for (const [caller, { kind, session }] of this.#sessions) {
      if (kind === "client") this.#carryOut(caller, session.step({ type: "stop", nowMs: this.#nowMs() }));
      else if (kind === "watch") this.#carryOut(caller, session.step({ type: "hurry", nowMs: this.#nowMs() }));
    }
  }

  closeWatches(): void {
    for (const [caller, { kind, session }] of this.#sessions) {
      if (kind === "watch") this.#carryOut(caller, session.step({ type: "close", nowMs: this.#nowMs() }));
    }
  }

  wake(caller: CallerId): void {
    this.#step(caller, { type: "wake", nowMs: this.#nowMs() });
  }

  #addClient(client: PlannedClient): CallerId {
    if (client.user !== undefined) this.#finalUser = "root";
    const session = new ClientSession({ client, members: this.#members, recorder: this.#recorder });
    return this.#add(client.client, { kind: "client", requireLeader: client.requireLeader === true, session });
  }

  #add(link: number, session: Session): CallerId {
    const caller = this.#links.connect({ link, receive: (result) => this.#step(caller, this.#inputOf(result)) });
    this.#sessions.set(caller, session);
    return caller;
  }

  #inputOf(result: Result): ClientInput | WatchInput {
    const nowMs = this.#nowMs();
    switch (result.type) {
      case "watchReply":
        return { type: "reply", nowMs, watch: result.watch, reply: result.reply };
      case "ended":
        return { type: "ended", nowMs, watch: result.watch, reason: result.reason };
      case "reply":
        return { type: "reply", nowMs, callId: result.callId, reply: result.reply };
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
          this.#wakeAt(caller, output.atMs);
          break;
        case "call": {
          const { callId, request, member, credential } = output;
          links.call(caller, callId, request, { member, credential, requireLeader });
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
          this.#world.finalFinished(output.missing);
          break;
        default:
          unreachable(output);
      }
    }
  }

  #wakeAt(caller: CallerId, atMs: number): void {
    const atUs = Math.max(this.#world.timeUs, atMs * 1_000);
    const order = kindOrders[kinds.sessionWake] ?? 0;
    this.#world.schedule.add(atUs, order, kinds.sessionWake, caller, 0, 0, undefined);
  }

  #nowMs(): number {
    return Math.floor(this.#world.timeUs / 1_000);
  }
}
