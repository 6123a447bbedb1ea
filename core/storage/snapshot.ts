/*
 * Sends the whole backend of a leader to a follower that needs entries which the leader's log no longer has. The outbox
 * splits a stable view into chunks. It sends a few at a time, and repeats them until they are acknowledged. The inbox
 * collects them next to the follower's backend. A transfer is identified by sender, term and transferId. A term has one
 * leader and one incarnation of it, so chunks of two transfers never mix. snapshot-chunk.ts has the bytes of a chunk;
 * the member decides when the received content may replace the backend.
 *
 *      outbox                         inbox
 *      chunk 0..3  ────────────────▶  0 1 2 3 checked and stored
 *                  ◀────────────────  next: 4
 *      chunk 4..7  ────────────────▶  …   after the last one: complete, the member installs it
 */

import { assert } from "../assert.ts";
import { bytesOfCount, readCount } from "../bytes/byte-io.ts";
import { emptyBytes, utf8Encode } from "../bytes/bytes.ts";
import type { MemberConfig } from "../config.ts";
import type { SnapshotCounts } from "../counts.ts";
import { reached } from "../coverage/reached.ts";
import { compareIds, indexOf, type LogIndex, type MemberId, type Term } from "../ids.ts";
import {
  type Backend,
  type BackendInstall,
  type BackendReader,
  type BackendView,
  buckets,
  type Checksum,
} from "../ports.ts";
import { isSameList } from "../raft/cluster-configuration.ts";
import type { Configuration, SnapshotChunk, SnapshotChunkReply } from "../raft/message.ts";
import {
  ChunkWriter,
  checkChunk,
  emptyTotal,
  readChunk,
  type SnapshotTotal,
  type WholeChunk,
} from "./snapshot-chunk.ts";

/** Limits the chunks that are sent but not acknowledged. Each is kept in memory until then. */
const windowChunks = 4;
/** A transfer without progress is given up after this many election timeouts. */
const giveUpTimeouts = 10;
/**
 * There is more time after the last chunk, while the receiver makes its backend durable. The same holds before the first
 * if the receiver responds otherwise: it refuses chunks while it loads an earlier snapshot.
 */
const installTimeouts = 60;

export interface SnapshotSource {
  readonly view: BackendView;
  /** The view is the state after exactly this entry. */
  readonly index: LogIndex;
  readonly term: Term;
  readonly configuration: Configuration;
}

interface Transfer {
  readonly to: MemberId;
  readonly term: Term;
  readonly transferId: number;
  readonly source: SnapshotSource;
  /** Sent but not acknowledged; consecutive and ascending, at most windowChunks. */
  window: SnapshotChunk[];
  /** All chunks before this one are acknowledged. */
  acknowledged: number;
  nextChunk: number;
  total: SnapshotTotal;
  /** The position in the view at which the next chunk begins; bucket = buckets.length at the end. */
  bucket: number;
  from: Uint8Array;
  viewOpen: boolean;
  /** Ticks since a new chunk was acknowledged, without those in which chunks were on their way. */
  idleTicks: number;
  /** The newest chunk that the receiver has acknowledged. */
  lastTaken: SnapshotChunk | undefined;
  /** The receiver asks for chunk 0 again, although it had acknowledged more: it lost what it had. */
  receiverLostAll: boolean;
}

const quiet = { messages: [], aborted: [] } as const;

export class SnapshotOutbox {
  readonly #config: Pick<MemberConfig, "snapshotChunkBytes" | "electionTicks">;
  readonly #openView: () => SnapshotSource;
  readonly #id: MemberId;
  readonly #checksum: Checksum | undefined;
  /** In id order, at most one for each follower. */
  readonly #transfers: Transfer[] = [];
  #lastTransferId = 0;
  /** For metrics: see counts.ts. */
  readonly counts = new Map<MemberId, SnapshotCounts>();

  constructor(options: {
    readonly config: Pick<MemberConfig, "snapshotChunkBytes" | "electionTicks">;
    readonly openView: () => SnapshotSource;
    readonly id: MemberId;
    readonly checksum?: Checksum | undefined;
  }) {
    this.#config = options.config;
    this.#openView = options.openView;
    this.#id = options.id;
    this.#checksum = options.checksum;
  }

  /** Begins a transfer to that follower, and ends an earlier one. */
  start(to: MemberId, term: Term): SnapshotChunk[] {
    this.#drop(to, "failed");
    this.#lastTransferId += 1;
    const counts = this.counts.get(to) ?? { sending: 0, sent: 0, failed: 0 };
    counts.sending += 1;
    this.counts.set(to, counts);
    const transfer: Transfer = {
      to,
      term,
      transferId: this.#lastTransferId,
      source: this.#openView(),
      window: [],
      acknowledged: 0,
      nextChunk: 0,
      total: emptyTotal,
      bucket: 0,
      from: emptyBytes,
      viewOpen: true,
      idleTicks: 0,
      receiverLostAll: false,
      lastTaken: undefined,
    };
    this.#transfers.push(transfer);
    this.#transfers.sort((a, b) => compareIds(a.to, b.to));
    reached("snapshot/two-transfers-at-once", this.#transfers.length > 1);
    return this.#fillWindow(transfer);
  }

  /** Returns the chunks to send after a reply. Replies to other transfers are ignored. */
  handleReply(message: SnapshotChunkReply, term: Term): SnapshotChunk[] {
    const transfer = this.#transfers.find((each) => each.to === message.from);
    if (transfer === undefined || transfer.transferId !== message.transferId || transfer.term !== term) return [];
    if (message.nextChunk > transfer.nextChunk) return [];
    if (message.nextChunk <= transfer.acknowledged) {
      // A late reply can say the same. It is believed only after a silence that made this member repeat chunks.
      if (message.nextChunk === 0 && transfer.acknowledged > 0 && transfer.idleTicks >= this.#resendTicks()) {
        reached("snapshot/receiver-lost-chunks");
        transfer.receiverLostAll = true;
      }
      return [];
    }
    const taken = transfer.window.splice(0, message.nextChunk - transfer.acknowledged);
    transfer.lastTaken = taken[taken.length - 1];
    transfer.acknowledged = message.nextChunk;
    transfer.idleTicks = 0;
    return this.#fillWindow(transfer);
  }

  /**
   * Handles one tick: returns the chunks to repeat, and the transfers that were given up.
   *
   * @param delivering followers whose chunks are still on their way. On a slow link, one chunk may take longer than any
   *   timeout, and a repetition would only delay the next.
   */
  tick(
    term: Term,
    delivering?: readonly MemberId[],
    isResponding?: (to: MemberId) => boolean,
  ): { readonly messages: readonly SnapshotChunk[]; readonly aborted: readonly MemberId[] } {
    if (this.#transfers.length === 0) return quiet;
    const messages: SnapshotChunk[] = [];
    const aborted: MemberId[] = [];
    for (const transfer of this.#transfers) {
      if (transfer.term === term && delivering?.includes(transfer.to) === true) continue;
      transfer.idleTicks += 1;
      const mayBeLoading = transfer.acknowledged === 0 && isResponding?.(transfer.to) === true;
      const timeouts = transfer.window.length === 0 || mayBeLoading ? installTimeouts : giveUpTimeouts;
      const spent = transfer.idleTicks >= timeouts * this.#config.electionTicks;
      if (spent || transfer.receiverLostAll || transfer.term !== term) aborted.push(transfer.to);
      else if (transfer.idleTicks % this.#resendTicks() === 0) {
        reached("snapshot/chunks-repeated", transfer.window.length > 0);
        reached("snapshot/install-unconfirmed", transfer.window.length === 0);
        if (transfer.window.length > 0) messages.push(...transfer.window);
        // The receiver has all chunks, but its reply after the installation may be lost. The last chunk asks for it
        // again.
        else if (transfer.lastTaken !== undefined) messages.push(transfer.lastTaken);
      }
    }
    for (const to of aborted) this.#drop(to, "failed");
    return { messages, aborted };
  }

  /** The follower's log is known to reach that index. A transfer that ends there or before is no longer needed. */
  acknowledged(to: MemberId, matchIndex: LogIndex): void {
    if (this.#transfers.length === 0) return;
    const transfer = this.#transfers.find((each) => each.to === to);
    if (transfer !== undefined && transfer.source.index <= matchIndex) this.#drop(to, "sent");
  }

  isSending(to: MemberId): boolean {
    return this.#transfers.some((each) => each.to === to);
  }

  /** Ends the transfer if its receiver has all chunks. For a receiver that does not report its install. */
  endIfDelivered(to: MemberId): void {
    if (this.#transfers.some((each) => each.to === to && each.window.length === 0)) this.#drop(to, "sent");
  }

  /** Ends all transfers, because leadership is lost. */
  stop(): void {
    reached("snapshot/sender-deposed", this.#transfers.length > 0);
    while (this.#transfers.length > 0) this.#drop((this.#transfers[0] as Transfer).to, "failed");
  }

  #resendTicks(): number {
    return Math.max(1, this.#config.electionTicks >> 1);
  }

  #drop(to: MemberId, outcome: "sent" | "failed"): void {
    const position = this.#transfers.findIndex((each) => each.to === to);
    if (position < 0) return;
    const counts = this.counts.get(to);
    if (counts !== undefined) {
      counts.sending -= 1;
      counts[outcome] += 1;
    }
    const [transfer] = this.#transfers.splice(position, 1);
    if (transfer !== undefined) closeView(transfer);
  }

  #fillWindow(transfer: Transfer): SnapshotChunk[] {
    const sent: SnapshotChunk[] = [];
    while (transfer.viewOpen && transfer.window.length < windowChunks) {
      const chunk = this.#readChunk(transfer);
      transfer.window.push(chunk);
      sent.push(chunk);
    }
    return sent;
  }

  /** Reads the next chunk. The last one closes the view. */
  #readChunk(transfer: Transfer): SnapshotChunk {
    const { source, to, term, transferId } = transfer;
    const sizeBytes = this.#config.snapshotChunkBytes;
    const writer = new ChunkWriter(sizeBytes, this.#checksum);
    let full = false;
    for (; transfer.bucket < buckets.length; transfer.bucket++, transfer.from = emptyBytes) {
      const bucket = buckets[transfer.bucket] ?? "key";
      source.view.scanLent(bucket, { from: transfer.from, to: undefined }, (key, value) => {
        // An entry that is larger than a chunk has its own. Other entries wait for the next chunk.
        full = writer.entryBytes > 0 && writer.entryBytes + key.length + value.length > sizeBytes;
        if (full) transfer.from = key.slice();
        else writer.add(bucket, key, value);
        return !full;
      });
      if (full) break;
    }
    const place = {
      from: this.#id,
      term,
      transferId,
      snapshotIndex: source.index,
      snapshotTerm: source.term,
      chunk: transfer.nextChunk,
      last: !full,
    };
    const { bytes, total } = writer.finish(place, transfer.total);
    transfer.total = total;
    transfer.nextChunk += 1;
    if (!full) closeView(transfer);
    return { type: "snapshotChunk", to, configuration: source.configuration, bytes, ...place };
  }
}

function closeView(transfer: Transfer): void {
  if (transfer.viewOpen) transfer.source.view.close();
  transfer.viewOpen = false;
}

/**
 * Name of the entry in bucket `meta` with the index at which a snapshot last replaced the backend. A backend that is
 * still at this index may be ahead of its log. Any other backend that is ahead shows that the end of the log is lost.
 */
export const installedAtName = "installed_at";
const installedAtKey = utf8Encode(installedAtName);

/** @returns 0 if no snapshot ever replaced the backend */
export function installedAt(backend: Pick<BackendReader, "get">): LogIndex {
  const bytes = backend.get("meta", installedAtKey);
  return indexOf(bytes === undefined ? 0 : readCount(bytes, 0));
}

export interface ReceivedSnapshot {
  readonly index: LogIndex;
  readonly term: Term;
  readonly configuration: Configuration;
}

/** The current transfer, or the last one. */
interface Reception {
  readonly first: SnapshotChunk;
  install: BackendInstall | undefined;
  nextChunk: number;
  total: SnapshotTotal;
  /** Chunks that arrived too early, at most windowChunks − 1. */
  ahead: WholeChunk[];
  /** The last chunk was stored. */
  complete: boolean;
}

export class SnapshotInbox {
  readonly #backend: Pick<Backend, "beginInstall">;
  readonly #id: MemberId;
  readonly #checksum: Checksum | undefined;
  #reception: Reception | undefined;

  constructor(options: {
    readonly backend: Pick<Backend, "beginInstall">;
    readonly id: MemberId;
    readonly checksum?: Checksum | undefined;
  }) {
    this.#backend = options.backend;
    this.#id = options.id;
    this.#checksum = options.checksum;
  }

  /** The sender of the current snapshot; undefined if there is none, all of it has arrived, or it is obsolete. */
  get from(): MemberId | undefined {
    return this.#reception?.install === undefined || this.#reception.complete ? undefined : this.#reception.first.from;
  }

  /**
   * Frees the part of a snapshot whose remaining chunks Raft refuses. A later leader may send entries instead of another
   * snapshot, so nothing else would free it. The transfer stays known, so that older ones are still ignored.
   */
  dropObsolete({ term, commitIndex }: { readonly term: Term; readonly commitIndex: LogIndex }): void {
    const reception = this.#reception;
    if (reception?.install === undefined || reception.complete) return;
    if (reception.first.term >= term && reception.first.snapshotIndex > commitIndex) return;
    reception.install.abort();
    reception.install = undefined;
    reception.ahead = [];
  }

  /**
   * Handles one chunk, whose term the caller has checked. `complete` is returned once, with the chunk that completes
   * the content. The content is then ready to install, which waits for {@link finish}. A damaged chunk counts as lost.
   */
  receive(chunk: SnapshotChunk): {
    reply: SnapshotChunkReply | undefined;
    complete: ReceivedSnapshot | undefined;
  } {
    const whole = checkChunk(chunk, this.#checksum);
    if (whole === undefined) return nothing;
    const reception = this.#receptionOf(chunk);
    // The first chunk is still on its way, or this member has restarted. The sender finds out by its timeout.
    if (reception === undefined) {
      return this.#reception === undefined ? { reply: this.#reply(chunk, 0), complete: undefined } : nothing;
    }
    const { nextChunk: before, first } = reception;
    if (!reception.complete) this.#take(reception, whole);
    if (this.#reception !== reception) return nothing;
    const reply = this.#reply(chunk, reception.nextChunk);
    if (!reception.complete || reception.nextChunk === before) return { reply, complete: undefined };
    const { snapshotIndex, snapshotTerm, configuration } = first;
    return { reply, complete: { index: snapshotIndex, term: snapshotTerm, configuration } };
  }

  /** Replaces the content of the backend. Call it only after `complete`. */
  finish(): void {
    const install = this.#reception?.install;
    assert(this.#reception?.complete === true && install !== undefined, "an incomplete snapshot would be installed");
    // Replaces the value from the sender's backend.
    install.put("meta", installedAtKey, bytesOfCount(this.#reception.first.snapshotIndex));
    install.finish();
    if (this.#reception !== undefined) this.#reception.install = undefined;
  }

  /** Drops everything received so far. */
  abandon(): void {
    this.#reception?.install?.abort();
    this.#reception = undefined;
  }

  /** Returns the transfer of that chunk; undefined if it cannot be completed any more. */
  #receptionOf(chunk: SnapshotChunk): Reception | undefined {
    const current = this.#reception;
    if (current !== undefined) {
      const { first } = current;
      if (sameTransfer(first, chunk)) return sameSnapshot(first, chunk) ? current : undefined;
      const newer =
        chunk.term > first.term ||
        (chunk.term === first.term && chunk.from === first.from && chunk.transferId > first.transferId);
      reached("snapshot/chunk-of-older-transfer", !newer);
      if (!newer) return undefined;
    }
    if (chunk.chunk !== 0) return undefined;
    reached("snapshot/incomplete-transfer-replaced", current?.complete === false);
    this.abandon();
    const install = this.#backend.beginInstall();
    this.#reception = { first: chunk, install, nextChunk: 0, total: emptyTotal, ahead: [], complete: false };
    return this.#reception;
  }

  #take(reception: Reception, whole: WholeChunk): void {
    const chunk = whole.message;
    const { ahead } = reception;
    if (chunk.chunk > reception.nextChunk && chunk.chunk < reception.nextChunk + windowChunks) {
      reached("snapshot/chunk-out-of-order");
      if (ahead.every((each) => each.message.chunk !== chunk.chunk)) ahead.push(whole);
      return;
    }
    for (let next: WholeChunk | undefined = whole; next !== undefined;) {
      if (next.message.chunk !== reception.nextChunk || !this.#put(reception, next)) break;
      next = ahead.find((each) => each.message.chunk === reception.nextChunk);
    }
    reception.ahead = ahead.filter((each) => each.message.chunk > reception.nextChunk);
  }

  /** Stores a chunk. Returns false if its content was invalid and the transfer was given up. */
  #put(reception: Reception, chunk: WholeChunk): boolean {
    const install = reception.install;
    if (install === undefined) return false;
    const total = readChunk(chunk, reception.total, (bucket, key, value) => install.put(bucket, key, value));
    if (total === undefined) {
      this.abandon();
      return false;
    }
    reception.total = total;
    reception.nextChunk += 1;
    reception.complete = chunk.message.last;
    return true;
  }

  #reply(chunk: SnapshotChunk, nextChunk: number): SnapshotChunkReply {
    const { from, term, transferId } = chunk;
    return { type: "snapshotChunkReply", from: this.#id, to: from, term, transferId, nextChunk };
  }
}

const nothing = { reply: undefined, complete: undefined };

const sameTransfer = (a: SnapshotChunk, b: SnapshotChunk): boolean =>
  a.from === b.from && a.term === b.term && a.transferId === b.transferId;

const sameSnapshot = (a: SnapshotChunk, b: SnapshotChunk): boolean =>
  a.snapshotIndex === b.snapshotIndex &&
  a.snapshotTerm === b.snapshotTerm &&
  isSameList(a.configuration.voters, b.configuration.voters) &&
  isSameList(a.configuration.outgoing, b.configuration.outgoing) &&
  isSameList(a.configuration.learners, b.configuration.learners);
