/*
 * Log entries, and the messages that Raft members send each other. `term` is the sender's term, except in a pre-vote: there
 * it is the term in which the sender would campaign. Messages may be lost, delayed, repeated and reordered.
 * `incarnation` identifies one run of the sender's process, `toIncarnation` one of the receiver's. A member may start with
 * an older disk, so what one incarnation acknowledged is not assumed of another.
 * Source: Raft thesis §3, §6.4, §9.6, §10.
 */
import type { LogIndex, MemberId, Term } from "../ids.ts";

/** `command`: a request, encoded by core/apply/command.ts. `configuration`: a membership change. `empty`: begins a term, with its mark. */
export type EntryKind = "empty" | "command" | "configuration";

export interface Entry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly kind: EntryKind;
  readonly data: Uint8Array;
}

/** Consecutive entries, read only: an array, or the content of a disk that creates each entry on access. */
export interface EntryList extends Iterable<Entry> {
  readonly length: number;
  /** −1 is the last entry. Undefined outside of the list. */
  at(position: number): Entry | undefined;
  /** Entries from ≤ position < to, 0 ≤ from ≤ to ≤ length. `to` defaults to the end. */
  slice(from: number, to?: number): EntryList;
}

/** Ids ascend in each list. `outgoing` is empty except in a joint configuration. */
export interface Configuration {
  readonly voters: readonly MemberId[];
  readonly outgoing: readonly MemberId[];
  readonly learners: readonly MemberId[];
}

/** What must be durable before the messages that depend on it leave. */
export interface HardState {
  readonly term: Term;
  readonly votedFor: MemberId | undefined;
  /** A hint that need not be synced. */
  readonly commitIndex: LogIndex;
  /** In id order, at most one for each member. Empty unless a member of the cluster has lost state. */
  readonly registrations: readonly Registration[];
  /** This member lost state that it had acknowledged, and its recovery is not complete. */
  readonly isRecovering: boolean;
}

/** Votes and acknowledgements of earlier incarnations of that member do not count: it may have lost them. */
export interface Registration {
  readonly memberId: MemberId;
  readonly incarnation: number;
}

/** That member holds all entries up to `index`, and they are committed. */
export interface KnownMatch {
  readonly memberId: MemberId;
  readonly index: LogIndex;
  /** Term of that entry; 0 if unknown. */
  readonly term: Term;
}

/** The entry with this index and term is committed. This stays true, so any member may report it. */
export interface Committed {
  readonly index: LogIndex;
  readonly term: Term;
}

/** The configuration after entry `index` was applied. The one with the higher index is newer. */
export interface AppliedConfiguration {
  readonly index: LogIndex;
  readonly configuration: Configuration;
}

/** The entries of a log from `index` on, up to the next term, were written by the leadership with that mark. */
export interface TermStart {
  readonly term: Term;
  readonly index: LogIndex;
  readonly mark: number;
}

/** The last terms of a log, oldest first. See lineage.ts. */
export type Lineage = readonly TermStart[];

interface WithLineage {
  /** Of the sender's log. A leader sends only its own term to a follower that has it. Release 0.6.0 sends none. */
  readonly lineage?: Lineage | undefined;
}

export interface CandidateLog extends WithLineage {
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

/** The log of a member that answers `hello`. See recovery/holders.ts. */
export interface HeldLog extends CandidateLog {
  readonly lineage: Lineage;
  readonly commitIndex: LogIndex;
  /** The member votes, and has no reason to distrust its disk. */
  readonly canLead: boolean;
}

interface Addressed {
  readonly from: MemberId;
  readonly to: MemberId;
  readonly term: Term;
}

export interface PreVote extends Addressed, CandidateLog {
  readonly type: "preVote";
}
export interface PreVoteReply extends Addressed {
  readonly type: "preVoteReply";
  readonly granted: boolean;
  readonly committed: Committed;
}
export interface Vote extends Addressed, CandidateLog {
  readonly type: "vote";
  /** The leader asked for this campaign, so voters do not ignore it while they hear that leader. */
  readonly transfer: boolean;
}
export interface VoteReply extends Addressed {
  readonly type: "voteReply";
  readonly granted: boolean;
  /** May include a membership change that the candidate must know to win: see `learnCommitted` in state.ts. */
  readonly committed: Committed;
  readonly incarnation: number;
  /** The registrations of the voter. They may invalidate another vote that the candidate has counted. */
  readonly registrations: readonly Registration[];
}
export interface Append extends Addressed, WithLineage {
  readonly type: "append";
  readonly prevIndex: LogIndex;
  readonly prevTerm: Term;
  readonly entries: readonly Entry[];
  /** Valid for any incarnation whose log matches at prevIndex and that appends the entries. */
  readonly commitIndex: LogIndex;
  /** The latest incarnation of the receiver that this leader knows. commitIndex depends on no earlier one. */
  readonly toIncarnation: number;
}
export interface AppendAccepted extends Addressed {
  readonly type: "appendAccepted";
  /** Last index of the accepted append, or the follower's commit index if that is higher. */
  readonly matchIndex: LogIndex;
  readonly incarnation: number;
  /** The sender needs entries, but does not count towards a quorum: see recovery/README.md. */
  readonly isRecovering: boolean;
  /** The registrations of the sender. They may invalidate another acknowledgement that the leader has counted. */
  readonly registrations: readonly Registration[];
}
export interface AppendRejected extends Addressed {
  readonly type: "appendRejected";
  /** prevIndex of the rejected append. 0 with a higher `hintIndex` requests a snapshot that ends after the hint. */
  readonly rejectedIndex: LogIndex;
  /** Highest index at which the logs may still match, and the follower's term there. */
  readonly hintIndex: LogIndex;
  readonly hintTerm: Term;
  readonly incarnation: number;
}
export interface Heartbeat extends Addressed, WithLineage {
  readonly type: "heartbeat";
  /** min(matchIndex of the receiver, commitIndex). */
  readonly commitIndex: LogIndex;
  /** The incarnation that acknowledged that matchIndex, 0 if none did. Other incarnations ignore commitIndex. */
  readonly toIncarnation: number;
  /** Highest read round that the leader wants confirmed; 0 if none. */
  readonly readRound: number;
  /** What one member holds, another one each tick. If that member loses entries, the others can tell it. */
  readonly knownMatch: KnownMatch | undefined;
}
export interface HeartbeatReply extends Addressed {
  readonly type: "heartbeatReply";
  readonly readRound: number;
  readonly incarnation: number;
  /** The reply of a recovering member confirms no read. */
  readonly isRecovering: boolean;
  /** For this time, by its own clock, the sender grants no vote; 0: it may do so at once. See read-lease.ts. */
  readonly promisedMs: number;
}
export interface ReadIndexRequest extends Addressed {
  readonly type: "readIndex";
  /** Chosen by the sender; unique together with `incarnation`. */
  readonly readContext: number;
  readonly incarnation: number;
}
export interface ReadIndexReply extends Addressed, WithLineage {
  readonly type: "readIndexReply";
  readonly readContext: number;
  readonly incarnation: number;
  readonly readIndex: LogIndex;
}
export interface ForwardedProposal extends Addressed {
  readonly type: "propose";
  /** Identifies the message together with `sequence`, so that a leader takes it only once. */
  readonly incarnation: number;
  /** Counts the forwarded proposals and configurations of an incarnation from 1. */
  readonly sequence: number;
  readonly commands: readonly Uint8Array[];
}
/** A forwarded membership change. */
export interface ForwardedConfiguration extends Addressed {
  readonly type: "proposeConfiguration";
  readonly incarnation: number;
  readonly sequence: number;
  readonly command: Uint8Array;
}
/** The leader asks the receiver to campaign at once. */
export interface TimeoutNow extends Addressed {
  readonly type: "timeoutNow";
  readonly committed: Committed;
}
/** One chunk of a backend snapshot. Chunks with equal sender, transferId and snapshot position form one snapshot. */
export interface SnapshotChunk extends Addressed, WithLineage {
  readonly type: "snapshotChunk";
  readonly transferId: number;
  readonly snapshotIndex: LogIndex;
  readonly snapshotTerm: Term;
  readonly configuration: Configuration;
  /** Number of this chunk, from 0. */
  readonly chunk: number;
  readonly last: boolean;
  readonly bytes: Uint8Array;
}
export interface SnapshotChunkReply extends Addressed {
  readonly type: "snapshotChunkReply";
  readonly transferId: number;
  /** The chunk that the receiver needs next. It may have been sent already. */
  readonly nextChunk: number;
}

/** A starting member asks what the receiver knows of it. The term rules do not apply to the next four messages. */
export interface Hello extends Addressed {
  readonly type: "hello";
  readonly incarnation: number;
}
export interface HelloReply extends Addressed {
  readonly type: "helloReply";
  /** The latest incarnation of the receiver that the sender knows: the one that asked, or a later one. */
  readonly incarnation: number;
  /** Highest term in which the receiver sent a message to the sender; 0 if none is known. */
  readonly seenTerm: Term;
  /** The receiver once held all entries up to here; 0 if nothing is known. */
  readonly matchIndex: LogIndex;
  readonly matchTerm: Term;
  /** The receiver has started before. */
  readonly hasServed: boolean;
  /** The sender leads its term. */
  readonly leads: boolean;
  /** Tells the receiver which members to ask: those that it knows may all be gone. */
  readonly applied: AppliedConfiguration;
  /** The registrations of the sender. The receiver may have lost its own. */
  readonly registrations: readonly Registration[];
  /** Absent if the sender may have committed entries alone, or runs release 0.6.0. */
  readonly log?: HeldLog | undefined;
}
/** A member that lost state asks the receiver to discard the votes and acknowledgements of its earlier incarnations. */
export interface Register extends Addressed {
  readonly type: "register";
  readonly incarnation: number;
  /** The member asks in several rounds, and counts only replies to the present one. */
  readonly round: number;
  /** The sender knows of no loss, but its disk may be an old copy. */
  readonly isInDoubt: boolean;
}
/** The registration is durable. `term` is the highest term in which the sender may have voted before. */
export interface RegisterReply extends Addressed {
  readonly type: "registerReply";
  readonly incarnation: number;
  readonly round: number;
  /** The sender recovers itself. Only a member in doubt gets such a reply. */
  readonly isRecovering: boolean;
  /** End of the sender's log. It includes all entries that the sender acknowledged before it registered the receiver. */
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  readonly applied: AppliedConfiguration;
  readonly registrations: readonly Registration[];
}

/** All messages of core/raft. */
export type RaftMessage =
  | PreVote
  | PreVoteReply
  | Vote
  | VoteReply
  | Append
  | AppendAccepted
  | AppendRejected
  | Heartbeat
  | HeartbeatReply
  | ReadIndexRequest
  | ReadIndexReply
  | ForwardedProposal
  | ForwardedConfiguration
  | TimeoutNow
  | SnapshotChunk
  | SnapshotChunkReply
  | Hello
  | HelloReply
  | Register
  | RegisterReply;

/**
 * Messages that state what is on the sender's disk: votes, acknowledgements and registrations. They must not leave before
 * the write that makes them true, so the compiler accepts them only in `messagesAfterPersist`.
 */
export type MessageAfterPersist =
  Vote | (VoteReply & { readonly granted: true }) | AppendAccepted | Register | RegisterReply;

/** An acknowledgement of entries that were durable before it was created. Only `RaftLog.isDurable` gives this type. */
export type DurableAcknowledgement = AppendAccepted & { readonly [durable]: true };
declare const durable: unique symbol;

/** Messages that need no write except that of their term: refusals, requests and everything a leader sends. */
export type ImmediateMessage =
  | Exclude<RaftMessage, { readonly type: MessageAfterPersist["type"] }>
  | (VoteReply & { readonly granted: false })
  | DurableAcknowledgement;

/** Messages with which a leader gives a follower entries, or lets it serve. */
export type LeaderMessage = Append | Heartbeat | SnapshotChunk | ReadIndexReply;
