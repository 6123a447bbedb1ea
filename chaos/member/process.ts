/*
 * One running member with everything around it: log disk, backend, peer network, clock, servers. It opens the peer port
 * first, and serves clients only when the member has published itself to the cluster. Until then it answers
 * at most probes and Status. It stops in the opposite order.
 */

import { join } from "node:path";
import {
  ByteSlab,
  type Checksum,
  decodePeerMessage,
  encodePeerMessage,
  type Member,
  type MemberEvent,
} from "../../core/index.ts";
import { messageOf } from "../../core/text.ts";
import { watchHeap } from "./backend/heap-limit.ts";
import { type StartedCore, startCore } from "./bootstrap/core-start.ts";
import type { OpenedDirectory } from "./bootstrap/data-directory.ts";
import { addedMemberId, type StoredIdentity, writeIdentity } from "./bootstrap/identity.ts";
import { MarkRenewal } from "./bootstrap/original-mark.ts";
import { advanceTicks } from "./bootstrap/tick-advance.ts";
import { CallBridge } from "./calls/call-bridge.ts";
import { Passwords } from "./calls/passwords.ts";
import type { SignedTokens } from "./calls/signed-tokens.ts";
import type { StartGate } from "./calls/start-gate.ts";
import type { MemberClock } from "./clock.ts";
import type { DurableRecord } from "./disk/durable-record.ts";
import { SyncPolicy } from "./disk/sync-policy.ts";
import { LogDisk } from "./disk.ts";
import { exitCodeOf, exitCodes, stopTexts } from "./exit-codes.ts";
import { featureStates } from "./flags/feature-gates.ts";
import type { MemberFlags } from "./flags/flags.ts";
import type { GrpcTransport } from "./grpc/transport.ts";
import { interceptorChain, messageBytesMaxOf } from "./interceptors.ts";
import { EventLog } from "./log/event-log.ts";
import type { Log } from "./log/log.ts";
import { Loop, type StopReason } from "./loop.ts";
import type { CallMeter } from "./metrics/call-meter.ts";
import { Metrics } from "./metrics/metrics.ts";
import { PeerNetwork } from "./network.ts";
import { CommitNotices } from "./peers/commit-notices.ts";
import type { PeerDialler } from "./peers/dial.ts";
import { transferLeadership } from "./peers/leadership-transfer.ts";
import type { PeerAddress } from "./peers/link.ts";
import { termProblem } from "./peers/term-limit.ts";
import type { ClientAddresses } from "./ports/client-addresses.ts";
import type { Listeners, TlsBySide } from "./ports/listeners.ts";
import { createServers } from "./servers.ts";
import type { ServiceManager } from "./service-manager.ts";
import { StartError } from "./start-error.ts";
import { etcdVersion, storageVersionOf } from "./version.ts";
import type { OptionalRoutes } from "./web/optional-routes.ts";

export interface ProcessStart {
  readonly flags: MemberFlags;
  readonly log: Log;
  readonly directory: OpenedDirectory;
  readonly dialler: PeerDialler;
  readonly tlsBySide: TlsBySide;
  readonly clientAddresses: ClientAddresses;
  /** undefined: simple tokens, which the core creates. */
  readonly tokens: SignedTokens | undefined;
  readonly serviceManager: ServiceManager;
}

/** Time that calls in progress have to finish when the process is asked to stop. */
const graceMs = 2_000;
/** etcd logs a warning for a sync that takes longer. */
const slowSyncMs = 1_000;

/** The exit code, or why the caller must start the member once more: a later incarnation, or a damaged backend. */
type ProcessEnd = number | "again" | "damaged";

export class MemberProcess {
  /** Resolves when everything is closed. */
  readonly ended: Promise<ProcessEnd>;
  readonly #start: ProcessStart;
  readonly #member: Member;
  readonly #clock: MemberClock;
  readonly #passwords: Passwords;
  readonly #callBridge: CallBridge;
  readonly #network: PeerNetwork;
  readonly #commitNotices = new CommitNotices((message) => this.#network.send(message));
  readonly #metrics: Metrics;
  readonly #syncPolicy: SyncPolicy;
  readonly #disk: LogDisk;
  readonly #eventLog: EventLog;
  readonly #loop: Loop;
  readonly #calls: CallMeter;
  readonly #grpc: GrpcTransport;
  readonly #listeners: Listeners;
  readonly #routes: OptionalRoutes;
  readonly #gate: StartGate;
  /** Time of the first tick. */
  #startedMs: number | undefined;
  #markRenewal: MarkRenewal | undefined;
  readonly #end = Promise.withResolvers<ProcessEnd>();
  #ending = false;
  #isServing = false;
  #stopTickAdvance: () => void = () => {};
  #stopHeapWatch: () => void = () => {};

  /** @throws StartError if the content of the directory does not allow a start, or a port is in use */
  static async start(start: ProcessStart): Promise<MemberProcess> {
    const core = startCore(start);
    const process = new MemberProcess(start, core);
    core.onApplied((operation, ok) => process.#noteApplied(operation, ok));
    await process.#listeners.open().catch((error: Error) => {
      throw new StartError("listen failed", error.message);
    });
    start.directory.backend.onDamage = ({ finding }) => process.#stopForRepair(finding);
    process.#network.start();
    process.#loop.start(core.outputs);
    process.#stopTickAdvance = advanceTicks({
      member: core.member,
      config: start.flags.config,
      network: process.#network,
      tick: () => process.#loop.step({ type: "tick" }),
    });
    start.directory.reserve.watch({
      onChange: (isFull) => process.#loop.step({ type: "diskSpace", isFull }),
      onCheck: () => process.#loop.retryCommit(),
    });
    process.#markRenewal = new MarkRenewal({
      walDirectory: start.directory.walDirectory,
      raft: core.member.raft,
      onFailure: (error) =>
        start.log.warn("cannot mark the data directory as the original", { error: messageOf(error) }),
    });
    process.#stopHeapWatch = watchHeap((isFull) => process.#loop.step({ type: "memorySpace", isFull }));
    return process;
  }

  /** Creates the parts in order: a part may use those before it at once, and later ones only in its callbacks. */
  private constructor(start: ProcessStart, core: StartedCore) {
    this.#start = start;
    this.#member = core.member;
    this.#clock = core.clock;
    this.ended = this.#end.promise;
    const { flags, directory, log, tlsBySide, tokens } = start;
    this.#passwords = this.#createPasswords();
    this.#network = this.#createNetwork(core.checksum);
    this.#metrics = this.#createMetrics();
    this.#callBridge = this.#createCallBridge(tokens, core);
    this.#syncPolicy = new SyncPolicy(() => flags.walHome === undefined && directory.backend.pendingWrites > 0);
    this.#disk = this.#createDisk(core.durable);
    this.#eventLog = this.#createEventLog();
    this.#loop = this.#createLoop();
    const parts = { flags, log, member: this.#member, metrics: this.#metrics, callBridge: this.#callBridge };
    const nowMs = (): number => this.#clock.nowMs();
    const { memberId, clusterId } = directory.identity;
    const { calls, target } = interceptorChain({
      ...parts,
      identity: { memberId, clusterId },
      backend: directory.backend,
      commitNow: () => this.#loop.commitNow(),
      tokens,
      nowMs,
    });
    this.#calls = calls;
    this.#gate = target;
    const servers = {
      ...parts,
      directory,
      tlsBySide,
      clientAddresses: start.clientAddresses,
      network: this.#network,
      target,
      nowMs,
    };
    const { grpc, listeners, routes } = createServers(servers);
    this.#grpc = grpc;
    this.#listeners = listeners;
    this.#routes = routes;
  }

  get core(): Pick<Member, "raft" | "members"> {
    return this.#member;
  }

  get isServing(): boolean {
    return this.#isServing && !this.#ending;
  }

  // ---- parts ---------------------------------------------------------------------------------------------------

  #createPasswords(): Passwords {
    const { flags } = this.#start;
    return new Passwords({
      cost: flags.bcryptCost,
      onHashed: (requestId, hash) => this.#loop.step({ type: "passwordHashed", requestId, hash }),
      onChecked: (requestId, matches) => this.#loop.step({ type: "passwordChecked", requestId, matches }),
      onFailure: (error) => this.#start.log.error("cannot process a password", { error: messageOf(error) }),
    });
  }

  #createCallBridge(tokens: SignedTokens | undefined, { unsentAnswers }: StartedCore): CallBridge {
    const { flags } = this.#start;
    const member = this.#member;
    return new CallBridge({
      durations: this.#metrics.durations,
      unsentAnswers,
      submit: (input) => this.#loop.step(input),
      ...(tokens === undefined ? {} : { signToken: (...login) => tokens.sign(...login) }),
      chooseMemberId: (peerUrls) => addedMemberId(peerUrls, Date.now()),
      fragmentBytesMax: messageBytesMaxOf(flags.config),
      facts: {
        version: etcdVersion,
        get storageVersion() {
          return storageVersionOf(member.clusterVersion);
        },
        quotaBytes: Math.max(0, flags.config.quotaBytes),
      },
    });
  }

  #createNetwork(checksum: Checksum): PeerNetwork {
    const { flags, directory, dialler, log } = this.#start;
    const { memberId, clusterId } = directory.identity;
    // Received entries stay in the log, and would keep sent messages of the same slab in memory.
    const [sent, received] = [new ByteSlab(), new ByteSlab()];
    return new PeerNetwork({
      memberId,
      clusterId,
      restoredFrom: directory.identity.restoredFrom,
      peers: this.#peers(),
      peerUrls: flags.advertisePeerUrls,
      connect: dialler.connect,
      isRemoved: (id) => this.#member.isRemoved(id),
      onRemoved: (by) =>
        this.#loop.step({ type: "peerMessage", message: { type: "memberRemoved", from: by, to: memberId } }),
      onLink: (id, connected) => this.#loop.step({ type: "peerLink", memberId: id, connected }),
      encode: (message, version) => encodePeerMessage(message, version, sent, checksum),
      decode: (bytes) => decodePeerMessage(bytes, received, checksum),
      problemOf: (message) => termProblem(message, this.#member.raft.term),
      onMessage: (message) => {
        this.#commitNotices.noteReceived(message);
        this.#loop.step({ type: "peerMessage", message });
      },
      log,
      readTimeoutMs: flags.peerTimeouts.readMs,
      writeTimeoutMs: flags.peerTimeouts.writeMs,
    });
  }

  #createMetrics(): Metrics {
    const { flags, directory } = this.#start;
    const { config } = flags;
    const { memberId } = directory.identity;
    return new Metrics({
      member: this.#member,
      memberId,
      version: etcdVersion,
      quotaBytes: config.quotaBytes,
      features: featureStates({
        CompactHashCheck: config.compactHashCheckMs > 0,
        FastLeaseKeepAlive: config.fastKeepAlive,
        PriorityRequest: config.priorityRevokes,
        InitialCorruptCheck: config.initialCorruptCheck,
        LeaseCheckpoint: config.leaseCheckpoints,
        LeaseCheckpointPersist: config.leaseCheckpoints,
      }),
      backend: directory.backend,
      tickMs: config.tickMs,
      slowApplyMs: flags.warnApplyMs,
      extensive: flags.extensiveMetrics,
      calls: () => this.#calls,
      traffic: this.#network.traffic,
    });
  }

  #createDisk(durable: DurableRecord | undefined): LogDisk {
    const { flags, directory } = this.#start;
    return new LogDisk({
      directory: directory.walDirectory,
      fsync: flags.fsync,
      onDone: (writeId) => this.#loop.step({ type: "writeDone", writeId }),
      onFailure: (error) =>
        this.#loop.fail({ kind: "disk", text: `the log could not be written: ${error.message}; ${remedyFor(error)}` }),
      reserve: directory.reserve,
      points: directory.points,
      policy: this.#syncPolicy,
      durable,
      onBatch: (batch) => this.#noteBatch(batch),
    });
  }

  #createEventLog(): EventLog {
    const { flags, directory, log } = this.#start;
    const { clusterId } = directory.identity;
    return new EventLog({
      log,
      clusterId,
      member: this.#member,
      tickMs: flags.config.tickMs,
      readRetryMs: flags.config.readRetryMs,
      requestTimeoutMs: flags.config.requestTimeoutMs,
      quotaBytes: flags.config.quotaBytes,
      isConnected: (memberId) => this.#network.traffic.active.get(memberId) === 1,
      isDiskFull: () => directory.reserve.isFull,
    });
  }

  #createLoop(): Loop {
    const { flags, directory } = this.#start;
    return new Loop(this.#member, {
      clock: this.#clock,
      tickMs: flags.config.tickMs,
      commitMs: flags.backendCommitMs,
      commitWrites: flags.backendCommitWrites,
      backend: directory.backend,
      disk: this.#disk,
      reserve: directory.reserve,
      network: {
        send: (message) => {
          if (message.type === "heartbeat") this.#metrics.noteHeartbeat(message.to);
          this.#commitNotices.send(message);
        },
        delivering: () => this.#network.delivering(),
      },
      callBridge: this.#callBridge,
      passwords: this.#passwords,
      points: directory.points,
      onEvent: (event) => this.#note(event),
      onSent: (message) => this.#eventLog.sent(message),
      onStop: (reason) => {
        if (reason.kind === "removed") this.#leave(reason.text);
        else this.#fail(reason.kind === "diverged" ? this.#recordDivergence(reason) : reason);
      },
      onLaterIncarnation: (incarnation) => this.#startAgain(incarnation),
      onCommit: (durationMs) => this.#metrics.noteCommit(durationMs),
      onStep: (atMs, inputs) => {
        this.#metrics.noteStep(atMs, this.#member.isApplying);
        this.#syncPolicy.noteInputs(inputs);
      },
      onStepped: (startedMs) => this.#metrics.noteStepEnd(startedMs, this.#clock.nowMs),
      onTicked: (atMs) => {
        this.#metrics.noteTick(atMs);
        this.#eventLog.afterTick(atMs);
        this.#maybeExplainWait(atMs);
      },
    });
  }

  // ---- running -------------------------------------------------------------------------------------------------

  /**
   * Returns the members to connect to: the member list, and while that lacks this member, also the members that it
   * found when it joined.
   */
  #peers(): PeerAddress[] {
    const { directory } = this.#start;
    const { memberId, contacts } = directory.identity;
    const known = this.#member.members;
    const isCaughtUp = known.some((record) => record.memberId === memberId);
    const records = isCaughtUp
      ? known
      : [...contacts, ...known.filter((record) => !contacts.some((other) => other.memberId === record.memberId))];
    return records.map((record) => ({ memberId: record.memberId, addresses: record.peerUrls }));
  }

  #serveClients(): void {
    // Only the backend shows that the member had a log. With an empty one, a start without its --wal-dir would look new.
    this.#loop.commitNow();
    this.#gate.release();
    this.#listeners
      .serveClients()
      .then(() => {
        this.#isServing = true;
        this.#start.log.info("ready to serve client requests");
        this.#start.serviceManager.ready();
      })
      .catch((error: unknown) => this.#listenerFailed(error));
  }

  /**
   * Lets probes and Status reach a member whose start is stuck without a leader. An ordinary start accepts no client
   * before it serves, so that a client with several endpoints uses the others.
   */
  #maybeExplainWait(nowMs: number): void {
    const { raft } = this.#member;
    this.#startedMs ??= nowMs;
    if (this.#isServing || this.#ending || raft.leaderId !== undefined) return;
    const { electionTimeoutMs, config } = this.#start.flags;
    const patienceMs = raft.recoveryStatus === "recovering" ? electionTimeoutMs : config.requestTimeoutMs;
    if (nowMs - this.#startedMs < patienceMs) return;
    this.#listeners.acceptClients().catch((error: unknown) => this.#listenerFailed(error));
  }

  #listenerFailed(error: unknown): void {
    this.#loop.fail({ kind: "listener", text: `listener failed: ${messageOf(error)}` });
  }

  #note(event: MemberEvent): void {
    this.#eventLog.write(event);
    this.#routes.note(event);
    if (event.type === "published") this.#serveClients();
    else if (event.type === "membersChanged") this.#network.setPeers(this.#peers());
    else if (event.type === "leaderChanged") this.#metrics.noteLeader(event.leaderId !== undefined);
  }

  #noteApplied(operation: string, ok: boolean): void {
    const tookMs = this.#metrics.noteApplied(operation, ok);
    const { flags, log } = this.#start;
    if (tookMs < flags.warnApplyMs) return;
    const fields = {
      took: `${tookMs.toFixed(1)}ms`,
      "expected-duration": `${flags.warnApplyMs}ms`,
      request: operation,
    };
    log.warn("apply request took too long", fields);
  }

  #noteBatch(batch: { readonly writeMs: number; readonly syncMs: number; readonly bytes: number }): void {
    this.#metrics.noteFsync(batch);
    if (batch.syncMs < slowSyncMs) return;
    this.#start.log.warn("slow fdatasync", { took: `${batch.syncMs.toFixed(1)}ms`, "expected-duration": "1s" });
  }

  // ---- shutdown ------------------------------------------------------------------------------------------------

  /**
   * Stops the member after a signal: transfers leadership, accepts no new calls, waits for calls in progress, and
   * flushes log and backend.
   */
  stop(signal: string): void {
    this.#endAfter(() => this.#stop(signal));
  }

  /**
   * Runs a shutdown, once, and ends with its result. If a step fails, the process must still end: nothing is
   * acknowledged any more.
   */
  #endAfter(shutdown: () => Promise<ProcessEnd>, { isRestart = false } = {}): void {
    if (this.#ending) return;
    this.#ending = true;
    // systemd would kill a process that announces its end and then continues.
    if (!isRestart) this.#start.serviceManager.stopping();
    shutdown().then(this.#end.resolve, (error: unknown) => {
      this.#start.log.fatal("cannot stop in order", { error: messageOf(error) });
      this.#end.resolve(exitCodes.failed);
    });
  }

  async #stop(signal: string): Promise<number> {
    const { log } = this.#start;
    log.info("received signal; shutting down", { signal: signalNames[signal] ?? signal });
    const urls = {
      name: this.#start.flags.name,
      "data-dir": this.#start.flags.dataDirectory,
      "advertise-peer-urls": this.#start.flags.advertisePeerUrls,
      "advertise-client-urls": this.#start.flags.advertiseClientUrls,
    };
    log.info("closing etcd server", urls);
    await transferLeadership({
      ...{ member: this.#member, network: this.#network, callBridge: this.#callBridge, log },
      tickMs: this.#start.flags.config.tickMs,
    });
    this.#listeners.stopListening();
    await this.#grpc.announceStop(graceMs);
    await Promise.race([this.#callBridge.drain(), new Promise((resolve) => setTimeout(resolve, graceMs).unref())]);
    const exitCode = await this.#close();
    log.info("closed etcd server", urls);
    return exitCode;
  }

  /** Stops after the member was removed from the cluster. It must not start again. */
  #leave(reason: string): void {
    this.#endAfter(async () => {
      const { log } = this.#start;
      log.error("server error", { error: reason });
      log.warn("data-dir used by this member must be removed");
      this.#listeners.stopListening();
      return this.#close();
    });
  }

  /**
   * Other members know a later incarnation of this member, so they ignore this one. Stores that number, so that the
   * next start gets a higher one.
   */
  #startAgain(incarnation: number): void {
    this.#endAfter(async () => {
      const { log, directory } = this.#start;
      log.warn(
        "restarting: other members know a later incarnation of this member; either its data directory is an old copy and its clock is wrong, or another process runs on a copy of its data directory",
        {
          start: directory.identity.incarnation,
          "later-start": incarnation,
        },
      );
      this.#storeIdentity({ incarnation });
      this.#listeners.stopListening();
      const exitCode = await this.#close();
      return exitCode === exitCodes.asked ? "again" : exitCode;
    });
  }

  /** Ends like a crash, because the failed read may have interrupted an entry. The next start repairs the backend. */
  #stopForRepair(finding: string): void {
    this.#loop.stop();
    this.#start.log.error("restarting: the backend is damaged", { error: finding });
    this.#endAfter(
      async () => {
        this.#listeners.stopListening();
        await this.#disk.close();
        this.#callBridge.abandon();
        await this.#grpc.stop(0);
        this.#closeRest();
        return "damaged";
      },
      { isRestart: true },
    );
  }

  /** Makes the reason durable, so that no later start replaces the data. Returns the reason to report. */
  #recordDivergence(reason: StopReason): StopReason {
    const changes = { history: { divergence: reason.text } };
    try {
      try {
        this.#storeIdentity(changes);
      } catch {
        // The disk may be full. Any other failure happens again, and is reported then.
        this.#start.directory.reserve.release();
        this.#storeIdentity(changes);
      }
      return reason;
    } catch (error) {
      const failure = `the divergence could not be recorded (${messageOf(error)}), so nothing prevents the next start: do not start this member again`;
      return { kind: "divergedUnrecorded", text: `${failure}; ${reason.text}` };
    }
  }

  #storeIdentity(changes: Partial<StoredIdentity>): void {
    const { flags, directory } = this.#start;
    writeIdentity(join(flags.dataDirectory, "member"), { ...directory.identity, ...changes });
  }

  /** @returns the exit code */
  async #close(): Promise<number> {
    const { log, directory } = this.#start;
    this.#loop.stop();
    this.#callBridge.abandon();
    await this.#disk.close();
    await this.#markRenewal?.finish();
    let exitCode: number = exitCodes.asked;
    try {
      directory.backend.commit();
    } catch (error) {
      exitCode = exitCodes.failed;
      log.error("cannot commit the backend", {
        error: messageOf(error),
      });
    }
    await this.#grpc.stop(graceMs);
    this.#closeRest();
    return exitCode;
  }

  /** Stops immediately after a failure. Nothing is acknowledged or written any more. */
  #fail(reason: StopReason): void {
    this.#ending = true;
    this.#start.log.fatal(`stopping: ${stopTexts[reason.kind]}`, { error: reason.text });
    this.#callBridge.abandon();
    this.#grpc
      .stop(0)
      .catch((error: unknown) => this.#start.log.error("cannot close connections", { error: messageOf(error) }));
    this.#closeRest();
    this.#end.resolve(exitCodeOf[reason.kind]);
  }

  #closeRest(): void {
    this.#stopTickAdvance();
    this.#stopHeapWatch();
    this.#markRenewal?.stop();
    this.#start.directory.reserve.stop();
    this.#passwords.stop();
    this.#listeners.destroyClients();
    this.#network.stop();
    this.#listeners.destroyPeers();
    this.#start.directory.backend.close();
    this.#start.directory.lock.release();
  }
}

/** Go's names of signals. */
const signalNames: { readonly [signal: string]: string } = { SIGTERM: "terminated", SIGINT: "interrupt" };

/** Tells the operator what to do about a failed log. No acknowledged write is lost: it was synced before. */
const remedyFor = (error: Error): string =>
  "code" in error && error.code === "ENOSPC"
    ? "free some disk space and start the member again; no acknowledged write is lost"
    : "check the disk, then start the member again; no acknowledged write is lost";
