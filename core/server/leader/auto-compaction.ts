/*
 * Automatic compaction: the leader compacts revisions that its retention settings no longer protect, through the log
 * like a client. There are two modes, which can be combined:
 * - revision: the newest N revisions stay readable. Checked every `autoCompactionCheckMs`.
 * - periodic: what was current one period ago stays readable. Every member samples the current revision ten times per
 *   period (or per hour, if the period is longer), so that a new leader can compact without waiting a whole period.
 *
 *    period:   sample ─ sample ─ sample ─ … ─ sample            current time
 *                └── newest sample at least one period old: revisions before it are compacted
 *
 * Samples use this member's own clock and are lost when it stops.
 */
import type { MemberConfig } from "../../config.ts";
import { type Revision, revisionOf } from "../../ids.ts";
import type { Retention } from "../../output.ts";

/** State of the member at one tick. */
export interface CompactionView {
  readonly nowMs: number;
  readonly leads: boolean;
  readonly currentRevision: Revision;
  /** 0 when never compacted. */
  readonly compactRevision: Revision;
}

/** A compaction to propose now. */
export interface WantedCompaction {
  readonly revision: Revision;
  readonly retention: Retention;
}

interface RevisionSample {
  readonly atMs: number;
  readonly revision: Revision;
}

/** Longest time between two periodic compactions, and longest time over which samples are spread. */
const cycleMsMax = 3_600_000;
const samplesPerCycle = 10;

/** Keeps at most one sample for every tenth of a cycle within the period, and one more. */
export class AutoCompaction {
  readonly #config: Pick<MemberConfig, "autoCompactionPeriodMs" | "autoCompactionRevisions" | "autoCompactionCheckMs">;
  /** In order of time. Once a sample is one period old, the newest such sample is the first. */
  readonly #samples: RevisionSample[] = [];
  #sampledMs: number;
  #cycleEndMs = Number.NEGATIVE_INFINITY;
  /** Revision of the last periodic compaction requested. It is requested again until it takes effect. */
  #requestedRevision = 0;
  #checkedMs: number;

  /** @param nowMs when this incarnation started */
  constructor(config: MemberConfig, nowMs: number) {
    this.#config = config;
    this.#sampledMs = nowMs - config.autoCompactionPeriodMs;
    this.#checkedMs = nowMs;
  }

  /**
   * Called every tick on every member. Returns a compaction only on the leader, and only of revisions that are not
   * compacted yet.
   */
  tick(view: CompactionView): WantedCompaction | undefined {
    const { autoCompactionPeriodMs, autoCompactionRevisions } = this.#config;
    if (autoCompactionPeriodMs === 0 && autoCompactionRevisions === 0) return undefined;
    const byPeriod = autoCompactionPeriodMs > 0 ? this.#byPeriod(view, autoCompactionPeriodMs) : undefined;
    return byPeriod ?? (autoCompactionRevisions > 0 ? this.#byRevision(view, autoCompactionRevisions) : undefined);
  }

  #byRevision(view: CompactionView, revisions: number): WantedCompaction | undefined {
    if (view.nowMs - this.#checkedMs < this.#config.autoCompactionCheckMs) return undefined;
    this.#checkedMs = view.nowMs;
    const target = view.currentRevision - revisions;
    if (!view.leads || target <= view.compactRevision) return undefined;
    return { revision: revisionOf(target), retention: { mode: "revision", revisions } };
  }

  #byPeriod(view: CompactionView, periodMs: number): WantedCompaction | undefined {
    const cycleMs = Math.min(periodMs, cycleMsMax);
    if (view.nowMs - this.#sampledMs < cycleMs / samplesPerCycle) return undefined;
    this.#sampledMs = view.nowMs;
    this.#samples.push({ atMs: view.nowMs, revision: view.currentRevision });
    while ((this.#samples[1]?.atMs ?? view.nowMs) <= view.nowMs - periodMs) this.#samples.shift();
    const oldest = this.#samples[0];
    if (!view.leads || oldest === undefined || oldest.atMs > view.nowMs - periodMs) return undefined;
    const isDue = view.nowMs >= this.#cycleEndMs || this.#requestedRevision > view.compactRevision;
    if (!isDue || oldest.revision <= view.compactRevision) return undefined;
    this.#requestedRevision = oldest.revision;
    this.#cycleEndMs = view.nowMs + cycleMs;
    return { revision: oldest.revision, retention: { mode: "periodic", periodMs } };
  }
}
