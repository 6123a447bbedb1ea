/*
 * Rules for linearizable reads. A read index must include everything that was committed before the request. The leader must
 * also have proof that it still leads, even if no other leader exists in this run. Source: Raft thesis §6.4.
 */

import type { Heartbeat, LogIndex, RaftMessage, Ready } from "../../../../core/raft-only.ts";
import { fail } from "../failure.ts";
import { hasQuorum } from "../member/configuration.ts";
import type { MemberHistory } from "./history.ts";
import type { Subject } from "./subject.ts";

export class ReadRules {
  readonly #subject: Subject;
  readonly #own: MemberHistory;
  /** The last term in which this process told another member to campaign. Voters ignore a lease for that member. */
  #transferTerm = 0;
  /** A promise begins when the heartbeat arrives. Its reply may be collected some ticks later. */
  #heartbeatTick = 0;

  constructor(subject: Subject) {
    this.#subject = subject;
    this.#own = subject.history.of(subject.member.id);
    if (this.#own.reads.size > 0) this.#own.reads.clear();
  }

  accepted(readContext: number): void {
    const { member, raft, history } = this.#subject;
    if (raft.recoveryStatus !== "normal")
      fail("read-during-recovery", member, `accepts a read while it is ${raft.recoveryStatus}`);
    if (this.#own.reads.has(readContext)) return;
    this.#own.reads.set(readContext, {
      time: ++history.time,
      committedIndex: history.state.index,
      leaderTerm: history.highestLeaderTerm,
      isConfirmed: raft.role === "leader" && this.#hasLease(),
    });
  }

  receivedHeartbeat({ term }: Heartbeat): void {
    const { member, raft } = this.#subject;
    if (term === raft.term) this.#heartbeatTick = member.ticks;
  }

  created(message: RaftMessage): void {
    const { type } = message;
    const { member, history, config } = this.#subject;
    if (type === "heartbeatReply" && !message.isRecovering) {
      this.#own.confirmedAt = ++history.time;
      if (message.promisedMs > 0)
        this.#own.promisedUntilTick = this.#heartbeatTick + message.promisedMs / config.tickMs;
    } else if (type === "timeoutNow") this.#transferTerm = message.term;
    else if (type === "readIndexReply" && member.ownHistory === undefined) {
      const reader = history.of(message.to);
      const read = reader.reads.get(message.readContext);
      if (read !== undefined && reader.member.disk.incarnation === message.incarnation) read.isConfirmed = true;
    }
  }

  ready({ readStates, readsAborted }: Ready): void {
    if (readStates.length + readsAborted.length === 0) return;
    for (const { readContext, readIndex } of readStates) this.#checkAnswer(readContext, readIndex);
    for (const readContext of readsAborted) this.#own.reads.delete(readContext);
  }

  /** A restored sole voter answers from its own history until it hears from its cluster. */
  readyAlone({ readStates, readsAborted }: Ready): void {
    for (const { readContext } of readStates) this.#own.reads.delete(readContext);
    for (const readContext of readsAborted) this.#own.reads.delete(readContext);
  }

  #checkAnswer(readContext: number, readIndex: LogIndex): void {
    const { member, raft, history } = this.#subject;
    const read = this.#own.reads.get(readContext);
    this.#own.reads.delete(readContext);
    if (read === undefined) fail("read-not-requested", member, `answers read ${readContext}, which does not wait`);
    if (readIndex < read.committedIndex)
      fail(
        "stale-read",
        member,
        `reads at index ${readIndex}, but ${read.committedIndex} was committed before the request`,
      );
    if (readIndex > history.state.index)
      fail("read-beyond-commit", member, `reads at index ${readIndex}, which is not committed`);
    if (raft.term < read.leaderTerm)
      fail(
        "read-of-deposed-leader",
        member,
        `reads in term ${raft.term}, but term ${read.leaderTerm} had a leader before the request`,
      );
    if (
      read.isConfirmed ||
      hasQuorum(raft.configuration, (id) => id === raft.id || history.of(id).confirmedAt > read.time)
    )
      return;
    fail(
      "read-not-confirmed",
      member,
      `answers read ${readContext} without a lease, and no quorum has confirmed the leader since the request`,
    );
  }

  /** Whether a quorum is bound not to elect another member now. */
  #hasLease(): boolean {
    const { raft, history, config } = this.#subject;
    if (!config.leaseReads || this.#transferTerm === raft.term) return false;
    return hasQuorum(raft.configuration, (id) => {
      const { member, promisedUntilTick } = history.of(id);
      return id === raft.id || member.ticks < promisedUntilTick;
    });
  }
}
