/*
 * Checks that a compaction ends, whatever is requested meanwhile. Each of its pieces reads at least one entry, so it needs
 * no more pieces than there were entries up to its revision. A scan that begins again needs more.
 */
import { type BackendReader, emptyBytes, mainRevisionOf } from "../../core/index.ts";

export interface CompactionState {
  readonly compactRevision: number;
  readonly compactedPhysically: number;
  /** Pieces of all compactions of this process. */
  readonly pieces: number;
}

export class CompactionProgress {
  readonly #backend: BackendReader;
  #running: (CompactionState & { readonly entries: number }) | undefined;

  constructor(backend: BackendReader) {
    this.#backend = backend;
  }

  /** No compaction runs, or a snapshot has replaced the backend. */
  reset(): void {
    this.#running = undefined;
  }

  /** Call it after each step that leaves a compaction unfinished. Returns a text that continues the member's name. */
  check(state: CompactionState): string | undefined {
    if (this.#running?.compactedPhysically !== state.compactedPhysically) {
      const { compactRevision, compactedPhysically, pieces } = state;
      this.#running = { compactRevision, compactedPhysically, pieces, entries: this.#entriesUpTo(compactRevision) };
    }
    const { compactRevision, entries, pieces } = this.#running;
    if (state.pieces - pieces <= entries) return undefined;
    return `it has not finished the compaction of ${entries} entries up to revision ${compactRevision} in ${state.pieces - pieces} pieces`;
  }

  #entriesUpTo(revision: number): number {
    let entries = 0;
    this.#backend.scan("key", { from: emptyBytes, to: undefined }, (key) => {
      if (mainRevisionOf(key) > revision) return false;
      entries += 1;
      return true;
    });
    return entries;
  }
}
