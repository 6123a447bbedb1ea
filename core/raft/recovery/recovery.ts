/*
 * The interface between plain Raft and the recovery of a member that lost state it had acknowledged. Plain Raft passes each
 * message to `intercept` first, and asks this class before it votes or accepts an append. In a member that lost nothing,
 * has caught up with a leader, and is not the only voter, the class changes nothing.
 * procedure.ts has the procedure, README.md the proof.
 */
import { reached } from "../../coverage/reached.ts";
import { indexOf, type MemberId } from "../../ids.ts";
import { noRegistrations } from "../hard-state.ts";
import type { Append, CandidateLog, Entry, HelloReply, RaftMessage, Registration } from "../message.ts";
import type { RecoveryView } from "../ready.ts";
import { isOnlyInDoubt } from "./doubt.ts";
import { addRegistrations, handleHello, handleRegister, recordTerm } from "./evidence.ts";
import { answersFromOtherHistory, campaignsInOtherHistory, leadsOtherHistory, tickRivals } from "./forks.ts";
import { Holders, lacksCommitted } from "./holders.ts";
import { checkOwnIncarnation } from "./incarnations.ts";
import {
  askOnContact,
  beginRecovery,
  continueReplay,
  handleForeignAnswer,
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
  type Obstacle,
  PeerEvidence,
  type RecoveryProcedure,
  type RecoveryStart,
  type RecoveryState,
  type RecoveryStatus,
  type Rivals,
} from "./recovery-state.ts";
import { handleSoleVoterReply, queryAsSoleVoter, stepAsSoleVoter } from "./sole-voter.ts";

/** Limits the members outside of the configuration that this member keeps evidence of; the oldest are dropped. */
const unknownPeersMax = 16;
/** A holder that has not been elected after this many election timeouts is reported to the operator. */
const holderTimeouts = 5;

export interface RecoveryOptions {
  readonly registrations: readonly Registration[];
  /** Whether that member has started before, according to the applied state of this one. */
  readonly hasServed: (id: MemberId) => boolean;
  /** Whether that learner or removed member voted before, according to the applied state of this one. */
  readonly wasVoter: (id: MemberId) => boolean;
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
  rivals: Rivals | undefined;
  /** Present from the start until this member has caught up with a leader. */
  private holders: Holders | undefined;
  readonly hasServed: (id: MemberId) => boolean;
  readonly wasVoter: (id: MemberId) => boolean;
  readonly isWrite: (entry: Entry) => boolean;

  constructor(state: MemberState, options: RecoveryOptions) {
    this.state = state;
    this.registrations = options.registrations;
    this.hasServed = options.hasServed;
    this.wasVoter = options.wasVoter;
    this.isWrite = options.isWrite;
  }

  /** The member starts and does not know whether its disk holds everything that it acknowledged. */
  begin(start: RecoveryStart): void {
    beginRecovery(this.state, start);
    if (this.procedure !== undefined) this.holders = new Holders(this.state.config.electionTicks);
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

  get obstacle(): Obstacle | undefined {
    const { state, holders, rivals } = this;
    if (state.leaderId !== undefined) return undefined;
    if (rivals !== undefined) return rivals.fork;
    const isLate = holders !== undefined && holders.leaderlessTicks > holderTimeouts * state.config.electionTicks;
    const from = isLate ? holders.objectorTo(state.log) : undefined;
    return from === undefined ? undefined : { type: "holder", from };
  }

  /** Repeats unanswered questions. */
  tick(): void {
    const { state } = this;
    if (this.procedure !== undefined) tickRecovery(state, this.procedure);
    tickRivals(state);
    if (state.leadership !== undefined) this.holders = undefined;
    this.holders?.tick(state.leaderId !== undefined);
    if (state.leaderId === undefined && (this.holders !== undefined || this.rivals !== undefined)) this.askVoters();
  }

  /** The procedure asks the voters that have not answered. Afterwards, any voter may still start with a longer log, or join a rival. */
  private askVoters(): void {
    const { state, procedure, holders, rivals } = this;
    const { id: from, term, incarnation } = state;
    for (const to of state.cluster.voterIds) {
      const mayChange = rivals !== undefined || holders?.isAheadOf(to, state.log) === true;
      const isDue = procedure === undefined || (mayChange && !procedure.asked.has(to));
      if (to !== from && isDue) state.sendOnTerm({ type: "hello", from, to, term, incarnation });
    }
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
        this.handleAnswer(message);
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

  private handleAnswer(reply: HelloReply): void {
    const { state, procedure } = this;
    if (reply.incarnation !== state.incarnation) return;
    const isForeign = !this.mayHaveOwnHistory && answersFromOtherHistory(state, reply);
    if (this.holders !== undefined) this.recordHolder(this.holders, reply, isForeign);
    if (procedure === undefined) this.handleSoleVoterReply(reply);
    else if (procedure.isReplaying) return;
    else if (isForeign) handleForeignAnswer(state, procedure, reply);
    else handleHelloReply(state, procedure, reply);
  }

  /** Only a log that could be elected in this member's history counts. */
  private recordHolder(holders: Holders, { from, log }: HelloReply, isForeign: boolean): void {
    const { state } = this;
    holders.record(from, log === undefined || isForeign || this.lacksCommitted(log) ? undefined : log);
    const isCampaigning = state.role === "preCandidate" || state.role === "candidate";
    if (isCampaigning && !this.canCampaign) state.becomeFollower(state.term, undefined);
  }

  /** Whether that log lacks an entry that is committed here, and in this member's cluster. */
  private lacksCommitted(log: CandidateLog): boolean {
    return !this.mayHaveOwnHistory && lacksCommitted(log, this.state.log);
  }

  private handleSoleVoterReply(reply: HelloReply): void {
    const other = handleSoleVoterReply(this.state, reply);
    if (other === undefined) return;
    leaveOwnHistory(this.state, reply, other);
    if (this.procedure !== undefined) handleHelloReply(this.state, this.procedure, reply);
  }

  /**
   * False while this member is checking, for messages that a sole voter must not process, and for those of another
   * history. Also false after a divergence, because a snapshot can arrive in the same step.
   */
  allows(message: RaftMessage): boolean {
    const { procedure } = this;
    if (this.status === "checking" || this.divergence !== undefined) return false;
    if (procedure !== undefined && (procedure.isReplaying || procedure.needsProof)) return false;
    return !stepAsSoleVoter(this.state, message) && (this.needsSnapshot || this.fitsHistory(message));
  }

  private fitsHistory(message: RaftMessage): boolean {
    switch (message.type) {
      case "append":
      case "heartbeat":
      case "snapshotChunk":
      case "readIndexReply":
        if (leadsOtherHistory(this.state, message)) return false;
        // Plain Raft tells a leader of an earlier term about the present one.
        return message.term < this.state.term || this.holders?.knowLaterTerm(message.term) !== true;
      case "preVote":
      case "vote":
        return !campaignsInOtherHistory(this.state, message);
      default:
        // All other messages answer this member, or bring it no entries.
        return true;
    }
  }

  get canCampaign(): boolean {
    return this.status === "normal" && this.holders?.objectorTo(this.state.log) === undefined;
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
  isUpToDate(candidate: CandidateLog): boolean {
    const { state, procedure } = this;
    const isAhead = procedure === undefined ? state.log.isUpToDate(candidate) : isUpToDate(state, procedure, candidate);
    return isAhead && !this.lacksCommitted(candidate) && this.holders?.objectorTo(candidate) === undefined;
  }

  /** A snapshot has replaced the state of this member. */
  installed(): void {
    if (this.procedure !== undefined) this.procedure.needsSnapshot = false;
  }

  /** Records how far the log agrees with the leader's. Recovery may end with this append. */
  appendAccepted(append: Append): void {
    if (this.procedure !== undefined) recordAgreement(this.state, this.procedure, append);
    if (this.holders === undefined) return;
    const lastIndex = indexOf(append.prevIndex + append.entries.length);
    if (lastIndex >= append.commitIndex && this.state.log.termAt(lastIndex) === append.term) this.holders = undefined;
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
