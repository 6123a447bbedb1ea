/*
 * Replaces a damaged backend by a snapshot of another member. A world runs this instead of the member, and starts the
 * member when it is done. Meanwhile the member counts as down: it gives no vote and no acknowledgement, and its log, term
 * and vote stay as they are. So Raft needs no rule for a repair.
 *
 * Any member can send the snapshot, because an applied state contains only committed entries. That matters if a majority
 * is damaged, and no leader can be elected. The snapshot must reach the beginning of this member's log, which supplies
 * the entries after it. The start then finds the same disk as after a crash during an install (open-log.ts).
 */
import type { MemberConfig } from "../config.ts";
import { reached } from "../coverage/reached.ts";
import { indexOf, type LogIndex, type MemberId, noIndex, noTerm, type Term } from "../ids.ts";
import type { PeerMessage } from "../peer/message.ts";
import type { Backend, Checksum } from "../ports.ts";
import { contradictsCommitted, differAt, termStartAt, termWithTwoLeaders, withTerm } from "../raft/lineage.ts";
import type { AppendRejected, Lineage, SnapshotChunk } from "../raft/message.ts";
import { type Damage, readLog } from "./log-reader.ts";
import type { LogSegment } from "./log-store.ts";
import { SnapshotInbox } from "./snapshot.ts";

export interface RepairOptions {
  readonly memberId: MemberId;
  readonly incarnation: number;
  readonly config: Pick<MemberConfig, "electionTicks" | "tickMs">;
  /** The log as found on the disk. It is only read. */
  readonly segments: readonly LogSegment[];
  /** The members as far as the disk names them. Others are added when they connect. */
  readonly members: readonly MemberId[];
  /** The last entry that the damaged backend has applied, and its lineage; undefined if those records are damaged. */
  readonly applied?: { readonly index: LogIndex; readonly lineage: Lineage } | undefined;
  readonly backend: Pick<Backend, "beginInstall">;
  readonly checksum?: Checksum;
  readonly send: (message: PeerMessage) => void;
}

/** Time that other members have to connect, if the disk names none. */
const contactMs = 2_000;
/** A transfer without a new chunk is given up after this many election timeouts. */
const giveUpTimeouts = 5;

/**
 * A repair sends Raft's request for a snapshot without a `hintTerm`. It is answered outside of all terms, by chunks with
 * term 0. A leader of release 0.6.0 takes it for Raft's request, and sends chunks of its own term.
 */
export const isRepairRequest = (message: AppendRejected): boolean =>
  message.rejectedIndex === noIndex && message.hintIndex > noIndex && message.hintTerm === noTerm;

export class BackendRepair {
  /** `alone`: no other member is known, so nothing can repair the backend. */
  state: "waiting" | "repaired" | "alone" = "waiting";
  readonly #options: RepairOptions;
  readonly #inbox: SnapshotInbox;
  readonly #log: Damage["before"];
  /** The snapshot must end after this index. */
  readonly #after: LogIndex;
  /** Of the damaged backend, and of the log after it. */
  readonly #lineage: Lineage;
  readonly #commitIndex: LogIndex;
  readonly #peers: MemberId[] = [];
  #leaderTerm: Term = noTerm;
  #ticks = 0;
  #nextChunk = 0;
  #progressAtTick = 0;

  constructor(options: RepairOptions) {
    const { backend, memberId: id, checksum } = options;
    this.#options = options;
    this.#inbox = new SnapshotInbox({ backend, id, checksum });
    const log = readLog(options.segments);
    this.#log = log.ok ? log : log.damage?.before;
    this.#after = indexOf(Math.max(1, (this.#log?.base.index ?? 0) - 1));
    const { index = noIndex, lineage = [] } = options.applied ?? {};
    this.#commitIndex = indexOf(Math.max(index, this.#log?.hardState.commitIndex ?? noIndex));
    this.#lineage = lineage;
    for (const entry of this.#log?.entries ?? [])
      if (entry.index > index && entry.term !== this.#lineage.at(-1)?.term)
        this.#lineage = withTerm(this.#lineage, entry);
    for (const member of options.members) this.noteMember(member);
  }

  /** The member whose snapshot is arriving. */
  get source(): MemberId | undefined {
    return this.#inbox.from;
  }

  /** A member must have applied this entry to be of help. */
  get neededIndex(): LogIndex {
    return indexOf(this.#after + 1);
  }

  /** Asks one member at a time, each for half an election timeout, so that not all of them send their backends. */
  tick(): void {
    const { config, memberId: from, incarnation, send } = this.#options;
    if (this.state !== "waiting") return;
    this.#ticks += 1;
    if (this.source !== undefined) {
      if (this.#ticks - this.#progressAtTick < giveUpTimeouts * config.electionTicks) return;
      this.#inbox.abandon();
    }
    const to = this.#peers[Math.floor((2 * this.#ticks) / config.electionTicks) % this.#peers.length];
    if (to === undefined) {
      if (this.#ticks * config.tickMs >= contactMs) this.state = "alone";
      return;
    }
    const hint = { hintIndex: this.#after, hintTerm: noTerm };
    send({ type: "appendRejected", from, to, term: this.#leaderTerm, rejectedIndex: noIndex, ...hint, incarnation });
  }

  receive(message: PeerMessage): void {
    if (this.state !== "waiting" || message.to !== this.#options.memberId) return;
    this.noteMember(message.from);
    if (message.type === "heartbeat" && message.term > this.#leaderTerm) this.#leaderTerm = message.term;
    if (message.type === "snapshotChunk" && this.#accepts(message)) this.#take(message);
  }

  /** Drops a snapshot that is not complete. */
  abandon(): void {
    this.#inbox.abandon();
  }

  noteMember(id: MemberId): void {
    if (id !== this.#options.memberId && !this.#peers.includes(id)) this.#peers.push(id);
  }

  /** A snapshot that contradicts a committed entry would make the start drop the log, or join two histories. */
  #accepts({ from, snapshotIndex, snapshotTerm, lineage = [] }: SnapshotChunk): boolean {
    if (from !== (this.source ?? from) || snapshotIndex <= this.#after) return false;
    if (termWithTwoLeaders(this.#lineage, lineage, noIndex) !== undefined) return false;
    if (differAt(this.#lineage, lineage, Math.min(this.#commitIndex, snapshotIndex))) return false;
    const termAt = (index: LogIndex) => termStartAt(this.#lineage, index)?.term;
    return !contradictsCommitted(
      { commitIndex: this.#commitIndex, termAt },
      { index: snapshotIndex, term: snapshotTerm },
    );
  }

  #take(chunk: SnapshotChunk): void {
    const isFirst = this.source === undefined;
    const { reply, complete } = this.#inbox.receive(chunk);
    if (reply === undefined) return;
    if (isFirst || reply.nextChunk !== this.#nextChunk) this.#progressAtTick = this.#ticks;
    this.#nextChunk = reply.nextChunk;
    this.#options.send(reply);
    if (complete === undefined) return;
    reached("disk/backend-repaired");
    this.#inbox.finish();
    this.state = "repaired";
  }
}
