/*
 * Decides how far a leader may compact its log: it keeps the entries that a responding follower lacks, up to a limit in
 * bytes. Without them the follower would need a snapshot, and under steady writes another one after each transfer.
 * Learners are followers too. A member that does not lead keeps nothing for others.
 *
 * The limit bounds the memory and the disk that a slow or stuck follower takes from its leader. A follower beyond the
 * limit holds nothing, because it needs a snapshot anyway.
 */
import { reached } from "../../coverage/reached.ts";
import { indexOf, type LogIndex, type MemberId } from "../../ids.ts";
import type { Leadership } from "../leadership.ts";
import type { RaftLog } from "../log.ts";
import type { Entry } from "../message.ts";

/** The memory of an entry beside its data. Without it, millions of small entries would fit into the limit. */
export const keptEntryOverheadBytes = 256;

export interface CompactionRequest {
  /** The log would be compacted up to this applied entry if no follower lacked anything. */
  readonly wanted: LogIndex;
  /** Limits the entries up to `wanted` that stay. */
  readonly bytesMax: number;
  /** Whether the connection to that member is known to be lost. */
  isLost(id: MemberId): boolean;
}

export interface CompactionLimit {
  /** The log may be compacted up to this index, which is at most `wanted`. */
  readonly index: LogIndex;
  /** Responding followers that the log can serve now, but not after this compaction. */
  readonly beyondLimit: readonly MemberId[];
}

export function limitCompaction(log: RaftLog, leadership: Leadership, request: CompactionRequest): CompactionLimit {
  const { wanted } = request;
  const waiting = leadership.peers.filter((progress) => {
    // A transfer has its own timeouts. It outlasts a lost connection, and a receiver that is silent while it syncs.
    const isResponding =
      progress.state === "snapshot" || (progress.respondingTicks > 0 && !request.isLost(progress.id));
    return isResponding && progress.nextIndex >= log.firstIndex;
  });
  const lowestNeeded = Math.min(wanted, ...waiting.map(({ neededAfter }) => neededAfter));
  const affordable = lowestWithinLimit(log, request, Math.max(lowestNeeded, log.firstIndex - 1));
  const beyondLimit: MemberId[] = [];
  let index: number = wanted;
  for (const { id, nextIndex, neededAfter } of waiting) {
    // Entries before nextIndex are on their way or may match, so the log can still serve a follower that lacks only those.
    if (nextIndex <= affordable) beyondLimit.push(id);
    else index = Math.min(index, Math.max(neededAfter, affordable));
  }
  reached("snapshot/log-kept-for-follower", index < wanted);
  reached("snapshot/follower-beyond-log-limit", beyondLimit.length > 0);
  return { index: indexOf(index), beyondLimit };
}

/** Returns the lowest index ≥ `lowest` after which the entries up to `wanted` fit into the limit. */
function lowestWithinLimit(log: RaftLog, { wanted, bytesMax }: CompactionRequest, lowest: number): number {
  let sizeBytes = 0;
  for (let index: number = wanted; index > lowest; index--) {
    sizeBytes += (log.entryAt(indexOf(index)) as Entry).data.length + keptEntryOverheadBytes;
    if (sizeBytes > bytesMax) return index;
  }
  return lowest;
}
