/*
 * State that a member has only while it leads: the progress of the other members, reads that wait for proof, and the
 * current transfer. It is created when an election is won and dropped as a whole when leadership ends, so nothing stale
 * remains.
 */
import type { MemberConfig } from "../config.ts";
import { indexOf, type LogIndex, type MemberId } from "../ids.ts";
import { membersOf } from "./cluster-configuration.ts";
import { DuplicateFilter } from "./duplicate-filter.ts";
import { Progress } from "./leader/progress.ts";
import type { Configuration, Lineage } from "./message.ts";
import { reachedByQuorum } from "./quorum.ts";
import { ReadLease } from "./read-lease.ts";
import { LeaderReads } from "./readindex.ts";

export interface LeadershipOptions {
  readonly id: MemberId;
  readonly configuration: Configuration;
  readonly lastIndex: LogIndex;
  readonly lastRound: number;
  readonly config: MemberConfig;
}

export class Leadership {
  /** Progress of the leader itself. Its matchIndex is what is durable on its own disk. */
  readonly self: Progress;
  /** All other members, in id order. */
  peers: readonly Progress[] = [];
  readonly reads: LeaderReads;
  /** Present only if lease reads are enabled. */
  readonly readLease: ReadLease | undefined;
  readonly forwarded: DuplicateFilter;
  /** Index of the empty entry with which this leader began. All later entries have its term. */
  readonly startIndex: LogIndex;
  /** The last term of the lineage, once that entry is appended. */
  ownTerm: Lineage = [];
  /** Bytes of the uncommitted entries in the log. */
  uncommittedBytes = 0;
  /** No membership change is after this index. The next one is appended once this index is applied. */
  configurationIndex: LogIndex;
  /** The first membership change in the log that is not applied. No later entry commits until it is. */
  unappliedChange: LogIndex | undefined;
  /** Membership changes that wait until the previous one is applied. */
  configurationsWaiting: Uint8Array[] = [];
  transferee: MemberId | undefined;
  /** Ticks since the transfer began. */
  transferTicks = 0;
  /** The read round that must prove this leadership after a pause of the process; 0: none. */
  proofRound = 0;
  /** Ticks since the last quorum check. */
  quorumTicks = 0;
  /** Some member may need an append. */
  appendsDue = false;
  heartbeatsDue = false;
  /** Followers that need a snapshot. */
  snapshotsWanted: MemberId[] = [];
  /**
   * The member whose matchIndex the next heartbeats report: a position in `peers`, or one more for the leader itself.
   */
  matchTurn: number | undefined;
  lastMatchTurn = 0;

  private readonly inFlight: { readonly countMax: number; readonly bytesMax: number };
  private readonly electionTicks: number;
  private incoming: readonly Progress[] = [];
  private outgoing: readonly Progress[] = [];
  /** Reused for each quorum calculation: one value for each voter of each half. */
  private incomingValues: number[] = [];
  private outgoingValues: number[] = [];

  constructor(options: LeadershipOptions) {
    const { appendsInFlightMax, appendsInFlightBytesMax } = options.config;
    this.inFlight = { countMax: appendsInFlightMax, bytesMax: appendsInFlightBytesMax };
    this.electionTicks = options.config.electionTicks;
    this.forwarded = new DuplicateFilter(options.config.thresholdMax);
    this.readLease = options.config.leaseReads ? new ReadLease(options.config) : undefined;
    this.startIndex = indexOf(options.lastIndex + 1);
    // A previous leader may have appended a change anywhere in the log.
    this.configurationIndex = this.startIndex;
    this.reads = new LeaderReads(options.lastRound);
    this.self = this.newProgress(options.id, this.startIndex);
    this.self.isCounted = true;
    this.configure(options.configuration, this.startIndex);
    for (const progress of this.peers) progress.awaitFirstReply();
  }

  /** Another member may lead soon or already: during a transfer, and after a pause. New entries would be replaced. */
  get holdsProposals(): boolean {
    return this.transferee !== undefined || this.proofRound > 0;
  }

  /** Known members keep their progress. New ones begin in `probe` at `nextIndex`. */
  configure(configuration: Configuration, nextIndex: LogIndex): void {
    const known = this.peers;
    const peers: Progress[] = [];
    for (const id of membersOf(configuration)) {
      if (id === this.self.id) continue;
      peers.push(known.find((progress) => progress.id === id) ?? this.newProgress(id, nextIndex));
    }
    this.peers = peers;
    this.incoming = configuration.voters.map((id) => this.progressOf(id) ?? this.self);
    this.outgoing = configuration.outgoing.map((id) => this.progressOf(id) ?? this.self);
    this.incomingValues = this.incoming.map(() => 0);
    this.outgoingValues = this.outgoing.map(() => 0);
    this.readLease?.promised(this.promisedByQuorum());
  }

  /** Undefined for the leader itself and for members outside of the configuration. */
  progressOf(id: MemberId): Progress | undefined {
    const peers = this.peers;
    for (let position = 0; position < peers.length; position++) {
      const progress = peers[position] as Progress;
      if (progress.id === id) return progress;
    }
    return undefined;
  }

  /** The leader is the sole voter, and that member's answer shows that it may receive messages. */
  beginFollowing(id: MemberId): void {
    const progress = this.progressOf(id);
    if (progress === undefined || progress.isFollowing) return;
    progress.isFollowing = true;
    progress.probeSent = false;
    this.appendsDue = true;
  }

  /** Highest index that is durable on a quorum. */
  matchedByQuorum(): number {
    for (let at = 0; at < this.incoming.length; at++) {
      this.incomingValues[at] = (this.incoming[at] as Progress).countedIndex;
    }
    for (let at = 0; at < this.outgoing.length; at++) {
      this.outgoingValues[at] = (this.outgoing[at] as Progress).countedIndex;
    }
    return reachedByQuorum(this.incomingValues, this.outgoingValues);
  }

  /** Highest read round that a quorum has confirmed. The leader itself confirms every round. */
  confirmedByQuorum(): number {
    this.self.confirmedRound = this.reads.lastRound;
    for (let at = 0; at < this.incoming.length; at++) {
      this.incomingValues[at] = (this.incoming[at] as Progress).confirmedRound;
    }
    for (let at = 0; at < this.outgoing.length; at++) {
      this.outgoingValues[at] = (this.outgoing[at] as Progress).confirmedRound;
    }
    return reachedByQuorum(this.incomingValues, this.outgoingValues);
  }

  /** Highest read round in which a quorum promised to grant no vote. The leader itself grants none. */
  promisedByQuorum(): number {
    this.self.promisedRound = this.reads.lastRound;
    for (let at = 0; at < this.incoming.length; at++) {
      this.incomingValues[at] = (this.incoming[at] as Progress).promisedRound;
    }
    for (let at = 0; at < this.outgoing.length; at++) {
      this.outgoingValues[at] = (this.outgoing[at] as Progress).promisedRound;
    }
    return reachedByQuorum(this.incomingValues, this.outgoingValues);
  }

  /** Whether a quorum of voters was heard since the last check. Begins the next interval. */
  checkQuorum(): boolean {
    this.self.recentActive = true;
    for (let at = 0; at < this.incoming.length; at++) {
      this.incomingValues[at] = isHeard(this.incoming[at] as Progress) ? 1 : 0;
    }
    for (let at = 0; at < this.outgoing.length; at++) {
      this.outgoingValues[at] = isHeard(this.outgoing[at] as Progress) ? 1 : 0;
    }
    for (const progress of this.peers) progress.recentActive = false;
    return reachedByQuorum(this.incomingValues, this.outgoingValues) >= 1;
  }

  private newProgress(id: MemberId, nextIndex: LogIndex): Progress {
    return new Progress({ id, nextIndex, inFlight: this.inFlight, electionTicks: this.electionTicks });
  }
}

/** A recovering member does not count: it could not replace the leader either. */
const isHeard = (progress: Progress): boolean => progress.recentActive && progress.isCounted;
