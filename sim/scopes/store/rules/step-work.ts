/*
 * Checks that each step of a member is small, and that its compactions go on in every step and end.
 */
import type { SimBackend } from "../../backend/backend.ts";
import { CompactionProgress } from "../../compaction-progress.ts";
import { backgroundMax, excessOf } from "../../step-size.ts";
import type { MemberView } from "../context.ts";
import { fail } from "./expect.ts";

/** A part of history ends after this many changes, at the end of a revision. */
const changesPerPart = 1_000;

export class StepWork {
  readonly #member: MemberView;
  readonly #backend: SimBackend;
  readonly #compaction: CompactionProgress;
  #before = { stored: 0, removed: 0, watchReplies: 0 };

  constructor(member: MemberView, backend: SimBackend) {
    this.#member = member;
    this.#backend = backend;
    this.#compaction = new CompactionProgress(backend);
  }

  /** A snapshot has replaced the backend. */
  reset(): void {
    this.#compaction.reset();
  }

  beginStep(watchReplies: number): void {
    const { stored, removed } = this.#backend.historyCounts;
    this.#before = { stored, removed, watchReplies };
  }

  /** @param isReading a read is in progress, for which a compaction may wait */
  checkBackground(run: () => void, isReading: boolean): void {
    const member = this.#member;
    const { store } = member.machine;
    const [before, readBefore] = [store.compactionCounts, this.#backend.historyCounts.read];
    run();
    this.#checkReads(this.#backend.historyCounts.read - readBefore);
    const { pieces, isPending } = store.compactionCounts;
    if (before.isPending && pieces === before.pieces && !isReading)
      fail(member, "work-never-ends", "the compaction made no progress in a step, although no read delays it");
    if (!isPending) this.#compaction.reset();
    else {
      const { compactRevision, compactedPhysically } = store;
      const delay = this.#compaction.check({ compactRevision, compactedPhysically, pieces });
      if (delay !== undefined) fail(member, "work-never-ends", delay);
    }
  }

  endStep(watchReplies: number): void {
    const { stored, removed } = this.#backend.historyCounts;
    const before = this.#before;
    const size = {
      stored: stored - before.stored,
      removed: removed - before.removed,
      watchReplies: watchReplies - before.watchReplies,
    };
    const excess = excessOf(size, this.#member.config);
    if (excess !== undefined) fail(this.#member, "step-too-large", excess);
  }

  /** The last piece of a catch-up is one part of history. Each change may need a second read for its previous value. */
  #checkReads(read: number): void {
    const { config } = this.#member;
    const { thresholdMax, keysPerStepMax, watchRevisionsPerReplyMax, readEntriesPerStepMax } = config;
    const lastRevision = Math.max(keysPerStepMax, watchRevisionsPerReplyMax, Math.min(thresholdMax, changesPerPart));
    const part = Math.min(thresholdMax, changesPerPart) + lastRevision;
    const readMax = 2 * (backgroundMax(config) + part) + readEntriesPerStepMax;
    if (read > readMax)
      fail(
        this.#member,
        "step-too-large",
        `its background work read ${read} entries in one step; its budget allows ${readMax}`,
      );
  }
}
