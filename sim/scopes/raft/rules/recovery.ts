/*
 * Rules for a member that is checking or recovering: which members it must ask, and which answers it needs before it counts
 * again. They are the premises of the proof in core/raft/recovery/README.md, checked on the messages alone.
 */

import {
  type AppliedConfiguration,
  type Configuration,
  type HelloReply,
  indexOf,
  type MemberId,
  noTerm,
  type PreVote,
  type Raft,
  type RaftMessage,
  type RegisterReply,
  type Vote,
} from "../../../../core/raft-only.ts";
import { fail, LimitReached } from "../failure.ts";
import { halvesWith, hasMajority, isListed, isSoleVoter, isVoter } from "../member/configuration.ts";
import { isBehind } from "../member/log-model.ts";
import type { Member } from "../member/member.ts";
import { logEndOf, mayWithhold } from "./elections.ts";
import { checkLimitsOfSupport } from "./limits.ts";
import type { EarlierState, Subject } from "./subject.ts";

/** The time that a sole voter promises to wait for other members (docs/member-recovery.md). */
const reconnectMs = 1_200;

export class RecoveryRules {
  readonly #subject: Subject;
  /** The answers to this incarnation. */
  readonly #helloReplies: HelloReply[] = [];
  readonly #registerReplies: RegisterReply[] = [];
  /** The newest configuration in an answer that lists this member. */
  #reported: AppliedConfiguration | undefined;
  /** The tick at which each member last made contact. */
  readonly #contactTicks = new Map<MemberId, number>();
  readonly #asked: MemberId[] = [];
  /** Members that must have been asked at the end of this step. */
  #due: MemberId[] = [];
  #ticks = 0;
  #isLossKnown: boolean;
  /** The highest term in which this incarnation knows its vote: that of its disk, or of its last vote. */
  #votedTerm: number;

  constructor(subject: Subject) {
    this.#subject = subject;
    this.#isLossKnown = subject.raft.hardState.isRecovering;
    this.#votedTerm = subject.raft.term;
  }

  received(message: RaftMessage, before: EarlierState): void {
    const { member, raft } = this.#subject;
    const { type } = message;
    if (type === "append" || type === "heartbeat" || type === "preVote") this.contacted(message.from);
    if ((type !== "helloReply" && type !== "registerReply") || message.incarnation !== member.disk.incarnation) return;
    const { applied } = message;
    if (isListed(applied.configuration, member.id) && applied.index > (this.#reported?.index ?? -1))
      this.#reported = applied;
    if (type === "registerReply") {
      member.receivedReports.push(message);
      this.#registerReplies.push(message);
      return;
    }
    this.#helloReplies.push(message);
    if (before.status !== "checking" || raft.divergence !== undefined) return;
    this.#isLossKnown = raft.hardState.isRecovering;
    const ownTerm = raft.termAt(message.matchIndex);
    const isReplaced = message.matchTerm > 0 && ownTerm !== undefined && ownTerm !== message.matchTerm;
    const isRevealing = message.seenTerm > before.term || message.matchIndex > before.lastIndex || isReplaced;
    if (!raft.hardState.isRecovering) {
      if (isRevealing)
        fail(
          "loss-unnoticed",
          member,
          `does not recover, although n${message.from} knows a term or entries that it lacks`,
        );
    } else if (!member.hasLostState)
      fail("loss-imagined", member, `begins to recover after the answer of n${message.from}, but has lost nothing`);
  }

  /** The configuration on the disk may be out of date, so any member that makes contact may know more. */
  contacted(id: MemberId): void {
    if (this.#subject.raft.recoveryStatus !== "checking") return;
    this.#due.push(id);
    this.#contactTicks.set(id, this.#ticks);
  }

  ticked(): void {
    const { raft } = this.#subject;
    this.#ticks += 1;
    if (raft.recoveryStatus === "normal" || (raft.recoveryStatus === "recovering" && this.#isRegistered())) return;
    this.#due.push(...this.#configuration().voters.filter((id) => id !== raft.id));
  }

  created(message: RaftMessage, cause: RaftMessage | undefined, before: EarlierState): void {
    const { member, history } = this.#subject;
    const { type, to } = message;
    if ((type === "hello" || type === "register") && !this.#asked.includes(to)) this.#asked.push(to);
    const counts =
      (type === "registerReply" && !(message.isRecovering && history.of(to).member.hasBeenInDoubt)) ||
      ((type === "appendAccepted" || type === "heartbeatReply") && !message.isRecovering);
    if (counts) fail("counted-during-recovery", member, `sends ${type} to n${to} as if it had recovered`);
    if (type !== "voteReply" && type !== "preVoteReply") return;
    if (cause?.type === "vote" || cause?.type === "preVote") this.#checkVote(cause, message.granted, before);
    if (message.granted) this.#checkLimits(to, before.term);
    if (!message.granted || type !== "voteReply") return;
    if (message.term > this.#votedTerm) this.#checkLimitOfFormerVoter(to);
    this.#votedTerm = message.term;
  }

  stepped(): void {
    const { member, raft } = this.#subject;
    if (this.#due.length === 0 || raft.divergence !== undefined) return;
    const missed = this.#due.find((id) => !this.#asked.includes(id));
    if (missed !== undefined)
      fail("member-not-asked", member, `is ${raft.recoveryStatus}, but does not ask n${missed}`);
    this.#due = [];
  }

  /** The member has become normal. */
  ended(status: Raft["recoveryStatus"]): void {
    const { member, raft } = this.#subject;
    if (raft.divergence !== undefined) return;
    if (status === "checking") {
      if (member.isInDoubt && !isSoleVoter(this.#configuration(), member.id))
        fail("doubt-ignored", member, "trusts a disk that may be an old copy, only because no answer reveals a loss");
      this.#checkEndOfChecking();
      this.#checkLimitOfSoleVoter();
    } else if (!this.#isRegistered())
      fail("recovered-early", member, "counts again before enough voters have registered it twice");
    else if (this.#hasMostCompleteLog()) this.#checkLimits(member.id);
    else if (raft.termAt(raft.stableIndex) !== raft.term)
      fail("recovered-early", member, "counts again before an entry of its leader's term is durable");
    else if (raft.leaderId !== undefined) this.#checkLimits(raft.leaderId);
  }

  /**
   * Ends the run if answers have told a member in doubt that it is the sole voter, and no voter that it added later has
   * answered. The member then trusts a disk that lacks committed entries (core/raft/recovery/README.md, "Limits"). Other
   * rules have ensured that it has waited and asked, and that each answer had the configuration of its sender.
   */
  #checkLimitOfSoleVoter(): void {
    const { member, raft, history } = this.#subject;
    const { index } = history.state;
    const isSoleByAnswers =
      isSoleVoter(this.#configuration(), member.id) && !isSoleVoter(raft.configuration, member.id);
    const isLost = member.hasLostState && !member.disk.holds(index, history.committedTerms[index]);
    if (member.isInDoubt && isSoleByAnswers && isLost)
      throw new LimitReached(
        "an old copy is from a time when its member was the sole voter, and no later voter answers",
      );
  }

  /**
   * Ends the run at the limit of counterexample 8 (core/raft/recovery/README.md). This member and a former voter have
   * elected a leader, and this member has lost that vote. The former voter has not answered, and no answer reports that
   * term, so this member cannot know that it votes a second time.
   */
  #checkLimitOfFormerVoter(candidateId: MemberId): void {
    const { member, raft, history } = this.#subject;
    const leaderId = history.leaderIds[raft.term];
    if (leaderId === undefined || leaderId === candidateId || !member.hasLostState) return;
    const replies = [...this.#helloReplies, ...this.#registerReplies];
    if (replies.some(({ term }) => term >= raft.term)) return;
    const electors = history.electorsOf(raft.term);
    const isSilentFormerVoter = (id: MemberId): boolean =>
      !isVoter(this.#configuration(), id) && !replies.some(({ from }) => from === id);
    if (electors.includes(member.id) && electors.some(isSilentFormerVoter))
      throw new LimitReached("a former voter knows of a lost vote, and has not answered");
  }

  /** @param knownTerm the term of this member before it received the request for its vote */
  #checkLimits(supported: MemberId, knownTerm: number = this.#subject.raft.term): void {
    const { member, raft, history } = this.#subject;
    const isReliable = ({ from, isRecovering }: RegisterReply): boolean =>
      !isRecovering || !history.of(from).member.hasLostState;
    const { state, committedTerms, highestLeaderTerm, leaderIds } = history;
    const repeatsElection =
      knownTerm < raft.term && raft.term === highestLeaderTerm && supported !== leaderIds[highestLeaderTerm];
    const wasReported = [...this.#helloReplies, ...this.#registerReplies].some(({ term }) => term >= highestLeaderTerm);
    // Members that have all lost state may confirm each other. That excuses the run only if something is lost for good.
    const isLost =
      ((raft.term < highestLeaderTerm || repeatsElection) && !wasReported) ||
      !history.of(supported).member.disk.holds(state.index, committedTerms[state.index]);
    if (isLost && member.hasLostState && !this.#haveRegisteredTwice(this.#registerReplies.filter(isReliable)))
      throw new LimitReached("too many voters have old copies of their disks");
    checkLimitsOfSupport(this.#subject, history.of(supported).member, {
      index: indexOf(Math.max(raft.appliedIndex, this.#reported?.index ?? 0)),
      configuration: this.#configuration(),
    });
  }

  /** The newest configuration that this member knows.  */
  #configuration(): Configuration {
    const { member, raft } = this.#subject;
    const reported = this.#reported;
    // The indexes of two histories cannot be compared, and a sole voter cannot know whether its history has diverged.
    const mayHaveDiverged = member.ownHistory !== undefined || isSoleVoter(raft.configuration, member.id);
    const ownIndex = mayHaveDiverged && raft.recoveryStatus === "recovering" ? -1 : raft.appliedIndex;
    return reported !== undefined && reported.index > ownIndex ? reported.configuration : raft.configuration;
  }

  #checkEndOfChecking(): void {
    const { member, config } = this.#subject;
    const configuration = this.#configuration();
    const hasAnswered = (id: MemberId): boolean =>
      id === member.id || this.#helloReplies.some(({ from }) => from === id);
    if (!halvesWith(configuration, member.id).every((half) => hasMajority(half, hasAnswered))) {
      fail("check-ended-early", member, "trusts its disk before a quorum has answered");
    }
    if (isSoleVoter(configuration, member.id)) {
      if (this.#ticks * config.tickMs < reconnectMs)
        fail("check-ended-early", member, "is the sole voter, and trusts its disk before other members can connect");
      if (config.soleVoterAtOnce || this.#ticks >= 2 * config.electionTicks - 1) return;
      fail(
        "check-ended-early",
        member,
        "is the sole voter, and trusts its disk before the longest election timeout has passed",
      );
    }
    if (this.#ticks >= config.electionTicks) return;
    const contacts = [...this.#contactTicks].filter(([, tick]) => tick === this.#ticks).map(([id]) => id);
    const silent = [...configuration.voters, ...contacts].find((id) => !hasAnswered(id));
    if (silent !== undefined)
      fail("check-ended-early", member, `trusts its disk without waiting for the answer of n${silent}`);
  }

  /** Recovering voters count only for a member in doubt, and only if all voters have answered. */
  #isRegistered(replies: readonly RegisterReply[] = this.#registerReplies): boolean {
    const certain = replies.filter(({ from }) => replies.some((reply) => reply.from === from && !reply.isRecovering));
    // If the answers show that this member is the sole voter, no voter is left for a second round.
    const isSole = this.#reported !== undefined && isSoleVoter(this.#reported.configuration, this.#subject.member.id);
    const haveAll = this.#haveAllAnswered(replies) && (isSole || new Set(replies.map(({ round }) => round)).size >= 2);
    return haveAll || this.#haveRegisteredTwice(certain);
  }

  #haveAllAnswered(replies: readonly RegisterReply[]): boolean {
    const { id } = this.#subject.member;
    const { voters, outgoing } = this.#configuration();
    const hasAnswered = (voter: MemberId): boolean => voter === id || replies.some(({ from }) => from === voter);
    return !this.#isLossKnown && [...voters, ...outgoing].every(hasAnswered);
  }

  /** A member in doubt needs no leader if no voter has a more up-to-date log. */
  #hasMostCompleteLog(): boolean {
    const { raft } = this.#subject;
    const own = { lastIndex: raft.stableIndex, lastTerm: raft.termAt(raft.stableIndex) ?? noTerm };
    const replies = this.#registerReplies.filter((reply) => !isBehind(own, reply));
    return this.#haveAllAnswered(replies);
  }

  /** Whether, in two rounds, the voters that did not register this member were too few for a quorum. */
  #haveRegisteredTwice(replies: readonly RegisterReply[]): boolean {
    const halves = halvesWith(this.#configuration(), this.#subject.member.id);
    const isComplete = (round: number): boolean =>
      halves.every(
        (half) => !hasMajority(half, (id) => !replies.some((reply) => reply.round === round && reply.from === id)),
      );
    return [...new Set(replies.map(({ round }) => round))].filter(isComplete).length >= 2;
  }

  /** The logs of the voters that have registered this member take the place of its own. */
  #checkVote(request: PreVote | Vote, isGranted: boolean, before: EarlierState): void {
    const { member, raft, history } = this.#subject;
    if (isGranted && !this.#isRegistered())
      fail("counted-during-recovery", member, `grants a ${request.type} before enough voters have registered it twice`);
    // After a membership change, it depends on the order of the answers whose logs count.
    if (history.configurationIndex > 0) return;
    const ahead = this.#registerReplies.filter(
      (reply) => isBehind(request, reply) && isVoter(raft.configuration, reply.from),
    );
    if (isGranted) {
      // A voter that has lost state may be left out, if the others are enough.
      const others = this.#registerReplies.filter((reply) => !ahead.includes(reply));
      const isIntact = ({ hasLostState, hasBeenInDoubt }: Member): boolean => !hasLostState && !hasBeenInDoubt;
      if (ahead.some(({ from }) => isIntact(history.of(from).member)) || !this.#isRegistered(others))
        fail(
          "vote-for-outdated-log",
          member,
          `grants a ${request.type} to n${request.from}, whose log is behind that of a registering voter`,
        );
    } else if (
      request.term > before.term &&
      raft.recovery?.missing === 0 &&
      ahead.length === 0 &&
      !isBehind(request, logEndOf(raft)) &&
      !mayWithhold(this.#subject, request)
    ) {
      fail(
        "vote-refused",
        member,
        `is registered, but refuses a ${request.type} to n${request.from}, whose log is up to date`,
      );
    }
  }
}
