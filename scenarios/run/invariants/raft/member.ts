/*
 * What the rules know about one node of a Raft cluster, across its restarts.
 */

import { FollowedLog } from "./followed-log.ts";
import type { Configuration, Shown } from "./shown.ts";

/** Its fields are those of its last state, so a node that is down still counts with all that it has acknowledged. */
export class Member {
  readonly name: string;
  readonly log = new FollowedLog();
  /** Undefined until its first state. */
  shown: Shown | undefined;
  /** The node may have done more than its last state shows, for example in a callback that a kill has ended. */
  isAhead = true;
  /** It has started since its last state. */
  hasRestarted = false;
  /** A fault has damaged its files, or it has discarded its state after its removal. */
  hasLostState = false;
  /** A leader has removed it from the voters at some time. */
  wasRemoved = false;
  /** The highest term that it has stored, and its stored vote in that term. */
  promise: { readonly term: number; readonly vote: string | undefined } = { term: 0, vote: undefined };
  /** By term: the other node for which it has stored a vote. */
  readonly votes = new Map<number, string>();
  /** The entries up to this index have been compared with the committed ones. */
  commit = 0;
  /** The value of `applied` at which its hash was last read. */
  hashedIndex = 0;
  /** Its configuration before the last change, with its term and its commit index at that change. */
  former: { readonly configuration: Configuration; readonly term: number; readonly commit: number } | undefined;

  constructor(name: string) {
    this.name = name;
  }

  /** Whether each rule must assume the best about it. */
  get isUnknown(): boolean {
    return this.isAhead || this.hasLostState;
  }

  /** Takes over the durable term and vote of a state that has kept the earlier ones. */
  notePromise(now: Shown): void {
    const { term, vote } = now.stored ?? now;
    if (vote !== undefined && vote !== now.id) this.votes.set(term, vote);
    // A node that writes first shows a term or a vote only later.
    if (term < this.promise.term || term > now.term) return;
    const isShown = term < now.term || vote === now.vote;
    if (isShown || term > this.promise.term) this.promise = { term, vote: isShown ? vote : undefined };
  }

  /** Whether it can have sent its vote to that candidate. A node can vote and leave the term within one callback. */
  mayHaveVotedFor(id: string, term: number): boolean {
    const vote = this.votes.get(term);
    if (vote !== undefined) return vote === id || this.hasLostState;
    return this.isUnknown || this.shown?.id === id || (this.shown?.stored?.term ?? this.promise.term) > term;
  }

  /** Whether it can have acknowledged that entry. */
  mayHaveStored(index: number, term: number): boolean {
    return this.isUnknown || (this.log.holds(index, term) && this.log.storedIndexMax >= index);
  }
}
