/*
 * What a leader knows of the log of one other member.
 *
 *            accepted                     rejected
 *   probe ─────────────▶ replicate ────────────────────▶ probe
 *     │  ▲                                                 one append for each reply; nextIndex is a guess
 *     │  └── aborted ── snapshot ── acknowledged ─▶ replicate
 *     └── next entry compacted ──▶  no append is sent meanwhile
 *
 * In `replicate`, the leader sends appends ahead of the replies, as far as the in-flight window allows.
 * Source: Raft thesis §3.5 (nextIndex, matchIndex), §10.2.1 (pipelining), §5 (snapshots).
 */

import { assert } from "../../assert.ts";
import { reached } from "../../coverage/reached.ts";
import { indexOf, type LogIndex, type MemberId, noIndex } from "../../ids.ts";
import { Inflight } from "./inflight.ts";

export type ProgressState = "probe" | "replicate" | "snapshot";

/** Election timeouts for which a member counts as responding after its last message. */
const respondingTimeouts = 2;
/** The same after a message during a snapshot: a member that loads a large one may stall, and a repetition is costly. */
const respondingTimeoutsAfterSnapshot = 10;

export class Progress {
  readonly id: MemberId;
  state: ProgressState = "probe";
  /** The incarnation that all other fields describe; 0 until a message from that member arrives. */
  incarnation = 0;
  /** This incarnation counts towards a quorum. A recovering one does not: see recovery/README.md. */
  isCounted = false;
  /** Highest index that is durable there and matches the leader's log. Decreases only with a new incarnation. */
  matchIndex: LogIndex = noIndex;
  /** First index of the next append; always > matchIndex. During a transfer, it follows the snapshot. */
  nextIndex: LogIndex;
  /** In `probe`: an append was sent, and no reply to it or to a heartbeat has arrived since. */
  probeSent = false;
  /** Send an append even if it contains nothing new, because an earlier one may be lost. */
  appendDue = false;
  /** Highest commit index in the appends sent so far, lost ones included. */
  sentCommitIndex: LogIndex = noIndex;
  /**
   * The member follows this leader. A sole voter sends nothing but `hello` before it knows this: see
   * recovery/sole-voter.ts.
   */
  isFollowing = false;
  /** A message arrived since the last quorum check. */
  recentActive = false;
  /** Ticks for which the log is still kept for this member: see retention.ts. */
  respondingTicks = 0;
  /** Highest read round that this member confirmed in this leadership. */
  confirmedRound = 0;
  /** Highest of these rounds in which it promised to grant no vote for an election timeout. */
  promisedRound = 0;
  readonly inflight: Inflight;
  private readonly electionTicks: number;

  constructor(options: {
    readonly id: MemberId;
    readonly nextIndex: LogIndex;
    readonly inFlight: ConstructorParameters<typeof Inflight>[0];
    readonly electionTicks: number;
  }) {
    this.electionTicks = options.electionTicks;
    this.id = options.id;
    this.nextIndex = options.nextIndex;
    this.inflight = new Inflight(options.inFlight);
  }

  /** The part of matchIndex that counts for commits. */
  get countedIndex(): LogIndex {
    return this.isCounted ? this.matchIndex : noIndex;
  }

  /** The member may need all entries after this one. */
  get neededAfter(): LogIndex {
    return this.state === "snapshot" ? indexOf(this.nextIndex - 1) : this.matchIndex;
  }

  /** A reply of the member arrived. */
  heard(): void {
    this.recentActive = true;
    const timeouts = this.state === "snapshot" ? respondingTimeoutsAfterSnapshot : respondingTimeouts;
    this.respondingTicks = Math.max(this.respondingTicks, timeouts * this.electionTicks);
  }

  /** The leadership begins. The member may lack entries, and has had no time to say so. */
  awaitFirstReply(): void {
    this.respondingTicks = respondingTimeouts * this.electionTicks;
  }

  /** The logs match up to `index`. Returns false if that was known. */
  advanceMatch(index: LogIndex): boolean {
    if (index <= this.matchIndex) return false;
    this.matchIndex = index;
    if (this.nextIndex <= index) this.nextIndex = indexOf(index + 1);
    return true;
  }

  /**
   * A message of that incarnation arrived. A new incarnation may have an older disk, so everything known of the
   * previous one is dropped.
   * @returns false for an earlier incarnation: its messages no longer count
   */
  isCurrentIncarnation(incarnation: number): boolean {
    if (incarnation === this.incarnation) return true;
    reached("recovery/reply-of-previous-incarnation", incarnation < this.incarnation);
    if (incarnation < this.incarnation) return false;
    const isFirst = this.incarnation === 0;
    this.incarnation = incarnation;
    if (isFirst) return true;
    reached("raft/follower-restarted");
    reached("snapshot/receiver-restarted", this.state === "snapshot");
    this.isCounted = false;
    this.matchIndex = noIndex;
    this.confirmedRound = 0;
    this.promisedRound = 0;
    this.becomeProbe(this.nextIndex);
    return true;
  }

  becomeProbe(nextIndex: LogIndex): void {
    assert(nextIndex > this.matchIndex, "an entry known to match would be sent again", nextIndex, this.matchIndex);
    this.changeTo("probe");
    this.nextIndex = nextIndex;
    this.sentCommitIndex = noIndex;
  }

  becomeReplicate(): void {
    this.changeTo("replicate");
    this.nextIndex = indexOf(this.matchIndex + 1);
  }

  becomeSnapshot(): void {
    this.changeTo("snapshot");
  }

  private changeTo(state: ProgressState): void {
    this.state = state;
    this.probeSent = false;
    this.appendDue = false;
    this.inflight.clear();
  }
}
