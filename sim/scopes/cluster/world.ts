/*
 * The simulated world. It runs a plan event by event: each event goes to a machine, a link or a session. After each
 * step of a member the invariants are checked, and each event is added to the digest. The first broken invariant ends
 * the run and leaves all state in place for inspection.
 */

import {
  type AlarmRecord,
  clusterIdOf,
  defaultMemberConfig,
  type Input,
  type MemberConfig,
  type MemberRecord,
  memberIdOf,
  type Output,
  type PeerMessage,
  type RefusalName,
  type Reply,
  type Retention,
  type Role,
  type StreamReply,
  startMember,
  unreachable,
} from "../../../core/index.ts";
import type { BrokenRule, Violation } from "../../../scenarios/check/verdict.ts";
import type { CallEvent, HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Fault } from "../../../scenarios/plan/faults/faults.ts";
import type { Plan, PlannedClient } from "../../../scenarios/plan/plan.ts";
import { PlannedSessions, type SessionsWorld } from "../../../scenarios/run/clients/sessions.ts";
import { patientWriterOf } from "../../../scenarios/run/patient-writer.ts";
import { needsOperator } from "../../../scenarios/run/session/operator.ts";
import { operatorEveryMs } from "../../../scenarios/run/session/operator-call.ts";
import { type PhaseOutput, PhaseSchedule } from "../../../scenarios/run/session/phase-schedule.ts";
import { Recorder } from "../../../scenarios/run/session/recorder.ts";
import type { FaultSources } from "../../../scenarios/verdict/run-tally.ts";
import { Digest } from "../../machine/digest.ts";
import { SimRandom } from "../../machine/random.ts";
import { Schedule, type ScheduledEvent } from "../../machine/schedule.ts";
import { Invariants } from "../invariants.ts";
import { ClientLinks } from "./clients/client-links.ts";
import { changedField, MessageSample, roundTrip } from "./codec-round-trip.ts";
import { kindOrders, kinds } from "./event-kinds.ts";
import { CoreFaults } from "./faults.ts";
import type { HostWorld, PasswordWork, StartMember } from "./machine/host-world.ts";
import { MemberHost } from "./machine/member-host.ts";
import { SimPasswords } from "./machine/passwords.ts";
import { SimNetwork } from "./network.ts";
import { Operator } from "./operator.ts";
import { ClusterRules } from "./rules/cluster-rules.ts";

export interface WorldOptions {
  /** Default: that of core. */
  readonly startMember?: StartMember;
  /** Encodes and decodes a message. Default: as real members do. */
  readonly recode?: typeof roundTrip;
  /** Every n-th message of a frequent type is encoded and decoded; 1: all. Rare types are sampled more often. */
  readonly recodeEvery?: number;
  /** False: check only what clients observe and whether members crash. Default: true. */
  readonly invariants?: boolean;
  readonly onMessage?: MessageObserver;
}

/** Learns what happens to each message between members. `from` and `to` are slots. */
export type MessageObserver = (
  kind: "send" | "receive" | "lose",
  from: number,
  to: number,
  message: PeerMessage,
) => void;

/** Simulated time that a run may take beyond its planned phases. */
const overtimeMs = 300_000;
/** Events between two runs of the expensive invariants. */
const sweepEvery = 4_096;
/** So many events at one simulated time are an exchange that never ends. */
const eventsAtOnceMax = 262_144;

/** One simulated cluster with its clients. It handles one event at a time, in the order of simulated time. */
export class World implements HostWorld<MemberHost> {
  readonly plan: Plan;
  readonly schedule = new Schedule();
  readonly hosts: readonly MemberHost[];
  readonly network: SimNetwork;
  readonly recorder: Recorder;
  readonly digest = new Digest();
  readonly invariants: Invariants;
  readonly operator: Operator;
  timeUs = 0;
  /** Events handled so far. */
  events = 0;
  /** Calls made by clients. */
  operations = 0;
  /** Final reads that were not answered; undefined before the end. */
  missing: readonly Violation[] | undefined;
  readonly #options: WorldOptions;
  /** Connects callers to members: the plan's sessions, and the clients of a program under test. */
  readonly links: ClientLinks;
  readonly #sessions: PlannedSessions;
  readonly #phases: PhaseSchedule;
  readonly #patientWriterAfter: ReturnType<typeof patientWriterOf> | undefined;
  readonly #rules = new ClusterRules();
  readonly #faults: CoreFaults;
  readonly #passwords: SimPasswords;
  readonly #recoded: MessageSample;
  readonly #endUs: number;
  #broken: BrokenRule | undefined;
  #handledCall: number | undefined;
  #over = false;
  #checkedTimeUs = -1;
  #lastEvent: ScheduledEvent | undefined;

  constructor(plan: Plan, options: WorldOptions = {}) {
    this.plan = plan;
    this.#options = options;
    this.#passwords = new SimPasswords(plan.seed);
    this.#recoded = new MessageSample({ every: options.recodeEvery ?? 128, seed: plan.seed });
    const { phases } = plan;
    this.#endUs = (phases.safetyMs + phases.progressBoundMs + phases.settleMs + overtimeMs) * 1_000;
    const names = plan.members.map((member) => member.name);
    this.recorder = new Recorder({ plan, sink: (event) => this.#noteHistory(event) });
    this.network = new SimNetwork({ seed: plan.seed, members: names.length, law: plan.link });
    this.invariants = new Invariants(names);
    this.hosts = this.#hosts();
    this.links = new ClientLinks({ plan, world: this });
    this.#sessions = new PlannedSessions({
      plan,
      members: names,
      recorder: this.recorder,
      links: this.links,
      world: this.#sessionsWorld(),
    });
    this.operator = new Operator(this);
    this.#faults = new CoreFaults(this);
    const faults = this.#faults.log.expect(plan);
    this.#phases = new PhaseSchedule({ plan: { ...plan, faults }, recorder: this.recorder });
    if (plan.checks.includes("progress")) this.#patientWriterAfter = patientWriterOf({ plan, recorder: this.recorder });
    this.#begin();
  }

  /** The first broken invariant, which ended the run. */
  get broken(): BrokenRule | undefined {
    return this.#broken ?? this.invariants.broken ?? this.#rules.broken;
  }
  /** The call whose request has broken that invariant. Undefined if something else has. */
  get handledCall(): CallEvent | undefined {
    const id = this.#handledCall;
    if (id === undefined) return undefined;
    return this.recorder.history.findLast((event): event is CallEvent => event.type === "call" && event.id === id);
  }
  /** Whether the internal state of members is checked. */
  get checksInvariants(): boolean {
    return this.#options.invariants !== false;
  }
  get lastEvent(): ScheduledEvent | undefined {
    return this.#lastEvent;
  }
  get isOver(): boolean {
    return this.#over;
  }
  /** Runs to the end, to the first broken invariant, or to that simulated time. */
  run(untilMs = Number.POSITIVE_INFINITY): void {
    const untilUs = untilMs * 1_000;
    while (!this.#over && this.timeUs <= untilUs) this.stepEvent();
  }

  /** Ends the fault phase now instead of at its planned time: the cluster is healed and must accept writes again. */
  endFaults(): void {
    this.#carryOut(this.#phases.endFaults(this.#nowMs()));
  }

  get faultSources(): FaultSources {
    return this.#faults.sources;
  }

  /** Makes a fault now; it need not be part of the plan. @param salt see {@link CoreFaults.make} */
  makeFault(fault: Fault, salt?: number): void {
    this.#faults.make(fault, salt);
    for (const { from, to, processNumber, message } of this.network.takeReleased()) {
      this.schedule.add(this.timeUs, messageOrder, kinds.peerMessage, to, processNumber, from, message);
    }
  }

  /** Calls the action in an event of its own, after that simulated time. */
  later(afterMs: number, action: () => void): void {
    this.schedule.add(this.timeUs + afterMs * 1_000, kindOrders[kinds.phases] ?? 0, kinds.phases, 0, 0, 0, action);
  }

  #sessionsWorld(): SessionsWorld {
    const order = kindOrders[kinds.sessionWake] ?? 0;
    return {
      nowMs: () => Math.floor(this.timeUs / 1_000),
      wakeAt: (caller, atMs) =>
        this.schedule.add(Math.max(this.timeUs, atMs * 1_000), order, kinds.sessionWake, caller, 0, 0, undefined),
      servesClients: (member) => this.hosts[member]?.servesClients ?? false,
      finalFinished: (missing) => this.finalFinished(missing),
    };
  }

  /** Starts the operator of a plan that has none. It changes the membership, and tells members of their connections. */
  startOperator(): void {
    this.#wakeOperator();
  }

  /** Starts a client that is not part of the plan. */
  startClient(client: PlannedClient): void {
    this.#sessions.startClient(client);
  }

  /** Handles the next event. */
  stepEvent(): void {
    const event = this.schedule.take();
    if (event === undefined || event.timeUs > this.#endUs) {
      this.#broken ??= { rule: "run-ended", text: "the run did not end within its time limit" };
      this.#over = true;
      return;
    }
    this.#lastEvent = event;
    this.timeUs = event.timeUs;
    this.events += 1;
    const { digest } = this;
    digest.add(event.timeUs);
    digest.add(event.kind * 1_024 + event.slot);
    digest.add(event.processNumber * 65_536 + event.number);
    this.#handle(event);
    if (this.events % sweepEvery === 0) this.#sweep({ whole: false });
    if (this.events % eventsAtOnceMax === 0) this.#checkTimePasses();
    if (this.broken !== undefined) this.#over = true;
  }

  // ---- HostWorld -----------------------------------------------------------------------------------------------

  send(from: number, message: PeerMessage): void {
    const receiverId = message.to;
    const receiver = this.hosts.find(({ memberId }) => memberId === receiverId);
    if (receiver === undefined || receiver.slot === from) return;
    const to = receiver.slot;
    const delaysMs = this.network.send(from, to);
    this.#options.onMessage?.("send", from, to, message);
    if (delaysMs.length === 0) this.#options.onMessage?.("lose", from, to, message);
    const { processNumber } = receiver;
    const isClogged = delaysMs.length > 0 && this.network.isClogged(from, to);
    for (let copy = 0; copy < delaysMs.length; copy++) {
      if (isClogged && this.network.hold({ from, to, processNumber, message })) continue;
      const atUs = this.timeUs + (delaysMs[copy] as number) * 1_000;
      this.schedule.add(atUs, messageOrder, kinds.peerMessage, to, processNumber, from, message);
    }
  }

  replied(host: MemberHost, requestId: number, reply: Reply): void {
    this.digest.add(reply.ok ? reply.header.revision : -1);
    if (this.operator.replied(host, requestId, reply)) return;
    this.links.replied(host, requestId, reply);
  }

  streamReplied(host: MemberHost, streamId: number, reply: StreamReply): void {
    this.digest.add(reply.header.revision);
    this.links.streamReplied(host, streamId, reply);
  }

  streamEnded(host: MemberHost, streamId: number, refusal: RefusalName | undefined): void {
    this.links.streamEnded(host, streamId, refusal);
  }

  passwordGiven(host: MemberHost, work: PasswordWork): void {
    const { afterUs, result } = this.#passwords.work(work);
    const order = kindOrders[kinds.passwordDone] ?? 0;
    this.schedule.add(this.timeUs + afterUs, order, kinds.passwordDone, host.slot, host.processNumber, 0, result);
  }

  roleChanged(host: MemberHost, role: Role, term: number): void {
    this.recorder.record({ type: "role", atMs: this.#nowMs(), member: host.name, role, term });
  }

  alarmsChanged(host: MemberHost, records: readonly AlarmRecord[]): void {
    const alarms = records.flatMap(({ memberId, alarm }) => {
      const member = this.hosts.find((other) => other.memberId === memberId)?.name ?? "";
      return alarm === "none" ? [] : [{ member, alarm }];
    });
    this.recorder.record({ type: "alarms", atMs: this.#nowMs(), member: host.name, alarms });
  }

  compactedByItself(host: MemberHost, revision: number, retention: Retention): void {
    this.recorder.record({ type: "autoCompaction", atMs: this.#nowMs(), member: host.name, revision, retention });
  }

  stepped(host: MemberHost, inputs: readonly Input[], outputs: readonly Output[], sole?: Input): void {
    const wasBroken = this.broken !== undefined;
    if (host.member !== undefined && this.checksInvariants) this.invariants.afterStep(host.slot, host.member);
    this.#rules.afterStep(host.slot, inputs, outputs, sole);
    if (!wasBroken && this.broken !== undefined) this.#noteHandledCall(host);
    this.#faults.beforeOutputs(host, outputs);
  }

  processStarted(host: MemberHost): void {
    if (this.checksInvariants) this.#rules.processStarted(host);
    const detail = `process ${host.processNumber}`;
    this.recorder.record({ type: "life", atMs: this.#nowMs(), member: host.name, event: "started", detail });
  }

  processEnded(host: MemberHost, detail: string): void {
    this.invariants.ended(host.slot);
    this.links.processEnded(host);
    this.recorder.record({ type: "life", atMs: this.#nowMs(), member: host.name, event: "ended", detail });
    this.recorder.record({ type: "role", atMs: this.#nowMs(), member: host.name, role: "down", term: 0 });
  }

  memberFailed(host: MemberHost, rule: string, reason: string, message?: string): void {
    // A member can also fail outside a step, for example while its log is synced.
    const isInStep = this.#lastEvent?.kind === kinds.arrival || this.#lastEvent?.kind === kinds.gathered;
    if (this.broken === undefined && isInStep) this.#noteHandledCall(host);
    this.#broken ??= { rule, member: host.name, text: `${host.name}: ${reason}`, ...(message && { message }) };
  }

  /** The request that the broken rule names, or else the only input of the step. Its reply would remove it from the links. */
  #noteHandledCall(host: MemberHost): void {
    const [input, other] = host.lastInputs;
    const only = input?.type === "clientRequest" && other === undefined ? input.requestId : undefined;
    const requestId = this.#rules.brokenBy ?? only;
    if (requestId !== undefined) this.#handledCall = this.links.callIdOf(host, requestId);
  }

  /** The member says that it was removed. It is, if an operator requested that. */
  removedItself(host: MemberHost): void {
    if (this.operator.mayHaveRemoved(host)) host.leave();
  }

  finalFinished(missing: readonly Violation[]): void {
    this.missing = missing;
    this.#carryOut(this.#phases.finalDone());
  }

  // ---- events --------------------------------------------------------------------------------------------------

  #handle(event: ScheduledEvent): void {
    const { kind } = event;
    switch (kind) {
      case kinds.peerMessage:
        this.#deliver(event);
        return;
      case kinds.arrival:
        this.links.arrive(event);
        return;
      case kinds.sessionInput:
        this.links.arriveAtCaller(event);
        return;
      case kinds.sessionWake:
        this.#sessions.wake(event.slot);
        return;
      case kinds.phases:
        if (event.number === operatorNumber) this.#wakeOperator();
        else if (typeof event.payload === "function") event.payload();
        else this.#wakePhases();
        return;
    }
    const host = this.hosts[event.slot];
    if (host === undefined || !host.hasProcess || host.processNumber !== event.processNumber) return;
    host.handle(event);
  }

  #deliver(event: ScheduledEvent): void {
    const host = this.hosts[event.slot];
    // A connection belongs to one process: messages sent to an earlier process, or while none was running, are lost.
    const isConnected = host?.hasProcess === true && host.processNumber === event.processNumber;
    let message = event.payload as PeerMessage;
    if (!isConnected || this.network.isCut(event.number, event.slot)) {
      this.#options.onMessage?.("lose", event.number, event.slot, message);
      return;
    }
    if (host.hold(event)) return;
    this.#options.onMessage?.("receive", event.number, event.slot, message);
    this.digest.addMessage(message);
    if (this.#recoded.selects(message)) {
      const recoded = this.#recode(message);
      if (recoded === undefined) return;
      message = recoded;
    }
    host.step({ type: "peerMessage", nowMs: host.nowMs, message });
  }

  /** Encodes and decodes the message, and ends the run when the result differs. */
  #recode(message: PeerMessage): PeerMessage | undefined {
    const recoded = (this.#options.recode ?? roundTrip)(message);
    let why: string;
    if ("malformed" in recoded) why = recoded.malformed;
    else {
      const field = changedField(message, recoded);
      if (field === undefined) return recoded;
      why = `its field "${field}" differs`;
    }
    this.#broken ??= {
      rule: "message-bytes",
      text: `a message of type ${message.type} changes when it is encoded and decoded: ${why}`,
    };
    return undefined;
  }

  #wakePhases(): void {
    this.#carryOut(this.#phases.wake(this.#nowMs()));
    const writer = this.#patientWriterAfter?.(this.#phases.withoutProgressMs(this.#nowMs()));
    if (writer !== undefined) this.startClient(writer);
  }

  #carryOut(outputs: readonly PhaseOutput[]): void {
    for (const output of outputs) {
      switch (output.type) {
        case "fault":
          this.makeFault(output.fault);
          break;
        case "checkpoint":
          // This world checks its invariants all the time.
          this.#phases.endCheckpoint(this.timeUs / 1_000, true);
          this.#carryOut(this.#phases.wake(this.timeUs / 1_000));
          break;
        case "stopClients":
          this.#sessions.stopClients();
          break;
        case "beginFinal":
          this.#sessions.beginFinal();
          break;
        case "endRun":
          this.#sessions.closeWatches();
          this.#sweep({ whole: true });
          this.#over = true;
          break;
        case "wakeAt": {
          const order = kindOrders[kinds.phases] ?? 0;
          this.schedule.add(Math.max(this.timeUs, output.atMs * 1_000), order, kinds.phases, 0, 0, 0, undefined);
          break;
        }
        default:
          unreachable(output);
      }
    }
  }

  #checkTimePasses(): void {
    if (this.timeUs === this.#checkedTimeUs) {
      this.#broken ??= { rule: "messages-never-end", text: `no time has passed in ${eventsAtOnceMax} events` };
    }
    this.#checkedTimeUs = this.timeUs;
  }

  #sweep(how: { readonly whole: boolean }): void {
    if (!this.checksInvariants) return;
    this.invariants.sweep(
      this.hosts.map((host) => host.member),
      how,
    );
  }

  #wakeOperator(): void {
    this.operator.wake();
    const order = kindOrders[kinds.phases] ?? 0;
    const atUs = this.timeUs + operatorEveryMs * 1_000;
    this.schedule.add(atUs, order, kinds.phases, 0, 0, operatorNumber, undefined);
  }

  // ---- the beginning -------------------------------------------------------------------------------------------

  #begin(): void {
    const { plan } = this;
    this.recorder.record({
      type: "meta",
      format: 1,
      promises: 2,
      scenario: plan.scenario,
      seed: plan.seed,
      world: "sim",
      target: "faultline",
      members: plan.members.map((member) => member.name),
      startRevision: 1,
    });
    for (const host of this.hosts) host.start();
    this.#carryOut([{ type: "wakeAt", atMs: 0 }]);
    if (needsOperator(plan)) this.#wakeOperator();
    this.#sessions.start();
  }

  #hosts(): readonly MemberHost[] {
    const { plan } = this;
    const random = new SimRandom(plan.seed);
    const initialMembers = plan.members.flatMap((member, slot): MemberRecord[] => {
      if (member.joins === true) return [];
      const peerUrls = [`http://${member.name}:2380`];
      return [{ memberId: memberIdOf(BigInt(slot + 1)), name: "", peerUrls, clientUrls: [], isLearner: false }];
    });
    return plan.members.map((member, slot) => {
      const config: MemberConfig = { ...defaultMemberConfig, ...member.config };
      return new MemberHost({
        slot,
        name: member.name,
        memberId: memberIdOf(BigInt(slot + 1)),
        clusterId: clusterIdOf(0xfa017n),
        members: initialMembers,
        config,
        clockOffsetMs: member.clockOffsetMs,
        clockDriftPpm: member.clockDriftPpm,
        syncMs: plan.syncMs,
        seed: plan.seed,
        random: random.fork(`member/${member.name}`),
        startMember: this.#options.startMember ?? startMember,
        world: this,
      });
    });
  }

  #noteHistory(event: HistoryEvent): void {
    const { digest } = this;
    digest.addText(event.type);
    switch (event.type) {
      case "call":
        this.operations += 1;
        digest.add(event.id);
        return;
      case "return":
        digest.add(event.id);
        digest.addText(event.outcome);
        if (event.outcome === "ok") digest.add(event.revision);
        return;
      case "watchReply":
        digest.add(event.watch);
        digest.add(event.revision);
        digest.add(event.events.length);
        return;
      case "replica":
        digest.add(event.hash);
        digest.add(event.revision);
        return;
      case "alarms":
        for (const { member, alarm } of event.alarms) digest.addText(`${member} ${alarm}`);
        return;
      case "autoCompaction":
        digest.add(event.revision);
        return;
      case "fault":
        digest.addText(event.fault);
        digest.addText(event.result);
        return;
      case "flag":
      case "otherWrites":
      case "program":
      case "role":
      case "meta":
      case "watchOpen":
      case "watchAsk":
      case "watchEnd":
      case "life":
      case "phase":
        return;
      default:
        unreachable(event);
    }
  }

  #nowMs(): number {
    return Math.floor(this.timeUs / 1_000);
  }
}

/** Distinguishes wakes of the operator from those of the phase schedule. */
const operatorNumber = 1;
const messageOrder = kindOrders[kinds.peerMessage] ?? 0;
