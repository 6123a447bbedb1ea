/*
 * Which pieces survive one power loss, and the bytes that they leave.
 */

import type { CrashClass, CrashState } from "../plan/crash-state.ts";
import { Extents } from "./extents.ts";
import type { FileNode } from "./nodes.ts";
import { emptyPage, Pages, pageBytes, sectorBytes } from "./pages.ts";
import { type PageContent, type Piece, type Pieces, withNeeds } from "./pieces.ts";
import { allSectors } from "./power-loss.ts";

/** A choice that obeys the rules of the file system. */
export class Fates {
  readonly pieces: Pieces;
  /** By the number of each piece, its surviving sectors. Only a page can have some and lack others. */
  readonly #sectors: Uint8Array;
  /** The time of the last piece in the journal. */
  readonly #journalEnd: number;

  /** @param wish the sectors that a piece keeps, if the rules allow it */
  constructor(pieces: Pieces, wish: (piece: Piece) => number) {
    this.pieces = pieces;
    this.#sectors = new Uint8Array(pieces.all.length);
    for (const piece of pieces.all) {
      if (!piece.needs.every(this.keeps)) continue;
      const sectors = pieces.fixed.has(piece) ? allSectors : wish(piece);
      if (sectors === allSectors || (piece.type === "page" && piece.canTear)) this.#sectors[piece.number] = sectors;
    }
    this.#journalEnd = pieces.journal.findLast(this.keeps)?.time ?? 0;
  }

  /** Loses these pieces, and all that need them. */
  static without(pieces: Pieces, isLost: (piece: Piece) => boolean): Fates {
    return new Fates(pieces, (piece) => (isLost(piece) ? 0 : allSectors));
  }

  /** Keeps these pieces, and all that they need. */
  static only(pieces: Pieces, isKept: (piece: Piece) => boolean): Fates {
    const kept = withNeeds(pieces.all.filter(isKept));
    return Fates.without(pieces, (piece) => !kept.has(piece));
  }

  /** The inverse of `stateAs`. */
  static of(pieces: Pieces, { lost, torn }: CrashState): Fates {
    const wishes = new Uint8Array(pieces.all.length).fill(allSectors);
    for (const { start, end } of lost) wishes.fill(0, start, end);
    return new Fates(pieces, ({ number }) => (number === torn?.piece ? torn.sectors : (wishes[number] ?? 0)));
  }

  readonly sectorsOf = ({ number }: Piece): number => this.#sectors[number] ?? 0;
  /** Whether the whole piece survives. */
  readonly keeps = (piece: Piece): boolean => this.sectorsOf(piece) === allSectors;

  /** At most one page may be torn. */
  stateAs(name: CrashClass): CrashState {
    const lost = new Extents();
    let torn: CrashState["torn"];
    for (let start = 0, end = 1; start < this.#sectors.length; start = end++) {
      const sectors = this.#sectors[start] ?? 0;
      while (this.#sectors[end] === sectors) end += 1;
      if (sectors === 0) lost.add({ start, end });
      else if (sectors !== allSectors) torn = { piece: start, sectors };
    }
    return { class: name, lost: lost.ranges, ...(torn && { torn }) };
  }

  /** What the disk then holds of that file. */
  contentOf(file: FileNode): Pages {
    const pages = new Pages(file.content.pending.durable);
    // Until the end, `pages` also has the bytes that have arrived without their size.
    let { size } = pages;
    let canEndInPage = this.pieces.disk.kind === "posix";
    for (const piece of this.pieces.files.get(file) ?? []) {
      const sectors = this.sectorsOf(piece);
      if (sectors === 0) canEndInPage &&= piece.type !== "layout";
      else if (piece.type === "size") size = Math.max(size, piece.end);
      else if (piece.type === "layout") {
        pages.change(piece.change);
        if (piece.change.type === "resize" || piece.change.type === "shift") size = pages.size;
      } else {
        pages.store(piece.start, piece.end, [tornPage(piece, sectors, pages.pageAt(piece.start))]);
        // ext4 journals the size when it writes a page back.
        if (piece.fillsHole || piece.time < this.#journalEnd) size = Math.max(size, piece.end);
        else if (canEndInPage && sectors !== allSectors)
          size = Math.max(size, Math.min(piece.end, piece.start + (32 - Math.clz32(sectors)) * sectorBytes));
      }
    }
    if (size !== pages.size) pages.change({ type: "resize", size });
    return pages;
  }
}

function tornPage({ bytes }: PageContent, sectors: number, old = emptyPage): Uint8Array {
  if (sectors === allSectors) return bytes;
  const page = old.slice();
  for (let at = 0; at < pageBytes; at += sectorBytes)
    if (sectors & (1 << (at / sectorBytes))) page.set(bytes.subarray(at, at + sectorBytes), at);
  return page;
}
