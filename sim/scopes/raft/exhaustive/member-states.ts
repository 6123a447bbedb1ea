/*
 * All states that single members reach, each numbered, and the effect of each choice in them. A step of the cluster is
 * a step of one member, which depends only on its state and on the message that arrives. So each step is computed once
 * and looked up afterwards, and a cluster state consists of a few integers.
 *
 * Core's machines change in place and cannot be copied. To recreate the state of a member, this class repeats the
 * choices that first led to it.
 */
import {
  describeEntry,
  type Entry,
  InvariantViolation,
  indexOf,
  memberIdOf,
  noTerm,
  type RaftMessage,
  type Role,
} from "../../../../core/index.ts";
import type { SmallScenario } from "../../../../scenarios/catalog/small/small-scenario.ts";
import type { CanonicalForm, Renaming } from "./canonical-form.ts";
import type { Move } from "./choices.ts";
import type { Messages } from "./messages.ts";
import { Numbering } from "./numbering.ts";
import { type Choice, type ChoiceEffects, endsIncarnation, SmallMember } from "./small-member.ts";

/** Properties of a member's state. */
export interface SmallMemberState {
  readonly number: number;
  readonly slot: number;
  readonly role: Role;
  readonly recoveryStatus: SmallMember["raft"]["recoveryStatus"];
  readonly term: number;
  readonly votedFor: bigint | undefined;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** Number of its log; equal logs have the same number. */
  readonly log: number;
  /** Number of the log on its disk. */
  readonly diskLog: number;
  /** Term on its disk; a crash cannot lower the term below it. */
  readonly diskTerm: number;
  /** Commit index on its disk; a crash cannot lower the commit index below it. */
  readonly diskCommitIndex: number;
  readonly hasPendingWrites: boolean;
  /** Equal for members whose states differ in no property listed in `#rankOf`. */
  readonly rank: number;
}

/** The effect of a choice in a state. */
export interface Transition {
  readonly to: SmallMemberState;
  /** Numbers of the sent messages, in order. */
  readonly sent: readonly number[];
  /** Results for clients; undefined when there are none. */
  readonly heard: ChoiceEffects | undefined;
  /** Whether the step changes the history of a path. */
  readonly changesHistory: boolean;
  /** Set when the member broke a rule that concerns it alone, or when an assertion of core failed. */
  readonly broken: { readonly rule: string; readonly text: string } | undefined;
}

interface Known {
  readonly local: SmallMemberState;
  /** Undefined for the first state. */
  readonly from: Known | undefined;
  readonly choice: Choice | undefined;
  readonly transitions: Map<number, Transition>;
}

export class SmallMemberStates {
  readonly #scenario: SmallScenario;
  readonly #canonicalForm: CanonicalForm;
  readonly #messages: Messages;
  readonly #remembering = new Map<number, boolean>();
  readonly #ranks = new Map<string, number>();
  readonly #logNumbers = new Map<string, number>();
  readonly #logs: (readonly string[])[] = [];
  readonly numbering: Numbering<Known>;

  constructor(options: {
    readonly scenario: SmallScenario;
    readonly canonicalForm: CanonicalForm;
    readonly renamings: readonly Renaming[];
    readonly messages: Messages;
  }) {
    this.#scenario = options.scenario;
    this.#canonicalForm = options.canonicalForm;
    this.#messages = options.messages;
    this.numbering = new Numbering("member", options.renamings);
  }

  at(number: number): SmallMemberState {
    return this.numbering.at(number).local;
  }

  /** Entries as texts, from index 1. */
  logAt(number: number): readonly string[] {
    const log = this.#logs[number];
    if (log === undefined) throw new Error(`no log has the number ${number}`);
    return log;
  }

  /** The first state of a member. */
  start(slot: number): SmallMemberState {
    return this.#intern(this.#newMember(slot), undefined, undefined);
  }

  step(from: SmallMemberState, step: Move): Transition {
    const known = this.numbering.at(from.number);
    const before = known.transitions.get(step.effect);
    if (before !== undefined) return before;
    const transition = this.#compute(known, step.choice);
    known.transitions.set(step.effect, transition);
    return transition;
  }

  /** Whether this member, asked by the one at `slot`, remembers a vote or an entry that a blank disk lacks. */
  remembers(local: SmallMemberState, slot: number): boolean {
    const key = local.number * 16 + slot;
    const known = this.#remembering.get(key);
    if (known !== undefined) return known;
    const member = this.#rebuild(this.numbering.at(local.number));
    const from = memberIdOf(BigInt(slot + 1));
    const hello: RaftMessage = {
      type: "hello",
      from,
      to: member.id,
      term: noTerm,
      incarnation: hypotheticalIncarnation,
    };
    const { sent } = member.choose({ type: "deliver", message: hello });
    const remembers = sent.some((reply) => reply.type === "helloReply" && (reply.seenTerm > 0 || reply.matchIndex > 0));
    this.#remembering.set(key, remembers);
    return remembers;
  }

  #compute(from: Known, choice: Choice): Transition {
    const { local } = from;
    const member = this.#rebuild(from);
    let outcome: ChoiceEffects;
    try {
      outcome = member.choose(choice);
    } catch (error) {
      if (!(error instanceof InvariantViolation)) throw error;
      const broken = { rule: "assertion", text: error.message, message: error.text };
      return { to: local, sent: [], heard: undefined, changesHistory: false, broken };
    }
    const to = this.#intern(member, from, choice);
    const sent = outcome.sent.map((message) => this.#messages.numberOf(message));
    const isHeard = outcome.acknowledged.length + outcome.served.length + outcome.abandoned.length > 0;
    const broken = brokenByItself(to) ?? (endsIncarnation(choice) ? undefined : brokenInOneIncarnation(local, to));
    const changesHistory =
      isHeard ||
      to.role === "leader" ||
      to.commitIndex !== local.commitIndex ||
      endsIncarnation(choice) ||
      choice.type === "read";
    return { to, sent, heard: isHeard ? outcome : undefined, changesHistory, broken };
  }

  #rebuild(known: Known): SmallMember {
    const choices: Choice[] = [];
    for (let at = known; at.from !== undefined && at.choice !== undefined; at = at.from) choices.push(at.choice);
    const member = this.#newMember(known.local.slot);
    for (let position = choices.length - 1; position >= 0; position--) member.choose(choices[position] as Choice);
    return member;
  }

  #newMember(slot: number): SmallMember {
    return new SmallMember(memberIdOf(BigInt(slot + 1)), this.#scenario);
  }

  #intern(member: SmallMember, from: Known | undefined, choice: Choice | undefined): SmallMemberState {
    const { contents } = member;
    const create = (number: number): Known => ({
      local: this.#stateOf(member, number),
      from,
      choice,
      transitions: new Map(),
    });
    return this.at(this.numbering.numberOf((renaming) => this.#canonicalForm.textOf(contents, renaming), create));
  }

  #stateOf(member: SmallMember, number: number): SmallMemberState {
    const { id, raft, disk } = member;
    const entries: Entry[] = [];
    for (let index = 1; index <= raft.lastIndex; index++) {
      const entry = raft.entryAt(indexOf(index));
      if (entry !== undefined) entries.push(entry);
    }
    return {
      number,
      slot: Number(id) - 1,
      role: raft.role,
      recoveryStatus: raft.recoveryStatus,
      term: raft.term,
      votedFor: raft.votedFor,
      commitIndex: raft.commitIndex,
      appliedIndex: raft.appliedIndex,
      log: this.#logNumberOf(entries),
      diskLog: this.#logNumberOf(disk.entries),
      diskTerm: disk.hardState.term,
      diskCommitIndex: disk.hardState.commitIndex,
      hasPendingWrites: member.hasPendingWrites,
      rank: this.#rankOf(member),
    };
  }

  #rankOf({ id, raft, disk, hasPendingWrites }: SmallMember): number {
    const { role, term, votedFor, leaderId, commitIndex, lastIndex, stableIndex } = raft;
    const toIt = (other: bigint | undefined): string =>
      other === undefined ? "none" : other === id ? "self" : "other";
    const { term: diskTerm } = disk.hardState;
    const place = [term, commitIndex, lastIndex, stableIndex, raft.appliedIndex, diskTerm, disk.entries.length];
    const text = [role, ...place, toIt(votedFor), toIt(leaderId), hasPendingWrites].join(" ");
    const known = this.#ranks.get(text);
    if (known !== undefined) return known;
    this.#ranks.set(text, this.#ranks.size);
    return this.#ranks.size - 1;
  }

  #logNumberOf(entries: readonly Entry[]): number {
    const texts = entries.map(describeEntry);
    const text = texts.join("\n");
    const known = this.#logNumbers.get(text);
    if (known !== undefined) return known;
    this.#logNumbers.set(text, this.#logs.length);
    this.#logs.push(texts);
    return this.#logs.length - 1;
  }
}

/** The incarnation in a `hello` that serves only to read the reply. */
const hypotheticalIncarnation = 1_000;

function brokenByItself({ appliedIndex, commitIndex }: SmallMemberState): Transition["broken"] {
  if (appliedIndex <= commitIndex) return undefined;
  return { rule: "applied-beyond-commit", text: `it applied up to index ${appliedIndex}, committed is ${commitIndex}` };
}

/** Checks values that never decrease within one incarnation. */
function brokenInOneIncarnation(before: SmallMemberState, after: SmallMemberState): Transition["broken"] {
  if (after.term < before.term)
    return { rule: "term-fell", text: `its term fell from ${before.term} to ${after.term}` };
  if (after.term === before.term && before.votedFor !== undefined && after.votedFor !== before.votedFor) {
    return {
      rule: "voted-twice",
      text: `it voted for ${before.votedFor} and for ${after.votedFor} in term ${after.term}`,
    };
  }
  if (after.commitIndex < before.commitIndex) {
    return { rule: "commit-fell", text: `its commit index fell from ${before.commitIndex} to ${after.commitIndex}` };
  }
  return undefined;
}

/**
 * Whether the message can never have an effect on the member again, not even after a crash. This holds for replies to a
 * campaign or a leadership that has ended, unless they contain a new commit index. A member campaigns or leads at most
 * once in a term, and the term on a disk never falls. So this must not be used for a disk that may still be wiped.
 */
export function isObsolete(local: SmallMemberState, message: RaftMessage): boolean {
  switch (message.type) {
    case "preVoteReply":
      if (message.committed.index > local.diskCommitIndex) return false;
      return message.granted ? message.term <= local.diskTerm : message.term < local.diskTerm;
    case "voteReply":
      if (message.committed.index > local.diskCommitIndex) return false;
      return message.term <= local.diskTerm && !(local.role === "candidate" && local.term === message.term);
    case "appendAccepted":
    case "appendRejected":
    case "heartbeatReply":
      if (message.term > local.diskTerm) return false;
      return local.term !== message.term || (local.role !== "candidate" && local.role !== "leader");
    default:
      // All other messages can still have an effect.
      return false;
  }
}
