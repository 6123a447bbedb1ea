/*
 * Notices that a running member was set back in time, as by the restore of a virtual machine with its memory. Such a member
 * does not start again, so it skips the recovery of raft/recovery/, and keeps its incarnation.
 *
 * Each sign is a message that no member can receive in plain Raft. A bug can cause it too, so the simulator reports
 * each such stop as a failure. There is no sign if the member hears only from members that know nothing newer.
 */
import { type LogIndex, noIndex, noTerm, type Term } from "../ids.ts";
import type { PeerMessage } from "../peer/message.ts";
import { membersOf, votersOf } from "../raft/cluster-configuration.ts";
import type { Heartbeat, RaftMessage } from "../raft/message.ts";
import type { RaftView } from "../raft/ready.ts";

/** What the sender of a message has revealed. */
export type RollbackSign = "lostAcknowledgement" | "lostOwnEntries";

export class RollbackDetector {
  readonly #raft: RaftView;
  readonly #incarnation: number;
  /** The last term in which this incarnation has acknowledged entries, and the highest of those. */
  #term: Term = noTerm;
  #matchIndex: LogIndex = noIndex;

  constructor(raft: RaftView, incarnation: number) {
    this.#raft = raft;
    this.#incarnation = incarnation;
  }

  /** Must see each message of Raft before it leaves. */
  noteSent(messages: readonly RaftMessage[]): void {
    for (let position = 0; position < messages.length; position++) {
      const message = messages[position] as RaftMessage;
      if (message.type !== "appendAccepted" || message.term < this.#term) continue;
      if (message.term > this.#term || message.matchIndex > this.#matchIndex) this.#matchIndex = message.matchIndex;
      this.#term = message.term;
    }
  }

  /** If the message has a sign, the member must stop without handling it. */
  signIn(message: PeerMessage): RollbackSign | undefined {
    const sign = this.#contradictionIn(message);
    if (sign === undefined) return undefined;
    const { id, configuration, recoveryStatus } = this.#raft;
    // A sole voter may have a history of its own, which raft/recovery/sole-voter.ts handles.
    if (message.to !== id || recoveryStatus === "checking" || votersOf(configuration).every((voter) => voter === id))
      return undefined;
    // Raft ignores the replies of strangers, but follows a leader that has joined since the snapshot.
    return sign !== "lostOwnEntries" || membersOf(configuration).includes(message.from) ? sign : undefined;
  }

  #contradictionIn(message: PeerMessage): RollbackSign | undefined {
    const raft = this.#raft;
    if (message.type === "appendAccepted") {
      // If the leader went on, it would give these indexes to other entries, and take the old acknowledgements for theirs.
      const isAhead = message.matchIndex > raft.lastIndex && message.term === raft.term && raft.role === "leader";
      return isAhead ? "lostOwnEntries" : undefined;
    }
    return message.type === "heartbeat" && this.#exceedsAcknowledged(message) ? "lostAcknowledgement" : undefined;
  }

  /**
   * A heartbeat commits at most what this incarnation has acknowledged in its term. The length of the log does not show
   * that: a restored log can end in entries that a later leader has replaced, and the member would apply them.
   */
  #exceedsAcknowledged({ term, commitIndex, toIncarnation }: Heartbeat): boolean {
    if (commitIndex <= this.#raft.commitIndex || term < this.#raft.term || toIncarnation !== this.#incarnation)
      return false;
    return term > this.#term || commitIndex > this.#matchIndex;
  }
}
