/*
 * Finds the revisions whose changes no client has seen, neither in the answer to a write nor in a watch. After their
 * compaction, the checks must guess which unanswered writes made them. Ten such revisions can exceed the checks' limit.
 */
import type { HistoryEvent } from "../../history/history.ts";
import { answerWrote } from "../../history/operations.ts";

const unseenMax = 3;
const firstWritten = 2;

export class SeenRevisions {
  readonly #history: readonly HistoryEvent[];
  readonly #seen = new Set<number>();
  #read = 0;

  /** @param history may grow */
  constructor(history: readonly HistoryEvent[]) {
    this.#history = history;
  }

  /** Returns the highest revision up to `wanted` whose compaction removes only a few unseen ones. */
  compactableUpTo(wanted: number): number {
    for (const event of this.#history.slice(this.#read)) {
      if (event.type === "watchReply") for (const { kv } of event.events) this.#seen.add(kv.modRevision);
      if (event.type === "return" && event.outcome === "ok" && answerWrote(event.answer))
        this.#seen.add(event.revision);
    }
    this.#read = this.#history.length;
    for (let revision = firstWritten, unseen = 0; revision <= wanted; revision++) {
      if (!this.#seen.has(revision) && ++unseen > unseenMax) return revision - 1;
    }
    return wanted;
  }
}
