/*
 * Removes history below a revision, in steps. The backend records the target before the first step (together with the
 * command) and again after the last. After a restart the scan begins again from the start; entries that earlier steps
 * removed are gone. Readers never see the progress: every removed entry is below the compact revision, which is refused
 * from the moment of the command.
 *
 *    none ──start(R)──▶ pending(R) ──step … last step──▶ none, R recorded as finished
 *                         └──start(R′ > R)──▶ pending(R′), scan from the start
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
import type { CompactionHash } from "./hash.ts";
import { decodeKeyText } from "./key-value.ts";
import { encodeRevision, mainRevisionOf, subRevisionOf } from "./revision.ts";
import type { TreeIndex } from "./tree-index.ts";

const scheduledKey = utf8Encode("scheduledCompactRev");
const finishedKey = utf8Encode("finishedCompactRev");

/** Number of hashes kept; the oldest is dropped first. */
const hashesMax = 10;

export class Compaction {
  readonly #backend: Backend;
  readonly #index: TreeIndex;
  /** Main revision of the current compaction; undefined when there is none. */
  #target: number | undefined = undefined;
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
  constructor(backend: Backend, index: TreeIndex, options: { readonly hashing: boolean }) {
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

  /**
   * Reads the recorded targets and continues an unfinished compaction. Returns the compact revision; −1: never
   * compacted.
   */
  reload(): number {
    this.finishedRevision = this.#recordedRevision(finishedKey);
    const scheduled = this.#recordedRevision(scheduledKey);
    this.#rewind();
    this.#target = scheduled > this.finishedRevision ? scheduled : undefined;
    reached("mvcc/compaction-resumed", this.#target !== undefined);
    return Math.max(scheduled, this.finishedRevision);
  }

  /** Records the target; {@link step} does the work. The revision must be above every earlier target. */
  start(revision: number): void {
    reached("mvcc/compaction-overtaken", this.#target !== undefined);
    this.#backend.put("meta", scheduledKey, encodeRevision(revision, 0, false));
    this.#target = revision;
    this.#rewind();
  }

  /** Reads at most `entriesMax` stored revisions and removes those that the compaction does not keep. */
  step(entriesMax: number): void {
    const target = this.#target;
    if (target === undefined) return;
    const dropped: Uint8Array[] = [];
    let seen = 0;
    let next: Uint8Array | undefined;
    this.#backend.scanLent("key", { from: this.#cursor, to: encodeRevision(target + 1, 0, false) }, (key, value) => {
      if (!this.#keeps(key, value, target)) dropped.push(key.slice());
      else if (this.#hashes !== undefined) this.#crc = crc32c(value, crc32c(key, this.#crc));
      seen += 1;
      if (seen < entriesMax) return true;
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
    this.#target = undefined;
    if (this.#hashes === undefined) return;
    this.#hashes.push({ revision: target, hash: this.#crc });
    if (this.#hashes.length > hashesMax) this.#hashes.shift();
  }

  #rewind(): void {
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
