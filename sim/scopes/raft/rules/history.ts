/*
 * What has happened in the whole cluster, as far as the rules need it. It outlives the processes.
 */

import { assert, type Entry, type MemberId, noTerm, type Term } from "../../../../core/raft-only.ts";
import { Invariants } from "../../invariants.ts";
import { fail, LimitReached } from "../failure.ts";
import { isSoleVoter, slotOfId } from "../member/configuration.ts";
import { applyEntry, decodeNumber, type MachineState } from "../member/machine.ts";
import type { Member } from "../member/member.ts";
import { Ledger } from "./ledger.ts";

export interface WaitingRead {
  /** At the request: the time of the history, the highest committed index, and the highest term that had a leader. */
  readonly time: number;
  readonly committedIndex: number;
  readonly leaderTerm: number;
  /** A leader has sent a read index for it. */
  isConfirmed: boolean;
}

export interface MemberHistory {
  readonly member: Member;
  /** Unanswered reads of its current process, by context. */
  readonly reads: Map<number, WaitingRead>;
  /** Time of its last reply to a heartbeat. */
  confirmedAt: number;
  /** It has promised not to vote before it has handled this many ticks. */
  promisedUntilTick: number;
  /** By term: the candidate to which it has sent its vote. */
  readonly votes: MemberId[];
  /** By term: the latest of its incarnations that has sent a vote. */
  readonly voteIncarnations: number[];
  /** Highest number of a snapshot chunk that it has asked for. */
  highestChunkAsked: number;
}

/** A moment at which a fault is likely to reveal a bug. */
export interface Moment {
  readonly kind:
    | "campaign"
    | "elected"
    | "voted"
    | "appended"
    | "replaced"
    | "reconfigured"
    | "snapshot"
    | "registered"
    | "recovering"
    | "forwarded";
  readonly member: Member;
}

export class History {
  readonly invariants: Invariants;
  readonly ledger: Ledger;
  /** The first limit of recovery that the run has reached. From then on, only the ledger is kept and checked. */
  limit: LimitReached | undefined;
  /** The state after all entries that any member knows to be committed. */
  state: MachineState;
  /** Index of the last committed membership change. */
  configurationIndex = 0;
  /** The member that has committed the last entry as the sole voter. No other member needs to have that entry. */
  soleCommitter: Member | undefined;
  /** Whether any member has dropped entries from its log. */
  hasCompacted = false;
  /** By index. */
  readonly committedTerms: Term[] = [noTerm];
  /** By term, then index: every entry that was written, and the term of the entry before it. */
  readonly written: { readonly entry: Entry; readonly previousTerm: Term | undefined }[][] = [];
  readonly committedCommands = new Set<number>();
  /** Commands that a leader has reported as dropped. */
  readonly droppedCommands = new Set<number>();
  highestLeaderTerm = 0;
  /** By term: the member that has led it. */
  readonly leaderIds: MemberId[] = [];
  /** Orders reads and replies to heartbeats. */
  time = 0;
  /** For the generator of steps. */
  lastMoment: Moment | undefined;
  readonly #members: readonly MemberHistory[];

  constructor(members: readonly Member[], state: MachineState) {
    this.invariants = new Invariants(members.map(({ name }) => name));
    this.ledger = new Ledger(state);
    this.state = state;
    this.#members = members.map((member) => ({
      member,
      reads: new Map(),
      confirmedAt: 0,
      promisedUntilTick: 0,
      votes: [],
      voteIncarnations: [],
      highestChunkAsked: 0,
    }));
  }

  of(id: MemberId): MemberHistory {
    const found = this.#members[slotOfId(id)];
    assert(found !== undefined, "an id belongs to no member", id);
    return found;
  }

  /** The leader of that term, and the members that have sent it their votes. */
  electorsOf(term: Term): MemberId[] {
    const leaderId = this.leaderIds[term];
    if (leaderId === undefined) return [];
    return this.#members.flatMap(({ member: { id }, votes }) =>
      id === leaderId || votes[term] === leaderId ? id : [],
    );
  }

  /** Records the next committed entry. */
  commit(by: Member, entry: Entry): void {
    this.soleCommitter = isSoleVoter(this.state.configuration, by.id) ? by : undefined;
    this.state = applyEntry(this.state, entry);
    this.committedTerms.push(entry.term);
    if (entry.kind === "command") {
      const command = decodeNumber(entry.data);
      if (this.committedCommands.has(command))
        fail("committed-twice", by, `commits command ${command} again at index ${entry.index}`);
      this.committedCommands.add(command);
    } else if (entry.kind === "configuration") {
      this.configurationIndex = entry.index;
      this.lastMoment = { kind: "reconfigured", member: by };
      if (this.#members.some(({ member }) => member.ownHistory !== undefined))
        throw new LimitReached("the members change while two histories exist");
    }
  }
}
