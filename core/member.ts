/*
 * One cluster member: step(input) → outputs. It passes each input to its module (member/modules.ts). Its own task is the
 * order in which data becomes durable and messages leave:
 *
 *     raft ready ─▶ messages leave ─▶ log written under a writeId ─▶ writeDone ─▶ votes and append replies leave
 *                                                             └─▶ committed and durable ─▶ applied ─▶ replies leave
 *
 * A vote or an acknowledgement never leaves before the write it depends on is durable. A member applies only entries
 * that are in its own log.
 */

import type { Applied, StateMachine } from "./apply/state-machine.ts";
import { unreachable } from "./assert.ts";
import type { MemberConfig } from "./config.ts";
import { reached } from "./coverage/reached.ts";
import { type LogIndex, type MemberId, noIndex, type WriteId } from "./ids.ts";
import type { Input } from "./input.ts";
import { createModules, type MemberOptions } from "./member/modules.ts";
import { MemberView } from "./member/view.ts";
import type { Output, StopCause } from "./output.ts";
import type { PeerMessage } from "./peer/message.ts";
import type { Entry } from "./raft/message.ts";
import type { Raft } from "./raft/raft.ts";
import type { Ready } from "./raft/ready.ts";
import type { Applier } from "./server/applier.ts";
import type { AttributePublisher } from "./server/attribute-publisher.ts";
import type { ForwardedProposals } from "./server/forwarded-proposals.ts";
import { HeldInputs } from "./server/held-inputs.ts";
import type { CorruptionCheck } from "./server/leader/corruption.ts";
import type { LeaderTasks } from "./server/leader/leader-tasks.ts";
import type { LeadershipTransfers } from "./server/leadership-transfers.ts";
import type { LogWriter } from "./server/log-writer.ts";
import type { MemberIdentity } from "./server/member-identity.ts";
import type { MemberRemoval } from "./server/member-removal.ts";
import type { Outbox } from "./server/outbox.ts";
import type { PeerLinks } from "./server/peer-links.ts";
import type { Proposals, Settled } from "./server/proposals.ts";
import type { Read, Reads } from "./server/reads.ts";
import { divergenceText, rollbackText } from "./server/recovery-status.ts";
import type { AuthRequestHandler } from "./server/requests/auth-request-handler.ts";
import type { Authenticator } from "./server/requests/authentication.ts";
import type { LeaseCalls } from "./server/requests/lease-calls.ts";
import type { Quota } from "./server/requests/quota.ts";
import type { RequestHandler } from "./server/requests/request-handler.ts";
import type { StreamRequestHandler } from "./server/requests/stream-request-handler.ts";
import type { WatchRights } from "./server/requests/watch-rights.ts";
import { RollbackDetector } from "./server/rollback.ts";
import type { Snapshots } from "./server/snapshots.ts";
import type { StatusEvents } from "./server/status-events.ts";
import { type BackgroundWork, hasWork, type StepBudget } from "./step-budget.ts";
import { isRepairRequest } from "./storage/backend-repair.ts";
import type { OpenedLog } from "./storage/open-log.ts";
import type { WatchHub } from "./watch/hub.ts";

/** One member. A world passes inputs to `step` one after another and carries out the returned outputs. */
export class Member extends MemberView {
  readonly #identity: MemberIdentity;
  readonly #incarnation: number;
  readonly #config: MemberConfig;
  readonly #budget: StepBudget;
  readonly #background: readonly BackgroundWork[];
  readonly #machine: StateMachine;
  readonly #raft: Raft;
  readonly #outbox: Outbox;
  readonly #proposals: Proposals;
  readonly #reads: Reads;
  readonly #leaseCalls: LeaseCalls;
  readonly #hub: WatchHub;
  readonly #applier: Applier;
  readonly #leadershipTransfers: LeadershipTransfers;
  readonly #links: PeerLinks;
  readonly #authenticator: Authenticator;
  readonly #streamHandler: StreamRequestHandler;
  readonly #watchRights: WatchRights;
  readonly #authHandler: AuthRequestHandler;
  readonly #quota: Quota;
  readonly #requestHandler: RequestHandler;
  readonly #leaderTasks: LeaderTasks;
  readonly #corruption: CorruptionCheck;
  readonly #logWriter: LogWriter;
  readonly #snapshots: Snapshots;
  readonly #rollback: RollbackDetector;
  readonly #forwardedProposals: ForwardedProposals;
  readonly #statusEvents: StatusEvents;
  readonly #attributePublisher: AttributePublisher;
  readonly #memberRemoval: MemberRemoval;
  readonly #onApplied: MemberOptions["onApplied"];
  readonly #held = new HeldInputs();
  #nowMs: number;

  private constructor(start: MemberOptions, machine: StateMachine, log: OpenedLog) {
    const modules = createModules(start, machine, log, (entry, applied) => this.#noteApplied(entry, applied));
    super(start.identity, modules);
    this.#identity = start.identity;
    this.#incarnation = start.incarnation;
    this.#config = start.config;
    this.#machine = machine;
    this.#onApplied = start.onApplied;
    this.#nowMs = start.nowMs;
    this.#budget = modules.budget;
    this.#background = modules.background;
    this.#raft = modules.raft;
    this.#outbox = modules.outbox;
    this.#proposals = modules.proposals;
    this.#reads = modules.reads;
    this.#leaseCalls = modules.leaseCalls;
    this.#hub = modules.hub;
    this.#applier = modules.applier;
    this.#leadershipTransfers = modules.leadershipTransfers;
    this.#authenticator = modules.authenticator;
    this.#streamHandler = modules.streamHandler;
    this.#watchRights = modules.watchRights;
    this.#authHandler = modules.authHandler;
    this.#quota = modules.quota;
    this.#requestHandler = modules.requestHandler;
    this.#corruption = modules.corruption;
    this.#leaderTasks = modules.leaderTasks;
    this.#logWriter = modules.logWriter;
    this.#snapshots = modules.snapshots;
    this.#rollback = new RollbackDetector(this.#raft, this.#incarnation);
    this.#forwardedProposals = modules.forwardedProposals;
    this.#statusEvents = modules.statusEvents;
    this.#attributePublisher = modules.attributePublisher;
    this.#memberRemoval = modules.memberRemoval;
    this.#links = modules.links;
  }

  /** Called only by startMember. */
  static start(
    start: MemberOptions,
    machine: StateMachine,
    log: OpenedLog,
  ): { member: Member; outputs: readonly Output[] } {
    const member = new Member(start, machine, log);
    for (const text of log.notes) member.#outbox.log("warn", text);
    member.#logWriter.writeHousekeeping(log.operations);
    member.#advance();
    if (machine.membership.isRemoved(start.identity.memberId)) member.#memberRemoval.end();
    return { member, outputs: member.#outbox.take() };
  }

  /** True when work did not fit into the last step. The world must soon run another, with or without inputs. */
  get hasPostponed(): boolean {
    return (
      this.#reads.hasPostponed || this.#requestHandler.hasLongReads || this.#applier.isBusy || hasWork(this.#background)
    );
  }

  /** Advances the member by one input. Carry out the outputs in order before the next step. */
  step(input: Input): readonly Output[] {
    return this.stepAll([input]);
  }

  /**
   * Advances the member by several inputs that arrived at about the same time, in order. Their outputs leave together,
   * so many requests need only one write to the log and one append to each follower. All votes and acknowledgements
   * wait for that one write.
   */
  stepAll(inputs: readonly Input[]): readonly Output[] {
    this.#budget.beginStep();
    const wasLoading = this.#applier.isLoading;
    this.#takeAll(inputs);
    if (wasLoading) this.#continueLoad();
    if (this.#applier.isBusy) this.#apply();
    this.#advance();
    if (!this.#applier.isLoading) this.#continuePostponed();
    const { laterIncarnation, divergence } = this.#raft;
    if (laterIncarnation > 0) this.#outbox.push({ type: "staleIncarnation", incarnation: laterIncarnation });
    if (divergence !== undefined) this.#end("diverged", divergenceText(divergence, this.#raft.id, this.members));
    return this.#outbox.take();
  }

  #takeAll(inputs: readonly Input[]): void {
    for (let position = 0; position < inputs.length; position++) {
      this.#take(inputs[position] as Input);
      // A deposed leader must not answer requests, including those that arrived in the same step as the higher term.
      if (this.#statusEvents.isDue) this.#advance();
    }
  }

  /** Loads the next keys of a received snapshot. When too many inputs wait for them, it loads all. */
  #continueLoad(): void {
    const { keysPerStepMax, proposalsMax } = this.#config;
    reached("snapshot/load-took-several-steps");
    this.#applier.continueLoad(this.#held.count < proposalsMax ? keysPerStepMax : Number.POSITIVE_INFINITY);
    if (this.#applier.isLoading) return;
    reached("snapshot/input-waited-for-load", this.#held.count > 0);
    this.#authenticator.applied();
    this.#serve(this.#reads.applied(this.#machine.appliedIndex));
    this.#takeAll(this.#held.release(this.#nowMs));
  }

  #continuePostponed(): void {
    this.#servePostponed();
    // A snapshot may have changed the rights, and the watches are about to read the history that it has brought.
    this.#watchRights.review(this.#nowMs);
    this.#budget.runBackground(this.#background);
    this.#requestHandler.answerCompactions();
  }

  #take(input: Input): void {
    this.#nowMs = input.nowMs;
    this.#raft.noteNow(this.#nowMs);
    if (this.#applier.isLoading && this.#held.hold(input)) return;
    switch (input.type) {
      case "tick":
        this.#tick(input.delivering);
        break;
      case "peerMessage":
        this.#receive(input.message);
        break;
      case "peerLink":
        this.#links.note(input.memberId, input.connected, this.#nowMs);
        if (input.connected) this.#raft.connected(input.memberId);
        this.#proposals.retry();
        break;
      case "clientRequest":
        this.#requestHandler.submit(input.requestId, input.request, input);
        break;
      case "clientGone":
        this.#proposals.clientGone(input.requestId);
        this.#reads.clientGone(input.requestId);
        this.#requestHandler.clientGone(input.requestId);
        this.#authHandler.clientGone(input.requestId);
        break;
      case "streamOpened":
        this.#streamHandler.open(input);
        break;
      case "streamRequest":
        this.#streamHandler.handle(input.streamId, input.request, this.#nowMs);
        break;
      case "streamDrained":
        this.#streamHandler.drained(input.streamId, input.replies);
        break;
      case "streamClosed":
        this.#streamHandler.close(input.streamId);
        break;
      case "passwordHashed":
        this.#authHandler.passwordHashed(input.requestId, input.hash, this.#nowMs);
        break;
      case "passwordChecked":
        this.#authHandler.passwordChecked(input.requestId, input.matches, this.#nowMs);
        break;
      case "diskSpace":
        this.#quota.note(input.isFull, this.#nowMs);
        break;
      case "memorySpace":
        this.#quota.noteMemory(input.isFull, this.#nowMs);
        break;
      case "writeDone":
        this.#logWriter.done(input.writeId);
        break;
      case "backendSynced":
        this.#backendSynced(input.writeId);
        break;
      default:
        unreachable(input);
    }
  }

  // ---- inputs ------------------------------------------------------------------------------------------------

  #tick(delivering: readonly MemberId[] | undefined): void {
    this.#raft.tick();
    if (this.#applier.isLoading) {
      this.#snapshots.tick(delivering);
      return;
    }
    this.#quota.tick(this.#nowMs);
    this.#requestHandler.tick(this.#nowMs);
    this.#authHandler.tick(this.#nowMs);
    this.#authenticator.tick(this.#nowMs);
    this.#answer(this.#proposals.tick(this.#nowMs));
    for (const read of this.#reads.tick(this.#nowMs)) this.#timeOut(read);
    this.#leaseCalls.tick(this.#nowMs);
    this.#hub.tick(this.#nowMs);
    this.#streamHandler.tick();
    this.#leadershipTransfers.settle(this.#nowMs);
    this.#snapshots.tick(delivering);
    this.#memberRemoval.tick();
    if (this.#corruption.mayServe) this.#attributePublisher.tick(this.#nowMs);
    this.#leaderTasks.tick(this.#nowMs);
    this.#endIfInconsistent(this.#corruption.tick(this.#nowMs));
  }

  #receive(message: PeerMessage): void {
    if (message.type === "appendRejected" && isRepairRequest(message)) {
      this.#snapshots.handleRepairRequest(message);
      return;
    }
    const sign = this.#rollback.signIn(message);
    if (sign !== undefined) {
      this.#end("rolledBack", rollbackText(sign, message, this.members));
      return;
    }
    const { type } = message;
    switch (type) {
      case "leaseRenew":
      case "leaseRenewReply":
      case "leaseQuery":
      case "leaseQueryReply":
        this.#leaseCalls.handlePeer(message, this.#nowMs);
        return;
      case "hashQuery":
      case "hashReply":
        this.#endIfInconsistent(this.#corruption.handle(message));
        return;
      case "snapshotChunk":
        // First write and apply what is pending. Nothing is applied while a snapshot is installed, and afterwards the
        // log counts as durable up to its end.
        this.#advance();
        this.#snapshots.receive(message);
        return;
      case "snapshotChunkReply":
        this.#snapshots.handleReply(message);
        return;
      case "memberRemoved":
        reached("membership/removal-learned-from-peer");
        if (message.to === this.#identity.memberId) this.#memberRemoval.begin();
        return;
      case "proposalRefused":
        if (message.incarnation === this.#incarnation) {
          reached("proposal/refused-by-leader");
          const settled = this.#proposals.refused(message.proposal, message.refusal);
          if (settled !== undefined) this.#requestHandler.answer(settled);
        }
        return;
      case "proposeConfiguration":
      case "propose": {
        const what = this.#forwardedProposals.impossibility(message);
        if (what !== undefined) this.#outbox.event({ type: "protocolViolation", from: message.from, what });
        else if (type === "propose" || !this.#forwardedProposals.refusesConfiguration(message))
          this.#raft.step(message);
        return;
      }
      case "hello":
      case "helloReply":
      case "register":
      case "preVote":
      case "vote":
        if (!this.#machine.membership.isRemoved(message.from)) this.#raft.step(message);
        else this.#outbox.send({ type: "memberRemoved", from: message.to, to: message.from });
        return;
      case "append":
        reached("snapshot/append-during-install", this.#snapshots.isInstalling);
        // The log is about to restart after an installed snapshot. The leader will send these entries again.
        if (!this.#snapshots.isInstalling) this.#raft.step(message);
        return;
      default: {
        // All other messages belong to Raft.
        const what = this.#raft.impossibility(message);
        if (what !== undefined) {
          this.#outbox.event({ type: "protocolViolation", from: message.from, what });
          return;
        }
        this.#raft.step(message);
        if (type === "appendAccepted") this.#snapshots.acknowledged(message.from);
        else if (type === "heartbeatReply") this.#proposals.retry();
      }
    }
  }

  #backendSynced(writeId: WriteId): void {
    if (!this.#snapshots.backendSynced(writeId)) return;
    if (!this.#applier.isLoading) this.#authenticator.applied();
    this.#serve(this.#reads.applied(this.#readableIndex()));
  }

  // ---- raft ready --------------------------------------------------------------------------------------------

  /**
   * While a received snapshot becomes durable, Raft collects output but nothing leaves, because the log is about to be
   * replaced.
   */
  #advance(): void {
    do {
      while (this.#raft.hasReady() && !this.#snapshots.isInstalling) this.#carryOut(this.#raft.takeReady());
      // A new leader releases the waiting proposals, which create more output.
    } while (this.#noteRole() && this.#raft.hasReady());
    this.#statusEvents.reportRecoveryStatus(this.#machine.membership.records);
  }

  #carryOut(ready: Ready): void {
    const { messages, readStates, readsAborted, snapshotsWanted, dropped } = ready;
    this.#rollback.noteSent(messages);
    this.#rollback.noteSent(ready.messagesAfterPersist);
    for (let position = 0; position < messages.length; position++) this.#outbox.send(messages[position] as PeerMessage);
    this.#logWriter.write(ready);
    if (ready.committed.length > 0) {
      this.#applier.add(ready.committed);
      this.#apply();
    }
    if (readStates.length + readsAborted.length > 0) this.#settleReads(ready);
    if (snapshotsWanted.length > 0) for (const to of snapshotsWanted) this.#snapshots.start(to);
    if (dropped.length > 0) for (const command of dropped) this.#forwardedProposals.refuse(command, "proposalDropped");
  }

  #settleReads(ready: Ready): void {
    for (const state of ready.readStates) this.#serve(this.#reads.proven(state, this.#readableIndex(), this.#nowMs));
    if (ready.readStates.length > 0 && this.#applier.isBusy && !this.#applier.isLoading)
      this.#leaseCalls.renewEarly(this.#nowMs);
    for (const readContext of ready.readsAborted) this.#reads.aborted(readContext, this.#nowMs);
  }

  /** Reads wait while the keys of a snapshot are loaded. */
  #readableIndex(): LogIndex {
    return this.#applier.isLoading ? noIndex : this.#machine.appliedIndex;
  }

  #noteApplied(entry: Entry, applied: Applied): void {
    if (applied.operation !== undefined) this.#onApplied?.(applied.operation, applied.result?.ok !== false);
    this.#proposals.noteApplied(entry);
    if (applied.reconfigured) this.#noteReconfigured();
    this.#watchRights.review(this.#nowMs);
    if (applied.changes.length > 0) this.#hub.notify(applied.changes, this.#machine.store.currentRevision);
    // An entry of a previous incarnation does not show that this one has published its attributes.
    const isOwn = applied.published === this.#identity.memberId && applied.id?.incarnation === this.#incarnation;
    if (isOwn) this.#attributePublisher.applied();
    this.#answerApplied(applied);
  }

  #apply(): void {
    if (!this.#applier.advance(this.#nowMs)) return;
    this.#raft.appliedTo(this.#machine.appliedIndex);
    this.#proposals.retry();
    this.#maybeBecomePrimary();
    this.#authenticator.applied();
    this.#leaseCalls.applied(this.#nowMs);
    this.#corruption.applied();
    this.#statusEvents.reportAlarms(this.#machine.alarms.records);
    this.#serve(this.#reads.applied(this.#machine.appliedIndex));
    this.#snapshots.maybeCompactLog();
  }

  /** Starts the lease timers once this leader has applied every entry that earlier leaders may have acknowledged. */
  #maybeBecomePrimary(): void {
    const { lessor, appliedTerm } = this.#machine;
    if (lessor.isPrimary || this.#raft.role !== "leader" || appliedTerm !== this.#raft.term) return;
    lessor.promote(this.#nowMs, this.#config.electionTicks * this.#config.tickMs);
  }

  #noteReconfigured(): void {
    const { membership } = this.#machine;
    this.#raft.applyConfiguration(membership.configuration);
    this.#outbox.event({ type: "membersChanged" });
    if (membership.isRemoved(this.#identity.memberId)) this.#memberRemoval.begin();
  }

  #answerApplied(applied: Applied): void {
    if (applied.id === undefined || applied.result === undefined) return;
    const settled = this.#proposals.settle(applied.id, applied.result);
    if (settled !== undefined) this.#requestHandler.answer(settled);
  }

  #answer(ended: readonly Settled[]): void {
    for (const settled of ended) this.#requestHandler.answer(settled);
  }

  /** Serves postponed reads until this step has done enough, and continues long ones. */
  #servePostponed(): void {
    if (this.#reads.hasPostponed && this.#budget.mayRead) {
      for (const { requestId, request, credential } of this.#reads.takePostponed()) {
        reached("read/postponed");
        this.#requestHandler.serve(requestId, request, credential, this.#nowMs);
        if (!this.#budget.mayRead) break;
      }
    }
    this.#requestHandler.continueLongReads(this.#nowMs);
  }

  #serve(reads: readonly Read[]): void {
    for (const read of reads) {
      if (read.type === "request")
        this.#requestHandler.serveInTurn(read.requestId, read.request, read.credential, this.#nowMs);
      else if (read.type === "caller") read.resume(this.#nowMs);
      else if (read.type === "leaseCall") this.#leaseCalls.serve(read.callId, this.#nowMs);
      else this.#leaseCalls.servePeer(read.query, this.#nowMs);
    }
  }

  /** Lease calls have their own timeout. */
  #timeOut(read: Read): void {
    reached("read/timed-out");
    if (read.type === "request") this.#outbox.refuse(read.requestId, "timedOut");
    else if (read.type === "caller") read.refuse("timedOut");
  }

  /** Reports changes of leader and role. Returns true when the leader has changed. */
  #noteRole(): boolean {
    const isNewLeader = this.#statusEvents.reportLeader();
    if (isNewLeader) {
      if (this.#raft.leaderId !== undefined) this.#proposals.noteLeader(this.#nowMs);
      this.#leadershipTransfers.settle(this.#nowMs);
    }
    if (this.#statusEvents.reportRole() === "leader") {
      this.#machine.lessor.demote();
      if (this.#raft.role !== "leader") this.#snapshots.stop();
    }
    return isNewLeader;
  }

  #endIfInconsistent(reason: string | undefined): void {
    if (reason !== undefined) this.#end("inconsistent", reason);
  }

  #end(cause: StopCause, reason: string): void {
    this.#outbox.push({ type: "stop", reason, cause });
  }
}
