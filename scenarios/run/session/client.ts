/*
 * One client of a plan as a pure state machine. It decides when to call, which member, with which operation, and what
 * the result means. The worlds only transport its requests over a simulated or a real network and return the results.
 *
 * Usage: call `step({ type: "wake", nowMs })` once at the start and carry out the outputs in order. For each `wakeAt`,
 * wake the session once at or after that time. Additional wakes are harmless, because the session looks only at nowMs.
 * Results of abandoned calls are ignored.
 */
import { refusals } from "../../../core/index.ts";
import type { Operation } from "../../history/history.ts";
import type { PlannedCall, PlannedClient } from "../../plan/plan.ts";
import {
  type ClientInput,
  type ClientOutput,
  callOutputOf,
  certificateOf,
  type Outcome,
  outcomeOf,
  returnEventOf,
} from "./call.ts";
import { ObservedState } from "./observed-state.ts";
import type { Recorder } from "./recorder.ts";
import { WakeTimer } from "./wake-timer.ts";

export type { ClientInput, ClientOutput } from "./call.ts";

/** Pause after a call that found no working member. Without it a client would use up all its calls at once. */
const pauseAfterFailureMs = 50;
/** How often a client that follows writes, or waits for an election, looks for one. */
const followEveryMs = 5;

interface CallInFlight {
  readonly callId: number;
  readonly operation: Operation;
  readonly deadlineMs: number;
}

export class ClientSession {
  #calls: readonly PlannedCall[];
  readonly #nextCall: ((nowMs: number) => PlannedCall) | undefined;
  readonly #members: readonly string[];
  readonly #timeoutMs: number;
  readonly #failover: boolean;
  readonly #followsWrites: boolean;
  readonly #followsClaim: PlannedClient["followsClaim"];
  /** The member whose log it follows. */
  readonly #followed: number | undefined;
  readonly #user: string | undefined;
  readonly #recorder: Recorder;
  readonly #dueMsOf: ((plannedMs: number) => number) | undefined;
  readonly #observed = new ObservedState();
  readonly #wakeTimer = new WakeTimer();
  /** Number in the history. It changes after each call with an unknown outcome. */
  #client: number;
  #member: number;
  /** Undefined after the first call. */
  #firstAt: PlannedClient["firstAt"];
  /** The members that claimed to lead when the client last looked. */
  #knownLeaders: readonly string[] | undefined;
  /**
   * The token of the last login, used until a member refuses it. undefined: the client authenticates with a
   * certificate.
   */
  #token: { readonly login: number; readonly token: string } | undefined;
  /** Array position of the next planned call. */
  #next = 0;
  #inFlight: CallInFlight | undefined;
  #notBeforeMs = 0;
  /** The newest revision when the next call became due. */
  #revisionWhenDue: number | undefined;
  /** The followed member has logged something new since the next call became due. */
  #hasNews = false;
  #stopped = false;

  constructor(options: {
    readonly client: PlannedClient;
    /** Names in plan order. */
    readonly members: readonly string[];
    readonly recorder: Recorder;
    /** The time of a call that is planned for that time. Absent: the same. */
    readonly dueMsOf?: ((plannedMs: number) => number) | undefined;
    /** Returns a further call whenever the last one begins. Absent: the client ends with its planned calls. */
    readonly nextCall?: ((nowMs: number) => PlannedCall) | undefined;
  }) {
    this.#nextCall = options.nextCall;
    this.#dueMsOf = options.dueMsOf;
    const { client } = options;
    this.#calls = client.calls;
    this.#members = options.members;
    this.#timeoutMs = client.timeoutMs;
    this.#failover = client.failover;
    this.#followsWrites = client.followsWrites === true;
    this.#followed = client.followsLog ? client.home : undefined;
    this.#followsClaim = client.followsClaim;
    this.#user = client.user;
    this.#recorder = options.recorder;
    this.#client = client.client;
    this.#member = client.home;
    this.#firstAt = client.firstAt;
  }

  get isCalling(): boolean {
    return this.#inFlight !== undefined;
  }

  /** True if no call is in flight and none will follow. */
  get finished(): boolean {
    return this.#inFlight === undefined && (this.#stopped || this.#next >= this.#calls.length);
  }

  /** That member has logged something new. Returns whether the session must be woken. */
  noticeNews(member: number, nowMs: number): boolean {
    const call = this.#calls[this.#next];
    if (member !== this.#followed || call === undefined || this.#hasNews || nowMs < this.#timeOf(call)) return false;
    this.#hasNews = true;
    return true;
  }

  #awaitsNews(): boolean {
    return this.#followed !== undefined && !this.#hasNews;
  }

  step(input: ClientInput): readonly ClientOutput[] {
    const outputs: ClientOutput[] = [];
    const { nowMs } = input;
    if (input.type === "wake") this.#wakeTimer.woke(nowMs);
    else if (input.type === "stop") this.#stopped = true;
    else if (this.#inFlight?.callId === input.callId) {
      this.#finish(this.#inFlight, outcomeOf(this.#inFlight.operation, input, this.#recorder.keyValues), nowMs);
    }
    if (this.#inFlight !== undefined && nowMs >= this.#inFlight.deadlineMs)
      this.#giveUp(outputs, this.#inFlight, nowMs);
    if (this.#inFlight === undefined) this.#maybeCall(outputs, nowMs);
    const wakeAtMs = this.#nextTimeMs();
    if (wakeAtMs !== undefined && this.#wakeTimer.wants(wakeAtMs)) outputs.push({ type: "wakeAt", atMs: wakeAtMs });
    return outputs;
  }

  #maybeCall(outputs: ClientOutput[], nowMs: number): void {
    const call = this.#calls[this.#next];
    if (call === undefined || this.#stopped || this.#awaitsNews() || nowMs < this.#timeOf(call)) return;
    if (
      (this.#followsWrites && !this.#hasSeenWrite()) ||
      (this.#firstAt === "nextLeader" && !this.#hasSeenElection())
    ) {
      this.#notBeforeMs = nowMs + followEveryMs;
      return;
    }
    if (this.#followsClaim !== undefined && this.#recorder.leaders.length === 0) {
      this.#notBeforeMs = nowMs + Math.max(followEveryMs, this.#timeoutMs >> 4);
      return;
    }
    this.#next += 1;
    if (this.#nextCall !== undefined && this.#next === this.#calls.length) {
      this.#calls = [this.#nextCall(nowMs)];
      this.#next = 0;
    }
    this.#hasNews = false;
    const operation = this.#resolve(call);
    this.#inFlight = { callId: call.id, operation, deadlineMs: nowMs + this.#timeoutMs };
    const claim = this.#recorder.leaders.at(this.#followsClaim === "oldest" ? 0 : -1);
    const leader = (this.#firstAt ?? this.#followsClaim) === undefined ? -1 : this.#members.indexOf(claim ?? "");
    this.#firstAt = undefined;
    if (leader >= 0) this.#member = leader;
    const member = this.#member;
    const name = this.#members[member] ?? "";
    const token = operation.op === "login" ? undefined : this.#token;
    this.#recorder.record({
      type: "call",
      id: call.id,
      client: this.#client,
      atMs: nowMs,
      member: name,
      operation,
      ...(this.#user === undefined ? undefined : { user: this.#user }),
      ...(token === undefined ? undefined : { login: token.login }),
    });
    const credential =
      token === undefined ? certificateOf(this.#user) : ({ type: "token", token: token.token } as const);
    outputs.push(callOutputOf({ callId: call.id, member, operation, credential }));
  }

  #resolve({ operation: planned }: PlannedCall): Operation {
    if (planned.op !== "compact") return this.#observed.resolve(planned);
    if (planned.ofAnyClient) this.#observed.learnRevision(this.#recorder.revisions.newest);
    const operation = this.#observed.resolve(planned);
    if (operation.op !== "compact" || !planned.sparesUnseen) return operation;
    return { ...operation, revision: this.#recorder.seen.compactableUpTo(operation.revision) };
  }

  #hasSeenElection(): boolean {
    const { leaders } = this.#recorder;
    const known = this.#knownLeaders ?? leaders;
    this.#knownLeaders = leaders;
    return leaders.some((name) => !known.includes(name));
  }

  #hasSeenWrite(): boolean {
    const { newest } = this.#recorder.revisions;
    const hasSeen = newest > (this.#revisionWhenDue ?? newest);
    this.#revisionWhenDue = hasSeen ? undefined : newest;
    return hasSeen;
  }

  /**
   * The next time at which the session must act without input: the deadline of its call, or the time of the next call.
   */
  #nextTimeMs(): number | undefined {
    if (this.#inFlight !== undefined) return this.#inFlight.deadlineMs;
    const call = this.#stopped || this.#awaitsNews() ? undefined : this.#calls[this.#next];
    return call === undefined ? undefined : this.#timeOf(call);
  }

  #timeOf({ atMs }: PlannedCall): number {
    return Math.max(this.#dueMsOf?.(atMs) ?? atMs, this.#notBeforeMs);
  }

  #giveUp(outputs: ClientOutput[], call: CallInFlight, nowMs: number): void {
    outputs.push({ type: "abandon", callId: call.callId, member: this.#member });
    this.#finish(call, { kind: "unknown", error: `no answer within ${this.#timeoutMs} ms`, moveOn: true }, nowMs);
  }

  #finish(call: CallInFlight, outcome: Outcome, nowMs: number): void {
    this.#inFlight = undefined;
    this.#recorder.record(returnEventOf(outcome, { id: call.callId, client: this.#client, atMs: nowMs }));
    if (outcome.kind === "ok") {
      this.#observed.learn(call.operation, outcome.answer, outcome.revision);
      if (outcome.answer.op === "login") this.#token = { login: call.callId, token: outcome.answer.token };
      return;
    }
    if (outcome.error === refusals.invalidAuthToken.text) this.#token = undefined;
    if (outcome.kind === "unknown") this.#client = this.#recorder.freshClient();
    if (!outcome.moveOn) return;
    if (this.#failover) this.#member = (this.#member + 1) % this.#members.length;
    if (this.#followed === undefined) this.#notBeforeMs = nowMs + pauseAfterFailureMs;
  }
}
