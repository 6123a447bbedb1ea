/*
 * Checks that each step is small, and that compactions go on in every step and end. Simulated steps take no time, so no
 * client would notice a large one.
 */
import type { Input, Output } from "../../../../core/index.ts";
import { CompactionProgress } from "../../compaction-progress.ts";
import { excessOf, isUnasked } from "../../step-size.ts";
import type { WatchedProcess } from "./watched-process.ts";

export class StepWork {
  readonly #watched: WatchedProcess;
  readonly #compaction: CompactionProgress;
  /** The counts of the backend after the last step. The start of a process has no budget. */
  #stored: number;
  #removed: number;

  constructor(watched: WatchedProcess) {
    this.#watched = watched;
    this.#compaction = new CompactionProgress(watched.backend);
    this.#stored = watched.backend.historyCounts.stored;
    this.#removed = watched.backend.historyCounts.removed;
  }

  afterStep(inputs: readonly Input[], outputs: readonly Output[]): void {
    this.#checkSize(inputs, outputs);
    const { compactRevision, compactedPhysically } = this.#watched.member;
    if (compactRevision > Math.max(0, compactedPhysically)) this.#checkCompaction();
    else this.#compaction.reset();
  }

  #checkSize(inputs: readonly Input[], outputs: readonly Output[]): void {
    const { backend, config, fail } = this.#watched;
    const stored = backend.historyCounts.stored - this.#stored;
    const removed = backend.historyCounts.removed - this.#removed;
    this.#stored += stored;
    this.#removed += removed;
    let watchReplies = 0;
    for (const output of outputs)
      if (output.type === "streamReply" && output.reply.type === "watch" && isUnasked(output.reply)) watchReplies += 1;
    if (watchReplies + stored + removed === 0) return;
    // A snapshot may end inside a large write. The member removes that part at once, when it installs the last chunk.
    const excess = excessOf({ watchReplies, stored, removed: inputs.some(isChunk) ? 0 : removed }, config);
    if (excess !== undefined) fail("step-too-large", excess);
  }

  #checkCompaction(): void {
    const { member, fail } = this.#watched;
    const { compactRevision, compactedPhysically, counts } = member;
    // A compaction may wait for a read, but that is postponed work too.
    if (!member.hasPostponed)
      fail("compaction-never-ends", `it rests before it has compacted revision ${compactRevision}`);
    if (counts.isInstalling) this.#compaction.reset();
    const delay = this.#compaction.check({ compactRevision, compactedPhysically, pieces: counts.compactionPieces });
    if (delay !== undefined) fail("compaction-never-ends", delay);
  }
}

const isChunk = (input: Input): boolean => input.type === "peerMessage" && input.message.type === "snapshotChunk";
