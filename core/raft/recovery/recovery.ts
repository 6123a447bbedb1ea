/*
 * The interface between plain Raft and the recovery of a member that lost state it had acknowledged. Plain Raft passes each
 * message to `intercept` first, and asks this class before it votes or accepts an append. In a member that lost nothing,
 * and is not the only voter, the class changes nothing.
 * procedure.ts has the procedure, README.md the proof.
 */
import { reached } from "../../coverage/reached.ts";
import type { MemberId } from "../../ids.ts";
import { noRegistrations } from "../hard-state.ts";
import type { LogEnd } from "../log.ts";
import type { Append, Entry, HelloReply, RaftMessage, Registration, SnapshotChunk } from "../message.ts";
import type { RecoveryView } from "../ready.ts";
import {
  contradictsCommitted,
  handleSoleVoterReply,
  queryAsSoleVoter,
  snapshotContradictsCommitted,
  stepAsSoleVoter,
} from "./divergence.ts";
import { isOnlyInDoubt } from "./doubt.ts";
import { addRegistrations, handleHello, handleRegister, recordTerm } from "./evidence.ts";
import { checkOwnIncarnation } from "./incarnations.ts";
import {
  askOnContact,
  beginRecovery,
  continueReplay,
  handleHelloReply,
  handleRegisterReply,
  isUpToDate,
  leaveOwnHistory,
  maybeRecovered,
  missingAnswers,
  recordAgreement,
  tickRecovery,
  votersToAsk,
} from "./procedure.ts";
import {
  type Divergence,
  type MemberState,
  PeerEvidence,
  type RecoveryProcedure,
  type RecoveryStart,
  type RecoveryState,
  type RecoveryStatus,
} from "./recovery-state.ts";
import type { SoleTerm } from "./sole-terms.ts";

/** Limits the members outside of the configuration that this member keeps evidence of; the oldest are dropped. */
const unknownPeersMax = 16;

export interface RecoveryOptions {
  readonly registrations: readonly Registration[];
  /** Whether that member has started before, according to the applied state of this one. */
  readonly hasServed: (id: MemberId) => boolean;
  /** Whether that learner or removed member voted before, according to the applied state of this one. */
  readonly wasVoter: (id: MemberId) => boolean;
  readonly soleTermsOf: (id: MemberId) => readonly SoleTerm[];
  readonly isWrite: (entry: Entry) => boolean;
}

export class Recovery implements RecoveryState {
  private readonly state: MemberState;
  status: RecoveryStatus = "normal";
  /** Present exactly while the status is not `normal`. */
  procedure: RecoveryProcedure | undefined;
  /** One for each other member of the configuration, in id order. */
  private evidence: readonly PeerEvidence[] = [];
  /** The same for members that are not in the configuration, or not yet; newest last. */
  private unknownPeers: readonly PeerEvidence[] = [];
  /** Saved with the hard state. */
  registrations: readonly Registration[];
  /** An incarnation of this member that began later, as other members report; 0: none. See incarnations.ts. */
  laterIncarnation = 0;
  /** Evidence that this member's history is not that of its cluster. The member must stop. */
  divergence: Divergence | undefined;
  readonly hasServed: (id: MemberId) => boolean;
  readonly wasVoter: (id: MemberId) => boolean;
  readonly soleTermsOf: (id: MemberId) => readonly SoleTerm[];
  readonly isWrite: (entry: Entry) => boolean;

  constructor(state: MemberState, options: RecoveryOptions) {
    this.state = state;
    this.registrations = options.registrations;
    this.hasServed = options.hasServed;
    this.wasVoter = options.wasVoter;
    this.soleTermsOf = options.soleTermsOf;
    this.isWrite = options.isWrite;
  }

  /** The member starts and does not know whether its disk holds everything that it acknowledged. */
  begin(start: RecoveryStart): void {
    beginRecovery(this.state, start);
  }

  /** Saved with the hard state. A doubt is not: after a restart it would count as a known loss. */
  get hasLostState(): boolean {
    return this.status === "recovering" && !isOnlyInDoubt(this);
  }

  get view(): RecoveryView | undefined {
    const { state, procedure } = this;
    if (procedure === undefined) return undefined;
    const silent = votersToAsk(state, procedure).filter((id) => id !== state.id && !procedure.answered.has(id));
    const waiting = silent.filter((id) => procedure.alsoRecovering.has(id));
    return {
      stateLoss: procedure.stateLoss,
      doubt: procedure.doubt,
      missing: missingAnswers(state, procedure),
      silent,
      alsoRecovering: waiting.filter((id) => !procedure.inDoubt.has(id)),
      inDoubt: waiting.filter((id) => procedure.inDoubt.has(id)),
    };
  }

  /** Repeats unanswered questions. */
  tick(): void {
    if (this.procedure !== undefined) tickRecovery(this.state, this.procedure);
  }

  /** Asks a member that has just connected. */
  connected(id: MemberId): void {
    if (this.procedure !== undefined) askOnContact(this.state, this.procedure, id);
    else queryAsSoleVoter(this.state, id);
  }

  /**
   * Records what a message says about its sender and about this member, and answers the messages of the procedure.
   *
   * @returns whether plain Raft may process the message
   */
  intercept(message: RaftMessage): boolean {
    const { state, procedure } = this;
    recordTerm(state, message);
    checkOwnIncarnation(state, message);
    switch (message.type) {
      case "hello":
        handleHello(state, message);
        return false;
      case "helloReply":
        if (procedure === undefined) this.handleSoleVoterReply(message);
        else if (!procedure.isReplaying) handleHelloReply(state, procedure, message);
        return false;
      case "register":
        handleRegister(state, message);
        return false;
      case "registerReply":
        if (procedure?.isReplaying === false && !procedure.needsProof) handleRegisterReply(state, message);
        return false;
      default:
        // All other messages belong to plain Raft.
        if (procedure !== undefined) askOnContact(state, procedure, message.from);
        return this.allows(message);
    }
  }

  private handleSoleVoterReply(reply: HelloReply): void {
    const other = handleSoleVoterReply(this.state, reply);
    if (other === undefined) return;
    leaveOwnHistory(this.state, reply, other);
    if (this.procedure !== undefined) handleHelloReply(this.state, this.procedure, reply);
  }

  /**
   * False while this member is checking, and for messages that a sole voter must not process. Also false after a divergence,
   * because a snapshot can arrive in the same step.
   */
  allows(message: RaftMessage): boolean {
    const { procedure } = this;
    if (this.status === "checking" || this.divergence !== undefined) return false;
    if (procedure !== undefined && (procedure.isReplaying || procedure.needsProof)) return false;
    return !stepAsSoleVoter(this.state, message);
  }

  /** False until a recovering member is registered: it may have given a vote that it no longer knows. */
  get canVote(): boolean {
    return this.procedure === undefined || this.procedure.isRegistered;
  }

  /** Whether this member may have committed entries alone that its cluster does not have. */
  get mayHaveOwnHistory(): boolean {
    return this.state.cluster.isSoleVoter || this.needsSnapshot;
  }

  /** Whether the entries of this member may differ from those of its cluster, so that it accepts only a snapshot. */
  get needsSnapshot(): boolean {
    return this.procedure?.needsSnapshot === true;
  }

  /** Whether this member may vote for a candidate with that log. */
  isUpToDate(candidate: LogEnd): boolean {
    return this.procedure === undefined
      ? this.state.log.isUpToDate(candidate)
      : isUpToDate(this.state, this.procedure, candidate);
  }

  /** False if the append contradicts committed entries. The member then stops without a reply. */
  acceptsAppend(append: Append): boolean {
    return !contradictsCommitted(this.state, append);
  }

  /** As {@link acceptsAppend}. */
  acceptsSnapshot(chunk: SnapshotChunk): boolean {
    return this.needsSnapshot || !snapshotContradictsCommitted(this.state, chunk);
  }

  /** A snapshot has replaced the state of this member. */
  installed(): void {
    if (this.procedure !== undefined) this.procedure.needsSnapshot = false;
  }

  /** Records how far the log agrees with the leader's. Recovery may end with this append. */
  appendAccepted(append: Append): void {
    if (this.procedure !== undefined) recordAgreement(this.state, this.procedure, append);
  }

  /** Entries of this member became durable. Recovery may end with them. */
  persisted(): void {
    if (this.procedure !== undefined) maybeRecovered(this.state, this.procedure);
  }

  /** Entries were applied. */
  applied(): void {
    if (this.procedure !== undefined) continueReplay(this.state, this.procedure);
  }

  /** Takes over registrations that another member sent with a vote or an acknowledgement. */
  addRegistrations(registrations: readonly Registration[]): void {
    if (registrations !== noRegistrations) addRegistrations(this.state, registrations);
  }

  /** Keeps evidence of current members, and drops registrations of members that left. */
  configure(previousIds: readonly MemberId[]): void {
    const { cluster, id: ownId } = this.state;
    const known = [...this.evidence, ...this.unknownPeers];
    this.evidence = cluster.memberIds
      .filter((id) => id !== ownId)
      .map((id) => known.find((one) => one.id === id) ?? new PeerEvidence(id));
    this.unknownPeers = this.unknownPeers.filter(({ id }) => !cluster.includes(id));
    // Only members that left: a member that starts may have a configuration that is older than its registrations.
    const hasLeft = (id: MemberId): boolean => previousIds.includes(id) && !cluster.includes(id);
    const registrations = this.registrations.filter((one) => !hasLeft(one.memberId));
    reached("recovery/registered-member-removed", registrations.length < this.registrations.length);
    if (registrations.length < this.registrations.length) this.registrations = registrations;
  }

  /** Undefined for this member, and for members outside of the configuration that it knows nothing about. */
  evidenceOf(id: MemberId): PeerEvidence | undefined {
    const { evidence } = this;
    for (let position = 0; position < evidence.length; position++) {
      const one = evidence[position] as PeerEvidence;
      if (one.id === id) return one;
    }
    for (const one of this.unknownPeers) if (one.id === id) return one;
    return undefined;
  }

  /** As {@link evidenceOf}, but begins to keep evidence of an unknown member. */
  evidenceFor(id: MemberId): PeerEvidence {
    const known = this.evidenceOf(id);
    if (known !== undefined) return known;
    const added = new PeerEvidence(id);
    if (id !== this.state.id) this.unknownPeers = [...this.unknownPeers.slice(1 - unknownPeersMax), added];
    return added;
  }
}
