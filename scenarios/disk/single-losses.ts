/*
 * The power losses that single out one write, page, file or directory entry. Most missing syncs show in one of them.
 */

import { assert } from "../../core/index.ts";
import type { CrashClass } from "../plan/crash-state.ts";
import { Fates } from "./fates.ts";
import { pageBytes, sectorBytes } from "./pages.ts";
import type { PageContent, Piece, Pieces } from "./pieces.ts";
import { allSectors } from "./power-loss.ts";

/** The losses of one class. Each is computed on demand, because a large write has thousands. */
export interface Losses {
  readonly count: number;
  at(position: number): Fates;
}

type Page = Piece & PageContent;

const isData = ({ type }: Piece): boolean => type === "page" || type === "size";
/** Its loss does not end the journal. */
const isDelayed = (piece: Piece): boolean => piece.type === "page" || (piece.type === "size" && !piece.isJournaled);

function each<Item>(items: readonly Item[], fatesOf: (item: Item) => Fates): Losses {
  return {
    count: items.length,
    at: (position) => {
      const item = items[position];
      assert(item !== undefined, "a position lies below the count", position);
      return fatesOf(item);
    },
  };
}

/** Several of them may leave the same files. */
export function singleLossesOf(pieces: Pieces): { readonly [Class in Exclude<CrashClass, "mixed">]: Losses } {
  const free = pieces.all.filter((piece) => !pieces.fixed.has(piece));
  const pages = free.filter((piece) => piece.type === "page");
  const sizes = free.filter((piece) => piece.type === "size");
  const entries = free.filter((piece) => !isData(piece));
  const writes = [...new Set(pages.map(({ time }) => time))];
  const files = [...new Set(pages.map(({ file }) => file))];
  const without = (isLost: (piece: Piece) => boolean) => Fates.without(pieces, isLost);
  const onlyData = (isKept: (piece: Piece) => boolean) => Fates.only(pieces, (it) => !isData(it) || isKept(it));
  return {
    all: { count: 1, at: () => without(() => true) },
    data: { count: 1, at: () => onlyData(() => false) },
    onlyWrite: each(writes, (time) => onlyData((it) => it.time === time)),
    lostWrite: each(writes, (time) => without((it) => it.type === "page" && it.time === time)),
    shortAppend: each(sizes, (size) => without((it) => it === size)),
    zeros: each([...files, "all"], (file) =>
      without((it) => it.type === "page" && (file === "all" || it.file === file)),
    ),
    lostPage: each(pages, (page) => without((it) => it === page)),
    torn: tearsOf(pieces, { first: 0, count: 3 }),
    lostEntry: each(entries, (entry) => without((it) => it === entry)),
    lostFile: each(files, (file) => without((it) => it.file === file && isDelayed(it))),
    onlyFile: each(files, (file) => onlyData((it) => it.file === file)),
    onlyPage: each(pages, (page) =>
      onlyData((it) => it === page || (it.type === "size" && it.time === page.time && it.end === page.end)),
    ),
    onlyEntry: each(entries, (entry) => Fates.only(pieces, (it) => it === entry)),
    tail: each(pages, (page) =>
      without((it) => it.time > page.time || (it.time === page.time && it.number >= page.number)),
    ),
  };
}

/** The remaining ways to end a write at a sector, or to lose one sector. */
export const furtherTearsOf = (pieces: Pieces): Losses => tearsOf(pieces, { first: 3, count: 11 });

/** Tears each page in `count` ways. A page with fewer ways stays whole in the others. */
function tearsOf(pieces: Pieces, { first, count }: { readonly first: number; readonly count: number }): Losses {
  const pages = pieces.all.filter((it): it is Page => it.type === "page" && it.canTear && !pieces.fixed.has(it));
  return {
    count: pages.length * count,
    at: (position) => {
      const page = pages[position % pages.length];
      assert(page !== undefined, "a position lies below the count", position);
      const sectors = partsOf(page)[first + Math.floor(position / pages.length)] ?? allSectors;
      // Under posix, the file can also end after the last surviving sector.
      const endsThere = pieces.disk.kind === "posix" && position < pages.length && first === 0;
      const isItsSize = (it: Piece) => it.type === "size" && it.time === page.time && it.end >= page.end;
      return new Fates(pieces, (it) => (it === page ? sectors : endsThere && isItsSize(it) ? 0 : allSectors));
    },
  };
}

/** Sets of sectors that mix old and new bytes. The first three lack the second half, the first and a middle sector. */
function partsOf({ bytes, before }: PageContent): readonly number[] {
  const changed: number[] = [];
  for (let at = 0; at < pageBytes; at++) {
    if (bytes[at] === before[at]) continue;
    changed.push(1 << Math.floor(at / sectorBytes));
    at |= sectorBytes - 1;
  }
  if (changed.length < 2) return [];
  const all = changed.reduce((sum, bit) => sum + bit);
  const [prefixes, gaps] = [changed.map((bit) => all & (bit - 1)), changed.map((bit) => all - bit)];
  const middle = changed.length >> 1;
  const parts = new Set([prefixes[middle], gaps[0], gaps[middle], ...prefixes.slice(1), ...gaps]);
  return [...parts].filter((part) => part !== undefined);
}
