/*
 * Checks what a compaction leaves of the log, in both directions. Clients see neither a needless snapshot nor a log that
 * grows without a bound.
 *
 * - `needed-entries-dropped`: a leader keeps what a responding follower lacks, if that is within the limit.
 * - `log-kept-too-long`: entries stay only within the limit, and only for a follower that lacks them and is not silent.
 *
 * The rules measure silence and sizes themselves. They leave a margin between the lowest and the highest limit.
 */
import {
  type Input,
  indexOf,
  type MemberId,
  type Output,
  type PeerMessage,
  Raft,
  type SnapshotChunk,
} from "../../../../core/index.ts";
import type { WatchedProcess } from "./watched-process.ts";

const entryOverheadBytes = 256;
const limitBytesMin = 64 * 1024 * 1024;
/** The silence after which a follower no longer responds, in election timeouts. */
const respondingTimeouts = 2;
const respondingTimeoutsAfterSnapshot = 10;

/** What this leader has exchanged with one follower in its term. */
interface Follower {
  heardAtTick: number | undefined;
  incarnation: number;
  wasSentSnapshot: boolean;
  /** It needed a snapshot before this step already, so no compaction of this step is the cause. */
  awaitedSnapshot: boolean;
  /** Its message or a change of its link is among the inputs of that step, so its state at a compaction is unknown. */
  changedInStep: number;
  /** The newest transfer, until the follower rejects an append or restarts. */
  transfer: { readonly index: number; readonly beganInStep: number } | undefined;
}

export class KeptLog {
  readonly #watched: WatchedProcess;
  readonly #lost: ReadonlySet<MemberId>;
  readonly #followers = new Map<MemberId, Follower>();
  /** By index: the size of all applied entries up to it that this process has seen. */
  readonly #sums: number[] = [];
  #summedIndex: number;
  #firstIndex: number;
  /** The term in which this member led at the end of the last step; 0: it did not lead. */
  #ledTerm = 0;
  /** The last tick at which the leadership or the members changed. */
  #changedAtTick = 0;
  #configuration: unknown;
  #lastTransferId = 0;
  #steps = 0;
  #ticks = 0;
  #wasShortOfSpace = false;
  /** The sync in progress, and an index up to which it makes the backend durable at least. */
  #sync: { readonly writeId: number; readonly index: number } | undefined;

  constructor(watched: WatchedProcess, lost: ReadonlySet<MemberId>) {
    this.#watched = watched;
    this.#lost = lost;
    this.#firstIndex = watched.member.raft.firstIndex;
    this.#summedIndex = this.#firstIndex - 1;
    this.#sumApplied();
  }

  afterStep(inputs: readonly Input[], outputs: readonly Output[]): void {
    const { raft } = this.#watched.member;
    if (!(raft instanceof Raft)) return;
    this.#steps += 1;
    const ledTerm = raft.role === "leader" ? raft.term : 0;
    const isSameRole = ledTerm === this.#ledTerm;
    if (!isSameRole) this.#followers.clear();
    const isSteady = isSameRole && raft.configuration === this.#configuration;
    let syncedIndex: number | undefined;
    for (const input of inputs) {
      if (input.type === "tick") this.#ticks += 1;
      else if (input.type === "peerMessage" && isSameRole && ledTerm > 0) this.#noteReceived(input.message, ledTerm);
      else if (input.type === "peerLink") this.#followerOf(input.memberId).changedInStep = this.#steps;
      else if (input.type === "diskSpace" || input.type === "memorySpace") this.#wasShortOfSpace ||= input.isFull;
      else if (input.type === "backendSynced" && input.writeId === this.#sync?.writeId) syncedIndex = this.#sync.index;
    }
    if (!isSteady) this.#changedAtTick = this.#ticks;
    for (const output of outputs) {
      // The first outputs are those of the start, which may have applied further entries after its request for a sync.
      if (output.type === "syncBackend" && this.#steps > 1) {
        this.#sync = { writeId: output.writeId, index: this.#summedIndex };
      } else if (output.type === "event" && output.event.type === "snapshotInstalled") syncedIndex = undefined;
      else if (output.type === "sendMessage" && output.message.type === "snapshotChunk") {
        this.#noteChunk(output.message);
      }
    }
    this.#sumApplied();
    if (isSteady && raft.firstIndex > this.#firstIndex && !this.#wasShortOfSpace) this.#checkDropped(raft);
    if (isSteady && syncedIndex !== undefined) this.#checkKept(raft, syncedIndex);
    for (const [id, follower] of this.#followers) follower.awaitedSnapshot = raft.progressOf(id)?.state === "snapshot";
    this.#firstIndex = raft.firstIndex;
    this.#ledTerm = ledTerm;
    this.#configuration = raft.configuration;
  }

  #followerOf(id: MemberId): Follower {
    const known = this.#followers.get(id);
    if (known !== undefined) return known;
    const follower = {
      heardAtTick: undefined,
      incarnation: 0,
      wasSentSnapshot: false,
      awaitedSnapshot: false,
      changedInStep: 0,
      transfer: undefined,
    };
    this.#followers.set(id, follower);
    return follower;
  }

  #noteReceived(message: PeerMessage, term: number): void {
    const { type } = message;
    const isReply = type === "appendAccepted" || type === "appendRejected" || type === "heartbeatReply";
    if ((!isReply && type !== "snapshotChunkReply") || message.term !== term) return;
    const { raft } = this.#watched.member;
    if (raft instanceof Raft && raft.progressOf(message.from) === undefined) return;
    const follower = this.#followerOf(message.from);
    follower.changedInStep = this.#steps;
    if (isReply) {
      if (message.incarnation < follower.incarnation) return;
      if (message.incarnation > follower.incarnation || type === "appendRejected") follower.transfer = undefined;
      follower.incarnation = message.incarnation;
    }
    follower.heardAtTick = this.#ticks;
  }

  #noteChunk({ to, term, transferId, snapshotIndex }: SnapshotChunk): void {
    // The repair of a damaged backend has term 0, and is no transfer of a leader.
    if (term === 0 || transferId <= this.#lastTransferId) return;
    this.#lastTransferId = transferId;
    const follower = this.#followerOf(to);
    follower.wasSentSnapshot = true;
    follower.transfer = { index: snapshotIndex, beganInStep: this.#steps };
  }

  /** Entries that a snapshot replaced count as nothing. They are before the log. */
  #sumApplied(): void {
    const { raft, appliedIndex } = this.#watched.member;
    for (; this.#summedIndex < appliedIndex; this.#summedIndex++) {
      const entry = raft.entryAt(indexOf(this.#summedIndex + 1));
      const sizeBytes = entry === undefined ? 0 : entry.data.length + entryOverheadBytes;
      this.#sums[this.#summedIndex + 1] = (this.#sums[this.#summedIndex] ?? 0) + sizeBytes;
    }
  }

  #bytesBetween({ after, upTo }: { readonly after: number; readonly upTo: number }): number {
    return (this.#sums[upTo] ?? 0) - (this.#sums[after] ?? 0);
  }

  #checkDropped(raft: Raft): void {
    const { config, fail } = this.#watched;
    const limitBytes = Math.min(config.catchUpBytesMax, config.thresholdMax, limitBytesMin);
    for (const [id, { heardAtTick, changedInStep, transfer, awaitedSnapshot }] of this.#followers) {
      const progress = raft.progressOf(id);
      if (progress === undefined || heardAtTick === undefined || changedInStep === this.#steps) continue;
      const snapshotIndex = transfer === undefined || transfer.beganInStep === this.#steps ? 0 : transfer.index;
      const isReceiving = progress.state === "snapshot" && snapshotIndex > progress.matchIndex;
      if (awaitedSnapshot && !isReceiving) continue;
      const isHeard = this.#ticks - heardAtTick < respondingTimeouts * config.electionTicks && !this.#lost.has(id);
      const after = isReceiving ? snapshotIndex : progress.matchIndex;
      if (!(isReceiving || isHeard) || after < this.#firstIndex - 1 || after >= raft.firstIndex - 1) continue;
      const sizeBytes = this.#bytesBetween({ after, upTo: this.#summedIndex - config.snapshotCatchUpEntries });
      if (sizeBytes > limitBytes) continue;
      const lack = `member ${id} responds and lacks only ${sizeBytes} bytes after entry ${after}`;
      fail("needed-entries-dropped", `it compacted its log up to entry ${raft.firstIndex - 1}, although ${lack}`);
    }
  }

  #checkKept(raft: Raft, syncedIndex: number): void {
    const { config, fail } = this.#watched;
    const upTo = syncedIndex - config.snapshotCatchUpEntries;
    if (raft.firstIndex > upTo) return;
    const kept = `it keeps the entries ${raft.firstIndex} to ${upTo}`;
    const sizeBytes = this.#bytesBetween({ after: raft.firstIndex - 1, upTo });
    if (sizeBytes > config.catchUpBytesMax) {
      fail("log-kept-too-long", `${kept}, which have ${sizeBytes} bytes instead of at most ${config.catchUpBytesMax}`);
    }
    const { voters, outgoing, learners } = raft.configuration;
    const isNeeded = [...voters, ...outgoing, ...learners].some((id) => {
      const progress = raft.progressOf(id);
      if (progress === undefined) return false;
      const follower = this.#followers.get(id);
      if (follower?.changedInStep === this.#steps) return true;
      const silentTicks = this.#ticks - Math.max(follower?.heardAtTick ?? 0, this.#changedAtTick);
      const timeouts = follower?.wasSentSnapshot === true ? respondingTimeoutsAfterSnapshot : respondingTimeouts;
      const isSilent = silentTicks > timeouts * config.electionTicks + 1 && progress.state !== "snapshot";
      return !isSilent && progress.matchIndex < raft.firstIndex && progress.nextIndex >= raft.firstIndex;
    });
    if (!isNeeded) fail("log-kept-too-long", `${kept}, although no responding follower can use the first of them`);
  }
}
