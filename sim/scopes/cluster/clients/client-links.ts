/*
 * Carries calls and streams between callers and members. Callers are the planned sessions (scenarios/run) and the
 * clients of a program under test (sim/targets/client). Each message takes a delay, and messages of one stream keep their order.
 * When a member's process ends, all its connections break, and callers learn only that.
 */
import {
  defaultMemberConfig,
  type KeepAliveReply,
  type LeaseId,
  type MemberConfig,
  type RefusalName,
  type Reply,
  type Request,
  refusals,
  requestIdOf,
  type StreamReply,
  type StreamRequest,
  streamIdOf,
  unreachable,
} from "../../../../core/index.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import type { CallOptions, SessionLinks } from "../../../../scenarios/run/clients/session-links.ts";
import { combine32, remainder } from "../../../machine/random.ts";
import type { Schedule, ScheduledEvent } from "../../../machine/schedule.ts";
import { kindOrders, kinds } from "../event-kinds.ts";
import type { MemberHost } from "../machine/member-host.ts";
import { type Arrival, type Call, type CallerId, newStream, type Result, type Stream } from "./client-traffic.ts";

export interface Caller {
  /**
   * Number of the caller's link. The delays of a link depend on this number and on the messages the link has carried, so
   * a plan with one client less leaves the delays of all others as they are.
   */
  readonly link: number;
  receive(result: Result): void;
}

export interface LinksWorld {
  readonly schedule: Schedule;
  readonly timeUs: number;
  readonly hosts: readonly MemberHost[];
}

export class ClientLinks implements SessionLinks {
  readonly #world: LinksWorld;
  readonly #seed: number;
  readonly #minUs: number;
  readonly #spreadUs: number;
  readonly #callers: Caller[] = [];
  /** By caller: messages that its link has carried in both directions. */
  readonly #carried: number[] = [];
  /** Calls in flight by call id; open watch streams by number; keep-alives in flight by call id. */
  readonly #calls = new Map<number, Call>();
  readonly #watches = new Map<number, Stream>();
  readonly #keepAlives = new Map<number, Stream>();
  /** By member: the number of read replies after which a watch stream reports them. */
  readonly #creditSteps: readonly number[];
  /** By member: calls and streams that its current process serves, by the process's own ids. */
  readonly #requests: Map<number, Call>[];
  readonly #streams: Map<number, Stream>[];

  constructor(options: { readonly plan: Plan; readonly world: LinksWorld }) {
    const { plan, world } = options;
    this.#world = world;
    this.#seed = combine32(plan.seed, 0xc11e47);
    this.#minUs = plan.link.minDelayMs * 1_000;
    this.#spreadUs = (plan.link.maxDelayMs - plan.link.minDelayMs) * 1_000 + 1;
    this.#creditSteps = plan.members.map(({ config }) => creditStepOf({ ...defaultMemberConfig, ...config }));
    this.#requests = plan.members.map(() => new Map());
    this.#streams = plan.members.map(() => new Map());
  }

  connect(caller: Caller): CallerId {
    this.#carried.push(0);
    return this.#callers.push(caller) - 1;
  }

  // ---- from callers --------------------------------------------------------------------------------------------

  call(caller: CallerId, callId: number, request: Request, options: CallOptions): void {
    const { member, credential, requireLeader } = options;
    const call: Call = { caller, callId, request, credential, requireLeader, processNumber: 0, requestId: 0 };
    this.#calls.set(callId, call);
    this.#toMember(member, { type: "call", call });
  }

  /** Opens a keep-alive stream, sends one request, hands over one reply and closes the stream. */
  keepAlive(caller: CallerId, callId: number, leaseId: LeaseId, options: CallOptions): void {
    const { member, credential, requireLeader } = options;
    const stream = newStream({ caller, number: callId, kind: "leaseKeepAlive", credential, requireLeader });
    this.#keepAlives.set(callId, stream);
    this.#toMember(member, { type: "open", stream, request: { type: "leaseKeepAlive", leaseId } });
  }

  /** The caller gave up on a call or keep-alive. */
  abandon(callId: number, member: number): void {
    const call = this.#calls.get(callId);
    const stream = this.#keepAlives.get(callId);
    this.#calls.delete(callId);
    this.#keepAlives.delete(callId);
    if (call !== undefined) this.#toMember(member, { type: "gone", call });
    if (stream !== undefined) this.#toMember(member, { type: "close", stream });
  }

  openWatch(caller: CallerId, watch: number, request: StreamRequest, options: CallOptions): void {
    const { member, credential, requireLeader } = options;
    const stream = newStream({ caller, number: watch, kind: "watch", credential, requireLeader });
    this.#watches.set(watch, stream);
    this.#toMember(member, { type: "open", stream, request });
  }

  requestOnWatch(watch: number, member: number, request: StreamRequest): void {
    const stream = this.#watches.get(watch);
    if (stream !== undefined) this.#toMember(member, { type: "request", stream, request });
  }

  /** The caller read replies of a watch stream, which makes space in the stream's window. */
  drainedWatch(watch: number, member: number, replies: number): void {
    const stream = this.#watches.get(watch);
    if (stream === undefined) return;
    stream.taken += replies;
    if (stream.taken < (this.#creditSteps[member] ?? 1)) return;
    this.#toMember(member, { type: "drained", stream, replies: stream.taken });
    stream.taken = 0;
  }

  closeWatch(watch: number, member: number): void {
    const stream = this.#watches.get(watch);
    if (stream === undefined) return;
    this.#watches.delete(watch);
    this.#toMember(member, { type: "close", stream });
  }

  // ---- events --------------------------------------------------------------------------------------------------

  /** A message from a caller reaches a member. */
  arrive(event: ScheduledEvent): void {
    const host = this.#world.hosts[event.slot];
    if (host === undefined || host.hold(event)) return;
    const arrival = event.payload as Arrival;
    switch (arrival.type) {
      case "call":
        this.#submit(host, arrival.call);
        return;
      case "gone": {
        const { call } = arrival;
        if (
          !host.isUp ||
          host.processNumber !== call.processNumber ||
          !this.#requests[host.slot]?.delete(call.requestId)
        )
          return;
        host.step({ type: "clientGone", nowMs: host.nowMs, requestId: requestIdOf(call.requestId) });
        return;
      }
      case "open":
        this.#open(host, arrival.stream, arrival.request);
        return;
      case "request":
      case "drained":
      case "close":
        this.#arriveOnStream(host, arrival);
        return;
      default:
        unreachable(arrival);
    }
  }

  #arriveOnStream(
    host: MemberHost,
    arrival: Extract<Arrival, { readonly type: "request" | "drained" | "close" }>,
  ): void {
    const { stream } = arrival;
    if (!host.isUp || host.processNumber !== stream.processNumber || stream.ended) return;
    const streamId = streamIdOf(stream.streamId);
    const { nowMs } = host;
    switch (arrival.type) {
      case "request":
        host.step({ type: "streamRequest", nowMs, streamId, request: arrival.request });
        return;
      case "drained":
        host.step({ type: "streamDrained", nowMs, streamId, replies: arrival.replies });
        return;
      case "close":
        stream.ended = true;
        this.#streams[host.slot]?.delete(stream.streamId);
        host.step({ type: "streamClosed", nowMs, streamId });
        return;
      default:
        unreachable(arrival);
    }
  }

  /** A message from a member reaches a caller. */
  arriveAtCaller(event: ScheduledEvent): void {
    const caller = this.#callers[event.slot];
    const result = event.payload as Result;
    if (result.type === "ended") this.#watches.delete(result.watch);
    else if (result.type !== "watchReply") {
      this.#calls.delete(result.callId);
      this.#keepAlives.delete(result.callId);
    }
    const isLost = result.type === "reply" && this.#isLostWithProcess(result);
    caller?.receive(isLost ? { type: "connectionLost", callId: result.callId } : result);
  }

  /** When a process ends while its reply is in flight, half of these replies are lost. */
  #isLostWithProcess({ callId, slot, processNumber }: Extract<Result, { readonly type: "reply" }>): boolean {
    const host = this.#world.hosts[slot];
    if (host === undefined || (host.isUp && host.processNumber === processNumber)) return false;
    return (combine32(this.#seed, callId) & 1) === 1;
  }

  // ---- from members --------------------------------------------------------------------------------------------

  /** The id of the call behind a request that has no reply yet. The requests of the operator have none. */
  callIdOf(host: MemberHost, requestId: number): number | undefined {
    return this.#requests[host.slot]?.get(requestId)?.callId;
  }

  replied(host: MemberHost, requestId: number, reply: Reply): void {
    const call = this.#requests[host.slot]?.get(requestId);
    if (call === undefined) return;
    this.#requests[host.slot]?.delete(requestId);
    this.#reply(host, call.caller, call.callId, reply);
  }

  streamReplied(host: MemberHost, streamId: number, reply: StreamReply): void {
    const stream = this.#streams[host.slot]?.get(streamId);
    if (stream === undefined) return;
    const { caller, number } = stream;
    if (reply.type === "watch") {
      if (stream.kind !== "watch") return;
      stream.toCallerUs = this.#toCaller(caller, { type: "watchReply", watch: number, reply }, stream.toCallerUs);
      return;
    }
    this.#reply(host, caller, number, reply);
    this.#toMember(host.slot, { type: "close", stream });
  }

  streamEnded(host: MemberHost, streamId: number, refusal: RefusalName | undefined): void {
    const stream = this.#streams[host.slot]?.get(streamId);
    if (stream === undefined) return;
    stream.ended = true;
    this.#streams[host.slot]?.delete(streamId);
    const { caller, number } = stream;
    if (stream.kind === "watch") {
      const ended: Result =
        refusal === undefined
          ? { type: "ended", watch: number, reason: "ended by the member" }
          : { type: "ended", watch: number, reason: refusals[refusal].text, refusal };
      this.#toCaller(caller, ended, stream.toCallerUs);
    } else if (refusal === undefined) this.#toCaller(caller, { type: "connectionLost", callId: number });
    else this.#reply(host, caller, number, { ok: false, refusal });
  }

  /** The process of that member ended: all its connections break. */
  processEnded(host: MemberHost): void {
    for (const { caller, callId } of this.#requests[host.slot]?.values() ?? []) {
      this.#toCaller(caller, { type: "connectionLost", callId });
    }
    this.#requests[host.slot]?.clear();
    for (const stream of this.#streams[host.slot]?.values() ?? []) {
      stream.ended = true;
      const { caller, number } = stream;
      if (stream.kind === "watch") {
        this.#toCaller(caller, { type: "ended", watch: number, reason: "connection lost" }, stream.toCallerUs);
      } else this.#toCaller(caller, { type: "connectionLost", callId: number });
    }
    this.#streams[host.slot]?.clear();
  }

  // ---- members -------------------------------------------------------------------------------------------------

  #submit(host: MemberHost, call: Call): void {
    if (!host.isUp) {
      this.#toCaller(call.caller, { type: "connectionRefused", callId: call.callId });
      return;
    }
    host.lastRequestId += 1;
    call.processNumber = host.processNumber;
    call.requestId = host.lastRequestId;
    this.#requests[host.slot]?.set(call.requestId, call);
    host.request(call.requestId, call.request, call);
  }

  #open(host: MemberHost, stream: Stream, request: StreamRequest): void {
    const { caller, number, kind, requireLeader, credential } = stream;
    if (!host.isUp) {
      if (kind === "watch") this.#toCaller(caller, { type: "ended", watch: number, reason: "connection refused" });
      else this.#toCaller(caller, { type: "connectionRefused", callId: number });
      return;
    }
    host.lastStreamId += 1;
    stream.processNumber = host.processNumber;
    stream.streamId = host.lastStreamId;
    this.#streams[host.slot]?.set(stream.streamId, stream);
    const streamId = streamIdOf(stream.streamId);
    const { nowMs } = host;
    host.step({ type: "streamOpened", nowMs, streamId, kind, requireLeader, credential });
    if (!stream.ended && host.isUp && host.processNumber === stream.processNumber) {
      host.step({ type: "streamRequest", nowMs: host.nowMs, streamId, request });
    }
  }

  // ---- links ---------------------------------------------------------------------------------------------------

  #toMember(slot: number, arrival: Arrival): void {
    const owner = arrival.type === "call" || arrival.type === "gone" ? arrival.call : arrival.stream;
    let atUs = this.#world.timeUs + this.#delayUs(owner.caller);
    if ("toMemberUs" in owner) {
      atUs = Math.max(atUs, owner.toMemberUs);
      owner.toMemberUs = atUs;
    }
    this.#world.schedule.add(atUs, kindOrders[kinds.arrival] ?? 0, kinds.arrival, slot, 0, 0, arrival);
  }

  #reply({ slot, processNumber }: MemberHost, caller: CallerId, callId: number, reply: Reply | KeepAliveReply): void {
    this.#toCaller(caller, { type: "reply", callId, reply, slot, processNumber });
  }

  /** @returns the arrival time, before which nothing later of the same stream may arrive */
  #toCaller(caller: CallerId, result: Result, notBeforeUs = 0): number {
    const atUs = Math.max(this.#world.timeUs + this.#delayUs(caller), notBeforeUs);
    const order = kindOrders[kinds.sessionInput] ?? 0;
    this.#world.schedule.add(atUs, order, kinds.sessionInput, caller, 0, 0, result);
    return atUs;
  }

  #delayUs(caller: CallerId): number {
    const carried = (this.#carried[caller] ?? 0) + 1;
    this.#carried[caller] = carried;
    const link = this.#callers[caller]?.link ?? 0;
    return this.#minUs + remainder(combine32(combine32(this.#seed, link), carried), this.#spreadUs);
  }
}

/**
 * A receiver reports read replies once half of the window is read, as HTTP/2 stacks do. The member sends the whole window
 * before it waits, so at least that many replies come back to it. Where the window is limited in bytes, a single reply may
 * fill it, so each reply is reported.
 */
function creditStepOf({ watchRepliesMax, watchStreamBytesMax, watchBytesMax }: MemberConfig): number {
  const { watchStreamBytesMax: usual, watchBytesMax: usualOfAll } = defaultMemberConfig;
  return watchStreamBytesMax < usual || watchBytesMax < usualOfAll ? 1 : Math.max(1, watchRepliesMax >> 1);
}
