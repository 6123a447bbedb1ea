/*
 * Counters of one incarnation of a member, for the metrics of its world. The core never reads them.
 */
import type { MemberId } from "./ids.ts";

/** Operations on keys, including those in transactions. */
export interface KeyCounts {
  ranges: number;
  puts: number;
  /** Requested deletions, whether or not the key existed. Each key of a revoked lease counts as one. */
  deletes: number;
  /** Transactions with more than one operation. */
  txns: number;
  /** Size of the keys and values of all puts. */
  putBytes: number;
}

export interface LeaseCounts {
  granted: number;
  revoked: number;
  renewed: number;
  /** Expired leases whose revoke this member proposed. */
  expired: number;
  /** Sum of all granted times to live. */
  ttlSeconds: number;
  /**
   * Histogram of granted times to live. Position p counts those up to 2^p seconds and above 2^(p−1); the last counts
   * all longer ones.
   */
  readonly grantedByTtl: number[];
}

export interface WatchCounts {
  readonly streams: number;
  readonly watches: number;
  /** Watches that are behind the current revision. */
  readonly behind: number;
  /** Events sent. */
  readonly events: number;
}

/** Snapshots that this member sent as the leader. */
export interface SnapshotCounts {
  sending: number;
  sent: number;
  failed: number;
}

export interface MemberCounts {
  readonly keys: Readonly<KeyCounts>;
  /** Keys that are not deleted. */
  readonly liveKeys: number;
  /** Old revisions removed by compactions. */
  readonly compactedEntries: number;
  /** Number of compaction steps. */
  readonly compactionPieces: number;
  /** True while a compaction has entries left to remove. */
  readonly isCompacting: boolean;
  readonly leases: Readonly<LeaseCounts>;
  readonly watches: WatchCounts;
  readonly authRevision: number;
  readonly writes: { readonly waiting: number; readonly failed: number };
  /** Reads whose leadership proof had to be requested again, and reads that timed out. */
  readonly reads: { readonly slow: number; readonly failed: number };
  readonly snapshotsSent: ReadonlyMap<MemberId, Readonly<SnapshotCounts>>;
  readonly snapshotsReceived: ReadonlyMap<MemberId, number>;
  /** The leader that is sending a snapshot; undefined: none. */
  readonly snapshotFrom: MemberId | undefined;
  /** True while a received snapshot becomes durable. */
  readonly isInstalling: boolean;
}

/** Highest power of two with its own position in {@link LeaseCounts.grantedByTtl}. */
export const ttlPowerMax = 23;

export const newKeyCounts = (): KeyCounts => ({ ranges: 0, puts: 0, deletes: 0, txns: 0, putBytes: 0 });

export const newLeaseCounts = (): LeaseCounts => ({
  granted: 0,
  revoked: 0,
  renewed: 0,
  expired: 0,
  ttlSeconds: 0,
  grantedByTtl: new Array<number>(ttlPowerMax + 2).fill(0),
});

export function noteGrant(counts: LeaseCounts, ttlSeconds: number): void {
  counts.granted += 1;
  counts.ttlSeconds += ttlSeconds;
  const power = ttlSeconds <= 1 ? 0 : Math.min(ttlPowerMax + 1, Math.ceil(Math.log2(ttlSeconds)));
  counts.grantedByTtl[power] = (counts.grantedByTtl[power] ?? 0) + 1;
}
