/*
 * Rules for appending and committing entries. Source: Raft thesis §3.5 (log matching), §3.6.2 (commit), §4.1 (one change at
 * a time), §10.2 (pipelining).
 */

import {
  type Append,
  type AppendAccepted,
  type AppendRejected,
  type Entry,
  indexOf,
  type LogIndex,
  type RaftMessage,
  type Ready,
  type Term,
} from "../../../../core/raft-only.ts";
import { isSameEntry } from "../../invariants.ts";
import { fail } from "../failure.ts";
import { hasQuorum } from "../member/configuration.ts";
import { decodeNumber } from "../member/machine.ts";
import type { EarlierState, Subject } from "./subject.ts";

/** Core's limits count this many bytes for each entry, in addition to its data. */
const entryOverheadBytes = 16;

export class ReplicationRules {
  readonly #subject: Subject;
  /** The highest index that this process has acknowledged in that term. */
  #acknowledgedIndex = 0;
  #acknowledgedTerm = 0;
  #stableIndex = 0;

  constructor(subject: Subject) {
    this.#subject = subject;
  }

  changed(before: EarlierState): void {
    const { member, raft, history } = this.#subject;
    const { term, commitIndex, stableIndex } = raft;
    // One message may tell a candidate of a committed entry and make it the leader.
    const hasLed = before.role === "leader" && before.term === term;
    if (
      hasLed &&
      commitIndex > before.commitIndex &&
      raft.termAt(commitIndex) !== term &&
      !this.#isAtInheritedChange()
    ) {
      fail("commit-of-earlier-term", member, `commits up to index ${commitIndex}, which is not of its term ${term}`);
    }
    while (history.state.index < commitIndex) this.#checkFirstCommit(indexOf(history.state.index + 1));
    if (term === this.#acknowledgedTerm && raft.lastIndex < this.#acknowledgedIndex) {
      fail(
        "acknowledged-entry-dropped",
        member,
        `drops index ${this.#acknowledgedIndex}, which it has acknowledged in this term`,
      );
    }
    if (stableIndex !== this.#stableIndex && !member.disk.holds(stableIndex, raft.termAt(stableIndex))) {
      fail("stable-not-durable", member, `counts index ${stableIndex} as durable, but its disk lacks that entry`);
    }
    this.#stableIndex = stableIndex;
  }

  ready({ entries, dropped, snapshotsWanted }: Ready): void {
    const { member, raft, history } = this.#subject;
    if (entries.length > 0) for (const entry of entries) this.#checkEntry(entry);
    if (dropped.length > 0) for (const command of dropped) history.droppedCommands.add(decodeNumber(command));
    if (snapshotsWanted.length > 0 && raft.role !== "leader")
      fail("snapshot-of-follower", member, "begins a snapshot although it does not lead");
  }

  /** A leader with uncommitted entries accepts no more bytes than its limit. */
  appended(commands: readonly Uint8Array[]): void {
    const { member, raft, config } = this.#subject;
    const earlierBytes = this.#bytesOf({ after: raft.commitIndex, to: raft.lastIndex - commands.length });
    const bytes = commands.reduce((sum, { length }) => sum + length, earlierBytes);
    if (earlierBytes > 0 && bytes > config.uncommittedBytesMax)
      fail("uncommitted-bytes-exceeded", member, `holds ${bytes} uncommitted bytes`);
  }

  /** The unanswered appends before this one must leave space in the window. */
  createdAppend({ to, prevIndex, entries }: Append): void {
    const { member, raft, config } = this.#subject;
    const progress = entries.length === 0 ? undefined : raft.progressOf(to);
    if (progress?.state !== "replicate") return;
    const bytes = this.#bytesOf({ after: progress.matchIndex, to: prevIndex });
    if (bytes >= config.appendsInFlightBytesMax)
      fail("window-exceeded", member, `sends more entries to n${to} while ${bytes} bytes are unanswered`);
  }

  receivedAppend({ prevIndex, entries }: Append, before: EarlierState): void {
    const { member, raft } = this.#subject;
    const end = prevIndex + entries.length;
    if (raft.commitIndex > Math.max(before.commitIndex, end)) {
      fail("committed-not-compared", member, `commits index ${raft.commitIndex} after an append that ends at ${end}`);
    }
  }

  createdReply(reply: AppendAccepted | AppendRejected, cause: RaftMessage | undefined): void {
    const { member, raft } = this.#subject;
    if (reply.type === "appendRejected") {
      // The leader may have compacted the committed entries, and would send a snapshot without need.
      if (cause !== undefined && reply.rejectedIndex > raft.commitIndex && reply.hintIndex < raft.commitIndex) {
        fail(
          "hint-below-commit",
          member,
          `asks for the entries after ${reply.hintIndex}, but has committed ${raft.commitIndex}`,
        );
      }
      return;
    }
    const { term, matchIndex } = reply;
    this.#acknowledgedIndex = Math.max(matchIndex, term === this.#acknowledgedTerm ? this.#acknowledgedIndex : 0);
    this.#acknowledgedTerm = term;
    if (cause?.type !== "append") return;
    const end = cause.prevIndex + cause.entries.length;
    if (matchIndex > Math.max(end, raft.commitIndex))
      fail("acknowledged-not-compared", member, `acknowledges index ${matchIndex} after an append that ends at ${end}`);
  }

  #checkFirstCommit(index: LogIndex): void {
    const { member, raft, history } = this.#subject;
    const entry = raft.entryAt(index);
    if (entry === undefined)
      fail("commit-beyond-log", member, `is the first to commit index ${index}, but lacks that entry`);
    if (!this.#isOnQuorum(index, entry.term))
      fail("commit-not-durable", member, `commits entry ${entry.term}/${index}, which is not on the disks of a quorum`);
    if (member.state.index < history.configurationIndex)
      fail(
        "commit-by-previous-voters",
        member,
        `commits index ${index} before it has applied the change at ${history.configurationIndex}`,
      );
    history.commit(member, entry);
  }

  /** Whether a quorum has the leader's first entry, and only a membership change keeps the commit index below it. */
  #isAtInheritedChange(): boolean {
    const { raft } = this.#subject;
    let index = raft.commitIndex;
    if (raft.entryAt(index)?.kind !== "configuration") return false;
    while (index < raft.lastIndex && raft.termAt(index) !== raft.term) index = indexOf(index + 1);
    return this.#isOnQuorum(index, raft.term);
  }

  #isOnQuorum(index: LogIndex, term: Term): boolean {
    const { raft, history } = this.#subject;
    return hasQuorum(raft.configuration, (id) => {
      const holder = history.of(id).member;
      return holder.mayLackState || holder.disk.holds(index, term);
    });
  }

  #checkEntry(entry: Entry): void {
    const { member, raft, history } = this.#subject;
    const { index, term } = entry;
    const isOwn = raft.role === "leader" && term === raft.term;
    if (index <= member.disk.log.lastIndex) history.lastMoment = { kind: "replaced", member };
    else if (isOwn && entry.kind !== "empty") history.lastMoment = { kind: "appended", member };
    if (isOwn && entry.kind === "configuration") {
      for (let earlier = raft.commitIndex + 1; earlier < index; earlier++) {
        if (raft.entryAt(indexOf(earlier))?.kind !== "configuration") continue;
        fail(
          "two-changes-at-once",
          member,
          `appends a change at index ${index} before the one at ${earlier} is committed`,
        );
      }
    }
    // A crash may undo the term of a sole voter together with its entries; the term can then have other entries.
    if (isOwn && member.disk.log.hardState.term < term) return;
    const previousTerm = raft.termAt(indexOf(index - 1));
    history.written[term] ??= [];
    history.written[term][index] ??= { entry, previousTerm };
    const known = history.written[term][index];
    if (!isSameEntry(known.entry, entry) || known.previousTerm !== previousTerm) {
      fail(
        "logs-differ",
        member,
        `writes entry ${term}/${index} with other data or another predecessor than an earlier member`,
      );
    }
  }

  #bytesOf({ after, to }: { readonly after: number; readonly to: number }): number {
    let bytes = 0;
    for (let index = after + 1; index <= to; index++)
      bytes += (this.#subject.raft.entryAt(indexOf(index))?.data.length ?? 0) + entryOverheadBytes;
    return bytes;
  }
}
