/*
 * The kinds of power loss, which writes each kind tries to keep, and the report of what was lost. The rules of the file
 * system have the last word; docs/limits.md#the-disk-model lists them.
 */

import { assert, type Random, unreachable } from "../../core/index.ts";
import type { CrashClass } from "../plan/crash-state.ts";
import { type LossKind, lossKinds } from "../plan/hazards.ts";
import type { Range } from "./extents.ts";
import { pageBytes, sectorBytes } from "./pages.ts";

/** The random numbers of a power loss. */
export type LossRandom = Pick<Random, "below">;

const weights: Record<(typeof lossKinds)[number], number> = { all: 3, data: 1, allButLast: 2, tail: 2, pages: 2 };

/** The kind of a power loss whose caller has chosen none. */
export function someLossKind(random: LossRandom): LossKind {
  const weighted = lossKinds.flatMap((kind) => Array<LossKind>(weights[kind]).fill(kind));
  const kind = weighted[random.below(weighted.length)];
  assert(kind !== undefined, "a random number lies below its bound");
  return kind;
}

/**
 * Chooses the time up to which changes stay that reach the disk in order.
 *
 * @param times of the changes that may be lost, ascending
 */
export function someCut(kind: LossKind, random: LossRandom, times: readonly number[]): number {
  const keepsAll = kind === "data" || kind === "allButLast" || kind === "torn";
  const keptCount = kind === "all" ? 0 : keepsAll ? times.length : random.below(times.length + 1);
  return (times[keptCount] ?? Number.POSITIVE_INFINITY) - 1;
}

const sectorsPerPage = pageBytes / sectorBytes;
/** A set of the sectors of a page has one bit for each. The lowest bit is the first sector. */
export const allSectors = 2 ** sectorsPerPage - 1;

interface WrittenPage {
  readonly start: number;
  readonly time: number;
  readonly bytes: Uint8Array;
  readonly before: Uint8Array;
  readonly canTear: boolean;
}

/** The places within a write at which the disk can stop: it has so many whole pages, and these sectors of the next. */
const tearsOf = (pages: readonly WrittenPage[]): { readonly count: number; readonly sectors: number }[] =>
  pages.flatMap(({ time, bytes, before, canTear }, count) => {
    const isChanged = (sector: number): boolean =>
      bytes
        .subarray(sector * sectorBytes, (sector + 1) * sectorBytes)
        .some((byte, at) => byte !== before[sector * sectorBytes + at]);
    const changed = canTear ? [...Array(sectorsPerPage).keys()].filter(isChanged) : [];
    const firstLost = [...(pages[count - 1]?.time === time ? [0] : []), ...changed.slice(1)];
    return firstLost.map((sector) => ({ count, sectors: 2 ** sector - 1 }));
  });

/** Chooses the sectors that reach the disk, for the unsynced versions of a file's pages in the order of their writes. */
export function someSectors<Page extends WrittenPage>(
  kind: LossKind,
  random: LossRandom,
  pages: readonly Page[],
): ReadonlyMap<Page, number> {
  const kept = new Map<Page, number>();
  const keep = (whole: readonly Page[]): void => {
    for (const page of whole) kept.set(page, allSectors);
  };
  const keepSomePrefix = (
    versions: readonly Page[],
    tornSectors: number,
    count = random.below(versions.length + 1),
  ): void => {
    const torn = versions[count];
    keep(versions.slice(0, count));
    if (torn !== undefined && tornSectors !== 0) kept.set(torn, tornSectors);
  };
  switch (kind) {
    case "all":
    case "data":
      return kept;
    case "allButLast":
      keep(pages.filter(({ time }) => time === pages.at(-1)?.time));
      return kept;
    case "tail":
      keepSomePrefix(pages, random.below(2) === 0 ? 0 : 2 ** random.below(sectorsPerPage) - 1);
      return kept;
    case "torn": {
      const tears = tearsOf(pages);
      const { count = 0, sectors = 0 } = tears[random.below(Math.max(1, tears.length))] ?? {};
      keepSomePrefix(pages, sectors, count);
      return kept;
    }
    case "pages":
      for (const versions of Map.groupBy(pages, ({ start }) => start).values()) {
        // A page with many versions would otherwise almost never keep its oldest or its newest.
        const fate = random.below(3);
        if (fate === 1) keep(versions);
        if (fate === 2) keepSomePrefix(versions, random.below(allSectors));
      }
      return kept;
    default:
      return unreachable(kind);
  }
}

/** What one file has lost. */
export interface FileLoss {
  /** The bytes of written pages that are gone, or have an older value again. */
  readonly lostBytes: number;
  /** A page has survived that was written after a lost one. */
  readonly isReordered: boolean;
  /** A call of truncate(2) or fallocate(2) is undone. */
  readonly losesLayout: boolean;
  /** The unsynced writes that are gone, and those that have survived, ascending. */
  readonly lost: readonly Range[];
  readonly kept: readonly Range[];
  /** The file has zeros in place of a lost write. */
  readonly hasZeros: boolean;
}

/** A change of directory entries. A rename has its source first. */
export interface EntryChange {
  readonly kind: "creation" | "removal" | "rename" | "exchange" | "change of attributes";
  readonly paths: readonly string[];
}

/** What a disk has lost. */
export interface PowerLoss {
  readonly kind: LossKind | CrashClass;
  /** The disk follows `posix`, and ext4 would not leave these files. */
  readonly needsPosix: boolean;
  /** By the path of each file that has lost something. */
  readonly files: ReadonlyMap<string, FileLoss>;
  /** The paths whose creation, renaming or removal was undone. */
  readonly lostNames: readonly string[];
  /** Those changes and the undone changes of attributes, oldest first. */
  readonly undone: readonly EntryChange[];
}

const pathsShownMax = 3;

/** For example "120 unsynced bytes of /data/log are lost". */
export const describeLoss = ({ files, undone, needsPosix }: PowerLoss): string =>
  ([...lostContents(files), ...undoneEntries(undone)].join(", and ") || "no file changes") +
  (needsPosix ? " (this needs --file-system posix)" : "");

function undoneEntries(undone: readonly EntryChange[]): readonly string[] {
  const changes = new Set(
    undone.map(({ kind, paths }) => `the ${kind} of ${paths.join(kind === "rename" ? " to " : " with ")}`),
  );
  const directories = new Set(
    undone.flatMap(({ kind, paths }) =>
      kind === "change of attributes" ? paths : paths.map((path) => path.replace(/\/[^/]*$/, "") || "/"),
    ),
  );
  const reason = `${listed("because ", [...directories])} ${directories.size === 1 ? "was" : "were"} not synced`;
  return listed("", [...changes]).map((list) => `${list} ${changes.size === 1 ? "is" : "are"} undone, ${reason}`);
}

function lostContents(files: PowerLoss["files"]): readonly string[] {
  const pathsWith = (flag: "isReordered" | "losesLayout" | "hasZeros"): readonly string[] =>
    [...files].flatMap(([path, loss]) => (loss[flag] ? [path] : []));
  const bytes = [...files].flatMap(([path, { lostBytes, lost, kept }]) =>
    lostBytes > 0 ? [`${lostBytes} unsynced bytes of ${path}${placeText(lost, kept)}`] : [],
  );
  const lost = [
    ...listed("", bytes),
    ...listed("the unsynced changes of the size or the blocks of ", pathsWith("losesLayout")),
  ];
  if (lost.length === 0) return [];
  const kept = listed("but the disk has bytes that were written later to ", pathsWith("isReordered"));
  const zeros = listed("which leaves zeros in ", pathsWith("hasZeros"));
  return [[`${lost.join(" and ")} are lost`, ...zeros, ...kept].join(", ")];
}

const placeText = (lost: readonly Range[], kept: readonly Range[]): string =>
  lost.length === 0 ? "" : ` [${rangesText(lost)}${kept.length === 0 ? "" : `, but not ${rangesText(kept)}`}]`;

/** For example "bytes 0-4095 and 8192-12287". Both ends belong to a range. */
export const rangesText = (ranges: readonly Range[]): string =>
  listed(
    "bytes ",
    ranges.map(({ start, end }) => `${start}-${end - 1}`),
  ).join();

/** One phrase, or none for an empty list. */
function listed(introduction: string, items: readonly string[]): readonly string[] {
  const rest = items.length > pathsShownMax ? [`${items.length - pathsShownMax} more`] : [];
  const shown = [...items.slice(0, pathsShownMax), ...rest];
  const last = shown.pop();
  return last === undefined ? [] : [introduction + (shown.length === 0 ? last : `${shown.join(", ")} and ${last}`)];
}
