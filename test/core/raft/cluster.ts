/*
 * Raft members without the rest of a server. Each has a disk, and a state machine that is the list of applied entries.
 * The writes of a disk finish in order, and a crash loses unfinished ones. Nothing happens by itself: the test decides
 * which message arrives and which write finishes.
 */
import { assert } from "../../../core/assert.ts";
import { emptyBytes, utf8Decode, utf8Encode } from "../../../core/bytes/bytes.ts";
import { defaultMemberConfig, type MemberConfig } from "../../../core/config.ts";
import {
  hexOf,
  indexOf,
  type LogIndex,
  type MemberId,
  memberIdOf,
  noIndex,
  noTerm,
  type Term,
} from "../../../core/ids.ts";
import type { Random } from "../../../core/ports.ts";
import { votersOf } from "../../../core/raft/cluster-configuration.ts";
import { describeConfiguration, describeEntry } from "../../../core/raft/describe.ts";
import { blankHardState } from "../../../core/raft/hard-state.ts";
import { lineageEndingIn, withTerm } from "../../../core/raft/lineage.ts";
import type {
  Configuration,
  Entry,
  HardState,
  Lineage,
  RaftMessage,
  SnapshotChunk,
} from "../../../core/raft/message.ts";
import { Raft } from "../../../core/raft/raft.ts";
import type { Ready } from "../../../core/raft/ready.ts";
import { type HistoryRecord, refusalOfStart } from "../../../core/raft/recovery/history-record.ts";
import type { DiskEvidence } from "../../../core/raft/recovery/recovery-state.ts";
import { divergenceText } from "../../../core/server/recovery-status.ts";

/** What survives a crash. */
export interface Disk {
  hardState: HardState;
  baseIndex: LogIndex;
  baseTerm: Term;
  entries: Entry[];
  /** The applied state as of the last compaction or installed snapshot. */
  state: readonly Entry[];
  configuration: Configuration;
  history: HistoryRecord;
}

type Write =
  | {
      readonly type: "log";
      readonly hardState: HardState | undefined;
      readonly entries: readonly Entry[];
      readonly messages: RaftMessage[];
    }
  | {
      readonly type: "snapshot";
      readonly hardState: HardState;
      readonly index: LogIndex;
      readonly term: Term;
      readonly state: readonly Entry[];
      readonly configuration: Configuration;
      readonly keepsTail: boolean;
      readonly messages: RaftMessage[];
    };

export interface Node {
  readonly id: MemberId;
  readonly disk: Disk;
  raft: Raft;
  /** Unfinished writes, oldest first. */
  writes: Write[];
  /** All applied entries, from index 1. */
  applied: Entry[];
  isUp: boolean;
  /** What the next start knows of the disk. */
  evidence?: DiskEvidence;
  /** Its messages arrive without a lineage, as those of release 0.6.0. */
  isOld?: boolean;
  incarnation: number;
  /** Read contexts served: context → read index. */
  readonly served: Map<number, LogIndex>;
}

/** Encodes a configuration as the data of an entry: JSON, with ids as strings. */
export function configurationData(configuration: Configuration): Uint8Array {
  return utf8Encode(JSON.stringify(configuration, (_key, value) => (typeof value === "bigint" ? `${value}` : value)));
}

function readConfiguration(data: Uint8Array): Configuration {
  const texts: { [part in keyof Configuration]: string[] } = JSON.parse(utf8Decode(data));
  const ids = (part: readonly string[]): MemberId[] => part.map((text) => memberIdOf(BigInt(text)));
  return { voters: ids(texts.voters), outgoing: ids(texts.outgoing), learners: ids(texts.learners) };
}

const lineageOf = (applied: readonly Entry[]): Lineage =>
  applied.reduce(
    (lineage, entry) => (lineage.at(-1)?.term === entry.term ? lineage : withTerm(lineage, entry)),
    lineageEndingIn([], { index: noIndex, term: noTerm }),
  );

export interface ClusterOptions {
  readonly configuration: Configuration;
  /** Members that are in no configuration yet. */
  readonly spare?: readonly MemberId[];
  readonly config?: Partial<MemberConfig>;
  readonly random: (id: MemberId) => Random;
  /** Writes wait for {@link Cluster.persist}; otherwise they finish at once. */
  readonly isDiskSlow: boolean;
  /** A leader leaves a joint configuration by itself; otherwise the test must propose that. */
  readonly leavesJoint?: boolean;
  /** A starting member asks the others whether it lost state; otherwise it trusts its disk. */
  readonly asksOthers?: boolean;
}

export class Cluster {
  readonly nodes: readonly Node[];
  /** Sent and neither delivered nor lost, oldest first. */
  inFlight: RaftMessage[] = [];
  /** Descriptions of what happened since the test last cleared this list. */
  events: string[] = [];
  private readonly options: ClusterOptions;
  private readonly config: MemberConfig;
  /** State machine contents of sent snapshots, by transfer. */
  private readonly snapshots: (readonly Entry[])[] = [];

  constructor(options: ClusterOptions) {
    this.options = options;
    this.config = { ...defaultMemberConfig, ...options.config };
    const { voters, outgoing, learners } = options.configuration;
    const ids = [...new Set([...voters, ...outgoing, ...learners, ...(options.spare ?? [])])].sort((a, b) =>
      a < b ? -1 : 1,
    );
    this.nodes = ids.map((id) => this.newNode(id));
  }

  node(id: MemberId): Node {
    const found = this.nodes.find((node) => node.id === id);
    if (found === undefined) throw new Error(`no member ${id}`);
    return found;
  }

  /** Calls a member and carries out all outputs that follow. */
  act(node: Node, call: (raft: Raft) => void): void {
    if (!node.isUp) return;
    const before = { role: node.raft.role, term: node.raft.term };
    call(node.raft);
    this.carryOut(node);
    if (before.role !== node.raft.role || (before.term !== node.raft.term && node.raft.role !== "follower")) {
      this.say(node, `becomes ${node.raft.role} of term ${node.raft.term}`);
    }
  }

  /** Delivers a message. A stopped member ignores it. */
  deliver(message: RaftMessage): void {
    const node = this.node(message.to);
    if (message.type === "snapshotChunk") this.receiveSnapshot(node, message);
    else if (message.type === "snapshotChunkReply") this.act(node, (raft) => void raft.acceptSnapshotMessage(message));
    else {
      const isOld = this.nodes.some((sender) => sender.id === message.from && sender.isOld === true);
      const lacking = isOld ? { lineage: undefined, log: undefined } : {};
      this.act(node, (raft) => raft.step({ ...message, ...lacking }));
    }
  }

  /** Finishes the oldest write of that member. Returns false if there is none. */
  persist(node: Node): boolean {
    const write = node.writes.shift();
    if (write === undefined) return false;
    this.act(node, (raft) => {
      this.finishWrite(node, write, raft);
      this.inFlight.push(...write.messages);
    });
    return true;
  }

  /** Stops the member. Unfinished writes are lost. */
  crash(node: Node): void {
    node.isUp = false;
    node.writes = [];
  }

  restart(node: Node, incarnation = node.incarnation + 1): void {
    if (refusalOfStart(node.disk.history) !== undefined) {
      this.say(node, "refuses to start");
      return;
    }
    node.isUp = true;
    node.incarnation = incarnation;
    node.applied = node.disk.state.slice();
    node.raft = this.newRaft(node);
    this.carryOut(node);
  }

  copyDisk(node: Node): Disk {
    return { ...node.disk, entries: node.disk.entries.slice() };
  }

  /** Stops the member and replaces its disk with the copy. */
  restoreDisk(node: Node, copy: Disk): void {
    this.crash(node);
    Object.assign(node.disk, copy, { entries: copy.entries.slice() });
  }

  /** Makes the applied state up to `index` durable and drops the log up to there. */
  compact(node: Node, index: LogIndex): void {
    const { disk } = node;
    assert(index <= node.applied.length, "a test compacts what is applied", index);
    disk.state = node.applied.slice(0, index);
    const changes = disk.state.filter((entry) => entry.kind === "configuration");
    const last = changes[changes.length - 1];
    if (last !== undefined) disk.configuration = readConfiguration(last.data);
    const kept = disk.entries.filter((entry) => entry.index > index);
    disk.baseTerm = (disk.entries.find((entry) => entry.index === index) ?? { term: disk.baseTerm }).term;
    disk.baseIndex = index;
    disk.entries = kept;
    node.raft.compactTo(index);
  }

  /** Sends all applied entries of the member as one chunk. */
  sendSnapshot(from: Node, to: MemberId): void {
    const last = from.applied[from.applied.length - 1];
    this.snapshots.push(from.applied.slice());
    this.inFlight.push({
      type: "snapshotChunk",
      from: from.id,
      to,
      term: from.raft.term,
      transferId: this.snapshots.length,
      snapshotIndex: last?.index ?? noIndex,
      snapshotTerm: last?.term ?? noTerm,
      configuration: from.raft.configuration,
      chunk: 0,
      last: true,
      bytes: emptyBytes,
      lineage: from.raft.lineage,
    });
  }

  /** Aborts snapshot transfers. This replaces the repetition of lost chunks by a real member. */
  abortSnapshots(from: readonly Node[] = this.nodes, to: readonly Node[] = this.nodes): void {
    for (const node of from) {
      for (const { id } of to) this.act(node, (raft) => raft.snapshotAborted(id));
    }
  }

  say(node: Node, text: string): void {
    this.events.push(`${hexOf(node.id)} ${text}`);
  }

  private receiveSnapshot(node: Node, chunk: SnapshotChunk): void {
    this.act(node, (raft) => {
      if (!raft.acceptSnapshotMessage(chunk)) return;
      const { snapshotIndex: index, snapshotTerm: term, configuration } = chunk;
      const keepsTail = raft.termAt(index) === term;
      const state = this.snapshots[chunk.transferId - 1] as readonly Entry[];
      if (!raft.installSnapshot({ index, term, configuration, lineage: lineageOf(state) })) return;
      node.applied = state.slice();
      this.say(node, `installs a snapshot up to ${index}${keepsTail ? " and keeps the tail" : ""}`);
      const { hardState } = raft;
      this.write(node, { type: "snapshot", hardState, index, term, configuration, state, keepsTail, messages: [] });
    });
  }

  private carryOut(node: Node): void {
    while (node.raft.hasReady()) this.carryOutReady(node, node.raft.takeReady());
    const { laterIncarnation, divergence } = node.raft;
    if (laterIncarnation === 0 && divergence === undefined) return;
    this.crash(node);
    if (divergence === undefined) {
      this.say(node, `ends in incarnation ${node.incarnation}: others know incarnation ${laterIncarnation}`);
      return;
    }
    const text = divergenceText(divergence, node.id, []);
    node.disk.history = { ...node.disk.history, divergence: text };
    // Without the causes and the remedies.
    this.say(node, `ends: ${text.slice(0, text.indexOf(";"))}`);
  }

  private carryOutReady(node: Node, ready: Ready): void {
    this.inFlight.push(...ready.messages);
    const { hardState, entries } = ready;
    if (hardState !== undefined || entries.length > 0) {
      assert(ready.mustSync || entries.length === 0, "entries are synced");
      this.write(node, { type: "log", hardState, entries, messages: [...ready.messagesAfterPersist] });
    } else if (ready.messagesAfterPersist.length > 0) {
      const newest = node.writes[node.writes.length - 1];
      (newest?.messages ?? this.inFlight).push(...ready.messagesAfterPersist);
    }
    for (const entry of ready.committed) {
      assert(entry.index === node.applied.length + 1, "entries are applied in order, each once", entry.index);
      assert(entry.index <= node.raft.stableIndex, "only durable entries are applied", entry.index);
      node.applied.push(entry);
      if (entry.kind === "command") this.say(node, `applies ${describeEntry(entry)}`);
      else if (entry.kind === "configuration") this.configure(node, entry);
    }
    if (ready.committed.length > 0) node.raft.appliedTo(indexOf(node.applied.length));
    for (const { readContext, readIndex } of ready.readStates) {
      node.served.set(readContext, readIndex);
      this.say(node, `may serve read ${readContext} at index ${readIndex}`);
    }
    for (const readContext of ready.readsAborted) this.say(node, `gives up read ${readContext}`);
    for (const command of ready.dropped)
      this.say(node, `drops ${JSON.stringify(utf8Decode(command))} of another member`);
    for (const to of ready.snapshotsWanted) {
      this.say(node, `sends a snapshot to ${hexOf(to)}`);
      this.sendSnapshot(node, to);
    }
  }

  private configure(node: Node, entry: Entry): void {
    const configuration = readConfiguration(entry.data);
    this.say(node, `applies ${entry.term}/${entry.index} ${describeConfiguration(configuration)}`);
    node.raft.applyConfiguration(configuration);
  }

  /** Whether a configuration that `by` has applied contains that voter. */
  private votedBefore(by: MemberId, id: MemberId): boolean {
    const changes = this.node(by).applied.filter((entry) => entry.kind === "configuration");
    const lists = [this.options.configuration, ...changes.map((entry) => readConfiguration(entry.data))];
    return lists.some((list) => votersOf(list).includes(id));
  }

  private write(node: Node, write: Write): void {
    node.writes.push(write);
    if (this.options.isDiskSlow) return;
    node.writes.pop();
    this.finishWrite(node, write, node.raft);
    this.inFlight.push(...write.messages);
  }

  private finishWrite(node: Node, write: Write, raft: Raft): void {
    const { disk } = node;
    if (write.type === "snapshot") {
      const tail = write.keepsTail ? disk.entries.filter((entry) => entry.index > write.index) : [];
      disk.hardState = write.hardState;
      disk.baseIndex = write.index;
      disk.baseTerm = write.term;
      disk.entries = tail;
      disk.state = write.state;
      disk.configuration = write.configuration;
      return;
    }
    if (write.hardState !== undefined) disk.hardState = write.hardState;
    const first = write.entries[0];
    const last = write.entries[write.entries.length - 1];
    if (first === undefined || last === undefined) return;
    disk.entries = disk.entries.filter((entry) => entry.index < first.index);
    for (const entry of write.entries) {
      if (entry.index <= disk.baseIndex) continue;
      assert(entry.index === disk.baseIndex + disk.entries.length + 1, "the disk has no gap", entry.index);
      disk.entries.push(entry);
    }
    raft.persisted(last.index, last.term);
  }

  private newNode(id: MemberId): Node {
    const disk: Disk = {
      hardState: blankHardState,
      baseIndex: noIndex,
      baseTerm: noTerm,
      entries: [],
      state: [],
      configuration: this.options.configuration,
      history: {},
    };
    const node = { id, disk, writes: [], applied: [], isUp: true, incarnation: 1, served: new Map<number, LogIndex>() };
    return { ...node, raft: this.newRaft(node) };
  }

  private newRaft(node: Pick<Node, "id" | "disk" | "incarnation" | "evidence">): Raft {
    const { disk } = node;
    return new Raft({
      id: node.id,
      configuration: disk.configuration,
      config: this.config,
      hardState: disk.hardState,
      snapshotIndex: disk.baseIndex,
      snapshotTerm: disk.baseTerm,
      entries: disk.entries,
      appliedIndex: indexOf(disk.state.length),
      random: this.options.random(node.id),
      incarnation: node.incarnation,
      recoveryStatus: this.options.asksOthers ? "checking" : "normal",
      disk: node.evidence,
      lineage: lineageOf(disk.state),
      hasServed: () => false,
      wasVoter: (id) => this.votedBefore(node.id, id),
      ...(this.options.leavesJoint === true
        ? { leaveJoint: ({ voters, learners }) => configurationData({ voters, outgoing: [], learners }) }
        : {}),
    });
  }
}
