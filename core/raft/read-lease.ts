/*
 * Lease reads (option `leaseReads`): a leader answers reads at once while no other member can have been elected. A
 * voter with this option that replies to a heartbeat promises not to vote and not to campaign for an election timeout
 * E, counted in its own ticks. After a start it also waits for E, because it may have lost a promise with its memory.
 * Once a quorum has replied to a round of heartbeats, no member is elected until the promises end, because each
 * election needs a vote of that quorum. The lease begins when the round is *sent*, before any of its promises, and is
 * shorter by an allowance.
 *
 *   leader   ──┬─ round sent ──────────────── lease: E − allowance ─┤ │
 *              └──▶ promise: at least E − 1 tick, by the voter's clock ─┤ first vote for another
 *
 * Assumption: while the voter counts E − 1 ticks, the leader counts at least E − allowance, and its clock advances as
 * far. Reads may be stale if clocks drift apart by more than (allowance − 1) / E, or if a machine stops together with
 * its clock, like a suspended virtual machine. A paused process is safe: the lease ends by clock or by ticks, whichever
 * is first, and also after a gap between two ticks.
 *
 * A leadership transfer ends the lease for the rest of the term, because voters ignore their promises for the
 * successor. The leader may give up the transfer and continue, and the request to campaign may still arrive later.
 * Source: Raft thesis §6.4.1; Gray and Cheriton, Leases.
 */

import type { MemberConfig } from "../config.ts";
import { reached } from "../coverage/reached.ts";

/** Limits the unanswered rounds that can still extend the lease. The oldest are dropped. */
const roundsMax = 64;

interface SentRound {
  readonly round: number;
  readonly sentMs: number;
  readonly sentTick: number;
}

export class ReadLease {
  readonly #ms: number;
  readonly #ticks: number;
  readonly #tickMs: number;
  readonly #roundsMax: number;
  /** Oldest first, in order of rounds, at most roundsMax. */
  readonly #sent: SentRound[] = [];
  /** The round with which the lease began; undefined without a lease. */
  #from: SentRound | undefined;
  #tick = 0;
  #lastTickMs: number | undefined;
  #isOver = false;

  constructor(config: MemberConfig) {
    this.#tickMs = config.tickMs;
    this.#roundsMax = Math.min(roundsMax, config.thresholdMax);
    this.#ticks = config.electionTicks - config.leaseAllowanceTicks;
    this.#ms = this.#ticks * config.tickMs;
  }

  /** A tick of the leader. After a gap, only rounds that are sent from now on count. */
  tick(nowMs: number): void {
    this.#tick += 1;
    if (this.#lastTickMs !== undefined && nowMs - this.#lastTickMs > gapTicks * this.#tickMs) this.#drop();
    this.#lastTickMs = nowMs;
  }

  /** Heartbeats of that round were sent. */
  sent(round: number, nowMs: number): void {
    if (this.#sent.length >= this.#roundsMax) this.#sent.shift();
    this.#sent.push({ round, sentMs: nowMs, sentTick: this.#tick });
  }

  /** A quorum of the current voters has promised in reply to that round or a later one; 0: in reply to none. */
  promised(round: number): void {
    let kept = 0;
    while (kept < this.#sent.length && (this.#sent[kept] as SentRound).round < round) kept++;
    const from = this.#sent[kept];
    reached("read/lease-ended-by-new-quorum", this.#from !== undefined && round < this.#from.round);
    // After a membership change another quorum decides, and it may have promised less.
    if (this.#from !== undefined && round < this.#from.round) this.#from = undefined;
    if (from?.round !== round) return;
    this.#from = from;
    this.#sent.splice(0, kept);
  }

  /** Whether no other member can have been elected. */
  holds(nowMs: number): boolean {
    const from = this.#from;
    if (from === undefined || this.#isOver) return false;
    return nowMs - from.sentMs < this.#ms && this.#tick - from.sentTick < this.#ticks;
  }

  /** Voters may ignore their promises to this leader for the rest of its term. */
  end(): void {
    reached("read/lease-ended-by-transfer", this.#from !== undefined);
    this.#isOver = true;
  }

  #drop(): void {
    reached("read/lease-ended-by-pause", this.#from !== undefined);
    this.#sent.length = 0;
    this.#from = undefined;
  }
}

/** More than this many tick intervals between two ticks mean that the process was paused. */
const gapTicks = 2;

/** How long a voter with that configuration keeps its promise at least, by its own clock; 0: it makes none. */
export const promiseMsOf = (config: MemberConfig): number =>
  config.leaseReads && config.checkQuorum ? config.electionTicks * config.tickMs : 0;
