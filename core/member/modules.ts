/*
 * Creates the modules of one member and connects them. Each module receives only modules that were created before it.
 */

import { encodeCommand, isWrite } from "../apply/command.ts";
import type { Applied, RoomOf, StateMachine } from "../apply/state-machine.ts";
import type { MemberConfig } from "../config.ts";
import { AnswerMemory, noCaller, type UnsentAnswerBytes } from "../mvcc/answer-memory.ts";
import type { Backend, Checksum, Random } from "../ports.ts";
import type { Entry } from "../raft/message.ts";
import { Raft } from "../raft/raft.ts";
import type { HistoryRecord } from "../raft/recovery/history-record.ts";
import type { DiskEvidence } from "../raft/recovery/recovery-state.ts";
import { Applier } from "../server/applier.ts";
import { AttributePublisher } from "../server/attribute-publisher.ts";
import { ForwardedProposals } from "../server/forwarded-proposals.ts";
import { CorruptionCheck } from "../server/leader/corruption.ts";
import { LeaderTasks } from "../server/leader/leader-tasks.ts";
import { LeadershipTransfers } from "../server/leadership-transfers.ts";
import { LogWriter } from "../server/log-writer.ts";
import { type MemberIdentity, versionOf } from "../server/member-identity.ts";
import { MemberRemoval } from "../server/member-removal.ts";
import { Outbox } from "../server/outbox.ts";
import { PeerLinks } from "../server/peer-links.ts";
import { Proposals } from "../server/proposals.ts";
import { Reads } from "../server/reads.ts";
import { AuthRequestHandler } from "../server/requests/auth-request-handler.ts";
import { Authenticator } from "../server/requests/authentication.ts";
import { LeaseCalls } from "../server/requests/lease-calls.ts";
import { Quota } from "../server/requests/quota.ts";
import { RequestHandler } from "../server/requests/request-handler.ts";
import { StreamRequestHandler } from "../server/requests/stream-request-handler.ts";
import { Streams } from "../server/requests/streams.ts";
import { WatchRights } from "../server/requests/watch-rights.ts";
import { Snapshots } from "../server/snapshots.ts";
import { StatusEvents } from "../server/status-events.ts";
import { type BackgroundWork, StepBudget } from "../step-budget.ts";
import type { OpenedLog } from "../storage/open-log.ts";
import { WatchHub } from "../watch/hub.ts";

/** What a world provides when it starts a member. */
export interface MemberOptions {
  readonly identity: MemberIdentity;
  readonly config: MemberConfig;
  readonly backend: Backend;
  readonly random: Random;
  /** For snapshots. Default: the core's own. */
  readonly checksum?: Checksum;
  /** Number of this incarnation, from {@link nextIncarnation}. Higher than that of every earlier start. */
  readonly incarnation: number;
  /** Whether the disk is the one that the previous incarnation wrote. Default: `unknown`. */
  readonly disk?: DiskEvidence;
  /** As the world has last stored it. Default: empty. */
  readonly history?: HistoryRecord;
  readonly nowMs: number;
  /** The memory of the answers that the world has not sent yet. Default: none. */
  readonly unsentAnswerBytes?: UnsentAnswerBytes;
  /** Called after each applied operation on keys, leases, alarms or users, so that the world can measure it. */
  readonly onApplied?: (operation: string, ok: boolean) => void;
}

export type Modules = Readonly<ReturnType<typeof createModules>>;

/** @param onApplied called after each entry, in log order */
export function createModules(
  start: MemberOptions,
  machine: StateMachine,
  log: OpenedLog,
  onApplied: (entry: Entry, applied: Applied) => void,
) {
  const { memberId, clusterId } = start.identity;
  const { backend, config, incarnation, nowMs } = start;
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
    disk: start.disk,
    lineage: machine.lineage,
    isWrite,
    hasRemovedMembers: machine.membership.hasRemovedMembers,
    leaveJoint: () =>
      encodeCommand({ id: { origin: memberId, incarnation, sequence: 0 }, request: { type: "leaveJoint" } }),
    wasVoter: (id) => machine.membership.get(id)?.wasVoter === true || machine.membership.isRemoved(id),
    hasServed: (id) => machine.membership.records.some((record) => record.memberId === id && record.name !== ""),
  });
  const budget = new StepBudget(config);
  const outbox = new Outbox({ clusterId, memberId, term: () => raft.term, budget });
  const links = new PeerLinks();
  const forwardedProposals = new ForwardedProposals({ memberId, raft, links, machine, config, outbox });
  const proposals = new Proposals({
    raft,
    links,
    config,
    origin: memberId,
    incarnation,
    promotions: forwardedProposals,
  });
  const reads = new Reads({ raft, config });
  const streams = new Streams(config);
  const leaseCalls = new LeaseCalls({ raft, reads, config, outbox, proposals, streams, incarnation, state: machine });
  const hub = new WatchHub({
    source: machine.store,
    config,
    budget,
    emit: (streamId, body) => outbox.watchReply(streamId, body),
  });
  const answerMemory = new AnswerMemory(config, start.unsentAnswerBytes);
  const roomOf: RoomOf = (id) => (proposals.hasCaller(id) ? answerMemory.newRoom() : noCaller);
  const applier = new Applier({ machine, hub, budget, config, roomOf, onApplied });
  const leadershipTransfers = new LeadershipTransfers({ raft, outbox, config });
  const authenticator = new Authenticator({ machine, config });
  const watchRights = new WatchRights({ auth: machine.auth, authenticator, hub, streams });
  const streamHandler = new StreamRequestHandler({
    reads,
    raft,
    authenticator,
    machine,
    hub,
    watchRights,
    leaseCalls,
    streams,
    outbox,
    config,
  });
  const authHandler = new AuthRequestHandler({
    authenticator,
    machine,
    config,
    outbox,
    proposals,
    random: start.random.fork("token"),
  });
  const quota = new Quota({ raft, machine, backend, config, proposals, outbox });
  const requestHandler = new RequestHandler({
    raft,
    machine,
    backend,
    config,
    outbox,
    proposals,
    reads,
    leaseCalls,
    authenticator,
    authHandler,
    transfers: leadershipTransfers,
    links,
    quota,
    budget,
    answerMemory,
    random: start.random.fork("lease-id"),
  });
  const corruption = new CorruptionCheck({ raft, machine, config, outbox, proposals, incarnation, nowMs });
  const leaderTasks = new LeaderTasks({
    raft,
    links,
    machine,
    config,
    proposals,
    outbox,
    nowMs,
    version: versionOf(start.identity),
  });
  const logWriter = new LogWriter({ raft, log: log.store, outbox });
  const snapshots = new Snapshots({
    id: memberId,
    raft,
    machine,
    backend,
    config,
    outbox,
    writer: logWriter,
    surroundings: {
      backendBytes: () => backend.size().usedBytes,
      isShortOfSpace: () => quota.isShortOfSpace,
      isLost: (id) => links.isLost(id),
    },
    applier,
    hub,
    checksum: start.checksum,
  });
  const statusEvents = new StatusEvents({ raft, outbox, alarms: machine.alarms.records });
  const attributePublisher = new AttributePublisher({ raft, config, proposals, outbox, identity: start.identity });
  const memberRemoval = new MemberRemoval({ outbox, electionTicks: config.electionTicks });
  const background: readonly BackgroundWork[] = [
    ...hub.background,
    machine.store.compaction,
    leaseCalls.work,
    corruption.work,
  ];
  return {
    budget,
    background,
    machine,
    raft,
    outbox,
    proposals,
    reads,
    leaseCalls,
    hub,
    applier,
    leadershipTransfers,
    authenticator,
    streamHandler,
    watchRights,
    authHandler,
    quota,
    requestHandler,
    corruption,
    leaderTasks,
    logWriter,
    snapshots,
    forwardedProposals,
    statusEvents,
    attributePublisher,
    memberRemoval,
    links,
  };
}
