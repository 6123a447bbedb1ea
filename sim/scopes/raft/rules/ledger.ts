/*
 * The two promises that no loss of state excuses. They apply to the whole run, also after a limit of recovery:
 * - Members with different histories never serve together, and none of them loses its writes to the other history.
 * - No leader is elected without an acknowledged entry while a member that holds it answers.
 * The rules compare the hashes of applied entries, so they rely on neither terms nor marks.
 */

import {
  type Entry,
  type HelloReply,
  indexOf,
  type MemberId,
  type Raft,
  type Ready,
} from "../../../../core/raft-only.ts";
import { fail } from "../failure.ts";
import { isSoleVoter, isVoter } from "../member/configuration.ts";
import { isBehind, type LogEnd } from "../member/log-model.ts";
import { applyEntry, decodeNumber, type MachineState, sharedStateOf } from "../member/machine.ts";
import type { Member } from "../member/member.ts";

/** The log of a member at the moment of its answer to `hello`. */
export interface Holding {
  readonly name: string;
  /** The state after all entries of the log. */
  readonly held: MachineState;
  readonly commitIndex: number;
  readonly canLead: boolean;
}

export class Ledger {
  /** Nothing is compared until a member has lost state. */
  hasLoss = false;
  /** An entry that a member has applied is missing in the history of another member. */
  hasLostWrite = false;
  /** The newest state that a member has applied, until a write is lost. */
  latest: MachineState;
  /** By entry: the state after it, at the first member that has applied it. */
  readonly #states = new Map<string, { readonly name: string; readonly hash: number }>();
  /** By entry: how many leaders have appended it. A repeated proposal can reach both leaders of a term. */
  readonly #appends = new Map<string, number>();
  readonly #holdings = new WeakMap<HelloReply, Holding>();
  /** By term and candidate: the answers that its voters had when they voted. */
  readonly #answersOfVoters = new Map<string, Holding[]>();

  constructor(initial: MachineState) {
    this.latest = initial;
  }

  /** A member has applied entries, or installed a snapshot. */
  changed(member: Member, states: { readonly before: MachineState; readonly after: MachineState }): void {
    const { before, after } = states;
    const isNewest = after.index > this.latest.index && member.ownHistory === undefined && !this.hasLostWrite;
    if (this.hasLoss) {
      const kept = sharedStateOf(before, after).index;
      const lost = commandsAfter(before, kept)[0];
      if (lost !== undefined)
        fail("lost-without-notice", member, `replaces entry ${lost.index}, which it has applied, by another history`);
      for (const state of commandsAfter(after, kept)) this.#checkState(member, state);
      if (member.ownHistory === undefined) this.hasLostWrite ||= !isOneHistory(after, this.latest);
    }
    if (isNewest && !this.hasLostWrite) this.latest = after;
  }

  #checkState(member: Member, { entry, hash, index }: MachineState): void {
    if (entry === undefined || (this.#appends.get(keyOf(entry)) ?? 0) > 1) return;
    const first = this.#states.getOrInsert(keyOf(entry), { name: member.name, hash });
    if (first.hash !== hash)
      fail("two-histories", member, `applies entry ${index} like ${first.name}, but after other entries`);
  }

  ready(raft: Raft, { entries }: Ready): void {
    if (!this.hasLoss || raft.role !== "leader") return;
    for (const key of entries.map(keyOf)) this.#appends.set(key, (this.#appends.get(key) ?? 0) + 1);
  }

  /** A follower may serve a read once it has applied the entries up to the read index. */
  checkRead(member: Member, leader: Member, readIndex: number): void {
    if (!this.hasLoss || Math.min(member.state.index, leader.state.index) < readIndex) return;
    if (sharedStateOf(member.state, leader.state).index < readIndex)
      fail("two-histories", member, `serves a read that ${leader.name} has confirmed, but has applied other entries`);
  }

  /** The leader serves reads from its own state once a majority has confirmed it. */
  checkConfirmation(member: Member, leader: Member): void {
    if (member.ownHistory === undefined && !isOneHistory(member.state, leader.state))
      fail("two-histories", member, `confirms a read of ${leader.name}, but has applied other entries`);
  }

  answered(member: Member, raft: Raft, reply: HelloReply): void {
    // The other members cannot tell whether a sole voter has their history.
    if (!this.hasLoss || member.ownHistory !== undefined || isSoleVoter(raft.configuration, raft.id)) return;
    const isTrusted = raft.recoveryStatus === "normal" || (raft.recoveryStatus === "checking" && !member.isInDoubt);
    this.#holdings.set(reply, {
      name: member.name,
      held: stateOfLog(member, raft),
      commitIndex: reply.log?.commitIndex ?? raft.appliedIndex,
      canLead: isTrusted && isVoter(raft.configuration, raft.id),
    });
  }

  holdingOf(reply: HelloReply): Holding | undefined {
    return this.#holdings.get(reply);
  }

  voted(term: number, candidateId: MemberId, answers: readonly Holding[]): void {
    if (answers.length > 0) this.#answersOfVoters.getOrInsert(`${term}/${candidateId}`, []).push(...answers);
  }

  /**
   * A holder counts if it knows that the entry is committed, or if plain Raft would prefer it as the leader.
   *
   * @param required the latest state when the campaign began. A leader can lack entries that were committed later
   */
  elected(member: Member, raft: Raft, required: MachineState): void {
    if (!this.hasLoss || this.hasLostWrite || member.ownHistory !== undefined) return;
    const log = stateOfLog(member, raft);
    const kept = sharedStateOf(log, required).index;
    if (kept === required.index) return;
    // The new leader has already appended its first entry.
    const end = endOf(log.previous ?? log);
    const holder = this.#answersOfVoters
      .get(`${raft.term}/${raft.id}`)
      ?.find(
        ({ held, commitIndex, canLead }) =>
          sharedStateOf(held, required).index > kept && (commitIndex > kept || (canLead && isBehind(end, endOf(held)))),
      );
    if (holder !== undefined)
      fail(
        "lost-while-held",
        member,
        `leads term ${raft.term} without the committed entry ${kept + 1}, although ${holder.name} holds it and has answered`,
      );
    this.hasLostWrite = true;
  }
}

export const isOneHistory = (one: MachineState, other: MachineState): boolean =>
  sharedStateOf(one, other).index === Math.min(one.index, other.index);

/** Whether the log of a running member has all entries of that state. */
export const holdsInLog = (member: Member, state: MachineState): boolean =>
  member.raft !== undefined && sharedStateOf(stateOfLog(member, member.raft), state).index === state.index;

const endOf = ({ index, term }: MachineState): LogEnd => ({ lastIndex: index, lastTerm: term });

const keyOf = ({ term, index, data }: Entry): string => `${term}/${index}/${decodeNumber(data)}`;

/** The states after the commands that follow that index, newest first. */
function commandsAfter(last: MachineState, index: number): MachineState[] {
  const states: MachineState[] = [];
  for (let state: MachineState | undefined = last; state !== undefined && state.index > index; state = state.previous)
    if (state.entry?.kind === "command") states.push(state);
  return states;
}

function stateOfLog(member: Member, raft: Raft): MachineState {
  let { state } = member;
  for (let entry = raft.entryAt(indexOf(state.index + 1)); entry; entry = raft.entryAt(indexOf(state.index + 1)))
    state = applyEntry(state, entry);
  return state;
}
