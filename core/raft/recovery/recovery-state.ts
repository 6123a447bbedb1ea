/*
 * The data of recovery, and the part of a member's Raft state that its functions use. RaftState (../state.ts) and Recovery
 * (recovery.ts) implement the two interfaces.
 */
import type { MemberConfig } from "../../config.ts";
import { type LogIndex, type MemberId, noIndex, noTerm, type Term } from "../../ids.ts";
import type { ClusterConfiguration } from "../cluster-configuration.ts";
import type { Leadership } from "../leadership.ts";
import type { LogEnd, RaftLog } from "../log.ts";
import type {
  AppliedConfiguration,
  Configuration,
  Entry,
  ImmediateMessage,
  RaftMessage,
  Registration,
} from "../message.ts";

/** What recovery uses of the Raft state. */
export interface MemberState {
  readonly id: MemberId;
  readonly config: MemberConfig;
  readonly incarnation: number;
  readonly log: RaftLog;
  readonly cluster: ClusterConfiguration;
  readonly recovery: RecoveryState;
  readonly term: Term;
  votedFor: MemberId | undefined;
  readonly role: "follower" | "preCandidate" | "candidate" | "leader";
  readonly leaderId: MemberId | undefined;
  /** Present exactly while this member leads. */
  readonly leadership: Leadership | undefined;
  /** The configuration that this member has applied. */
  readonly applied: AppliedConfiguration;
  readonly messages: ImmediateMessage[];
  readonly messagesAfterPersist: RaftMessage[];
  becomeFollower(term: Term, leaderId: MemberId | undefined): void;
  dropVoteBefore(id: MemberId, incarnation: number): void;
  rejectOldLeader(to: MemberId): void;
  sendOnTerm(message: ImmediateMessage): void;
}

/**
 * What the world knows of the disk of a starting member.
 * - `copied`: the files are not those that the previous incarnation wrote, or have been rolled back since.
 * - `unchanged`: they are, and the machine has run ever since.
 * - `unknown`: there is no evidence, or the machine has restarted, so its whole disk may have been rolled back.
 */
export type DiskEvidence = "copied" | "unchanged" | "unknown";

/** Why the disk may be an old copy: the world has found it `copied`, or the setting `distrustDisk` is on. */
export type Doubt = "copied" | "distrusted";

/** What a member knows of itself when it starts. */
export interface RecoveryStart {
  /** The disk already records that state was lost. */
  readonly isRecovering: boolean;
  /** What was lost, if this start has found it. */
  readonly stateLoss: StateLoss | undefined;
  readonly disk: DiskEvidence;
  readonly hasRemovedMembers: boolean;
}

/** What a member knows of its own state loss and of the other members. */
export interface RecoveryState {
  status: RecoveryStatus;
  /** Present exactly while the status is not `normal`. */
  procedure: RecoveryProcedure | undefined;
  /** Saved with the hard state. */
  registrations: readonly Registration[];
  /** An incarnation of this member that began later, as other members report; 0: none. See incarnations.ts. */
  laterIncarnation: number;
  /** Evidence that this member's history is not that of its cluster. The member must stop. */
  divergence: Divergence | undefined;
  rivals: Rivals | undefined;
  /** Whether this member may have committed entries alone that its cluster does not have. */
  readonly mayHaveOwnHistory: boolean;
  /** Whether a client may have been told that this entry took effect. */
  readonly isWrite: (entry: Entry) => boolean;
  /** Whether that member has started before, according to the applied state of this one. */
  readonly hasServed: (id: MemberId) => boolean;
  /** Whether that learner or removed member voted before, according to the applied state of this one. */
  readonly wasVoter: (id: MemberId) => boolean;
  /** Undefined for this member, and for members outside of the configuration that it knows nothing about. */
  evidenceOf(id: MemberId): PeerEvidence | undefined;
  /** As {@link evidenceOf}, but begins to keep evidence of an unknown member. */
  evidenceFor(id: MemberId): PeerEvidence;
}

export type RecoveryStatus = "normal" | "checking" | "recovering";

/** What a recovering member lost. Shown to the operator; the procedure is the same for all values. */
export type StateLoss = "term" | "entries" | "everything" | "damaged entries" | "found by a previous incarnation";

/** State of a member that is checking or recovering. */
export class RecoveryProcedure {
  /** Ticks since the member started. */
  ticks = 0;
  /** Other voters that answered in the current status and round. */
  answered: Set<MemberId> = new Set();
  /** A log that is at least as up to date as this contains the entry of that configuration (counterexample 6). */
  change: (LogEnd & { readonly configuration: Configuration }) | undefined;
  /** Registration round, from 0. Counterexample 5 needs at least two. */
  round = 0;
  /** Voters that answered the previous round. */
  earlier: ReadonlySet<MemberId> = new Set();
  /** Members that are recovering too: they asked this member to register them. */
  readonly alsoRecovering = new Set<MemberId>();
  /** Those of them that are only in doubt. */
  readonly inDoubt = new Set<MemberId>();
  /** Members whose last reply said that they are recovering. They count only if all voters have answered. */
  readonly uncertain = new Set<MemberId>();
  /** Members asked since the last tick. */
  readonly asked = new Set<MemberId>();
  /** The newest configuration in an answer. Used if it is newer than this member's own. */
  applied: AppliedConfiguration | undefined;
  stateLoss: StateLoss | undefined;
  doubt: Doubt | undefined;
  /** Highest term in any answer. */
  highestTerm: Term = noTerm;
  /** The end of the log of each voter that registered this incarnation. */
  readonly logEnds = new Map<MemberId, LogEnd>();
  isRegistered = false;
  /** Term of the last leader that addressed an append to this incarnation. */
  leaderTerm: Term = noTerm;
  /** Commit index in that leader's first append. */
  target: LogIndex = noIndex;
  /** This log matches that leader's up to here. */
  agreedIndex: LogIndex = noIndex;
  /** Committed membership changes on the disk are not applied yet, so it is open whether this member is the sole voter. */
  isReplaying = true;
  /**
   * This member is the sole voter, and an earlier start has found a loss. The disk does not say whether the cluster has its
   * writes, so it takes no part until an answer to `hello` decides that.
   */
  needsProof = false;
  /** This member has lost state as the sole voter, and no snapshot has replaced its entries yet. See sole-voter.ts. */
  needsSnapshot = false;
}

/** What a member knows of another one. No field ever decreases. */
export class PeerEvidence {
  readonly id: MemberId;
  /** Highest term in which it sent a message to this member. */
  seenTerm: Term = noTerm;
  /** It once held all entries up to here. */
  matchIndex: LogIndex = noIndex;
  /** Term of that entry; 0 if unknown. */
  matchTerm: Term = noTerm;
  /** Its latest incarnation that sent a question to this member; 0: none. */
  incarnation = 0;

  constructor(id: MemberId) {
    this.id = id;
  }

  recordMatch(index: LogIndex, term: Term): void {
    if (index <= this.matchIndex) return;
    this.matchIndex = index;
    this.matchTerm = term;
  }
}

/** How a sole voter has learned that its cluster went on without its disk. */
export type OtherHistory =
  /** `from` has applied that entry, and has other members. */
  | { readonly type: "members"; readonly from: MemberId; readonly index: LogIndex }
  | { readonly type: "leads"; readonly from: MemberId; readonly term: Term }
  /** `from` knows a term or entries that this member lacks, or has other voters after such a loss. */
  | { readonly type: "loss"; readonly from: MemberId };

/** Evidence that `from` has another history than this member. */
export type Fork =
  /** Its entry at that index is not the one that is committed here. */
  | { readonly type: "entries"; readonly from: MemberId; readonly index: number }
  /** That term has had another leader there. */
  | { readonly type: "twoLeaders"; readonly from: MemberId; readonly term: Term };

/** The members of other histories that were heard lately. See forks.ts. */
export interface Rivals {
  /** The last evidence, of a leader if there is one. */
  fork: Fork;
  hasLeader: boolean;
  /** The term of a leader whose lineage cannot be compared, so that only its entries have shown the fork. */
  termWithoutLineage?: Term;
  /** The voters among them. */
  readonly ids: Set<MemberId>;
  silentTicks: number;
}

/** Evidence that this member may have acknowledged writes that its cluster lacks. */
export type Divergence = OtherHistory | Fork;

/** `holder`: that member has reported entries which this one lacks. See holders.ts. */
export type Obstacle = Fork | { readonly type: "holder"; readonly from: MemberId };
