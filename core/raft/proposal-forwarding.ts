/*
 * Proposals and reads that a member sends to the leader for its clients, and proposals of other members that a leader could
 * not append. A forwarded proposal gets no reply of its own, so it must not be lost when leadership changes, and must not be
 * appended twice (duplicate-filter.ts).
 */
import type { MemberConfig } from "../config.ts";
import type { MemberId, Term } from "../ids.ts";
import type { DuplicateFilter } from "./duplicate-filter.ts";
import type { ForwardedProposal, ImmediateMessage, RaftMessage } from "./message.ts";
import { ForwardedReads } from "./readindex.ts";

/** Limits the commands that share a message; a larger command has a message of its own. */
const forwardBytesMax = 64 * 1024;

/** What forwarding uses of the Raft state. */
interface Sender {
  readonly id: MemberId;
  readonly config: MemberConfig;
  readonly incarnation: number;
  readonly term: Term;
  /** The last message that `sendOnTerm` would follow. */
  readonly lastOnTerm: RaftMessage | undefined;
  sendOnTerm(message: ImmediateMessage): void;
}

export class ProposalForwarding {
  private readonly state: Sender;
  /** Reads that wait for a reply of the leader. */
  readonly reads = new ForwardedReads();
  /**
   * Proposals of other members that arrived during a leadership transfer, at most `proposalsMax`. They are in no log, so
   * they may be forwarded to the next leader, once.
   */
  private deferred: (readonly Uint8Array[])[] = [];
  /** Proposals that this member took in its last leadership. No other proposal of that term is in a log. */
  previousLeadership: { readonly term: Term; readonly taken: DuplicateFilter } | undefined;
  /** Commands of other members that this leader took and will not append. Their senders must be told. */
  dropped: Uint8Array[] = [];
  /** Messages with forwarded proposals that this incarnation sent. */
  private sentCount = 0;
  /** The last of them. It takes more commands while it is the last message in its queue, and of this term. */
  private openBatch:
    | { readonly message: ForwardedProposal; readonly commands: Uint8Array[]; bytes: number }
    | undefined;

  constructor(state: Sender) {
    this.state = state;
  }

  /** Sends commands to the leader. Commands of one step share a message: a leader takes or drops a message as a whole. */
  forward(to: MemberId, commands: readonly Uint8Array[]): void {
    const { state, openBatch } = this;
    const bytes = commands.reduce((sum, command) => sum + command.length, 0);
    const isOpen = openBatch !== undefined && openBatch.message === state.lastOnTerm;
    const last = openBatch?.message;
    const bytesMax = Math.min(forwardBytesMax, state.config.thresholdMax);
    if (isOpen && last?.to === to && last.term === state.term && openBatch.bytes + bytes <= bytesMax) {
      openBatch.bytes += bytes;
      openBatch.commands.push(...commands);
      return;
    }
    const { id: from, term, incarnation } = state;
    const batch = [...commands];
    const sequence = this.nextSequence();
    const message: ForwardedProposal = { type: "propose", from, to, term, incarnation, sequence, commands: batch };
    this.openBatch = { message, commands: batch, bytes };
    state.sendOnTerm(message);
  }

  forwardConfiguration(to: MemberId, command: Uint8Array): void {
    const { id: from, term, incarnation } = this.state;
    const sequence = this.nextSequence();
    this.state.sendOnTerm({ type: "proposeConfiguration", from, to, term, incarnation, sequence, command });
  }

  /** Keeps a proposal of another member for the next leader. False when too many wait. */
  defer(commands: readonly Uint8Array[]): boolean {
    if (this.deferred.length >= this.state.config.proposalsMax) return false;
    this.deferred.push(commands);
    return true;
  }

  /** Returns the deferred proposals, oldest first, and removes them. */
  takeDeferred(): readonly (readonly Uint8Array[])[] {
    const { deferred } = this;
    if (deferred.length > 0) this.deferred = [];
    return deferred;
  }

  private nextSequence(): number {
    this.sentCount++;
    return this.sentCount;
  }
}
