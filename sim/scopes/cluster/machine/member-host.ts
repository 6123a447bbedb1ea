/*
 * One simulated machine: a member's process with its clock and disk, its restarts and pauses. It passes inputs to the
 * member, carries the outputs out in order, and can crash between any two of them. host-disk.ts contains the disk.
 */

import {
  assert,
  type BackendRepair,
  type Credential,
  type Input,
  InvariantViolation,
  isDiskConfirmed,
  type LogOperation,
  type MemberConfig,
  type MemberEvent,
  type MemberId,
  type MemberStart,
  nextIncarnation,
  type Output,
  type Request,
  requestIdOf,
  unreachable,
  type WriteId,
  writeIdOf,
} from "../../../../core/index.ts";
import { combine32, remainder } from "../../../machine/random.ts";
import type { ScheduledEvent } from "../../../machine/schedule.ts";
import { DamagedRecord } from "../../backend/damaged-records.ts";
import { kindOrders, kinds } from "../event-kinds.ts";
import { SimClock } from "./clock.ts";
import { HostDisk } from "./host-disk.ts";
import type { HostOptions, HostWorld, SimMember } from "./host-world.ts";
import { inputOf, type PasswordResult } from "./passwords.ts";
import { beginRepair } from "./repair.ts";
import { soleWorkOf } from "./sole-work.ts";

/** A crash that happens after a number of outputs. */
interface ArmedCrash {
  readonly afterOutputs: number;
  readonly powerLoss: boolean;
}

type Sender = { readonly requireLeader: boolean; readonly credential: Credential | undefined };
const operator: Sender = { requireLeader: false, credential: { type: "member" } };

/** Events that a paused machine keeps. Further ones are lost, as from a full socket buffer. */
const heldEventsMax = 100_000;
const crashDeadlineUs = 200_000;
/** One seed in four gathers inputs for a short time and steps them together, as real processes do. */
const gatheringSeedEvery = 4;
const gatherUsMax = 3_000;
/** Time between two slices of postponed work. A real member needs about as long, and handles other inputs meanwhile. */
const continueUs = 2_000;
/** Separates this random value from others with the same seed. */
const gatherSalt = 0x6a7e;

export class MemberHost {
  readonly slot: number;
  readonly name: string;
  readonly memberId: MemberId;
  readonly clock: SimClock;
  /** Copies, old contents and wiping are allowed only while the member is stopped. */
  readonly disk: HostDisk;
  /** Number of the current or last process, from 1; 0 before the first start. */
  processNumber = 0;
  member: SimMember | undefined;
  paused = false;
  /** The release that the next process runs; undefined: the default. */
  version: string | undefined;
  /** True once the member list has contained the name and URLs of this member. A real member then opens its port. */
  hasPublished = false;
  /** Whether the machine's member belongs to the cluster. */
  #belongs: "notYet" | "member" | "removed";
  /** Last ids of the current process's requests and streams. */
  lastRequestId = 0;
  lastStreamId = 0;
  /** The inputs of its last step, for the report of a broken rule. */
  lastInputs: readonly Input[] = [];
  readonly #options: HostOptions<MemberHost>;
  readonly #world: HostWorld<MemberHost>;
  /** Runs in the place of the member while its backend is damaged. */
  #repair: BackendRepair | undefined;
  #crash: ArmedCrash | undefined;
  /** Events for the paused member, in order. */
  #held: ScheduledEvent[] = [];
  #tickHeld = false;
  /** How long inputs are gathered before they are stepped together; undefined: each input is stepped at once. */
  readonly #gatherUs: number | undefined;
  #gathered: Input[] = [];
  /** True while a step that continues postponed work is scheduled. */
  #isContinuing = false;
  /** True while the outputs of a step are being carried out. */
  #isCarryingOut = false;

  constructor(options: HostOptions<MemberHost>) {
    this.#options = options;
    this.#world = options.world;
    this.slot = options.slot;
    this.name = options.name;
    this.memberId = options.memberId;
    const isInitialMember = options.members.some((record) => record.memberId === options.memberId);
    this.#belongs = isInitialMember ? "member" : "notYet";
    const gathering = combine32(options.seed, gatherSalt);
    this.#gatherUs =
      gathering % gatheringSeedEvery === 0 ? remainder(combine32(gathering, options.slot), gatherUsMax) : undefined;
    this.clock = new SimClock({ timeUs: 0, offsetMs: options.clockOffsetMs, driftPpm: options.clockDriftPpm });
    this.disk = new HostDisk({
      slot: options.slot,
      seed: options.seed,
      syncMs: options.syncMs,
      schedule: (afterUs, kind, number, payload) => this.#schedule(afterUs, kind, number, payload),
    });
  }

  get config(): MemberConfig {
    return this.#options.config;
  }

  get isUp(): boolean {
    return this.member !== undefined;
  }

  /** Also true during a repair, in which only other members reach the process. */
  get hasProcess(): boolean {
    return this.isUp || this.#repair !== undefined;
  }

  get nowMs(): number {
    return this.clock.nowMs(this.#world.timeUs);
  }

  get hasJoined(): boolean {
    return this.#belongs !== "notYet";
  }

  /** Members that do not belong to the cluster, and learners, need not serve clients. */
  get servesClients(): boolean {
    return this.#belongs === "member" && this.member?.raft.configuration.learners.includes(this.memberId) !== true;
  }

  // ---- lives ---------------------------------------------------------------------------------------------------

  /** The member was added to the cluster. */
  join(): void {
    if (this.#belongs !== "notYet") return;
    this.#belongs = "member";
    this.start();
  }

  /** The member was removed from the cluster; its process finds out by itself. */
  leave(): void {
    this.#belongs = "removed";
  }

  /** Starts a process, unless one runs or the member was not added yet. */
  start(): void {
    if (this.hasProcess || this.#belongs === "notYet") return;
    const options = this.#options;
    this.processNumber += 1;
    this.lastRequestId = 0;
    this.lastStreamId = 0;
    this.lastInputs = [];
    this.clock.beginProcess(this.#world.timeUs);
    this.disk.incarnation = nextIncarnation({
      previous: this.disk.incarnation,
      wallClockMs: this.clock.wallMs(this.#world.timeUs),
      random: options.random.fork(`incarnation/${this.processNumber}`),
    });
    const started = this.#guard(() =>
      options.startMember({
        identity: this.#identity(),
        config: options.config,
        segments: this.disk.open(),
        backend: this.disk.backend,
        members: options.members,
        random: options.random.fork(`life/${this.processNumber}`),
        incarnation: this.disk.incarnation,
        disk: this.disk.evidence,
        history: this.disk.history,
        nowMs: this.nowMs,
      }),
    );
    if (started === undefined) return;
    if (!started.ok) {
      // A removed member need not start. Any other must: with its log damaged and no way to repair it, the cluster has
      // lost a member.
      if (this.#belongs !== "removed")
        this.#world.memberFailed(this, "member-refused-to-start", started.reason, started.reason);
      return;
    }
    this.member = started.member;
    this.#world.processStarted(this);
    const randomValue = combine32(combine32(options.seed, this.slot), this.processNumber);
    const phaseUs = remainder(randomValue, this.clock.durationUs(options.config.tickMs));
    this.#schedule(1 + phaseUs, kinds.tick, 0, undefined);
    this.#world.stepped(this, [], started.outputs);
    this.#carryOut(started.outputs);
    this.#maybeContinue();
  }

  /** Ends the process at once. */
  kill(how: { readonly powerLoss: boolean; readonly failed?: "log" | "backend" }, detail: string): void {
    this.#repair?.abandon();
    this.#repair = undefined;
    if (this.member === undefined) return;
    this.member = undefined;
    this.paused = false;
    this.#crash = undefined;
    const held = this.#held;
    this.#held = [];
    this.#tickHeld = false;
    this.#gathered = [];
    this.#isContinuing = false;
    const random = () => this.#options.random.fork(`power/${this.processNumber}`);
    const lost = this.disk.processEnded({ powerLoss: how.powerLoss, failed: how.failed, random });
    this.#world.processEnded(this, `${detail}${lost}`);
    // Requests that arrived while the process was paused get "connection refused". Otherwise a watcher whose stream was
    // never opened would wait for ever.
    for (const { kind, slot, processNumber, number, payload } of held) {
      if (kind !== kinds.arrival) continue;
      this.#world.schedule.add(this.#world.timeUs, kindOrders[kind] ?? 0, kind, slot, processNumber, number, payload);
    }
  }

  /** Ends the process after `afterOutputs` outputs of its next step, or a little later if no step has outputs. */
  killWithinStep(crash: ArmedCrash): void {
    if (this.member === undefined || this.paused) {
      this.kill(crash, "killed");
      return;
    }
    this.#crash = crash;
    this.#schedule(crashDeadlineUs, kinds.crashDeadline, 0, undefined);
  }

  /** Carries out an armed crash at once, before another fault affects the member. */
  settleCrash(): void {
    if (this.#crash !== undefined) this.kill(this.#crash, "killed");
  }

  pause(): void {
    this.paused = true;
  }

  /**
   * Continues with the events that arrived in the meantime. Of the missed ticks only one is delivered, as timers do.
   */
  resume(): void {
    if (!this.paused) return;
    this.paused = false;
    const held = this.#held;
    this.#held = [];
    for (const event of held) {
      const { kind, slot, processNumber, number, payload } = event;
      this.#world.schedule.add(this.#world.timeUs, kindOrders[kind] ?? 0, kind, slot, processNumber, number, payload);
    }
    if (this.#tickHeld) this.#schedule(0, kinds.tick, 0, undefined);
    this.#tickHeld = false;
  }

  /** Keeps the event for later if the member is paused; returns false if it is not. */
  hold(event: ScheduledEvent): boolean {
    if (!this.paused) return false;
    if (event.kind === kinds.tick) this.#tickHeld = true;
    else if (this.#held.length < heldEventsMax) this.#held.push(event);
    return true;
  }

  /**
   * Ends the process and flips a bit of its log.
   *
   * @returns where; undefined when the log is empty
   */
  damageLog(): string | undefined {
    this.kill({ powerLoss: false }, "killed to damage its log");
    return this.disk.damageLog(this.#options.random.fork(`damage/${this.processNumber}`));
  }

  /** @returns which record; undefined when the backend is empty */
  damageRecord(salt: number): string | undefined {
    return this.disk.backend.damageRecord(this.#options.random.fork(`record/${salt}`));
  }

  /** A running member starts again, and a starting one begins the repair. */
  #foundDamage({ message }: DamagedRecord): void {
    if (this.isUp) {
      this.kill({ powerLoss: false }, `restarts: ${message}`);
      this.start();
      return;
    }
    this.disk.backend.crash();
    this.#repair = beginRepair(this.disk, this.#options, (sent) => this.#world.send(this.slot, sent));
    this.#schedule(1, kinds.tick, 0, undefined);
  }

  #stepRepair(repair: BackendRepair, input: Input): void {
    if (input.type === "peerMessage") repair.receive(input.message);
    else if (input.type === "tick") repair.tick();
    if (repair.state === "waiting") return;
    this.#repair = undefined;
    if (repair.state === "repaired") this.start();
    else
      this.#world.memberFailed(this, "member-refused-to-start", "its backend is damaged, and it knows no other member");
  }

  // ---- inputs --------------------------------------------------------------------------------------------------

  /** @throws InvariantViolation while outputs of the last step are being carried out */
  step(input: Input): void {
    const { member } = this;
    if (member === undefined) {
      if (this.#repair !== undefined) this.#stepRepair(this.#repair, input);
      return;
    }
    assert(!this.#isCarryingOut, "no input comes between the outputs of a step");
    if (this.#gatherUs === undefined) {
      this.#advance(member, [input]);
      return;
    }
    this.#gathered.push(input);
    if (this.#gathered.length === 1) this.#schedule(this.#gatherUs, kinds.gathered, 0, undefined);
  }

  /** Passes a unary call to the member. @param id the caller takes the next `lastRequestId` */
  request(id: number, request: Request, { requireLeader, credential }: Sender = operator): void {
    const requestId = requestIdOf(id);
    this.step({ type: "clientRequest", nowMs: this.nowMs, requestId, request, requireLeader, credential });
  }

  #stepGathered(): void {
    const inputs = this.#gathered;
    this.#gathered = [];
    const { member } = this;
    if (member !== undefined && inputs.length > 0) this.#advance(member, inputs);
  }

  #advance(member: SimMember, inputs: readonly Input[]): void {
    const sole = soleWorkOf(member, inputs);
    const { appliedIndex } = member;
    this.lastInputs = inputs;
    let outputs: readonly Output[];
    try {
      outputs = this.disk.backend.readByMember(() => member.stepAll(inputs));
    } catch (error) {
      this.#failed(error);
      return;
    }
    // If the step also applied an entry, the leader or the members may have changed since the input was handled.
    this.#world.stepped(this, inputs, outputs, member.appliedIndex === appliedIndex ? sole : undefined);
    if (outputs.length > 0) this.#carryOut(outputs);
    this.disk.stepped();
    const isFull = this.disk.takeSpaceChange();
    if (isFull !== undefined) this.step({ type: "diskSpace", nowMs: this.nowMs, isFull });
    this.#maybeContinue();
  }

  #maybeContinue(): void {
    if (this.member?.hasPostponed !== true || this.#isContinuing) return;
    this.#isContinuing = true;
    this.#schedule(continueUs, kinds.continued, 0, undefined);
  }

  /** Handles an event of the current process. */
  handle(event: ScheduledEvent): void {
    const { kind, number } = event;
    switch (kind) {
      case kinds.tick:
        if (!this.hold(event)) this.#tick();
        return;
      case kinds.logSynced:
        this.#logSynced(number, writeIdOf(Number(event.payload)));
        return;
      case kinds.backendSynced:
        this.#backendSynced(number, event.payload === undefined ? undefined : writeIdOf(Number(event.payload)));
        return;
      case kinds.writeDone:
      case kinds.backendDone:
        if (!this.hold(event)) this.#hear(kind, writeIdOf(number));
        return;
      case kinds.passwordDone:
        if (!this.hold(event)) this.step(inputOf(event.payload as PasswordResult, this.nowMs));
        return;
      case kinds.crashDeadline:
        this.settleCrash();
        return;
      case kinds.gathered:
        if (!this.hold(event)) this.#stepGathered();
        return;
      case kinds.continued:
        if (this.hold(event)) return;
        this.#isContinuing = false;
        if (this.member !== undefined) this.#advance(this.member, []);
        return;
    }
  }

  #tick(): void {
    this.#schedule(this.clock.durationUs(this.#options.config.tickMs), kinds.tick, 0, undefined);
    this.disk.ticked();
    if (this.member !== undefined && isDiskConfirmed(this.member.raft)) this.disk.evidence = "unchanged";
    this.step({ type: "tick", nowMs: this.nowMs });
  }

  /** The disk finished a sync, whether or not the member is paused. */
  #logSynced(operations: number, writeId: WriteId): void {
    if (this.disk.logSynced(operations)) this.#hear(kinds.writeDone, writeId);
    else this.#syncFailed("log");
  }

  /** A real member stops here as well: a second sync would succeed without the data that the first one lost. */
  #syncFailed(failed: "log" | "backend"): void {
    this.kill({ powerLoss: false, failed }, `stopped: a sync of its ${failed} failed`);
  }

  #backendSynced(commit: number, writeId: WriteId | undefined): void {
    if (!this.disk.backendSynced(commit, writeId !== undefined)) this.#syncFailed("backend");
    else if (writeId !== undefined) this.#hear(kinds.backendDone, writeId);
  }

  /** Reports the end of a write to the member, now or when it resumes. */
  #hear(kind: number, writeId: WriteId): void {
    if (this.paused) this.#schedule(0, kind, writeId, undefined);
    else if (kind === kinds.writeDone) this.step({ type: "writeDone", nowMs: this.nowMs, writeId });
    else this.step({ type: "backendSynced", nowMs: this.nowMs, writeId });
  }

  // ---- outputs -------------------------------------------------------------------------------------------------

  #carryOut(outputs: readonly Output[]): void {
    const crash = this.#crash;
    const kept = Math.min(crash?.afterOutputs ?? outputs.length, outputs.length);
    const { processNumber } = this;
    this.#isCarryingOut = true;
    try {
      for (
        let position = 0;
        position < kept && this.member !== undefined && this.processNumber === processNumber;
        position++
      ) {
        this.#carryOutOne(outputs[position] as Output);
      }
    } finally {
      this.#isCarryingOut = false;
    }
    if (
      crash === undefined ||
      outputs.length === 0 ||
      this.member === undefined ||
      this.processNumber !== processNumber
    )
      return;
    const torn = outputs[kept];
    if (torn?.type === "writeLog") this.#write(torn.operations.slice(0, torn.operations.length >> 1));
    this.kill(crash, `killed after ${kept} of ${outputs.length} outputs of a step`);
  }

  #carryOutOne(output: Output): void {
    const world = this.#world;
    switch (output.type) {
      case "sendMessage":
        world.send(this.slot, output.message);
        return;
      case "writeLog":
        if (this.#write(output.operations) && output.sync) this.disk.sync(output.writeId);
        return;
      case "syncBackend":
        this.disk.syncBackend(output.writeId);
        return;
      case "reply":
        world.replied(this, output.requestId, output.reply);
        return;
      case "streamReply":
        world.streamReplied(this, output.streamId, output.reply);
        return;
      case "streamEnded":
        world.streamEnded(this, output.streamId, output.refusal);
        return;
      case "hashPassword":
      case "checkPassword":
        world.passwordGiven(this, output);
        return;
      case "event":
        this.#note(output.event);
        return;
      case "staleIncarnation":
        this.kill({ powerLoss: false }, "stopped: a later incarnation of it exists");
        this.disk.incarnation = output.incarnation;
        this.start();
        return;
      case "stop":
        if (output.cause === "diverged") this.disk.history = { ...this.disk.history, divergence: output.reason };
        if (output.cause === "removed") world.removedItself(this);
        else world.memberFailed(this, "member-stopped", output.reason, output.reason);
        this.kill({ powerLoss: false }, `stopped: ${output.reason}`);
        return;
      default:
        unreachable(output);
    }
  }

  #note(event: MemberEvent): void {
    if (event.type === "roleChanged") this.#world.roleChanged(this, event.role, event.term);
    else if (event.type === "published") this.hasPublished = true;
    else if (event.type === "autoCompaction") this.#world.compactedByItself(this, event.revision, event.retention);
    else if (event.type === "protocolViolation") this.#world.memberFailed(this, "impossible-word", event.what);
    else if (event.type === "alarmsChanged") this.#world.alarmsChanged(this, event.alarms);
  }

  /** @returns false when the member has stopped, because its write contradicts the disk or does not fit on it */
  #write(operations: readonly LogOperation[]): boolean {
    try {
      if (this.disk.write(operations)) return true;
      this.kill({ powerLoss: false }, "stopped: no space left for its log");
      return false;
    } catch (error) {
      this.#failed(error);
      return false;
    }
  }

  #schedule(afterUs: number, kind: number, number: number, payload: unknown): void {
    const { schedule, timeUs } = this.#world;
    schedule.add(timeUs + afterUs, kindOrders[kind] ?? 0, kind, this.slot, this.processNumber, number, payload);
  }

  #identity(): MemberStart["identity"] {
    const { name, memberId, clusterId } = this.#options;
    const identity: MemberStart["identity"] = { name, memberId, clusterId, clientUrls: [`http://${name}:2379`] };
    return this.version === undefined ? identity : { ...identity, version: this.version };
  }

  #guard<Result>(body: () => Result): Result | undefined {
    try {
      return this.disk.backend.readByMember(body);
    } catch (error) {
      this.#failed(error);
      return undefined;
    }
  }

  #failed(error: unknown): void {
    if (error instanceof DamagedRecord) {
      this.#foundDamage(error);
      return;
    }
    const reason = error instanceof Error ? `${error.name}: ${error.message}${placeOf(error)}` : String(error);
    this.#world.memberFailed(
      this,
      "member-stopped",
      reason,
      error instanceof InvariantViolation ? error.text : String(error),
    );
    this.kill({ powerLoss: false }, `stopped: ${reason}`);
  }
}

/** The first two stack frames outside the assertion, without their folders. */
function placeOf(error: Error): string {
  const frames = (error.stack ?? "")
    .split("\n")
    .filter((line) => line.startsWith("    at ") && !line.includes("assert"));
  const names = frames
    .slice(0, 2)
    .map((line) => line.trim().replace(/\(?(file:\/\/)?\/[^ ]*\/([^/]+?:\d+):\d+\)?/, "$2"));
  return names.length === 0 ? "" : ` [${names.join(", ")}]`;
}
