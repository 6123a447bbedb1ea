/*
 * Serves reads that may be too long for one step. Between the slices of a long read the member handles ticks, messages
 * and other requests.
 *
 *     request ─▶ first slice ──complete──▶ answered
 *                   │ not complete
 *                   ├── a place is free ──▶ running: one slice a step, in turn ──▶ answered
 *                   └── all are taken ────▶ waiting: begins again when a place is free
 *
 * Only running reads keep a partial result, within the memory for answers. Hashes have one place, because equal
 * hashes share one computation: a hash that waits joins the next one that it equals.
 */

import type { LongRead, LongRequest } from "../../apply/long-read.ts";
import type { StateMachine } from "../../apply/state-machine.ts";
import type { Credential } from "../../auth/identity.ts";
import type { MemberConfig } from "../../config.ts";
import { reached } from "../../coverage/reached.ts";
import type { RequestId } from "../../ids.ts";
import { type AnswerMemory, unlimitedRoom } from "../../mvcc/answer-memory.ts";
import type { StepBudget } from "../../step-budget.ts";
import type { Outbox } from "../outbox.ts";

export interface LongReadRequest {
  readonly requestId: RequestId;
  readonly request: LongRequest;
  /** Checked again when a waiting read begins. */
  readonly credential: Credential | undefined;
  readonly startedMs: number;
}

interface Running {
  /** More than one only for a hash. Empty when every client is gone. */
  readonly requests: LongReadRequest[];
  readonly read: LongRead;
  /** What it computes, for a hash; see {@link LongReads.#hashOf}. */
  readonly hash: string | undefined;
}

/** Ranges and transactions that run at the same time. */
const runningMax = 4;

/** Holds at most `proposalsMax` waiting reads, each for at most `requestTimeoutMs`. */
export class LongReads {
  readonly #machine: StateMachine;
  readonly #outbox: Outbox;
  readonly #budget: StepBudget;
  readonly #answerMemory: AnswerMemory;
  readonly #config: MemberConfig;
  /** In the order of their next slices. Those that began in this step are last. */
  #running: Running[] = [];
  readonly #places: number;
  #begunInStep = 0;
  /** Oldest first. */
  readonly #waiting = new Map<RequestId, LongReadRequest>();
  /** True when a place may have become free since the waiting reads were last tried. */
  #mayBegin = false;

  constructor(options: {
    readonly machine: StateMachine;
    readonly outbox: Outbox;
    readonly budget: StepBudget;
    readonly answerMemory: AnswerMemory;
    readonly config: MemberConfig;
  }) {
    this.#machine = options.machine;
    this.#outbox = options.outbox;
    this.#budget = options.budget;
    this.#answerMemory = options.answerMemory;
    this.#config = options.config;
    this.#places = Math.min(runningMax, options.config.thresholdMax);
  }

  /** True when a further step would read on. */
  get isActive(): boolean {
    return this.#running.length > 0 || this.#waiting.size > 0;
  }

  /** Begins a read whose caller has permission, and answers it if one slice is enough. */
  serve(request: LongReadRequest): void {
    const hash = this.#hashOf(request.request);
    if (hash !== undefined) {
      const other = this.#running.find((running) => running.hash !== undefined);
      if (other !== undefined) {
        const isEqual = other.hash === hash && other.read.isCurrent;
        if (isEqual && other.requests.length < this.#config.proposalsMax) other.requests.push(request);
        else this.#wait(request);
        return;
      }
    }
    // A page has a bound of its own, so a stream of pages can read any range.
    const isPage = request.request.type === "range" && request.request.pageBytesMax !== undefined;
    const begun = this.#machine.beginRead(request.request, isPage ? unlimitedRoom : this.#answerMemory.newRoom());
    if (!begun.ok) {
      this.#outbox.refuse(request.requestId, begun.refusal);
      return;
    }
    const running: Running = { requests: [request], read: begun.read, hash };
    if (this.#advance(running)) return;
    reached("read/took-several-steps");
    if (hash !== undefined || this.#running.filter((other) => other.hash === undefined).length < this.#places) {
      this.#running.push(running);
      this.#begunInStep += 1;
    } else {
      reached("read/long-read-queued");
      begun.read.end();
      this.#wait(request);
    }
  }

  /**
   * Gives running reads their next slices until this step has done enough. One always gets a slice, so that small reads
   * cannot stop it.
   */
  advance(): void {
    const earlier = this.#running.length - this.#begunInStep;
    this.#begunInStep = 0;
    for (let turn = 0; turn < earlier; turn++) {
      const next = this.#running.shift();
      if (next === undefined) return;
      if (this.#advance(next)) this.#mayBegin = true;
      else this.#running.push(next);
      if (!this.#budget.mayRead) return;
    }
  }

  /** Removes and returns the waiting reads that may begin now. The caller serves them again. */
  takeReady(): readonly LongReadRequest[] {
    if (!this.#mayBegin) return none;
    const running = this.#running.filter(({ hash }) => hash === undefined).length;
    const isHashing = this.#running.length > running;
    const ready: LongReadRequest[] = [];
    let places = this.#places - running;
    for (const request of this.#waiting.values()) {
      const isHash = request.request.type === "hashKv";
      if (isHash ? isHashing : places === 0) continue;
      if (!isHash) places -= 1;
      ready.push(request);
    }
    for (const { requestId } of ready) this.#waiting.delete(requestId);
    // A read that is complete after its first slice takes no place, so the next ones must be tried too.
    this.#mayBegin = ready.length > 0;
    return ready;
  }

  clientGone(requestId: RequestId): void {
    if (this.#waiting.delete(requestId)) return;
    for (const [position, { requests, read }] of this.#running.entries()) {
      const at = requests.findIndex((request) => request.requestId === requestId);
      if (at < 0) continue;
      requests.splice(at, 1);
      if (requests.length > 0) return;
      reached("read/long-read-abandoned");
      read.end();
      this.#running.splice(position, 1);
      this.#begunInStep = Math.min(this.#begunInStep, this.#running.length);
      this.#mayBegin = true;
      return;
    }
  }

  /** Returns the waiting reads that timed out. A running read has no timeout, because it makes progress. */
  tick(nowMs: number): readonly RequestId[] {
    if (this.#waiting.size === 0) return noIds;
    const expired: RequestId[] = [];
    for (const { requestId, startedMs } of this.#waiting.values()) {
      if (nowMs - startedMs >= this.#config.requestTimeoutMs) expired.push(requestId);
    }
    for (const requestId of expired) this.#waiting.delete(requestId);
    return expired;
  }

  /** @returns true when the read no longer runs */
  #advance({ requests, read }: Running): boolean {
    if (!read.isCurrent) {
      reached("read/long-read-met-snapshot");
      read.end();
      for (const request of requests) this.#wait(request);
      return true;
    }
    const { cost, outcome } = read.advance(this.#config.readEntriesPerStepMax);
    this.#budget.noteRead(cost);
    if (outcome === undefined) return false;
    for (const { requestId } of requests) {
      reached("read/long-read-met-write", read.revision < this.#machine.store.currentRevision);
      if (outcome.ok) this.#outbox.answer(requestId, read.revision, outcome.answer);
      else this.#outbox.refuse(requestId, outcome.refusal);
    }
    return true;
  }

  #wait(request: LongReadRequest): void {
    if (this.#waiting.size < this.#config.proposalsMax) this.#waiting.set(request.requestId, request);
    else this.#outbox.refuse(request.requestId, "tooManyRequests");
  }

  /** Two hashes with the same text are equal. Undefined for other reads. */
  #hashOf(request: LongRequest): string | undefined {
    if (request.type !== "hashKv") return undefined;
    const { currentRevision, compactedTo } = this.#machine.store;
    return `${request.revision === 0 ? currentRevision : request.revision} ${compactedTo}`;
  }
}

const none: readonly LongReadRequest[] = [];
const noIds: readonly RequestId[] = [];
