/*
 * What the Raft state machine returns to the member, and the read-only view of its state. The state machine does no
 * I/O: the member writes, waits and sends.
 */
import type { LogIndex, MemberId, Term } from "../ids.ts";
import type { Configuration, Entry, HardState, ImmediateMessage, RaftMessage } from "./message.ts";
import type { Divergence, Doubt, Obstacle, RecoveryStatus, StateLoss } from "./recovery/recovery-state.ts";

export type Role = "follower" | "preCandidate" | "candidate" | "leader";

/**
 * Everything collected since the last `takeReady`. The member must process it in this order:
 * 1. `messages` may leave at once. A leader replicates entries while its own disk still writes them.
 * 2. `hardState` and `entries` are written, and synced if `mustSync`. Otherwise they may wait for the next sync.
 * 3. `messagesAfterPersist` leave when that write and all earlier ones are durable. If this Ready contains no write,
 *    they wait for the writes in progress.
 * 4. `committed` is applied. These entries are consecutive and durable on this member, and each is returned exactly
 *    once.
 */
export interface Ready {
  readonly messages: readonly ImmediateMessage[];
  /** Present if anything in it changed since the last `takeReady`. */
  readonly hardState: HardState | undefined;
  /**
   * New entries in index order. The first may overwrite entries that were written earlier, and so cuts off the log
   * there.
   */
  readonly entries: readonly Entry[];
  /** False only if nothing but the commit index changed. */
  readonly mustSync: boolean;
  readonly messagesAfterPersist: readonly RaftMessage[];
  readonly committed: readonly Entry[];
  /** Reads with proof of leadership. Serve each one once appliedIndex ≥ readIndex. */
  readonly readStates: readonly ReadState[];
  /** Reads that get no answer, because the leader changed while they waited. */
  readonly readsAborted: readonly number[];
  /** Followers that need entries which are compacted here. Send each of them a snapshot. */
  readonly snapshotsWanted: readonly MemberId[];
  /** Commands of other members that this leader took but will not append. Tell their senders. */
  readonly dropped: readonly Uint8Array[];
}

export interface ReadState {
  readonly readContext: number;
  readonly readIndex: LogIndex;
}

export interface RecoveryView {
  /** Undefined while no loss is known. */
  readonly stateLoss: StateLoss | undefined;
  /** Why the disk may be an old copy, whether or not a loss is known. */
  readonly doubt: Doubt | undefined;
  /** How many more of `silent` must answer; 0: only entries are missing. */
  readonly missing: number;
  /** Other voters that have not answered, in id order. */
  readonly silent: readonly MemberId[];
  /** Those of them that are known to have lost state too. */
  readonly alsoRecovering: readonly MemberId[];
  /** Those of them that recover only because their disk may be an old copy. */
  readonly inDoubt: readonly MemberId[];
}

/** Read-only view of a member's Raft state, for invariants, status and reports. */
export interface RaftView {
  readonly id: MemberId;
  readonly role: Role;
  readonly term: Term;
  readonly votedFor: MemberId | undefined;
  readonly leaderId: MemberId | undefined;
  /** Whether the member counts towards a quorum: see recovery/README.md. */
  readonly recoveryStatus: RecoveryStatus;
  /** What the member lost, and which answers it needs; undefined if the status is `normal`. */
  readonly recovery: RecoveryView | undefined;
  /** An incarnation of this member that began later, as others report; 0: none. See recovery/incarnations.ts. */
  readonly laterIncarnation: number;
  /** Evidence that this member's history is not that of its cluster. The member must stop. */
  readonly divergence: Divergence | undefined;
  /** Why this member has no leader, if the log of another member is the reason. */
  readonly obstacle: Obstacle | undefined;
  readonly commitIndex: LogIndex;
  /** First index in memory. Earlier entries are compacted. */
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  /** Highest index that is durable on this member's disk. */
  readonly stableIndex: LogIndex;
  readonly configuration: Configuration;
  /** Term of the entry at that index. firstIndex − 1 is known too; undefined outside of the log. */
  termAt(index: LogIndex): Term | undefined;
  /** Undefined outside of firstIndex..lastIndex. */
  entryAt(index: LogIndex): Entry | undefined;
}
