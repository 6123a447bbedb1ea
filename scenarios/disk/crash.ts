/*
 * One power loss: chooses the fates of the pieces, and reports what each file loses.
 */

import { assert } from "../../core/index.ts";
import { type CrashState, crashClasses } from "../plan/crash-state.ts";
import type { LossKind } from "../plan/hazards.ts";
import { Extents, type Range, wholeFile } from "./extents.ts";
import { Fates } from "./fates.ts";
import type { FileNode, NameChange } from "./nodes.ts";
import { Outcomes } from "./outcomes.ts";
import { type Pages, pageBytes, sectorBytes } from "./pages.ts";
import { type Piece, type Pieces, piecesOf, type UnsyncedDisk, withNeeds } from "./pieces.ts";
import {
  allSectors,
  type FileLoss,
  type LossRandom,
  type PowerLoss,
  someCut,
  someLossKind,
  someSectors,
} from "./power-loss.ts";
import { singleLossesOf } from "./single-losses.ts";
import { compare } from "./write-back.ts";

/** A power loss that is decided, and that the tree has yet to carry out. */
export interface Crash extends Pick<PowerLoss, "kind" | "needsPosix"> {
  readonly keeps: (change: NameChange) => boolean;
  /** Afterwards the file shows what the disk holds. */
  readonly hit: (file: FileNode) => FileLoss | undefined;
}

/** One of so many random power losses singles out a write, a page, a file or an entry. */
const singleShare = 3;
/** The number of ends of the journal at which `needsPosix` looks for the same files. */
const journalEndsMax = 32;

/** @param wanted absent: a random kind or state */
export function crashOf(disk: UnsyncedDisk, random: LossRandom, wanted?: LossKind | CrashState): Crash {
  const pieces = piecesOf(disk);
  const choice = wanted ?? (random.below(singleShare) === 1 ? someState(pieces, random) : someLossKind(random));
  const fates = typeof choice === "string" ? someFates(pieces, choice, random) : Fates.of(pieces, choice);
  const kept = new Set(pieces.entries.filter(fates.keeps).map(({ change }) => change));
  return {
    kind: typeof choice === "string" ? choice : choice.class,
    needsPosix: disk.kind === "posix" && !isPossibleOnExt4(fates),
    keeps: (change) => kept.has(change),
    hit: (file) => {
      if (!pieces.files.has(file)) return undefined;
      const after = fates.contentOf(file);
      const loss = lossOf(file, fates, after);
      file.content.restore(after);
      return loss;
    },
  };
}

function someState(pieces: Pieces, random: LossRandom): CrashState {
  const singles = singleLossesOf(pieces);
  const names = crashClasses.filter((name) => name !== "mixed").filter((name) => singles[name].count > 0);
  const name = names[random.below(names.length)];
  assert(name !== undefined, "a random number lies below its bound");
  return singles[name].at(random.below(singles[name].count)).stateAs(name);
}

function someFates(pieces: Pieces, kind: LossKind, random: LossRandom): Fates {
  const isEntry = ({ type }: Piece): boolean => type === "entry" || type === "layout";
  if (kind === "all") return Fates.without(pieces, () => true);
  const times = pieces.all.filter((piece) => isEntry(piece) && !pieces.fixed.has(piece)).map(({ time }) => time);
  const cut = someCut(kind, random, times);
  const sectors = new Map<Piece, number>();
  for (const ofFile of pieces.files.values()) {
    const kept = someSectors(
      kind,
      random,
      ofFile.filter((piece) => piece.type === "page"),
    );
    const sizes = ofFile.filter((piece) => piece.type === "size");
    const keptEnds = new Set(Array.from(kept.keys(), ({ time, end }) => `${time} ${end}`));
    const early = kind === "pages" ? sizes[random.below(sizes.length + 1)] : undefined;
    for (const size of sizes)
      if (keptEnds.has(`${size.time} ${size.end}`) || size === early) sectors.set(size, allSectors);
    for (const [page, part] of kept) sectors.set(page, page.canTear ? part : allSectors);
  }
  const wished = Fates.only(pieces, (piece) => (isEntry(piece) ? piece.time <= cut : sectors.has(piece)));
  const needed = Fates.only(pieces, (piece) => isEntry(piece) && piece.time <= cut);
  return new Fates(pieces, (piece) =>
    isEntry(piece) || needed.keeps(piece) ? needed.sectorsOf(piece) : (sectors.get(piece) ?? wished.sectorsOf(piece)),
  );
}

/** Gives ext4 the same pages. Its journal may end elsewhere, because a later entry can hide the loss of an earlier one. */
function isPossibleOnExt4(fates: Fates): boolean {
  const pieces = piecesOf({ ...fates.pieces.disk, kind: "ext4" });
  const outcomes = new Outcomes(pieces);
  const key = outcomes.keyOf(fates);
  const journal = new Set(pieces.journal);
  const first = Math.max(0, pieces.journal.findIndex((piece) => !fates.keeps(piece)) - journalEndsMax / 2);
  const aroundFirstLost = pieces.journal.slice(first, first + journalEndsMax);
  const afterLastKept = pieces.journal[pieces.journal.findLastIndex(fates.keeps) + 1];
  const contents = new Map(Array.from(pieces.files.keys(), (file) => [file, fates.contentOf(file)]));
  const isVisible = (piece: Piece): boolean =>
    piece.type === "page" && fates.sectorsOf(piece) > 0 && contents.get(piece.file)?.pageAt(piece.start) !== undefined;
  const isLastSize = (piece: Piece): boolean => piece.type === "size" && piece.end === contents.get(piece.file)?.size;
  return [...new Set([afterLastKept, ...aroundFirstLost, undefined])].some((end) => {
    const isInTime = ({ time }: Piece): boolean => end === undefined || time < end.time;
    const wanted = withNeeds(
      pieces.all.filter((it) => isVisible(it) || (isInTime(it) && (journal.has(it) || isLastSize(it)))),
    );
    const wish = (piece: Piece): number =>
      piece !== end && wanted.has(piece) ? fates.sectorsOf(piece) || allSectors : 0;
    return outcomes.keyOf(new Fates(pieces, wish)) === key;
  });
}

function lossOf(file: FileNode, fates: Fates, after: Pages): FileLoss {
  const [{ unsynced, dropped }, before] = [file.content.pending, file.content.snapshot()];
  const pieces = fates.pieces.files.get(file) ?? [];
  const pages = new Map(pieces.flatMap((piece) => (piece.type === "page" ? [[piece.bytes, piece] as const] : [])));
  const versions = unsynced.filter((change) => change.type === "page");
  const [lost, kept] = [new Extents(), new Extents()];
  const note = (range: Range, isKept: boolean): void => {
    (isKept ? kept : lost).add(range);
    (isKept ? lost : kept).remove(range);
  };
  for (const { start, written, bytes } of versions) {
    const piece = bytes && pages.get(bytes);
    const sectors = piece ? fates.sectorsOf(piece) : 0;
    const step = sectors === 0 || sectors === allSectors ? pageBytes : sectorBytes;
    for (let at = 0; at < pageBytes; at += step) {
      const range = { start: Math.max(written.start, start + at), end: Math.min(written.end, start + at + step) };
      note(range, (sectors & (1 << (at / sectorBytes))) !== 0);
    }
  }
  const starts = versions.map(({ start }) => start);
  const listed = new Set(starts);
  for (const start of dropped) if (!listed.has(start)) note({ start, end: start + pageBytes }, false);
  for (const { start, end } of kept.ranges) note({ start: Math.max(start, after.size), end }, false);
  for (const extents of [lost, kept]) extents.remove({ ...wholeFile, start: before.size });
  return {
    ...compare([...dropped, ...starts], { before, after }),
    losesLayout: pieces.some((piece) => piece.type === "layout" && !fates.keeps(piece)),
    lost: lost.ranges,
    kept: kept.ranges,
    hasZeros: lost.ranges.some((range) => beginsWithZeros(after, range) && !beginsWithZeros(before, range)),
  };
}

function beginsWithZeros(pages: Pages, { start, end }: Range): boolean {
  const bytes = new Uint8Array(Math.min(pageBytes, end - start));
  return pages.readInto(bytes, start) > 0 && bytes.every((byte) => byte === 0);
}
