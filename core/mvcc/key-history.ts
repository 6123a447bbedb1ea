/*
 * Finds the later changes of a few keys through the index, so that a watch of few keys need not read the whole history.
 * Source: this project; etcd reads the whole history for every watch that is behind.
 */
import { at } from "../assert.ts";
import type { KeyIndex } from "./key-index.ts";
import type { KeyInterval, TreeIndex } from "./tree-index.ts";

/** Most keys in the interval; with more, reading the whole history is no slower. */
const keysMax = 1_000;
/** Most changes to collect, over all keys. Revisions are complete, so the last one may exceed this. */
const changesMax = 1_000;

/** Revision under which the backend stores a change. */
export interface ChangeLocation {
  readonly main: number;
  readonly sub: number;
  readonly isTombstone: boolean;
}

/** The next change of one key that is not collected yet. */
interface KeyCursor {
  readonly key: KeyIndex;
  position: number;
  main: number;
  sub: number;
}

/**
 * @returns the changes of the keys from that revision on, in order, and the first revision that may be incomplete
 *   (`end`; undefined: all are included). Returns undefined when the interval has too many keys.
 */
export function changeLocations(
  index: TreeIndex,
  interval: KeyInterval,
  { from, thresholdMax }: { readonly from: number; readonly thresholdMax: number },
): { readonly locations: readonly ChangeLocation[]; readonly end: number | undefined } | undefined {
  const cursors: KeyCursor[] = [];
  const scan = index.scan(interval);
  let keys = 0;
  for (let key = scan.next(); key !== undefined; key = scan.next()) {
    keys += 1;
    if (keys > Math.min(keysMax, thresholdMax)) return undefined;
    const position = key.findAt(from - 1) + 1;
    if (position <= key.newest) cursors.push({ key, position, main: key.mainAt(position), sub: key.subAt(position) });
  }
  for (let position = (cursors.length >> 1) - 1; position >= 0; position--) sink(cursors, position);
  const locations: ChangeLocation[] = [];
  for (let cursor = cursors[0]; cursor !== undefined; cursor = cursors[0]) {
    const { key, position, main, sub } = cursor;
    if (locations.length >= Math.min(changesMax, thresholdMax) && main !== locations[locations.length - 1]?.main)
      return { locations, end: main };
    locations.push({ main, sub, isTombstone: key.isTombstoneAt(position) });
    advance(cursors, cursor);
  }
  return { locations, end: undefined };
}

/** Moves the first walk to its next change, or removes it at its end. */
function advance(cursors: KeyCursor[], first: KeyCursor): void {
  const { key } = first;
  if (first.position < key.newest) {
    first.position += 1;
    first.main = key.mainAt(first.position);
    first.sub = key.subAt(first.position);
  } else {
    const last = cursors.pop() as KeyCursor;
    if (last === first) return;
    cursors[0] = last;
  }
  sink(cursors, 0);
}

/** Moves the cursor at `from` down until the heap is in order again: earliest change first. */
function sink(cursors: KeyCursor[], from: number): void {
  const cursor = at(cursors, from);
  let position = from;
  for (;;) {
    let child = 2 * position + 1;
    const left = cursors[child];
    if (left === undefined) break;
    const right = cursors[child + 1];
    let earlier = left;
    if (right !== undefined && isEarlier(right, left)) {
      earlier = right;
      child += 1;
    }
    if (!isEarlier(earlier, cursor)) break;
    cursors[position] = earlier;
    position = child;
  }
  cursors[position] = cursor;
}

const isEarlier = (a: KeyCursor, b: KeyCursor): boolean => a.main < b.main || (a.main === b.main && a.sub < b.sub);
