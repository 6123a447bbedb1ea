/*
 * Decides for which followers a leader keeps entries that a compaction would drop. A follower catches up by a snapshot
 * and then by the entries after it. If a compaction drops entries that it still needs, it needs another snapshot.
 *
 * That may happen once, so that a single slow transfer does not let the log grow. For each further snapshot the leader
 * holds its log, because the follower would otherwise receive snapshots for ever. A hold ends when its transfer fails, or
 * when the follower has caught up or falls further behind. For a dead or slow follower, the log therefore grows by about
 * the writes of one transfer. Nothing else limits that growth.
 */

import { reached } from "../coverage/reached.ts";
import type { LogIndex, MemberId } from "../ids.ts";

interface CatchUp {
  /** The follower needs the entries after this one. */
  index: LogIndex;
  hasSnapshot: boolean;
  holdsLog: boolean;
  /** The entries that the first compaction after the transfer had to keep for the follower. */
  lagMax: number | undefined;
}

export class LogHolds {
  readonly #catchUps = new Map<MemberId, CatchUp>();
  /** Followers that a compaction has passed during a catch-up, and that have not caught up since. */
  readonly #overtaken = new Set<MemberId>();

  /** The transfer of a snapshot at that index begins. */
  begin(to: MemberId, index: LogIndex): void {
    this.#catchUps.set(to, { index, hasSnapshot: false, holdsLog: this.#overtaken.has(to), lagMax: undefined });
  }

  /** The follower's log is known to reach that index. */
  acknowledged(to: MemberId, matchIndex: LogIndex): void {
    const catchUp = this.#catchUps.size === 0 ? undefined : this.#catchUps.get(to);
    if (catchUp === undefined || matchIndex < catchUp.index) return;
    catchUp.index = matchIndex;
    catchUp.hasSnapshot = true;
  }

  /** The transfer has failed. */
  release(to: MemberId): void {
    this.#catchUps.delete(to);
  }

  /** Leadership is lost. */
  clear(): void {
    this.#catchUps.clear();
    this.#overtaken.clear();
  }

  /** Returns the index up to which the log may be compacted, at most `wanted`. Call it once for each compaction. */
  limitCompaction(wanted: LogIndex): LogIndex {
    let base = wanted;
    for (const [to, catchUp] of this.#catchUps) {
      const lag = wanted - catchUp.index;
      if (catchUp.hasSnapshot) {
        if (lag <= 0) {
          this.#catchUps.delete(to);
          this.#overtaken.delete(to);
        }
        catchUp.lagMax ??= lag;
        if (lag > catchUp.lagMax) catchUp.holdsLog = false;
      }
      if (catchUp.holdsLog && catchUp.index < base) base = catchUp.index;
    }
    reached("snapshot/log-held-for-transfer", base < wanted);
    for (const [to, { index }] of this.#catchUps) {
      if (index >= base) continue;
      this.#catchUps.delete(to);
      this.#overtaken.add(to);
    }
    return base;
  }
}
