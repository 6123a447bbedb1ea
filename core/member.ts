/*
 * One cluster member: step(input) → outputs. It connects the modules. Its own task is the order in which data becomes
 * durable and messages leave:
 *
 *     raft ready ─▶ messages leave ─▶ log written under a writeId ─▶ writeDone ─▶ votes and append replies leave
 *                                                             └─▶ committed and durable ─▶ applied ─▶ replies leave
 *
 * A vote or an acknowledgement never leaves before the write it depends on is durable. A member applies only entries
 * that are in its own log.
 */

import { releaseText } from "./apply/cluster-version.ts";
import { encodeCommand } from "./apply/command.ts";
import type { Applied, StateMachine } from "./apply/state-machine.ts";
import { unreachable } from "./assert.ts";
import { refusalOfRoot } from "./auth/access.ts";
import type { Credential } from "./auth/identity.ts";
import type { MemberConfig } from "./config.ts";
import type { MemberCounts } from "./counts.ts";
import { reached } from "./coverage/reached.ts";
import type { RefusalName } from "./errors.ts";
import type { LogIndex, MemberId, Revision, WriteId } from "./ids.ts";
import type { Input } from "./input.ts";
import type { Output, StopCause } from "./output.ts";
import type { PeerMessage } from "./peer/message.ts";
import type { Backend, Random } from "./ports.ts";
import type { Entry } from "./raft/message.ts";
import { Raft } from "./raft/raft.ts";
import type { RaftView, Ready } from "./raft/ready.ts";
import type { AlarmRecord, MemberRecord } from "./request.ts";
import { Applier } from "./server/applier.ts";
import { AttributePublisher } from "./server/attribute-publisher.ts";
import { ForwardedProposals } from "./server/forwarded-proposals.ts";
import { CorruptionCheck } from "./server/leader/corruption.ts";
import { LeaderTasks } from "./server/leader/leader-tasks.ts";
import { LeadershipTransfers } from "./server/leadership-transfers.ts";
import { LogWriter } from "./server/log-writer.ts";
import { type MemberIdentity, versionOf } from "./server/member-identity.ts";
import { MemberRemoval } from "./server/member-removal.ts";
import { Outbox } from "./server/outbox.ts";
import { PeerLinks } from "./server/peer-links.ts";
import { Proposals, type Settled } from "./server/proposals.ts";
import { type Read, Reads } from "./server/reads.ts";
import { divergenceText } from "./server/recovery-status.ts";
import { AuthRequestHandler } from "./server/requests/auth-request-handler.ts";
import { Authenticator } from "./server/requests/authentication.ts";
import { LeaseCalls } from "./server/requests/lease-calls.ts";
import { Quota } from "./server/requests/quota.ts";
import { RequestHandler } from "./server/requests/request-handler.ts";
import { StreamRequestHandler } from "./server/requests/stream-request-handler.ts";
import { Snapshots } from "./server/snapshots.ts";
import { StatusEvents } from "./server/status-events.ts";
import type { OpenedLog } from "./storage/open-log.ts";
import { WatchHub } from "./watch/hub.ts";

/** What a world provides when it starts a member. */
export interface MemberOptions {
  readonly identity: MemberIdentity;
  readonly config: MemberConfig;
  readonly backend: Backend;
  readonly random: Random;
  /** Number of this incarnation, from {@link nextIncarnation}. Higher than that of every earlier start. */
  readonly incarnation: number;
  readonly nowMs: number;
  /** Called after each applied operation on keys, leases, alarms or users, so that the world can measure it. */
  readonly onApplied?: (operation: string, ok: boolean) => void;
}

/** One member. A world passes inputs to `step` one after another and carries out the returned outputs. */
export class Member {
  readonly #identity: MemberIdentity;
  readonly #incarnation: number;
  readonly #config: MemberConfig;
  readonly #machine: StateMachine;
  readonly #raft: Raft;
  readonly #outbox: Outbox;
  readonly #proposals: Proposals;
  readonly #reads: Reads;
  readonly #leaseCalls: LeaseCalls;
  readonly #hub: WatchHub;
  readonly #applier: Applier;
  readonly #leadershipTransfers: LeadershipTransfers;
  readonly #links = new PeerLinks();
  readonly #authenticator: Authenticator;
  readonly #streamHandler: StreamRequestHandler;
  readonly #authHandler: AuthRequestHandler;
  readonly #quota: Quota;
  readonly #requestHandler: RequestHandler;
  readonly #leaderTasks: LeaderTasks;
  readonly #corruption: CorruptionCheck;
  readonly #logWriter: LogWriter;
  readonly #snapshots: Snapshots;
  readonly #forwardedProposals: ForwardedProposals;
  readonly #statusEvents: StatusEvents;
  readonly #attributePublisher: AttributePublisher;
  readonly #memberRemoval: MemberRemoval;
  readonly #onApplied: MemberOptions["onApplied"];
  #nowMs: number;

  private constructor(start: MemberOptions, machine: StateMachine, log: OpenedLog) {
    this.#identity = start.identity;
    this.#incarnation = start.incarnation;
    this.#config = start.config;
    this.#machine = machine;
    this.#onApplied = start.onApplied;
    this.#nowMs = start.nowMs;
    const { memberId, clusterId } = start.identity;
    const { config, incarnation } = start;
    const raft = new Raft({
      id: memberId,
      configuration: machine.membership.configuration,
      config,
      hardState: log.hardState,
      snapshotIndex: log.base.index,
      snapshotTerm: log.base.term,
      entries: log.entries,
      appliedIndex: machine.appliedIndex,
      random: start.random.fork("election"),
      incarnation,
      recoveryStatus: "checking",
      stateLoss: log.isDamaged ? "damaged entries" : undefined,
      leaveJoint: () =>
        encodeCommand({ id: { origin: memberId, incarnation, sequence: 0 }, request: { type: "leaveJoint" } }),
      wasVoter: (id) => machine.membership.get(id)?.wasVoter === true || machine.membership.isRemoved(id),
      hasServed: (id) => machine.membership.records.some((record) => record.memberId === id && record.name !== ""),
    });
    this.#raft = raft;
    const outbox = new Outbox({ clusterId, memberId, term: () => raft.term, config });
    this.#outbox = outbox;
    this.#proposals = new Proposals({ raft, links: this.#links, config, origin: memberId, incarnation });
    this.#reads = new Reads({ raft, config });
    this.#leaseCalls = new LeaseCalls({
      raft,
      reads: this.#reads,
      config,
      outbox,
      proposals: this.#proposals,
      incarnation,
      state: machine,
    });
    this.#hub = new WatchHub({
      source: machine.store,
      config,
      emit: (streamId, body) => outbox.watchReply(streamId, body),
    });
    this.#applier = new Applier({
      machine,
      hub: this.#hub,
      config,
      onApplied: (entry, applied) => this.#noteApplied(entry, applied),
    });
    this.#leadershipTransfers = new LeadershipTransfers({ raft, outbox, config });
    this.#authenticator = new Authenticator({ machine, config });
    this.#streamHandler = new StreamRequestHandler({
      raft,
      authenticator: this.#authenticator,
      machine,
      hub: this.#hub,
      leaseCalls: this.#leaseCalls,
      outbox,
      config,
    });
    this.#authHandler = new AuthRequestHandler({
      machine,
      config,
      outbox,
      proposals: this.#proposals,
      random: start.random.fork("token"),
    });
    const { backend } = start;
    this.#quota = new Quota({ raft, machine, backend, config, proposals: this.#proposals, outbox });
    this.#requestHandler = new RequestHandler({
      raft,
      machine,
      backend: start.backend,
      config,
      outbox,
      proposals: this.#proposals,
      reads: this.#reads,
      leaseCalls: this.#leaseCalls,
      authenticator: this.#authenticator,
      authHandler: this.#authHandler,
      transfers: this.#leadershipTransfers,
      links: this.#links,
      quota: this.#quota,
      random: start.random.fork("lease-id"),
    });
    this.#corruption = new CorruptionCheck({
      raft,
      machine,
      config,
      outbox,
      proposals: this.#proposals,
      incarnation,
      nowMs: start.nowMs,
    });
    this.#leaderTasks = new LeaderTasks({
      raft,
      links: this.#links,
      machine,
      config,
      proposals: this.#proposals,
      outbox,
      nowMs: start.nowMs,
      version: versionOf(start.identity),
    });
    this.#logWriter = new LogWriter({ raft, log: log.store, outbox });
    this.#snapshots = new Snapshots({
      id: memberId,
      raft,
      machine,
      backend: start.backend,
      config,
      outbox,
      writer: this.#logWriter,
      applier: this.#applier,
      hub: this.#hub,
    });
    this.#forwardedProposals = new ForwardedProposals({ memberId, raft, links: this.#links, machine, config, outbox });
    this.#statusEvents = new StatusEvents({ raft, outbox, alarms: machine.alarms.records });
    this.#attributePublisher = new AttributePublisher({
      raft,
      config,
      proposals: this.#proposals,
      outbox,
      identity: start.identity,
    });
    this.#memberRemoval = new MemberRemoval({ outbox, electionTicks: config.electionTicks });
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

  get raft(): RaftView {
    return this.#raft;
  }
  get identity(): MemberIdentity {
    return this.#identity;
  }
  /** The cluster version, such as 3.6.0; undefined until it is decided. */
  get clusterVersion(): string | undefined {
    const { version } = this.#machine.cluster;
    return version === undefined ? undefined : releaseText(version);
  }
  get appliedIndex(): LogIndex {
    return this.#machine.appliedIndex;
  }
  get currentRevision(): Revision {
    return this.#machine.store.currentRevision;
  }
  get compactRevision(): Revision {
    return this.#machine.store.compactRevision;
  }
  /** Highest revision up to which this member's backend has removed old entries; −1 when never. */
  get compactedPhysically(): number {
    return this.#machine.store.compactedPhysically;
  }
  get members(): readonly MemberRecord[] {
    return this.#machine.membership.records;
  }
  get alarms(): readonly AlarmRecord[] {
    return this.#machine.alarms.records;
  }
  /** True when work did not fit into the last step. A step without inputs continues it. */
  get hasPostponed(): boolean {
    return (
      this.#reads.hasPostponed ||
      this.#requestHandler.hasLongReads ||
      this.#applier.isBusy ||
      this.#hub.work.size + this.#leaseCalls.work.size + this.#corruption.work.size > 0
    );
  }
  /** True between two slices of one entry. */
  get isApplying(): boolean {
    return this.#machine.isApplying;
  }
  /** The part of {@link counts} that is cheap to read. */
  get readCounts(): MemberCounts["reads"] {
    return this.#reads.counts;
  }
  /** Counters of this incarnation. */
  get counts(): MemberCounts {
    const { store, counts: keys, lessor, auth } = this.#machine;
    const { pieces, entries, isPending } = store.compactionCounts;
    return {
      keys,
      liveKeys: store.liveKeyCount,
      compactedEntries: entries,
      compactionPieces: pieces,
      isCompacting: isPending,
      leases: lessor.counts,
      watches: this.#hub.counts,
      authRevision: auth.revision,
      writes: { waiting: this.#proposals.count, failed: this.#proposals.failed },
      reads: this.#reads.counts,
      snapshotsSent: this.#snapshots.sent,
      snapshotsReceived: this.#snapshots.received,
      snapshotFrom: this.#snapshots.arrivingFrom,
      isInstalling: this.#snapshots.isInstalling,
    };
  }
  /** True when that member was removed. It can never be added again. */
  isRemoved(memberId: MemberId): boolean {
    return this.#machine.membership.isRemoved(memberId);
  }
  /** Hash of the key space at a revision, to compare members; 0: the current revision. */
  hashKv(revision: number): ReturnType<StateMachine["hashKv"]> {
    return this.#machine.hashKv(revision);
  }

  /** Hash of users, roles and the authentication switch, to compare members. */
  authHash(): number {
    return this.#machine.auth.hash();
  }

  /** Returns why the caller may not make a call that needs the root role. For calls that the world answers itself. */
  refusalOfOperator(credential: Credential | undefined, nowMs: number): RefusalName | undefined {
    const caller = this.#authenticator.identify(credential, nowMs);
    if (caller.type === "refused") return caller.refusal;
    if (caller.type === "later") return "invalidAuthToken";
    return refusalOfRoot(this.#machine.auth, caller.identity);
  }

  /**
   * Like {@link hashKv} for the current revision, but reads only what was added since the last call. For frequent
   * comparisons.
   */
  runningHash(): ReturnType<StateMachine["runningHash"]> {
    return this.#machine.runningHash();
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
    this.#outbox.beginStep();
    this.#applier.beginStep();
    for (const input of inputs) {
      this.#take(input);
      // A deposed leader must not answer requests, including those that arrived in the same step as the higher term.
      if (this.#statusEvents.isDue) this.#advance();
    }
    if (this.#applier.isBusy) this.#apply();
    this.#advance();
    this.#servePostponed();
    this.#hub.work.endStep();
    this.#leaseCalls.work.endStep();
    this.#corruption.work.endStep();
    const { laterIncarnation, divergence } = this.#raft;
    if (laterIncarnation > 0) this.#outbox.push({ type: "staleIncarnation", incarnation: laterIncarnation });
    if (divergence !== undefined) this.#end("diverged", divergenceText(divergence, this.#raft, this.members));
    return this.#outbox.take();
  }

  #take(input: Input): void {
    this.#nowMs = input.nowMs;
    this.#raft.noteNow(input.nowMs);
    switch (input.type) {
      case "tick":
        this.#tick();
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

  #tick(): void {
    this.#raft.tick();
    this.#machine.tick();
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
    this.#snapshots.tick();
    this.#memberRemoval.tick();
    if (this.#corruption.mayServe) this.#attributePublisher.tick(this.#nowMs);
    this.#leaderTasks.tick(this.#nowMs);
    this.#endIfInconsistent(this.#corruption.tick(this.#nowMs));
  }

  #receive(message: PeerMessage): void {
    switch (message.type) {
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
        else if (message.type === "propose" || !this.#forwardedProposals.refusesConfiguration(message))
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
        if (message.type === "appendAccepted") this.#snapshots.acknowledged(message.from);
        else if (message.type === "heartbeatReply") this.#proposals.retry();
      }
    }
  }

  #backendSynced(writeId: WriteId): void {
    if (!this.#snapshots.backendSynced(writeId)) return;
    this.#authenticator.applied();
    this.#serve(this.#reads.applied(this.#machine.appliedIndex));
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
    this.#statusEvents.reportRecoveryStatus(this.members);
  }

  #carryOut(ready: Ready): void {
    for (const message of ready.messages) this.#outbox.send(message);
    this.#logWriter.write(ready);
    if (ready.committed.length > 0) {
      this.#applier.add(ready.committed);
      this.#apply();
    }
    for (const state of ready.readStates)
      this.#serve(this.#reads.proven(state, this.#machine.appliedIndex, this.#nowMs));
    if (ready.readStates.length > 0 && this.#applier.isBusy) this.#leaseCalls.renewEarly(this.#nowMs);
    for (const readContext of ready.readsAborted) this.#reads.aborted(readContext, this.#nowMs);
    for (const to of ready.snapshotsWanted) this.#snapshots.start(to);
    for (const command of ready.dropped) this.#forwardedProposals.refuse(command, "proposalDropped");
  }

  #noteApplied(entry: Entry, applied: Applied): void {
    if (applied.operation !== undefined) this.#onApplied?.(applied.operation, applied.result?.ok !== false);
    this.#proposals.noteApplied(entry);
    if (applied.reconfigured) this.#noteReconfigured();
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
    if (this.#reads.hasPostponed && !this.#outbox.isFull) {
      for (const { requestId, request, credential } of this.#reads.takePostponed()) {
        reached("read/postponed");
        this.#requestHandler.serve(requestId, request, credential, this.#nowMs);
        if (this.#outbox.isFull) break;
      }
    }
    this.#requestHandler.continueLongReads(this.#nowMs);
  }

  #serve(reads: readonly Read[]): void {
    for (const read of reads) {
      if (read.type === "request")
        this.#requestHandler.serveInTurn(read.requestId, read.request, read.credential, this.#nowMs);
      else if (read.type === "leaseCall") this.#leaseCalls.serve(read.callId, this.#nowMs);
      else this.#leaseCalls.servePeer(read.query, this.#nowMs);
    }
  }

  /** Lease calls have their own timeout. */
  #timeOut(read: Read): void {
    reached("read/timed-out");
    if (read.type === "request") this.#outbox.refuse(read.requestId, "timedOut");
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
