/*
 * Replaces log entries by the backend. Entries that are durable in the backend are dropped from the log. A follower
 * that needs dropped entries receives a copy of the whole backend.
 *
 * Both start with a request to make the backend durable, one at a time. While a received snapshot becomes durable, the
 * log must not change, because it is about to restart after the snapshot:
 *
 *     chunks ─▶ install complete ─▶ backend replaced ─▶ syncBackend ─ ─ ▶ log restarts after it ─▶ leader is told
 *
 * After a crash between any two of these steps, the member finds the old log with the old or the new backend. It can
 * start from both (storage/open-log.ts).
 * Source: Raft thesis §5. A snapshot is always the whole backend.
 */

import type { StateMachine } from "../apply/state-machine.ts";
import { assert } from "../assert.ts";
import type { MemberConfig } from "../config.ts";
import type { SnapshotCounts } from "../counts.ts";
import { reached } from "../coverage/reached.ts";
import { hexOf, indexOf, type LogIndex, type MemberId, noIndex, noTerm, type Term, type WriteId } from "../ids.ts";
import { openAppliedView } from "../mvcc/unfinished.ts";
import type { Backend, Checksum } from "../ports.ts";
import { membersOf } from "../raft/cluster-configuration.ts";
import type { AppendRejected, Configuration, SnapshotChunk, SnapshotChunkReply } from "../raft/message.ts";
import type { Raft } from "../raft/raft.ts";
import { SnapshotInbox, SnapshotOutbox } from "../storage/snapshot.ts";
import type { WatchHub } from "../watch/hub.ts";
import type { Applier } from "./applier.ts";
import type { LogWriter } from "./log-writer.ts";
import type { Outbox } from "./outbox.ts";

/**
 * A leader keeps at most the size of its backend for followers, because a snapshot is cheaper than more entries. A small
 * backend still gets this much, so that a burst of writes causes no snapshot. `catchUpBytesMax` bounds both.
 */
const catchUpBytesMin = 64 * 1024 * 1024;
/** Election timeouts between two attempts to drop entries that were kept for a follower. Writes may have stopped. */
const releaseTimeouts = 10;

/** What the rest of the member knows about the entries that are worth keeping for followers. */
interface Surroundings {
  /** Bytes in use in the backend. */
  backendBytes(): number;
  /** True while the disk or the memory is full. */
  isShortOfSpace(): boolean;
  isLost(id: MemberId): boolean;
}

/** The part of the state machine that snapshots use. */
interface AppliedState extends Pick<StateMachine, "appliedIndex" | "appliedTerm" | "lineage"> {
  readonly membership: { readonly configuration: Configuration };
}

interface InstalledSnapshot {
  readonly index: LogIndex;
  readonly term: Term;
  readonly configuration: Configuration;
}

/** What to do once the backend is durable. */
type BackendSync =
  | { readonly writeId: WriteId; readonly purpose: "compactLog"; readonly index: LogIndex }
  | { readonly writeId: WriteId; readonly purpose: "finishInstall"; readonly install: InstalledSnapshot };

export class Snapshots {
  readonly #raft: Raft;
  readonly #machine: AppliedState;
  readonly #config: MemberConfig;
  readonly #outbox: Pick<Outbox, "push" | "send" | "event">;
  readonly #surroundings: Surroundings;
  readonly #logWriter: LogWriter;
  readonly #hub: Pick<WatchHub, "isNotifying">;
  readonly #applier: Pick<Applier, "isBusy" | "beginLoad">;
  readonly #out: SnapshotOutbox;
  /** Transfers to members with a damaged backend. They have term 0, and continue in any role. */
  readonly #repairs: SnapshotOutbox;
  readonly #in: SnapshotInbox;
  #sync: BackendSync | undefined;
  /** Applied index at the last log compaction. After a start it is derived from the first index of the log. */
  #compactedAt: LogIndex;
  /** The log needs no entry up to this index, except for followers. */
  #droppableIndex = noIndex;
  /** Ticks since the last attempt to drop them. */
  #keptTicks = 0;
  readonly #isResponding = (id: MemberId): boolean => (this.#raft.progressOf(id)?.respondingTicks ?? 0) > 0;
  /** For metrics; see counts.ts. */
  readonly received = new Map<MemberId, number>();

  constructor(options: {
    readonly id: MemberId;
    readonly raft: Raft;
    readonly machine: AppliedState;
    readonly backend: Pick<Backend, "openView" | "beginInstall">;
    readonly config: MemberConfig;
    readonly outbox: Pick<Outbox, "push" | "send" | "event">;
    readonly writer: LogWriter;
    readonly hub: Pick<WatchHub, "isNotifying">;
    readonly applier: Pick<Applier, "isBusy" | "beginLoad">;
    readonly surroundings: Surroundings;
    readonly checksum?: Checksum | undefined;
  }) {
    const { id, machine, backend, config, checksum } = options;
    this.#raft = options.raft;
    this.#machine = machine;
    this.#config = config;
    this.#outbox = options.outbox;
    this.#logWriter = options.writer;
    this.#surroundings = options.surroundings;
    this.#hub = options.hub;
    this.#applier = options.applier;
    // Counted from the start of the log, not from the start of the member: a member that restarts often must compact
    // too.
    const begins = options.raft.firstIndex - 1 + config.snapshotCatchUpEntries;
    this.#compactedAt = indexOf(Math.min(machine.appliedIndex, begins));
    const sending = {
      config,
      id,
      checksum,
      openView: () => ({
        view: openAppliedView(backend),
        index: machine.appliedIndex,
        term: machine.appliedTerm,
        configuration: machine.membership.configuration,
      }),
    };
    this.#out = new SnapshotOutbox(sending);
    this.#repairs = new SnapshotOutbox(sending);
    this.#in = new SnapshotInbox({ backend, id, checksum });
  }

  /**
   * True while a received snapshot becomes durable. Raft then collects messages, but none leaves and no entry is
   * accepted.
   */
  get isInstalling(): boolean {
    return this.#sync?.purpose === "finishInstall";
  }

  // ---- sending -----------------------------------------------------------------------------------------------

  get arrivingFrom(): MemberId | undefined {
    return this.#in.from;
  }

  get sent(): ReadonlyMap<MemberId, Readonly<SnapshotCounts>> {
    return this.#out.counts;
  }

  start(to: MemberId): void {
    this.#raft.snapshotBegan(to, this.#machine.appliedIndex);
    for (const chunk of this.#out.start(to, this.#raft.term)) this.#send(chunk);
  }

  /**
   * Answers a member whose backend is damaged: see storage/backend-repair.ts. A sole voter that is not `normal` may have a
   * history of its own. Other members also answer while they check their disks, which may need the damaged member.
   */
  handleRepairRequest({ from, hintIndex }: AppendRejected): void {
    const { appliedIndex, membership } = this.#machine;
    const { voters } = membership.configuration;
    if (appliedIndex <= hintIndex || this.#repairs.isSending(from)) return;
    if (!membersOf(membership.configuration).includes(from)) return;
    if (this.#raft.recoveryStatus !== "normal" && voters.every((id) => id === this.#raft.id)) return;
    reached("disk/repair-without-leader", this.#raft.leaderId === undefined);
    for (const chunk of this.#repairs.start(from, noTerm)) this.#send(chunk);
  }

  handleReply(reply: SnapshotChunkReply): void {
    if (reply.term === noTerm) {
      for (const chunk of this.#repairs.handleReply(reply, noTerm)) this.#send(chunk);
      this.#repairs.endIfDelivered(reply.from);
      return;
    }
    if (!this.#raft.acceptSnapshotMessage(reply)) return;
    for (const chunk of this.#out.handleReply(reply, this.#raft.term)) this.#send(chunk);
  }

  /**
   * A follower acknowledged an append; its snapshot transfer ends if that covers the snapshot. This uses the progress
   * that Raft recorded, not the message: a message from an old term or a previous incarnation may name entries that the
   * follower does not have.
   */
  acknowledged(from: MemberId): void {
    const progress = this.#raft.progressOf(from);
    if (progress !== undefined) this.#out.acknowledged(from, progress.matchIndex);
  }

  /** Leadership is lost. The new leader sends its own snapshots. */
  stop(): void {
    this.#out.stop();
  }

  tick(delivering?: readonly MemberId[]): void {
    const { messages, aborted } = this.#out.tick(this.#raft.term, delivering, this.#isResponding);
    for (const message of messages) this.#send(message);
    for (const to of aborted) this.#raft.snapshotAborted(to);
    for (const message of this.#repairs.tick(noTerm, delivering).messages) this.#send(message);
    this.#in.dropObsolete(this.#raft);
    this.#keptTicks += 1;
    if (this.#keptTicks >= releaseTimeouts * this.#config.electionTicks && !this.isInstalling) this.#dropEntries();
  }

  #send(chunk: SnapshotChunk): void {
    this.#outbox.send({ ...chunk, lineage: this.#raft.lineage });
  }

  // ---- receiving ---------------------------------------------------------------------------------------------

  receive(chunk: SnapshotChunk): void {
    // A chunk without a term is late: the repair that asked for it has ended.
    if (chunk.term === noTerm) return;
    if (!this.#raft.acceptSnapshotMessage(chunk)) return;
    reached("snapshot/chunk-during-log-compaction", this.#sync?.purpose === "compactLog");
    // Only one change of the backend at a time. The leader sends the chunk again.
    if (this.#sync !== undefined || this.#applier.isBusy || this.#hub.isNotifying) return;
    const { reply, complete } = this.#in.receive(chunk);
    if (reply !== undefined) this.#outbox.send({ ...reply, term: this.#raft.term });
    if (complete === undefined) return;
    this.#in.finish();
    this.received.set(chunk.from, (this.received.get(chunk.from) ?? 0) + 1);
    const writeId = this.#logWriter.nextWriteId();
    this.#sync = { writeId, purpose: "finishInstall", install: complete };
    this.#outbox.push({ type: "syncBackend", writeId });
    this.#applier.beginLoad();
    assert(
      this.#machine.appliedIndex === complete.index,
      "an installed snapshot ends at its index",
      this.#machine.appliedIndex,
      complete.index,
    );
  }

  // ---- after the backend is durable ---------------------------------------------------------------------------

  /** Requests a durable backend once `snapshotEntries` entries were applied since the last log compaction. */
  maybeCompactLog(): void {
    const { appliedIndex } = this.#machine;
    if (this.#sync !== undefined || appliedIndex - this.#compactedAt < this.#config.snapshotEntries) return;
    const writeId = this.#logWriter.nextWriteId();
    this.#sync = { writeId, purpose: "compactLog", index: appliedIndex };
    this.#outbox.push({ type: "syncBackend", writeId });
  }

  /** Returns true when a snapshot has replaced this member's state. */
  backendSynced(writeId: WriteId): boolean {
    const sync = this.#sync;
    if (sync === undefined || sync.writeId !== writeId) return false;
    this.#sync = undefined;
    if (sync.purpose === "compactLog") this.#compactLog(sync.index);
    else this.#finishInstall(sync.install);
    return sync.purpose === "finishInstall";
  }

  /** The backend is durable up to `index`. Keeps `snapshotCatchUpEntries` entries before it for slow followers. */
  #compactLog(index: LogIndex): void {
    this.#compactedAt = index;
    this.#droppableIndex = indexOf(index - this.#config.snapshotCatchUpEntries);
    this.#dropEntries();
  }

  #dropEntries(): void {
    this.#keptTicks = 0;
    const wanted = this.#droppableIndex;
    if (wanted < this.#raft.firstIndex) return;
    const bytesMax = this.#catchUpBytes();
    const { isLost } = this.#surroundings;
    const { index: base, beyondLimit } = this.#raft.limitCompaction({ wanted, bytesMax, isLost });
    for (const id of beyondLimit) {
      const text = "a follower lacks more entries than the leader keeps for it, and needs a snapshot";
      this.#outbox.event({ type: "log", level: "warn", text, fields: { member: hexOf(id), bytesMax } });
    }
    const term = this.#raft.termAt(base);
    if (base < this.#raft.firstIndex || term === undefined) return;
    reached("disk/log-compacted");
    this.#logWriter.compact({ index: base, term });
    this.#raft.compactTo(base);
    this.#outbox.event({ type: "logCompacted", firstIndex: this.#raft.firstIndex });
  }

  #catchUpBytes(): number {
    if (this.#surroundings.isShortOfSpace()) return 0;
    const { catchUpBytesMax, thresholdMax } = this.#config;
    const worthKeeping = Math.max(Math.min(catchUpBytesMin, thresholdMax), this.#surroundings.backendBytes());
    return Math.min(worthKeeping, catchUpBytesMax);
  }

  /** The backend is durable at the snapshot. The log can restart after it, and the leader can be told. */
  #finishInstall(install: InstalledSnapshot): void {
    const keepsTail = this.#raft.termAt(install.index) === install.term;
    const installed = this.#raft.installSnapshot({ ...install, lineage: this.#machine.lineage });
    assert(installed, "a snapshot that was being installed is still ahead of the log", install.index);
    if (!keepsTail) this.#logWriter.restartBehind(install);
    this.#compactedAt = install.index;
    reached("snapshot/installed");
    this.#outbox.event({ type: "snapshotInstalled", index: install.index });
    this.#outbox.event({ type: "membersChanged" });
  }
}
