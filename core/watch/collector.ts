/*
 * Sorts changes into a list of events for each watch that wants any, and keeps the lists until they are taken. A revision
 * is sent in one reply, so no list may be taken while only a part of a revision is added. A list that waits also
 * receives the events of later revisions.
 */
import { textOfBytes } from "../bytes/bytes.ts";
import type { Change, HistorySource } from "../mvcc/change.ts";
import type { WatchEvent } from "../request.ts";
import { costOf, keysPerUnit } from "../sliced.ts";
import type { RangeIndex } from "./range-index.ts";
import { eventWithPrevious, plainEvent, type Watcher } from "./watcher.ts";

/** Cost of finding the watches of one key. */
const lookUpCost = 1 / 8;

export interface CollectingStream {
  /** Watches of the stream that have collected events. */
  unsent: number;
}

export class Collector<Stream extends CollectingStream> {
  readonly #source: HistorySource;
  readonly #watchers: RangeIndex<Watcher<Stream>>;
  /** The watches with collected events: those of the pass in progress from `#position` on, and those of the next. */
  #pass: readonly Watcher<Stream>[] = [];
  #position = 0;
  #nextPass: Watcher<Stream>[] = [];
  /** What was collected since the collector was last empty. Only `events` counts once for each watch. */
  changes = 0;
  bytes = 0;
  events = 0;

  constructor(source: HistorySource, watchers: RangeIndex<Watcher<Stream>>) {
    this.#source = source;
    this.#watchers = watchers;
  }

  get isEmpty(): boolean {
    return this.#position === this.#pass.length && this.#nextPass.length === 0;
  }

  /**
   * Adds the change to the events of every watch that wants it.
   *
   * @returns the cost; see costOf
   */
  add(change: Change): number {
    const found: (readonly Watcher<Stream>[])[] = [];
    const { key, value, modRevision } = change.keyValue;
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
        this.events += 1;
        if (watcher.collected === undefined) {
          watcher.collected = [event];
          watcher.stream.unsent += 1;
          this.#nextPass.push(watcher);
        } else watcher.collected.push(event);
      }
    }
    const cost = lookUpCost + visited / keysPerUnit;
    if (plain === undefined && withPrevious === undefined) return cost;
    const previousBytes = withPrevious?.prevKv?.value.length ?? 0;
    this.bytes += key.length + value.length + previousBytes;
    this.changes += 1;
    return withPrevious === undefined ? cost : cost + costOf(1, previousBytes);
  }

  /**
   * Passes on the events of the next watch, which may have been cancelled meanwhile. Each pass has the order of the
   * serials. The collector must not be empty.
   */
  take<Result>(deliver: (watcher: Watcher<Stream>, events: readonly WatchEvent[]) => Result): Result {
    if (this.#position === this.#pass.length) this.#beginPass();
    const watcher = this.#pass[this.#position] as Watcher<Stream>;
    const events = watcher.collected as WatchEvent[];
    this.#position += 1;
    watcher.collected = undefined;
    watcher.stream.unsent -= 1;
    if (this.isEmpty) this.#clear();
    return deliver(watcher, events);
  }

  #beginPass(): void {
    if (!ascends(this.#nextPass)) this.#nextPass.sort((a, b) => a.serial - b.serial);
    this.#pass = this.#nextPass;
    this.#position = 0;
    this.#nextPass = [];
  }

  #clear(): void {
    this.#pass = none;
    this.#position = 0;
    this.changes = 0;
    this.bytes = 0;
    this.events = 0;
  }
}

const none: readonly never[] = [];

function ascends(watchers: readonly { readonly serial: number }[]): boolean {
  let previous = -1;
  for (const { serial } of watchers) {
    if (serial <= previous) return false;
    previous = serial;
  }
  return true;
}
