/*
 * Passes the events of one process to the rules. Most rules check what a member sends: a vote that is not durable breaks a
 * rule at once, while two leaders would also need a crash and a second candidate at the right moments.
 */

import { indexOf, type MemberId, type RaftMessage, type Ready, type Term } from "../../../../core/raft-only.ts";
import { RuleError } from "../../steps/small-scope.ts";
import { fail } from "../failure.ts";
import { isSoleVoter } from "../member/configuration.ts";
import type { ProcessObserver } from "../member/observer.ts";
import { DivergenceRules } from "./divergence.ts";
import { checkDurability, checkSuccessor } from "./durability.ts";
import {
  checkLearnedFromVoter,
  checkNewRole,
  checkVote,
  checkVoteRequest,
  recordVote,
  TimeoutRule,
} from "./elections.ts";
import { EvidenceRules } from "./evidence.ts";
import { checkLearned } from "./learning.ts";
import { checkLimits } from "./limits.ts";
import { ReadRules } from "./reads.ts";
import { RecoveryRules } from "./recovery.ts";
import { ReplicationRules } from "./replication.ts";
import { checkSnapshotMessage, checkSnapshotsWanted } from "./snapshots.ts";
import { EarlierState, type Subject, WatchedProcess } from "./subject.ts";

export class Rules implements ProcessObserver {
  readonly #subject: Subject;
  readonly #watched: WatchedProcess;
  readonly #replication: ReplicationRules;
  readonly #reads: ReadRules;
  readonly #timeout: TimeoutRule;
  readonly #evidence: EvidenceRules;
  /** Present while the process is checking or recovering. */
  #recovery: RecoveryRules | undefined;
  /** Present while the member has a history of its own. The rules of plain Raft do not apply then. */
  #divergence: DivergenceRules | undefined;
  /** The state before the current input, and at the last call of `changed`. */
  readonly #before = new EarlierState();
  readonly #seen = new EarlierState();
  #isAlone = false;
  /** The message that has caused everything in the next Ready. */
  #cause: RaftMessage | undefined;

  constructor(subject: Subject) {
    const { member, raft, history } = subject;
    this.#subject = subject;
    this.#watched = new WatchedProcess(subject);
    this.#replication = new ReplicationRules(subject);
    this.#timeout = new TimeoutRule(subject);
    this.#reads = new ReadRules(subject);
    this.#evidence = new EvidenceRules(subject);
    this.#recovery = raft.recoveryStatus === "normal" ? undefined : new RecoveryRules(subject);
    this.#divergence = member.ownHistory && new DivergenceRules(subject, member.ownHistory);
    history.invariants.ended(member.slot);
  }

  beforeInput(isAlone: boolean): void {
    this.#before.copyFrom(this.#subject.raft);
    this.#isAlone = isAlone;
    this.#cause = undefined;
  }

  received(message: RaftMessage): void {
    const { type } = message;
    if (this.#isAlone) this.#cause = message;
    this.#timeout.received(message, this.#before);
    if ((type === "append" || type === "heartbeat") && this.#mayIgnoreLeader(message.term)) return;
    if (type === "heartbeat") this.#reads.receivedHeartbeat(message);
    this.#evidence.received(message, this.#before, this.#isAlone);
    // A sole voter can begin to recover after it has led.
    if (this.#subject.raft.recoveryStatus !== "normal") this.#recovery ??= new RecoveryRules(this.#subject);
    this.#recovery?.received(message, this.#before);
    if (this.#divergence === undefined) checkLearned(this.#subject, message, this.#before);
    if (this.#divergence !== undefined) this.#divergence.received(message, this.#before);
    else if (type === "append") this.#replication.receivedAppend(message, this.#before);
    else if (type === "voteReply" || type === "preVoteReply")
      checkLearnedFromVoter(this.#subject, message, this.#before);
  }

  /** A starting member ignores a leader if another member reports entries of a later term. */
  #mayIgnoreLeader(term: Term): boolean {
    const { answers, raft } = this.#subject;
    const end = { lastIndex: indexOf(Number.POSITIVE_INFINITY), lastTerm: term };
    return !answers.isEmpty && answers.areAheadOf(end) && raft.recoveryStatus !== "checking";
  }

  ticked(): void {
    this.#timeout.ticked();
    this.#evidence.ticked();
    this.#recovery?.ticked();
  }

  connected(to: MemberId): void {
    this.#recovery?.contacted(to);
  }

  readAccepted(readContext: number): void {
    this.#reads.accepted(readContext);
  }

  appended(commands: readonly Uint8Array[]): void {
    this.#replication.appended(commands);
  }

  changed(): void {
    const subject = this.#subject;
    const { raft, member } = subject;
    const seen = this.#seen;
    if (this.#recovery !== undefined && raft.recoveryStatus === "normal") {
      this.#recovery.ended(seen.status);
      this.#recovery = undefined;
      if (seen.status === "recovering") {
        this.#divergence?.recovered();
        this.#divergence = undefined;
      }
    }
    if (seen.status === "checking" && raft.recoveryStatus === "recovering")
      subject.history.lastMoment = { kind: "recovering", member };
    if (member.hasLostState) checkLimits(subject);
    subject.history.hasCompacted ||= raft.firstIndex > 1;
    if (this.#divergence === undefined) {
      if (raft.role !== seen.role || raft.term !== seen.term) checkNewRole(subject, seen);
      this.#replication.changed(seen);
    }
    seen.copyFrom(raft);
  }

  ready(ready: Ready): void {
    checkSnapshotsWanted(this.#subject, ready);
    this.#allCreated(ready.messages);
    this.#allCreated(ready.messagesAfterPersist);
    this.#cause = undefined;
    if (this.#divergence === undefined) {
      this.#replication.ready(ready);
      this.#reads.ready(ready);
    } else {
      this.#divergence.ready(ready);
      this.#reads.readyAlone(ready);
    }
  }

  sent(message: RaftMessage): void {
    const { type } = message;
    if (this.#divergence === undefined) checkDurability(this.#subject, message);
    if (type === "voteReply" && message.granted) recordVote(this.#subject, message);
    else if (type === "registerReply") this.#subject.member.reportedLogEnds.push(message);
    else if (type === "snapshotChunk" || type === "snapshotChunkReply") checkSnapshotMessage(this.#subject, message);
  }

  stepped(): void {
    const { member, raft, history } = this.#subject;
    this.#evidence.stepped();
    this.#recovery?.stepped();
    this.#divergence?.stepped();
    if (this.#divergence !== undefined) return;
    if (raft.role === "leader") {
      // A sole voter wins at once but sends nothing until its term is durable. A crash before that undoes the leadership.
      if (member.disk.log.hardState.term < raft.term) return;
      history.leaderIds[raft.term] ??= member.id;
      history.highestLeaderTerm = Math.max(history.highestLeaderTerm, raft.term);
    }
    history.invariants.afterStep(member.slot, this.#watched);
    const { broken } = history.invariants;
    if (broken !== undefined) throw new RuleError(broken.rule, broken.text, broken.member);
    // A sole voter that has lost state cannot know that it has not led since.
    const mayRefuse = member.hasLostState && isSoleVoter(raft.configuration, member.id);
    if (raft.divergence !== undefined && (["entries", "twoLeaders"].includes(raft.divergence.type) || !mayRefuse))
      fail(
        "correct-member-ended",
        member,
        `takes its history for diverged, by evidence of type ${raft.divergence.type}`,
      );
    if (raft.laterIncarnation > 0 && !member.incarnations.includes(raft.laterIncarnation)) {
      fail(
        "correct-member-ended",
        member,
        `exits because of incarnation ${raft.laterIncarnation}, which never existed`,
      );
    }
  }

  #allCreated(messages: readonly RaftMessage[]): void {
    for (let position = 0; position < messages.length; position++) this.#created(messages[position] as RaftMessage);
  }

  /** Checks a message when Raft returns it, which may be long before it leaves. */
  #created(message: RaftMessage): void {
    const cause = this.#cause;
    this.#evidence.created(message, cause);
    this.#recovery?.created(message, cause, this.#before);
    this.#divergence?.created(message, cause, this.#before);
    switch (message.type) {
      case "append":
        this.#replication.createdAppend(message);
        break;
      case "appendAccepted":
      case "appendRejected":
        this.#replication.createdReply(message, cause);
        break;
      case "preVote":
      case "vote":
        if (this.#isAlone) checkVoteRequest(this.#subject, message);
        break;
      case "propose":
      case "readIndex":
        this.#subject.history.lastMoment = { kind: "forwarded", member: this.#subject.member };
        break;
      case "timeoutNow":
        if (this.#isAlone) checkSuccessor(this.#subject, message);
        this.#reads.created(message);
        break;
      case "preVoteReply":
      case "voteReply":
        if (cause?.type === "vote" || cause?.type === "preVote")
          checkVote(this.#subject, cause, message.granted, this.#before);
        break;
      default:
        // All other messages can matter to reads.
        this.#reads.created(message);
    }
  }
}
