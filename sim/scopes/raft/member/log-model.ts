/*
 * The content of a log as objects. The rules read it to learn what is durable, and core's log format is compared with it.
 */

import {
  assert,
  blankHardState,
  type Entry,
  type EntryList,
  type HardState,
  indexOf,
  type LogIndex,
  type LogPlace,
  noPlace,
  type Registration,
  type Term,
} from "../../../../core/raft-only.ts";
import { isSameEntry } from "../../invariants.ts";

export type LogChange =
  | { readonly type: "append"; readonly hardState: HardState | undefined; readonly entries: readonly Entry[] }
  | { readonly type: "compact"; readonly base: LogPlace }
  | { readonly type: "reset"; readonly base: LogPlace; readonly hardState: HardState };

export interface LogContent {
  readonly hardState: HardState;
  /** The entry before the first of `entries`. */
  readonly base: LogPlace;
  readonly entries: EntryList;
}

export class LogModel implements LogContent {
  hardState: HardState;
  base: LogPlace;
  entries: Entry[];

  constructor(content?: LogContent) {
    this.hardState = content?.hardState ?? blankHardState;
    this.base = content?.base ?? noPlace;
    this.entries = content === undefined ? [] : [...content.entries];
  }

  get lastIndex(): LogIndex {
    return indexOf(this.base.index + this.entries.length);
  }

  entryAt(index: number): Entry | undefined {
    return index > this.base.index ? this.entries[index - this.base.index - 1] : undefined;
  }

  termAt(index: number): Term | undefined {
    return index === this.base.index ? this.base.term : this.entryAt(index)?.term;
  }

  apply(change: LogChange): void {
    if (change.type !== "compact") this.hardState = change.hardState ?? this.hardState;
    if (change.type !== "append") {
      this.entries = change.type === "reset" ? [] : this.entries.slice(change.base.index - this.base.index);
      this.base = change.base;
      return;
    }
    for (const entry of change.entries) {
      const kept = entry.index - this.base.index - 1;
      assert(kept >= 0 && kept <= this.entries.length, "the log on the disk has a gap", entry.index);
      if (kept < this.entries.length) this.entries.length = kept;
      this.entries.push(entry);
    }
  }

  /** Restarts the log after the backend's last entry, if a crash has interrupted the installation of a snapshot. */
  alignWith({ index, term }: LogPlace): void {
    if (this.termAt(index) === term) return;
    const vote = term > this.hardState.term ? { term, votedFor: undefined } : {};
    this.apply({ type: "reset", base: { index, term }, hardState: { ...this.hardState, ...vote, commitIndex: index } });
  }

  /** Every log that a crash during these changes may leave, oldest first. A write may end after any entry. */
  outcomesOf(changes: readonly LogChange[]): LogModel[] {
    const parts = changes.flatMap((change): LogChange[] =>
      change.type === "append" && change.entries.length > 1
        ? change.entries.map((entry) => ({ ...change, entries: [entry] }))
        : [change],
    );
    const outcomes = [new LogModel(this)];
    for (const part of parts) {
      const next = new LogModel(outcomes.at(-1));
      next.apply(part);
      outcomes.push(next);
    }
    return outcomes;
  }

  /** Whether both logs have the same term, vote, status and last entry. */
  endsLike(other: LogModel): boolean {
    const { hardState, lastIndex } = other;
    const { term, votedFor, isRecovering } = this.hardState;
    if (term !== hardState.term || votedFor !== hardState.votedFor || isRecovering !== hardState.isRecovering)
      return false;
    return this.lastIndex === lastIndex && this.termAt(lastIndex) === other.termAt(lastIndex);
  }

  /** Ignores the commit index and the extent of compaction, because neither has to be durable. */
  matches(other: LogModel): boolean {
    return (
      this.endsLike(other) &&
      other.hardState.registrations.every((one) => hasRegistration(this.hardState.registrations, one)) &&
      this.entries.every((entry) => isSameEntry(entry, other.entryAt(entry.index) ?? entry))
    );
  }

  describe(): string {
    const { term, votedFor } = this.hardState;
    const entries = this.entries.map((entry) => `${entry.term}/${entry.index}`).join(" ");
    return `term ${term}, vote ${votedFor ?? "none"}, entries [${entries}] after ${this.base.term}/${this.base.index}`;
  }
}

export const hasRegistration = (list: readonly Registration[], { memberId, incarnation }: Registration): boolean =>
  list.some((one) => one.memberId === memberId && one.incarnation >= incarnation);

export interface LogEnd {
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

export const isBehind = (log: LogEnd, other: LogEnd): boolean =>
  (log.lastTerm - other.lastTerm || log.lastIndex - other.lastIndex) < 0;
