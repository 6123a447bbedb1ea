/*
 * Removes history below a revision, in steps. The backend records the target before the first step (together with the
 * command) and again after the last. After a restart the scan begins again from the start; entries that earlier steps
 * removed are gone. Readers never see the progress: every removed entry is below the compact revision, which is refused
 * from the moment of the command.
 *
 *    none ──start(R)──▶ pending(R) ──step … last step──▶ none, R recorded as finished
 *                         └──start(R′ > R)──▶ R is finished first, then pending(the newest R′)
 *
 * A scan passes all live keys before it reaches recent history. If a new target began it again, frequent compactions
 * would never remove anything.
 *
 * If configured, the steps also hash the entries that they keep. The hash is the same on every member, whenever the
 * steps run and however often they restart, so members can compare it.
 *
 * Source: etcd v3 API, KV.Compact; meta keys scheduledCompactRev and finishedCompactRev.
 */

import { utf8Encode } from "../bytes/bytes.ts";
import { crc32c } from "../bytes/crc32c.ts";
import { reached } from "../coverage/reached.ts";
import type { Backend } from "../ports.ts";
import { costOf } from "../sliced.ts";
import type { BackgroundWork } from "../step-budget.ts";
import type { CompactionHash } from "./hash.ts";
import { decodeKeyText } from "./key-value.ts";
import { encodeRevision, mainRevisionOf, subRevisionOf } from "./revision.ts";
import type { TreeIndex } from "./tree-index.ts";

const scheduledKey = utf8Encode("scheduledCompactRev");
const finishedKey = utf8Encode("finishedCompactRev");

/** Number of hashes kept; the oldest is dropped first. */
const hashesMax = 10;

/** Protects the entries that a read needs from compactions. */
export interface Hold {
  readonly revision: number;
  /** How often the store had been replaced at its begin. */
  readonly reloads: number;
}

export class Compaction implements BackgroundWork {
  readonly #backend: Backend;
  readonly #index: TreeIndex;
  /** Main revision of the current compaction; undefined when there is none. */
  #target: number | undefined = undefined;
  /** The newest target; −1 when never compacted. */
  #scheduled = -1;
  readonly #entriesPerStepMax: number;
  /** A compaction waits for those below its target. */
  readonly holds = new Set<Hold>();
  /** First stored revision that the next step reads. */
  #cursor: Uint8Array = encodeRevision(0, 0, false);
  /** Highest revision up to which old entries are removed from this backend; −1 when never. */
  finishedRevision = -1;
  /** For metrics; see counts.ts. */
  readonly counts = { pieces: 0, entries: 0 };
  readonly #hashes: CompactionHash[] | undefined;
  /** CRC-32C of the entries kept so far. */
  #crc = 0;

  /** @param options.hashing whether to hash the entries that are kept */
  constructor(
    backend: Backend,
    index: TreeIndex,
    options: { readonly hashing: boolean; readonly entriesPerStepMax: number },
  ) {
    this.#entriesPerStepMax = options.entriesPerStepMax;
    this.#backend = backend;
    this.#index = index;
    this.#hashes = options.hashing ? [] : undefined;
  }

  /** Hashes of the latest compactions finished in this incarnation, oldest first. */
  get recentHashes(): readonly CompactionHash[] {
    return this.#hashes ?? [];
  }

  get isPending(): boolean {
    return this.#target !== undefined;
  }

  /** False while a read needs entries that the compaction removes. Reads that begin later never do. */
  get hasWork(): boolean {
    const target = this.#target;
    if (target === undefined) return false;
    for (const { revision } of this.holds) {
      reached("mvcc/compaction-waited-for-read", revision < target);
      if (revision < target) return false;
    }
    return true;
  }

  /**
   * Reads the recorded targets and continues an unfinished compaction. Returns the compact revision; −1: never
   * compacted.
   */
  reload(): number {
    this.finishedRevision = this.#recordedRevision(finishedKey);
    const scheduled = this.#recordedRevision(scheduledKey);
    this.#scheduled = scheduled;
    this.holds.clear();
    this.#beginScan();
    reached("mvcc/compaction-resumed", this.#target !== undefined);
    return Math.max(scheduled, this.finishedRevision);
  }

  /** Records the target; {@link advance} does the work. The revision must be above every earlier target. */
  start(revision: number): void {
    reached("mvcc/compaction-overtaken", this.#target !== undefined);
    this.#backend.put("meta", scheduledKey, encodeRevision(revision, 0, false));
    this.#scheduled = revision;
    if (this.#target === undefined) this.#beginScan();
  }

  /** Reads the next stored revisions and removes those that the compaction does not keep. */
  advance(costMax: number): void {
    const target = this.#target;
    if (target === undefined || !this.hasWork) return;
    const dropped: Uint8Array[] = [];
    let seen = 0;
    let bytes = 0;
    let next: Uint8Array | undefined;
    this.#backend.scanLent("key", { from: this.#cursor, to: encodeRevision(target + 1, 0, false) }, (key, value) => {
      if (!this.#keeps(key, value, target)) dropped.push(key.slice());
      else if (this.#hashes !== undefined) this.#crc = crc32c(value, crc32c(key, this.#crc));
      seen += 1;
      bytes += value.length;
      if (seen < this.#entriesPerStepMax && costOf(seen, bytes) < costMax) return true;
      next = encodeRevision(mainRevisionOf(key), subRevisionOf(key) + 1, false);
      return false;
    });
    for (const key of dropped) this.#backend.delete("key", key);
    this.counts.pieces += 1;
    this.counts.entries += dropped.length;
    if (next !== undefined) {
      reached("mvcc/compaction-took-several-steps");
      this.#cursor = next;
      return;
    }
    this.#backend.put("meta", finishedKey, encodeRevision(target, 0, false));
    this.finishedRevision = target;
    this.#hashes?.push({ revision: target, hash: this.#crc });
    if (this.recentHashes.length > hashesMax) this.#hashes?.shift();
    this.#beginScan();
  }

  /** Turns to the newest target, unless it is finished. */
  #beginScan(): void {
    this.#target = this.#scheduled > this.finishedRevision ? this.#scheduled : undefined;
    this.#cursor = encodeRevision(0, 0, false);
    this.#crc = 0;
  }

  /** Decides whether to keep one stored revision, and removes dropped revisions of its key from the index. */
  #keeps(storedRevision: Uint8Array, value: Uint8Array, target: number): boolean {
    const text = decodeKeyText(value);
    const key = this.#index.get(text);
    if (key === undefined) return false;
    if (key.compact(target)) {
      reached("mvcc/deleted-key-compacted");
      this.#index.remove(text);
      return false;
    }
    return key.keeps(target, mainRevisionOf(storedRevision), subRevisionOf(storedRevision));
  }

  #recordedRevision(name: Uint8Array): number {
    const bytes = this.#backend.get("meta", name);
    return bytes === undefined ? -1 : mainRevisionOf(bytes);
  }
}
