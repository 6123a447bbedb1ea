/*
 * The last phase of a run, as a pure state machine: a linearizable read of all keys through each member, then the hash
 * of each member at one revision. Its inputs and outputs are those of a ClientSession, with one more output at the end.
 *
 * Refused and failed requests are repeated until a time limit. If the revision for the hashes was compacted in the
 * meantime, all steps start again.
 *
 * A store without ranges gets the final reads of its workloads through each member or through its leader, and has
 * no hashes.
 */

import { refusals } from "../../../core/index.ts";
import type { Violation } from "../../check/verdict.ts";
import { callsOf } from "../../check/workload-calls.ts";
import { connectionLost, connectionRefused, isUnimplemented } from "../../history/call-errors.ts";
import { compileHistory } from "../../history/compile-history.ts";
import type { Operation, OperationAnswer, RangeOperation } from "../../history/history.ts";
import { operationText } from "../../history/operation-text.ts";
import { workloadsOf } from "../../workloads/index.ts";
import type { FinalRead, Offer } from "../../workloads/workload.ts";
import {
  type ClientInput,
  type ClientOutput,
  callOutputOf,
  certificateOf,
  type Outcome,
  outcomeOf,
  returnEventOf,
} from "./call.ts";
import type { Recorder } from "./recorder.ts";
import { WakeTimer } from "./wake-timer.ts";

/** How a server differs from etcd in its final reads. */
export interface FinalReads {
  /** It cannot hash its keys. */
  readonly withoutHashes?: boolean | undefined;
  /** It is a store, whose workloads say what to read. */
  readonly keyByKey?: Offer | undefined;
  /**
   * With `keyByKey`, as in a store file. "leader": each key is read once, and after an error the next member is asked.
   * "forwarded": the same, but the last key is read through each member.
   */
  readonly readsAt?: "each" | "leader" | "forwarded" | undefined;
  /** With `readsAt`: returns the member that has last claimed to lead. Each other one would only pass the reads on. */
  readonly likelyLeader?: (() => number) | undefined;
  /** How long a call to it may take. */
  readonly callMs?: number | undefined;
  /** With `keyByKey`: the members that have restarted since all were read. Only they get the reads that must be fresh. */
  readonly restarted?: readonly number[] | undefined;
  /** With `keyByKey`: the members must also agree on each write with an unknown outcome. */
  readonly mustAgree?: boolean | undefined;
  /** With `keyByKey`, in a plan with rounds: where the run is. A checkpoint makes only a few of the reads. */
  readonly ofRounds?: "checkpoint" | "end" | undefined;
}

/** A client that gives a call up sooner proves no lack of progress. */
export const callMsOf = ({ callMs = 2_000 }: Pick<FinalReads, "callMs"> = {}): number => callMs;

export type FinalOutput =
  | ClientOutput
  /**
   * `missing` describes each step that failed until its time limit. Empty if all succeeded. `isStale`: an answer has not
   * caught up within its time, which a check reports.
   */
  | { readonly type: "finished"; readonly missing: readonly Violation[]; readonly isStale?: true };

/** Time limit of one attempt, pause before the next, and time limit of all attempts of one step. */
const attemptMs = 5_000;
const noAnswerWithin = (ms: number): string => `no answer within ${ms} ms`;
/** The errors that a slow machine can cause. */
const lateErrors = [
  ...[noAnswerWithin(attemptMs), connectionRefused, connectionLost],
  ...(
    [
      "timedOut",
      "timedOutLeaderFailed",
      "timedOutConnectionLost",
      "timedOutLeaderTransfer",
      "timedOutApplying",
      "noLeader",
      "leaderChanged",
      "tooManyRequests",
    ] as const
  ).map((name) => refusals[name].text),
];
const pauseMs = 200;
export const stepBoundMs = 15_000;
const lagMsMax = 1_000;
/** A stale read that must be fresh is a violation already. Its repetition only shows whether the write is also lost. */
const staleMsMax = 5_000;
/**
 * After a stale answer, a key needs this many right answers in a row. If any replica may answer at each node, a few right
 * answers only show that the diverged one was not chosen.
 */
const confirmingReads = 24;
/** Enough for the leases of a run to end, after which no key changes. */
const roundsMax = 5;

const everyKey: RangeOperation = { op: "range", key: "\0", rangeEnd: "\0" };

type Read = FinalRead<Operation>;
interface Step {
  readonly kind: "read" | "hash";
  readonly member: number;
  /** Absent: all keys. */
  readonly read?: Read;
  /** "leader": it goes to the member that is taken for the leader. "file": only the store file answers it. */
  readonly at?: "leader" | "file";
}
interface Attempt {
  readonly callId: number;
  readonly operation: Operation;
  readonly deadlineMs: number;
  /** The newest revision that any client had seen before the attempt. */
  readonly seenRevision: number;
}

/**
 * A read may pass through the server's log and so cure a node, so the nodes are compared first. A checkpoint then reads the
 * oldest keys, which all rounds share, and the newest one.
 */
function inRounds(reads: readonly Read[], place: NonNullable<FinalReads["ofRounds"]>): readonly Read[] {
  const ofKeys = reads.filter(({ isOfEachNode }) => !isOfEachNode);
  const chosen = place === "end" ? ofKeys : [...ofKeys.slice(0, 3), ...ofKeys.slice(3).slice(-1)];
  return [...reads.filter(({ isOfEachNode }) => isOfEachNode), ...chosen];
}

export class FinalSession {
  readonly #members: readonly string[];
  readonly #recorder: Recorder;
  readonly #user: string | undefined;
  readonly #wakeTimer = new WakeTimer();
  readonly #steps: Step[];
  /** The store, until the calls that follow its final reads are among the steps. */
  #unclosed: Offer | undefined;
  readonly #isAsked: (member: number) => boolean;
  readonly #missing: Violation[] = [];
  /** Members whose read reported an older revision than a client had seen. Waiting would not repair them. */
  readonly #fallenBack = new Set<number>();
  readonly #boundMs: number;
  readonly #mustAgree: boolean;
  readonly #attemptMs: number;
  /** Members that have failed the read of one key. They are not asked for the others. */
  readonly #givenUp = new Set<number>();
  /** By read and member: the acknowledged call that the last read lacked, after the time to catch up. */
  readonly #lacking = new Map<Read, Map<number, number | undefined>>();
  /** The first answer to each read since it was last repeated. */
  readonly #firstAnswers = new Map<Read, OperationAnswer>();
  /** The right answers that each read still needs after a stale one. */
  readonly #unconfirmed = new Map<Read, number>();
  #leader: number;
  /** By its length: the end of the time in which answers may catch up. */
  readonly #catchUpEndsMs = new Map<number, number>();
  #client: number;
  /** Array position of the current step. */
  #position = 0;
  #stepEndsMs: number | undefined;
  #notBeforeMs = 0;
  #attempt: Attempt | undefined;
  /** Highest revision of the final reads. The hashes are compared at this revision. */
  #revision = 0;
  /** Number of times that all steps were started. */
  #rounds = 1;
  #isStale = false;
  #finished = false;

  /**
   * @param options.isAsked whether the member at that position takes part; absent: all do. Evaluated before each
   * attempt, because a membership change may complete in the meantime: removed members and learners need not answer
   * @param options.user the user of the requests, authenticated by a certificate; undefined: none
   * @param options.boundMs time limit of each step, and for stale reads to catch up. Default: `stepBoundMs`
   */
  constructor(
    options: FinalReads & {
      readonly members: readonly string[];
      readonly recorder: Recorder;
      readonly isAsked?: (member: number) => boolean;
      readonly user?: string | undefined;
      readonly boundMs?: number | undefined;
    },
  ) {
    this.#user = options.user;
    this.#members = options.members;
    this.#recorder = options.recorder;
    this.#client = options.recorder.freshClient();
    this.#isAsked = options.isAsked ?? (() => true);
    const members = [...options.members.keys()];
    const reads = members.map((member): Step => ({ kind: "read", member }));
    const hashes = members.map((member): Step => ({ kind: "hash", member }));
    const { keyByKey, withoutHashes, recorder, restarted, readsAt = "each" } = options;
    this.#attemptMs = Math.max(attemptMs, callMsOf(options));
    this.#leader = options.likelyLeader?.() ?? 0;
    this.#mustAgree = options.mustAgree === true;
    this.#boundMs = options.boundMs ?? stepBoundMs;
    const history = keyByKey && compileHistory(recorder.history);
    const all =
      history &&
      workloadsOf(keyByKey).flatMap((it): readonly Read[] => it.finalReadsOf(callsOf(history, it), keyByKey));
    const ofStore = all && options.ofRounds ? inRounds(all, options.ofRounds) : all;
    const isOfEach = (read: Read): boolean =>
      readsAt === "each" || read.isOfEachNode === true || (readsAt === "forwarded" && read === ofStore?.at(-1));
    const stepsOf = (read: Read): Step[] =>
      isOfEach(read)
        ? reads.flatMap((step) => (read.isFresh && restarted?.includes(step.member) === false ? [] : { ...step, read }))
        : [{ kind: "read", member: 0, read, at: "leader" }];
    this.#unclosed = options.ofRounds === "checkpoint" ? undefined : keyByKey;
    this.#steps = ofStore?.flatMap(stepsOf) ?? (withoutHashes === true ? reads : [...reads, ...hashes]);
  }

  step(input: Exclude<ClientInput, { type: "stop" }>): readonly FinalOutput[] {
    const outputs: FinalOutput[] = [];
    if (this.#finished) return outputs;
    const { nowMs } = input;
    if (input.type === "wake") this.#wakeTimer.woke(nowMs);
    else if (this.#attempt?.callId === input.callId) {
      this.#handleOutcome(this.#attempt, outcomeOf(this.#attempt.operation, input, this.#recorder.keyValues), nowMs);
    }
    if (this.#attempt !== undefined && nowMs >= this.#attempt.deadlineMs) this.#giveUp(outputs, this.#attempt, nowMs);
    if (this.#attempt === undefined) this.#maybeStartAttempt(outputs, nowMs);
    if (this.#finished) return outputs;
    const wakeAtMs = this.#attempt?.deadlineMs ?? this.#notBeforeMs;
    if (this.#wakeTimer.wants(wakeAtMs)) outputs.push({ type: "wakeAt", atMs: wakeAtMs });
    return outputs;
  }

  #maybeStartAttempt(outputs: FinalOutput[], nowMs: number): void {
    while (this.#isStepSkipped()) this.#advance();
    if (this.#step() === undefined) this.#addClosingSteps();
    const step = this.#step();
    if (step === undefined) {
      this.#finished = true;
      this.#noteLaggingMembers();
      outputs.push({ type: "finished", missing: this.#missing, ...(this.#isStale && { isStale: true }) });
      return;
    }
    if (nowMs < this.#notBeforeMs) return;
    this.#stepEndsMs ??= nowMs + this.#boundMs;
    const callId = this.#recorder.freshCall();
    const operation = this.#operationOf(step);
    const seenRevision = this.#recorder.revisions.newest;
    this.#attempt = { callId, operation, deadlineMs: nowMs + this.#attemptMs, seenRevision };
    const call = { id: callId, client: this.#client, atMs: nowMs, member: this.#nameOf(step), operation };
    if (step.kind === "read") this.#recorder.record({ type: "call", ...call });
    outputs.push(callOutputOf({ callId, member: step.member, operation, credential: certificateOf(this.#user) }));
  }

  #addClosingSteps(): void {
    const store = this.#unclosed;
    if (store === undefined) return;
    this.#unclosed = undefined;
    for (const workload of workloadsOf(store)) {
      const requests = workload.closingOf?.(callsOf(compileHistory(this.#recorder.history), workload), store) ?? [];
      for (const request of requests) this.#steps.push({ kind: "read", member: 0, read: { request }, at: "file" });
    }
  }

  #operationOf({ kind, read }: Step): Operation {
    return kind === "hash" ? { op: "hashKv", revision: this.#revision } : (read?.request ?? everyKey);
  }

  #step(): Step | undefined {
    const step = this.#steps[this.#position];
    return step?.at === "leader" ? { ...step, member: this.#leader } : step;
  }

  #isStepSkipped(): boolean {
    const step = this.#step();
    if (step?.at !== undefined) return step.at === "leader" && this.#givenUp.size > 0;
    return step !== undefined && (!this.#isAsked(step.member) || this.#givenUp.has(step.member));
  }

  #giveUp(outputs: FinalOutput[], attempt: Attempt, nowMs: number): void {
    const member = this.#step()?.member ?? 0;
    outputs.push({ type: "abandon", callId: attempt.callId, member });
    this.#handleOutcome(attempt, { kind: "unknown", error: noAnswerWithin(this.#attemptMs), moveOn: true }, nowMs);
  }

  #handleOutcome(attempt: Attempt, outcome: Outcome, nowMs: number): void {
    const step = this.#step();
    this.#attempt = undefined;
    if (step === undefined) return;
    if (step.kind === "read") {
      this.#recorder.record(returnEventOf(outcome, { id: attempt.callId, client: this.#client, atMs: nowMs }));
      if (outcome.kind === "unknown") this.#client = this.#recorder.freshClient();
    }
    if (outcome.kind === "ok" && step.read !== undefined) this.#handleValue(step, step.read, outcome.answer, nowMs);
    else if (outcome.kind === "ok") {
      if (step.kind === "read" && outcome.revision < attempt.seenRevision) this.#fallenBack.add(step.member);
      if (step.kind === "read") this.#revision = Math.max(this.#revision, outcome.revision);
      else this.#recordReplica(step, outcome.answer, nowMs);
      this.#advance();
    } else if (step.kind === "hash" && isUnimplemented(outcome.error)) {
      this.#recordRefusal(step, attempt, outcome.error, nowMs);
      this.#advance();
    } else if (step.kind === "hash" && this.#needsNewRound(step, outcome.error, nowMs) && this.#rounds < roundsMax) {
      this.#startOver();
    } else if (outcome.error === refusals.compacted.text) {
      this.#skip(outcome.error);
    } else if (nowMs >= (this.#stepEndsMs ?? nowMs) || this.#fallenBack.has(step.member)) this.#skip(outcome.error);
    else {
      this.#notBeforeMs = nowMs + pauseMs;
      if (step.at === "leader") this.#leader = (this.#leader + 1) % this.#members.length;
    }
  }

  /** After a stale value, all members are read again: one that still shows the write may be about to roll it back. */
  #handleValue(step: Step, read: Read, answer: OperationAnswer, nowMs: number): void {
    const first = this.#mustAgree ? this.#firstAnswers.get(read) : undefined;
    const awaited = read.awaited?.(answer);
    const missed = awaited ?? (first === undefined || read.isFresh ? undefined : read.differenceOf?.(first, answer));
    if (missed === undefined) this.#firstAnswers.set(read, first ?? answer);
    else this.#firstAnswers.delete(read);
    const lacking = (this.#lacking.get(read) ?? new Map()).set(step.member, undefined);
    this.#lacking.set(read, lacking);
    this.#advance();
    if (missed === undefined) {
      this.#confirm(read);
      return;
    }
    const waitMs = read.isFresh ? Math.min(this.#boundMs, staleMsMax) : this.#boundMs;
    const endsMs = this.#catchUpEndsMs.get(waitMs) ?? nowMs + waitMs;
    this.#catchUpEndsMs.set(waitMs, endsMs);
    if (nowMs < endsMs) {
      if (this.#mustAgree && !read.isFresh && !read.isOfEachNode) this.#unconfirmed.set(read, confirmingReads);
      this.#repeat(read);
      this.#notBeforeMs = nowMs + pauseMs;
      return;
    }
    this.#unconfirmed.delete(read);
    this.#isStale = true;
    if (read.isFresh || missed === "agreement") return;
    if (awaited !== undefined) lacking.set(step.member, missed.id);
    else if (this.#missing.length === 0) {
      const text = `${this.#boundMs} ms after the healing, only some members show the effect of ${missed.text()}`;
      this.#missing.push({ rule: "nodes-disagree", text, calls: [missed.id], watches: [], member: this.#nameOf(step) });
    }
  }

  #confirm(read: Read): void {
    const left = (this.#unconfirmed.get(read) ?? 0) - 1;
    this.#unconfirmed.set(read, left);
    if (left > 0 && this.#step()?.read !== read) this.#repeat(read);
  }

  #repeat(read: Read): void {
    this.#position = this.#steps.findIndex((each) => each.read === read);
  }

  /** A write that all members lack is lost, which the check `durable` reports. */
  #noteLaggingMembers(): void {
    for (const [read, lacking] of this.#lacking) {
      if (new Set(lacking.values()).size === 1) continue;
      for (const [member, id] of lacking) {
        const step: Step = { kind: "read", member, read };
        if (id === undefined || this.#missing.some((noted) => noted.member === this.#nameOf(step))) continue;
        this.#noteMissing(step, `the acknowledged call ${id} is still missing after ${this.#boundMs} ms`, [id]);
      }
    }
  }

  /** A member that lacks the revision for long is read again. The read waits for it, or shows that it has diverged. */
  #needsNewRound({ member }: Step, error: string, nowMs: number): boolean {
    if (error === refusals.compacted.text) return true;
    const waitedMs = nowMs - ((this.#stepEndsMs ?? nowMs) - stepBoundMs);
    return error === refusals.futureRevision.text && waitedMs >= lagMsMax && !this.#fallenBack.has(member);
  }

  /** The history lacks the other requests for hashes. This one tells the check `replicas` why it has no evidence. */
  #recordRefusal(step: Step, { callId, operation }: Attempt, error: string, atMs: number): void {
    const call = { id: callId, client: this.#client, atMs };
    this.#recorder.record({ type: "call", ...call, member: this.#nameOf(step), operation });
    this.#recorder.record(returnEventOf({ kind: "failed", error, moveOn: true }, call));
  }

  #recordReplica(step: Step, answer: OperationAnswer, atMs: number): void {
    if (answer.op !== "hashKv") return;
    const { hash, compactRevision } = answer;
    const revision = this.#revision === 0 ? answer.hashRevision : this.#revision;
    // No read has succeeded, and etcd before 3.6 does not say which revision it hashed.
    if (revision === 0) return;
    this.#recorder.record({ type: "replica", atMs, member: this.#nameOf(step), revision, compactRevision, hash });
  }

  #skip(error: string): void {
    const step = this.#step();
    if (step !== undefined && !this.#isStepSkipped()) this.#noteMissing(step, error);
    if (step?.read !== undefined) this.#givenUp.add(step.member);
    this.#advance();
  }

  /** @param calls the write that the member lacks. Empty: it gives no answer */
  #noteMissing(step: Step, error: string, calls: readonly number[] = []): void {
    const member = this.#nameOf(step);
    const text = `${step.read?.isOfEachNode ? operationText(step.read.request) : step.kind} through ${member}: ${error}`;
    // The errors of other stores are not known, so a slow machine may explain each.
    const late = (step.read !== undefined || lateErrors.includes(error)) && ({ isLate: true } as const);
    this.#missing.push({ rule: "final-reads", text, calls, watches: [], member, message: error, ...late });
  }

  /**
   * Expiring leases still change keys, and automatic compaction follows. The members are compared again at a later
   * revision.
   */
  #startOver(): void {
    this.#rounds += 1;
    this.#revision = 0;
    this.#position = -1;
    this.#advance();
  }

  #advance(): void {
    this.#position += 1;
    this.#stepEndsMs = undefined;
    this.#notBeforeMs = 0;
  }

  #nameOf(step: Step): string {
    return this.#members[step.member] ?? "";
  }
}
