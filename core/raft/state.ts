/*
 * The state that all roles share, its outgoing messages, and two operations that any role may need: becoming a follower,
 * and sending a message no earlier than the write it depends on. follower.ts, candidate.ts and leader/ have the roles.
 */

import { assert } from "../assert.ts";
import type { MemberConfig } from "../config.ts";
import { reached } from "../coverage/reached.ts";
import { type LogIndex, type MemberId, noIndex, noTerm, type Term } from "../ids.ts";
import type { Random } from "../ports.ts";
import { ClusterConfiguration } from "./cluster-configuration.ts";
import type { Leadership } from "./leadership.ts";
import { newMark } from "./lineage.ts";
import { RaftLog } from "./log.ts";
import type {
  AppliedConfiguration,
  Committed,
  Configuration,
  Entry,
  EntryList,
  HardState,
  ImmediateMessage,
  Lineage,
  RaftMessage,
} from "./message.ts";
import { ProposalForwarding } from "./proposal-forwarding.ts";
import { promiseMsOf } from "./read-lease.ts";
import type { ReadState, Role } from "./ready.ts";
import { Recovery } from "./recovery/recovery.ts";
import type { DiskEvidence, StateLoss } from "./recovery/recovery-state.ts";

export interface RaftOptions {
  readonly id: MemberId;
  readonly configuration: Configuration;
  readonly config: MemberConfig;
  /** As read from the disk, so it is durable. */
  readonly hardState: HardState;
  /** Position of the entry before the first of `entries`; (0, 0) for a complete log. */
  readonly snapshotIndex: LogIndex;
  readonly snapshotTerm: Term;
  /** As read from the disk, so they are durable. */
  readonly entries: EntryList;
  /** Entries up to here are not handed out again; snapshotIndex ≤ appliedIndex ≤ last entry. */
  readonly appliedIndex: LogIndex;
  /** Up to `appliedIndex`. Default: unknown. */
  readonly lineage?: Lineage;
  /** Generates election timeouts, and the marks of terms. */
  readonly random: Random;
  /** `checking`, unless the disk certainly holds everything that this member acknowledged. */
  readonly recoveryStatus: "normal" | "checking";
  /** What was lost, if the hard state says that this member is recovering. */
  readonly stateLoss?: StateLoss | undefined;
  /** Default: `unknown`. */
  readonly disk?: DiskEvidence | undefined;
  /** Whether a client may have been told that this entry took effect. Default: every entry that is not empty. */
  readonly isWrite?: (entry: Entry) => boolean;
  /** Whether a member was ever removed, according to the applied state. */
  readonly hasRemovedMembers?: boolean;
  /** Whether that member has started before, according to the applied state. */
  readonly hasServed: (id: MemberId) => boolean;
  /** Whether that learner or removed member voted before, according to the applied state. */
  readonly wasVoter: (id: MemberId) => boolean;
  /** Returns the command with which a leader leaves a joint configuration. Without it, an operator has to do so. */
  readonly leaveJoint?: (configuration: Configuration) => Uint8Array;
  /**
   * At least 1, and higher in each incarnation of this member, even with an older disk. Replies to reads of a previous
   * incarnation, and its acknowledgements, do not count for this one.
   */
  readonly incarnation: number;
}

/** A removed leader tells the remaining voters to campaign: see leader/transfer.ts. */
export interface RemovalTransfer {
  /** The term in which it led. */
  readonly term: Term;
  /** The remaining voters, the most up-to-date log first. */
  readonly successors: readonly MemberId[];
  ticks: number;
}

export class RaftState {
  readonly id: MemberId;
  readonly config: MemberConfig;
  readonly incarnation: number;
  readonly log: RaftLog;
  readonly cluster: ClusterConfiguration;
  readonly recovery: Recovery;
  readonly forwarding = new ProposalForwarding(this);
  readonly leaveJoint: RaftOptions["leaveJoint"] | undefined;
  private readonly random: Random;

  /** Time of the current input. */
  nowMs = 0;
  /** Ticks in which this member grants no vote and does not campaign, because a leader relies on that: read-lease.ts. */
  promisedTicks: number;

  role: Role = "follower";
  term: Term;
  votedFor: MemberId | undefined;
  leaderId: MemberId | undefined;
  /** Answers to the current campaign, by voter. */
  readonly votes = new Map<MemberId, boolean>();
  /** The incarnation that gave each answer. */
  readonly voteIncarnations = new Map<MemberId, number>();
  /** Present exactly while the role is `leader`. */
  leadership: Leadership | undefined;
  /** This member was removed while it led, and may have no successor yet. */
  removalTransfer: RemovalTransfer | undefined;
  /** The term whose leader asked for a campaign. The campaign waits until a committed configuration is applied. */
  deferredCampaignTerm: Term | undefined;
  /** Highest read round of any leadership of this incarnation. */
  lastRound = 0;
  /** Ticks since this member heard a leader, granted a vote or began a campaign. */
  electionTicks = 0;
  /** Ticks after which this member campaigns, in [E, 2E); 0: not generated since the last reset. */
  private electionTimeoutTicks = 0;
  /** Highest term that is durable on this member. Messages that depend only on the term may leave at once. */
  durableTerm: Term;

  messages: ImmediateMessage[] = [];
  messagesAfterPersist: RaftMessage[] = [];
  readStates: ReadState[] = [];
  readsAborted: number[] = [];

  constructor(options: RaftOptions) {
    const { hardState } = options;
    this.id = options.id;
    this.config = options.config;
    // A previous incarnation may have promised not to vote.
    this.promisedTicks = promiseMsOf(options.config) > 0 ? options.config.electionTicks : 0;
    this.incarnation = options.incarnation;
    this.random = options.random;
    this.term = hardState.term;
    this.durableTerm = hardState.term;
    this.votedFor = hardState.votedFor;
    this.leaveJoint = options.leaveJoint;
    this.log = new RaftLog({
      baseIndex: options.snapshotIndex,
      baseTerm: options.snapshotTerm,
      entries: options.entries,
      commitIndex: hardState.commitIndex,
      appliedIndex: options.appliedIndex,
      lineage: options.lineage,
    });
    assert(
      this.log.lastTerm <= this.term,
      "the log has a higher term than the hard state",
      this.log.lastTerm,
      this.term,
    );
    this.cluster = new ClusterConfiguration(options.id, options.configuration);
    this.recovery = new Recovery(this, {
      registrations: hardState.registrations,
      hasServed: options.hasServed,
      wasVoter: options.wasVoter,
      isWrite: options.isWrite ?? (({ kind }) => kind !== "empty"),
    });
    this.recovery.configure([]);
  }

  configure(configuration: Configuration): void {
    const previousIds = this.cluster.memberIds;
    this.cluster.change(configuration);
    this.recovery.configure(previousIds);
  }

  /** The configuration that this member has applied. */
  get applied(): AppliedConfiguration {
    return { index: this.log.appliedIndex, configuration: this.cluster.configuration };
  }

  /** The last entry that other members may take as committed. */
  get committed(): Committed {
    const index = this.recovery.mayHaveOwnHistory ? noIndex : this.log.commitIndex;
    return { index, term: this.log.termAt(index) ?? noTerm };
  }

  /**
   * Commits up to an entry that another member knows to be committed, if this log has the same entry. Voters send it,
   * because a membership change may be among these entries:
   * 1. n4 of the members n1 to n4 is down. n1 leads and is removed, but only n2 hears that the removal is committed.
   * 2. n3 has one more entry than n2, so n2 cannot win its vote. n3 still needs a majority of four, and only two are up.
   * Without the message from n2 to n3, neither could ever lead.
   */
  learnCommitted({ index, term }: Committed): void {
    // A leader commits by counting acknowledgements, and its sums depend on that.
    if (this.leadership === undefined && this.log.termAt(index) === term) this.log.commitTo(index);
  }

  /** Returns the data of this member's first entry as the leader of its term. */
  newMark(): Uint8Array {
    return newMark(this.random.fork(`mark/${this.incarnation}/${this.term}`));
  }

  resetElectionTimer(): void {
    this.electionTicks = 0;
    this.electionTimeoutTicks = 0;
  }

  /** Counts a tick without a leader. Returns whether to campaign. The timeout is generated once E ticks have passed. */
  electionTimeoutReached(): boolean {
    const least = this.config.electionTicks;
    this.electionTicks++;
    if (this.electionTicks < least) return false;
    if (this.electionTimeoutTicks === 0) this.electionTimeoutTicks = least + this.random.below(least);
    return this.electionTicks >= this.electionTimeoutTicks;
  }

  /**
   * Ends any campaign or leadership. The vote is kept within a term. A follower that only learns of a higher term keeps its
   * election timer: otherwise a candidate with an outdated log could keep others from campaigning.
   */
  becomeFollower(term: Term, leaderId: MemberId | undefined): void {
    assert(term >= this.term, "the term decreased", term, this.term);
    if (this.leadership !== undefined) {
      this.forwarding.previousLeadership = { term: this.term, taken: this.leadership.forwarded };
    }
    if (term > this.term) {
      this.abortForwardedReads();
      this.term = term;
      this.votedFor = undefined;
    }
    if (this.role !== "follower") {
      this.role = "follower";
      this.resetElectionTimer();
    }
    this.endLeadership();
    this.clearVotes();
    this.changeLeader(leaderId);
  }

  clearVotes(): void {
    if (this.votes.size > 0) this.votes.clear();
    if (this.voteIncarnations.size > 0) this.voteIncarnations.clear();
  }

  /** Drops the answer of a previous incarnation of that voter: it may have lost its vote. */
  dropVoteBefore(id: MemberId, incarnation: number): void {
    if ((this.voteIncarnations.get(id) ?? incarnation) >= incarnation) return;
    reached("recovery/vote-discarded");
    this.votes.delete(id);
    this.voteIncarnations.delete(id);
  }

  /** Ends the reads that wait for the previous leader, and forwards deferred proposals to the new one. */
  changeLeader(leaderId: MemberId | undefined): void {
    if (this.leaderId === leaderId) return;
    this.abortForwardedReads();
    this.leaderId = leaderId;
    if (leaderId === undefined || leaderId === this.id) return;
    for (const commands of this.forwarding.takeDeferred()) this.forwarding.forward(leaderId, commands);
  }

  /** A message of this term's leader arrived. */
  heardLeader(from: MemberId): void {
    assert(this.leaderId === undefined || this.leaderId === from, "two leaders in one term", this.leaderId, from);
    this.changeLeader(from);
    this.resetElectionTimer();
  }

  /** Sends a message that depends only on the current term: at once if the term is durable, otherwise after its write. */
  sendOnTerm(message: ImmediateMessage): void {
    if (this.durableTerm >= this.term) this.messages.push(message);
    else this.messagesAfterPersist.push(message);
  }

  /** The last message that {@link sendOnTerm} would follow. */
  get lastOnTerm(): RaftMessage | undefined {
    const queue: readonly RaftMessage[] = this.durableTerm >= this.term ? this.messages : this.messagesAfterPersist;
    return queue.at(-1);
  }

  /** Tells the leader that the logs match up to `matchIndex`. Leaves once these entries are durable. */
  sendAccepted(to: MemberId, matchIndex: LogIndex): void {
    const { id, term, incarnation, recovery } = this;
    const message = {
      type: "appendAccepted",
      from: id,
      to,
      term,
      matchIndex,
      incarnation,
      isRecovering: recovery.status !== "normal",
      registrations: recovery.registrations,
    } as const;
    if (this.log.isDurable(message)) this.sendOnTerm(message);
    else this.messagesAfterPersist.push(message);
  }

  /** Tells a leader of an earlier term about this one. Rejects position 0 without a hint, which has no other effect. */
  rejectOldLeader(to: MemberId): void {
    this.sendOnTerm({
      type: "appendRejected",
      from: this.id,
      to,
      term: this.term,
      rejectedIndex: noIndex,
      hintIndex: noIndex,
      hintTerm: noTerm,
      incarnation: this.incarnation,
    });
  }

  private endLeadership(): void {
    if (this.leadership === undefined) return;
    reached("read/aborted-at-leader", this.leadership.reads.count > 0);
    reached("raft/leader-deposed-with-uncommitted-entries", this.log.lastIndex > this.log.commitIndex);
    this.lastRound = this.leadership.reads.lastRound;
    for (const readContext of this.leadership.reads.abort()) this.readsAborted.push(readContext);
    this.leadership = undefined;
  }

  private abortForwardedReads(): void {
    const { reads } = this.forwarding;
    if (reads.count === 0) return;
    reached("read/aborted-at-follower");
    for (const readContext of reads.abort()) this.readsAborted.push(readContext);
  }
}
