/*
 * Sorts the changes of one revision into a list of events for each watch that wants any. A revision is sent in one reply,
 * so a large one is collected over several steps first.
 */
import { textOfBytes } from "../bytes/bytes.ts";
import type { Change, HistorySource } from "../mvcc/change.ts";
import type { WatchEvent } from "../request.ts";
import { costOf, keysPerUnit } from "../sliced.ts";
import type { RangeIndex } from "./range-index.ts";
import { eventWithPrevious, plainEvent, type Watcher } from "./watcher.ts";

export class Collector<Stream> {
  readonly #source: HistorySource;
  readonly #watchers: RangeIndex<Watcher<Stream>>;
  /** The watches with collected events. */
  #notified: Watcher<Stream>[] = [];

  constructor(source: HistorySource, watchers: RangeIndex<Watcher<Stream>>) {
    this.#source = source;
    this.#watchers = watchers;
  }

  /**
   * Adds the change to the events of every watch that wants it.
   *
   * @returns the cost; see costOf
   */
  add(change: Change): number {
    const found: (readonly Watcher<Stream>[])[] = [];
    const { key, modRevision } = change.keyValue;
    this.#watchers.find(textOfBytes(key), found);
    let plain: WatchEvent | undefined;
    let withPrevious: WatchEvent | undefined;
    let visited = 0;
    for (const watchers of found) {
      visited += watchers.length;
      for (const watcher of watchers) {
        if (modRevision < watcher.next || !watcher.wants(change)) continue;
        let event: WatchEvent;
        if (watcher.wantsPrevious) {
          withPrevious ??= eventWithPrevious(change, this.#source);
          event = withPrevious;
        } else {
          plain ??= plainEvent(change);
          event = plain;
        }
        if (watcher.collected === undefined) {
          watcher.collected = [event];
          this.#notified.push(watcher);
        } else watcher.collected.push(event);
      }
    }
    return costOf(1 + visited / keysPerUnit, withPrevious?.prevKv?.value.length ?? 0);
  }

  /** Passes on the events of each watch, in the order of the serials. Skips watches that were cancelled meanwhile. */
  flush(deliver: (watcher: Watcher<Stream>, events: readonly WatchEvent[]) => void): void {
    const notified = this.#notified;
    if (!ascends(notified)) notified.sort((a, b) => a.serial - b.serial);
    for (const watcher of notified) {
      const events = watcher.collected;
      watcher.collected = undefined;
      if (events !== undefined && watcher.state !== "gone") deliver(watcher, events);
    }
    this.#notified = [];
  }
}

function ascends(watchers: readonly { readonly serial: number }[]): boolean {
  let previous = -1;
  for (const { serial } of watchers) {
    if (serial <= previous) return false;
    previous = serial;
  }
  return true;
}
