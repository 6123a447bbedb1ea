/*
 * Corruption checks: members compare hashes of their data, because a state machine that has diverged does not notice
 * it.
 * - The leader periodically asks all members for the hash of its current revision, or for the hashes of the latest
 *   compactions. It raises a CORRUPT alarm for each member that is wrong (hash-verdict.ts decides which).
 * - With `initialCorruptCheck`, a member asks the others before it serves clients. It stops if more of them differ than
 *   agree, so that no client reads data that was damaged on disk. Members that do not answer in time are ignored. A
 *   member answers once it has applied what the asking member had applied. Until then it keeps the newest query of each
 *   member.
 */

import type { StateMachine } from "../../apply/state-machine.ts";
import { assert } from "../../assert.ts";
import type { MemberConfig } from "../../config.ts";
import { reached } from "../../coverage/reached.ts";
import { compareIds, hexOf, type LogIndex, type MemberId } from "../../ids.ts";
import type { HashMessage } from "../../peer/message.ts";
import type { Raft } from "../../raft/raft.ts";
import { type Sliced, SlicedQueue } from "../../sliced.ts";
import type { Outbox } from "../outbox.ts";
import type { Proposals } from "../proposals.ts";
import { type HashSample, unknownMember, wrongMembers } from "./hash-verdict.ts";

type HashQuery = Extract<HashMessage, { type: "hashQuery" }>;
type HashReply = Extract<HashMessage, { type: "hashReply" }>;

export interface CorruptionCheckOptions {
  readonly raft: Raft;
  readonly machine: StateMachine;
  readonly config: MemberConfig;
  readonly outbox: Outbox;
  readonly proposals: Proposals;
  readonly incarnation: number;
  /** When this incarnation started. */
  readonly nowMs: number;
}

/** A comparison in progress. */
interface Round {
  readonly purpose: "beforeServing" | "byLeader";
  readonly callId: number;
  readonly index: LogIndex;
  readonly revision: number;
  readonly startedMs: number;
  askedMs: number;
  /** Includes this member's own sample. */
  readonly samples: Map<MemberId, HashSample>;
}

/** Time after which a query without an answer is repeated: the connection may have been established since. */
const retryMs = 500;

/** Holds one comparison, and one waiting query for each member. */
export class CorruptionCheck {
  readonly #options: CorruptionCheckOptions;
  #round: Round | undefined;
  #lastCallId = 0;
  #comparedMs: number;
  #compactionsComparedMs: number;
  #mayServe: boolean;
  /** Queries about entries that this member has not applied yet, by the member that asks. */
  readonly #waiting = new Map<MemberId, HashQuery>();
  /** Hashes that take several steps, and the members that wait for them. */
  readonly work = new SlicedQueue();
  readonly #askers = new Set<MemberId>();
  /** Time of the last tick. */
  #nowMs: number;

  constructor(options: CorruptionCheckOptions) {
    this.#options = options;
    const { config, machine, nowMs } = options;
    this.#nowMs = nowMs;
    this.#comparedMs = nowMs;
    this.#compactionsComparedMs = nowMs;
    this.#mayServe = !config.initialCorruptCheck || machine.appliedIndex === 0 || this.#others().length === 0;
    if (!this.#mayServe) this.#begin("beforeServing", machine.store.currentRevision);
  }

  /** False until the comparison before serving is complete. */
  get mayServe(): boolean {
    return this.#mayServe;
  }

  /** @returns why this member must stop, or undefined */
  tick(nowMs: number): string | undefined {
    const { raft, config, machine } = this.#options;
    this.#nowMs = nowMs;
    const round = this.#round;
    if (round !== undefined) {
      if (nowMs - round.startedMs >= config.requestTimeoutMs) return this.#end(round);
      if (nowMs - round.askedMs >= retryMs) this.#ask(round, nowMs);
      return undefined;
    }
    if (raft.role !== "leader" || !machine.lessor.isPrimary || this.#askers.has(raft.id)) return undefined;
    if (config.corruptCheckMs > 0 && nowMs - this.#comparedMs >= config.corruptCheckMs) {
      this.#comparedMs = nowMs;
      this.#begin("byLeader", machine.store.currentRevision);
    } else if (
      config.compactHashCheckMs > 0 &&
      nowMs - this.#compactionsComparedMs >= config.compactHashCheckMs &&
      machine.store.compactionHashes.length > 0
    ) {
      this.#compactionsComparedMs = nowMs;
      this.#begin("byLeader", 0);
    }
    return undefined;
  }

  /** @returns why this member must stop, or undefined */
  handle(message: HashMessage): string | undefined {
    if (message.type === "hashReply") return this.#noteReply(message);
    if (message.index > this.#options.machine.appliedIndex) this.#waiting.set(message.from, message);
    else this.#answer(message);
    return undefined;
  }

  /** Answers the queries that waited for the newly applied entries. */
  applied(): void {
    if (this.#waiting.size === 0) return;
    const { appliedIndex } = this.#options.machine;
    for (const [from, query] of [...this.#waiting].sort(([a], [b]) => compareIds(a, b))) {
      if (query.index > appliedIndex) continue;
      reached("maintenance/hash-query-waited");
      this.#waiting.delete(from);
      this.#answer(query);
    }
  }

  /** The round begins when this member's own hash is complete, so that the others have the whole timeout for theirs. */
  #begin(purpose: Round["purpose"], revision: number): void {
    const { machine, raft } = this.#options;
    const index = machine.appliedIndex;
    this.#sampleFor(raft.id, revision, (sample) => {
      this.#lastCallId += 1;
      this.#round = {
        purpose,
        callId: this.#lastCallId,
        index,
        revision,
        startedMs: this.#nowMs,
        askedMs: this.#nowMs,
        samples: new Map([[raft.id, sample]]),
      };
      this.#ask(this.#round, this.#nowMs);
    });
  }

  #ask(round: Round, nowMs: number): void {
    const { raft, outbox, incarnation } = this.#options;
    round.askedMs = nowMs;
    const { callId, index, revision } = round;
    for (const to of this.#others()) {
      if (round.samples.has(to)) continue;
      outbox.send({ type: "hashQuery", from: raft.id, to, callId, incarnation, index, revision });
    }
  }

  #answer({ from, to, callId, incarnation, revision }: HashQuery): void {
    this.#sampleFor(from, revision, ({ appliedIndex, currentRevision, compactRevision, hash, compactions }) =>
      this.#options.outbox.send({
        type: "hashReply",
        from: to,
        to: from,
        callId,
        incarnation,
        appliedIndex,
        currentRevision,
        compactRevision,
        hash,
        compactions,
      }),
    );
  }

  #noteReply(reply: HashReply): string | undefined {
    const round = this.#round;
    if (round === undefined || reply.callId !== round.callId || reply.incarnation !== this.#options.incarnation) {
      return undefined;
    }
    const { from: memberId, appliedIndex, currentRevision, compactRevision, hash, compactions } = reply;
    round.samples.set(memberId, { memberId, appliedIndex, currentRevision, compactRevision, hash, compactions });
    return this.#others().every((other) => round.samples.has(other)) ? this.#end(round) : undefined;
  }

  #end(round: Round): string | undefined {
    reached("maintenance/hashes-compared", round.samples.size > 1);
    this.#round = undefined;
    if (round.purpose === "byLeader") this.#raiseAlarms(round);
    else {
      this.#mayServe = !this.#isMinority(round);
      if (!this.#mayServe) return `${hexOf(this.#options.raft.id)} found data inconsistency with peers`;
    }
    return undefined;
  }

  /** True when more of the other members have a different hash at this revision than the same one. */
  #isMinority(round: Round): boolean {
    const own = round.samples.get(this.#options.raft.id);
    let balance = 0;
    for (const sample of round.samples.values()) {
      if (own === undefined || sample === own || sample.compactRevision !== own.compactRevision) continue;
      if (sample.hash !== undefined) balance += sample.hash === own.hash ? -1 : 1;
      else if (sample.currentRevision < round.revision) balance += 1;
    }
    return balance > 0;
  }

  #raiseAlarms(round: Round): void {
    const { raft, machine, proposals, outbox } = this.#options;
    if (raft.role !== "leader") return;
    const memberCount = machine.membership.records.length;
    for (const memberId of wrongMembers([...round.samples.values()], { revision: round.revision, memberCount })) {
      const isKnown = machine.alarms.records.some((known) => known.alarm === "corrupt" && known.memberId === memberId);
      if (isKnown) continue;
      const text = "found hash mismatch between members; raising the alarm";
      const whose = memberId === unknownMember ? "undecided" : hexOf(memberId);
      outbox.log("error", text, { member: whose, revision: round.revision });
      const nowMs = round.startedMs;
      proposals.propose(
        { type: "alarm", action: "activate", memberId, alarm: "corrupt" },
        { requestId: undefined, nowMs },
      );
    }
  }

  /** Does nothing while a sample for that member is in progress: members repeat their queries. */
  #sampleFor(asker: MemberId, revision: number, onSample: (sample: HashSample) => void): void {
    if (this.#askers.has(asker)) return;
    this.#askers.add(asker);
    this.work.begin(
      this.#ownSample(revision, (sample) => {
        this.#askers.delete(asker);
        onSample(sample);
      }),
    );
  }

  /** The sample shows the state at which the hash began. */
  *#ownSample(revision: number, onSample: (sample: HashSample) => void): Sliced<void> {
    const { machine, raft } = this.#options;
    const { store, appliedIndex } = machine;
    const { currentRevision, compactedTo: compactRevision } = store;
    const compactions = store.compactionHashes.slice();
    const report = (hash: number | undefined): void =>
      onSample({ memberId: raft.id, appliedIndex, currentRevision, compactRevision, hash, compactions });
    const begun = revision === 0 ? undefined : machine.beginRead({ type: "hashKv", revision });
    if (begun?.ok !== true) return report(undefined);
    while (begun.read.isCurrent) {
      const { cost, outcome } = begun.read.advance(1);
      if (outcome !== undefined) {
        assert(outcome.ok && outcome.answer.type === "hashKv", "a hash that has begun is not refused");
        return report(outcome.answer.hash);
      }
      yield cost;
    }
    // A snapshot has replaced the store.
    yield* this.#ownSample(revision, onSample);
  }

  /** In id order. */
  #others(): readonly MemberId[] {
    const { machine, raft } = this.#options;
    return machine.membership.records.map((record) => record.memberId).filter((id) => id !== raft.id);
  }
}
