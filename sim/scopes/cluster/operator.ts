/*
 * Carries out the requests of the operator sessions in the simulated cluster, and starts the machine of a member that was
 * added. It also reports to each member which other members it is connected to.
 */

import { type Reply, requestIdOf } from "../../../core/index.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { type FaultResult, faultEventOf, skipped } from "../../../scenarios/run/faults/fault-effect.ts";
import type { Operator as FaultOperator } from "../../../scenarios/run/faults/machines.ts";
import { AlarmDisarmer, type AlarmOutput } from "../../../scenarios/run/session/alarm-disarmer.ts";
import {
  joiningOf,
  type MemberChange,
  namesOf,
  type OperatorOutput,
  OperatorSession,
  objectionTo,
} from "../../../scenarios/run/session/operator.ts";
import type { Recorder } from "../../../scenarios/run/session/recorder.ts";
import { computed, type Work, waitFor } from "../../../scenarios/run/work.ts";
import type { MemberHost } from "./machine/member-host.ts";
import { changeRelease, enableDowngrade } from "./machine/release-changes.ts";
import type { SimNetwork } from "./network.ts";

interface OperatorWorld {
  readonly plan: Plan;
  readonly recorder: Recorder;
  readonly timeUs: number;
  readonly hosts: readonly MemberHost[];
  readonly network: SimNetwork;
}

/** A request that a member has not answered. */
interface PendingCall {
  readonly session: OperatorSession | AlarmDisarmer;
  readonly callId: number;
  readonly host: MemberHost;
  readonly incarnation: number;
  readonly requestId: number;
}

/** Longer than a session needs to confirm an addition in a healed cluster. */
const unconfirmedMsMax = 5_000;

const askedFor = "asked for";

/** Whether the event is only the request of an operator. If that has a result, a later event records it. */
export const isRequest = (event: HistoryEvent): boolean => event.type === "fault" && event.detail === askedFor;

/** A change of the members that is in progress. */
interface Change {
  readonly change: MemberChange;
  readonly session: OperatorSession;
  readonly done: (result: FaultResult) => void;
}

export class Operator implements FaultOperator {
  readonly delaysFaults = false;
  readonly overlapsChanges = true;
  readonly #world: OperatorWorld;
  readonly #alarms: AlarmDisarmer;
  /** Bounded by the faults of the plan. */
  #changes: Change[] = [];
  /** At most one of each session. */
  #calls: PendingCall[] = [];
  /** Members whose removal was requested: it may have taken effect although no answer came. */
  readonly #askedToRemove = new Set<MemberHost>();
  /** Since when a healed cluster has listed a voter whose machine was not started. */
  readonly #listedSinceMs = new Map<MemberHost, number>();
  /** By from · hosts + to: the incarnation of `from` that knows of the connection; 0: none. */
  readonly #connected: number[] = [];

  constructor(world: OperatorWorld) {
    this.#world = world;
    this.#alarms = new AlarmDisarmer({ members: world.hosts.length, canAnswer: this.#canAnswer });
  }

  *change(change: MemberChange): Work<FaultResult> {
    const { hosts, recorder } = this.#world;
    const objection = objectionTo(change, (name) => (this.#hostsOf([name])[0]?.hasJoined ? "now" : "later"));
    if (objection !== undefined) return skipped(`it ${objection.text}`, [objection.member]);
    const members = hosts.map(({ name, memberId }) => ({ name, memberId, peerUrl: `http://${name}:2380` }));
    const session = new OperatorSession({ change, members, canAnswer: this.#canAnswer });
    // The checks must know of the change before it disturbs the cluster.
    recorder.record(
      faultEventOf(change.fault, { members: namesOf(change), detail: askedFor }, Math.floor(this.#nowMs())),
    );
    return yield* waitFor((done) => {
      this.#changes.push({ change, session, done });
      this.#wakeChange({ change, session, done });
    });
  }

  /** A new member waits until it is added, so no join fails. */
  repeatJoin = (): boolean => false;
  defragment = (name: string) => this.#operate(name, (host) => void host.disk.backend.defragment());
  enableDowngrade = (leader: string, version: string) =>
    this.#operate(leader, (host) => enableDowngrade(host, version));
  changeRelease = (name: string, version: string) => this.#operate(name, (host) => changeRelease(host, version));

  /** @param step returns the reason if it was skipped */
  #operate(name: string, step: (host: MemberHost) => string | undefined): Work<FaultResult> {
    return computed(() => {
      const [reason] = this.#hostsOf([name]).map(step);
      return reason === undefined ? { members: [name], detail: "" } : skipped(reason, [name]);
    });
  }

  /** Disarms NOSPACE alarms for some seconds. */
  disarm(): void {
    this.#alarms.begin(this.#nowMs());
  }

  /** Whether the removal of that member was ever requested. */
  mayHaveRemoved(host: MemberHost): boolean {
    return this.#askedToRemove.has(host);
  }

  /** Returns true if the reply answers a request of this operator. */
  replied(host: MemberHost, requestId: number, reply: Reply): boolean {
    const call = this.#calls.find(
      (pending) =>
        pending.host === host && pending.incarnation === host.processNumber && pending.requestId === requestId,
    );
    if (call === undefined) return false;
    this.#forget(call);
    call.session.answered(call.callId, { type: "reply", reply });
    return true;
  }

  wake(): void {
    for (const call of [...this.#calls]) {
      if (call.host.isUp && call.host.processNumber === call.incarnation) continue;
      this.#forget(call);
      call.session.answered(call.callId, { type: "connectionLost" });
    }
    for (const output of this.#alarms.wake(this.#nowMs())) this.#carryOut(this.#alarms, output);
    this.#reportConnections();
    // A change that ends is removed from the list.
    for (const entry of [...this.#changes]) this.#wakeChange(entry);
    if (this.#nowMs() >= this.#world.plan.phases.safetyMs) this.#startUnconfirmed();
  }

  /**
   * Starts voters whose addition took effect although no session could confirm it. Only a member that the session does
   * not ask may have applied the change, and the cluster may have no quorum until the new voter runs.
   */
  #startUnconfirmed(): void {
    const { hosts } = this.#world;
    for (const host of hosts) {
      if (host.hasJoined || !hosts.some(({ member }) => member?.raft.configuration.voters.includes(host.memberId)))
        continue;
      const sinceMs = this.#listedSinceMs.get(host) ?? this.#nowMs();
      this.#listedSinceMs.set(host, sinceMs);
      if (this.#nowMs() - sinceMs >= unconfirmedMsMax) host.join();
    }
  }

  #wakeChange(entry: Change): void {
    const { change, session } = entry;
    for (const output of session.wake(this.#nowMs())) {
      if (output.type === "finished") this.#finish(entry, output);
      else {
        if (output.type === "call" && output.request.type !== "memberList") {
          for (const host of this.#hostsOf(change.remove)) this.#askedToRemove.add(host);
        }
        this.#carryOut(session, output);
      }
    }
  }

  #carryOut(
    session: OperatorSession | AlarmDisarmer,
    output: Exclude<OperatorOutput | AlarmOutput, { type: "finished" }>,
  ) {
    const { hosts } = this.#world;
    if (output.type === "defragment") {
      hosts.find(({ memberId }) => memberId === output.memberId)?.disk.backend.defragment();
      return;
    }
    const { callId } = output;
    if (output.type === "abandon") {
      const call = this.#calls.find((pending) => pending.session === session && pending.callId === callId);
      if (call === undefined) return;
      this.#forget(call);
      const { host, requestId } = call;
      if (!host.paused) host.step({ type: "clientGone", nowMs: host.nowMs, requestId: requestIdOf(requestId) });
      return;
    }
    const host = hosts[output.member];
    if (host === undefined) return;
    host.lastRequestId += 1;
    this.#calls.push({ session, callId, host, incarnation: host.processNumber, requestId: host.lastRequestId });
    host.request(host.lastRequestId, output.request);
  }

  #finish({ change, session, done }: Change, { detail, problem }: Extract<OperatorOutput, { type: "finished" }>): void {
    this.#changes = this.#changes.filter((other) => other.session !== session);
    done({ members: namesOf(change), detail, skipped: problem });
    if (problem) return;
    for (const host of this.#hostsOf(joiningOf(change))) host.join();
    for (const host of this.#hostsOf(change.remove)) host.leave();
  }

  /**
   * Two members are connected while both run and hear each other. A connected member that was removed without noticing it
   * learns of it here, from a member that knows.
   */
  #reportConnections(): void {
    const { hosts, network } = this.#world;
    for (const from of hosts) {
      if (!from.isUp || from.paused) continue;
      for (const to of hosts) {
        if (to === from) continue;
        const link = from.slot * hosts.length + to.slot;
        const isWhole = !network.isCut(from.slot, to.slot) && !network.isCut(to.slot, from.slot);
        const incarnation = to.isUp && !to.paused && isWhole ? from.processNumber : 0;
        if (incarnation !== 0 && to.member?.isRemoved(from.memberId) === true) {
          const message = { type: "memberRemoved", from: to.memberId, to: from.memberId } as const;
          from.step({ type: "peerMessage", nowMs: from.nowMs, message });
          break;
        }
        const known = this.#connected[link] ?? 0;
        // A new incarnation knows of no connection yet.
        if (incarnation === known || (incarnation === 0 && known !== from.processNumber)) continue;
        this.#connected[link] = incarnation;
        from.step({ type: "peerLink", nowMs: from.nowMs, memberId: to.memberId, connected: incarnation !== 0 });
        if (!from.isUp) break;
      }
    }
  }

  #forget(call: PendingCall): void {
    this.#calls = this.#calls.filter((other) => other !== call);
  }

  readonly #canAnswer = (member: number): boolean => {
    const host = this.#world.hosts[member];
    return host?.isUp === true && !host.paused;
  };

  #hostsOf(names: readonly string[]): readonly MemberHost[] {
    return this.#world.hosts.filter(({ name }) => names.includes(name));
  }

  #nowMs(): number {
    return this.#world.timeUs / 1_000;
  }
}
