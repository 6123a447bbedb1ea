/*
 * A copy of the terms in one node's log. It reads only the changed end of that log: two logs that have the same term at an
 * index are equal up to that index (Raft paper, §5.3). After a restart it reads all entries.
 */

import type { Shown } from "./shown.ts";

/** An entry whose term is undefined was a part of a snapshot. */
export interface Entry {
  readonly index: number;
  readonly term: number | undefined;
}

/** What has happened to a log. Both lists ascend. */
export interface LogChange {
  readonly removed: readonly Entry[];
  readonly added: readonly Entry[];
  /** The last index of a snapshot that has come from another node. */
  readonly installed: number | undefined;
}

/** Follows the log across restarts. */
export class FollowedLog {
  lastIndex = 0;
  /** The entries up to this index are certainly durable. */
  storedIndex = 0;
  /** No later entry can be durable. */
  storedIndexMax = 0;
  readonly #terms = new Map<number, number>();
  /** The entries up to this index are in a snapshot, so they count as the committed ones. */
  #compactedIndex = 0;
  /** They showed the term 0. So they may be real entries, which a leader can replace until they are committed. */
  #mayBeUncompacted = false;
  /**
   * After a truncation, an asynchronous disk still has the old entries, and `stored.lastIndex` may count them. So it proves
   * only the entries up to `keptIndex`, until it passes the old end.
   */
  #doubt: { readonly keptIndex: number; readonly oldLastIndex: number } | undefined;

  /** Undefined for an entry that is compacted or absent. */
  termAt(index: number): number | undefined {
    return index > this.#compactedIndex && index <= this.lastIndex ? this.#terms.get(index) : undefined;
  }

  /** Whether the log or its snapshot has this committed entry. */
  holds(index: number, term: number): boolean {
    return index <= this.#compactedIndex || this.termAt(index) === term;
  }

  /**
   * Returns undefined if the entries are the same as before.
   *
   * @param commit the entries up to this index are known to be the committed ones
   */
  follow(now: Shown, commit: number, hasRestarted: boolean): LogChange | undefined {
    const oldLastIndex = this.lastIndex;
    const isSame =
      !hasRestarted &&
      now.lastIndex === oldLastIndex &&
      (oldLastIndex === 0 || now.termAt(oldLastIndex) === this.termAt(oldLastIndex));
    const oldCompactedIndex = this.#compactedIndex;
    const change = isSame ? undefined : this.#read(now, commit, hasRestarted);
    // A snapshot can replace entries that differ from its own.
    const keptIndex = Math.min(
      (change?.removed[0]?.index ?? Infinity) - 1,
      this.#compactedIndex > oldCompactedIndex ? commit : Infinity,
    );
    if (hasRestarted) this.#doubt = undefined;
    else if (keptIndex < oldLastIndex)
      this.#doubt = {
        keptIndex: Math.min(keptIndex, this.#doubt?.keptIndex ?? Infinity),
        oldLastIndex: Math.max(oldLastIndex, this.#doubt?.oldLastIndex ?? 0),
      };
    this.#followDisk(now, hasRestarted);
    return change;
  }

  #read(now: Shown, commit: number, readsAll: boolean): LogChange {
    const [removed, added]: [Entry[], Entry[]] = [[], []];
    const [oldLastIndex, oldCompactedIndex] = [this.lastIndex, this.#compactedIndex];
    for (let index = oldLastIndex; index > Math.max(now.lastIndex, oldCompactedIndex); index--)
      removed.push({ index, term: this.termAt(index) });
    const settledIndex = this.#mayBeUncompacted ? Math.min(oldCompactedIndex, commit) : oldCompactedIndex;
    if (now.lastIndex < settledIndex) removed.push({ index: settledIndex, term: undefined });
    let index = now.lastIndex;
    for (; index > 0; index--) {
      const [term, old] = [now.termAt(index), this.termAt(index)];
      if (term === undefined) break;
      if (term === old && !readsAll)
        return { removed: removed.reverse(), added: added.reverse(), installed: undefined };
      if (term !== old && old !== undefined) removed.push({ index, term: old });
      if (term !== old) added.push({ index, term });
      this.#terms.set(index, term);
    }
    this.#compactedIndex = index;
    this.#mayBeUncompacted = index > 0 && now.hasTermZero(index);
    return { removed: removed.reverse(), added: added.reverse(), installed: index > oldLastIndex ? index : undefined };
  }

  #followDisk({ lastIndex, stored }: Shown, hasRestarted: boolean): void {
    const storedIndex = stored?.lastIndex ?? lastIndex;
    if (stored === undefined || storedIndex > (this.#doubt?.oldLastIndex ?? 0)) this.#doubt = undefined;
    this.lastIndex = lastIndex;
    this.storedIndex = Math.min(storedIndex, lastIndex, this.#doubt?.keptIndex ?? Infinity);
    this.storedIndexMax = Math.max(storedIndex, hasRestarted ? lastIndex : this.storedIndexMax);
  }
}
