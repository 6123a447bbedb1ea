/*
 * How much space the files of a disk take, and how much of a write fits.
 */
import type { Range } from "./extents.ts";
import type { FileContent } from "./file-content.ts";
import { pageBytes, pageStartOf, pagesAround } from "./pages.ts";

/** One way to count space. */
export interface SpaceRules {
  /** Whether a file can grow without taking space. */
  readonly hasHoles: boolean;
  readonly directoryBytes: number;
  takenBy(content: FileContent): number;
  /** The offset up to which a write of that range finds space. It may lie outside the range. */
  fittingEnd(content: FileContent, range: Range, freeBytes: number): number;
}

/** As ext4: a file takes the blocks that were written or reserved. */
export const spaceByBlocks: SpaceRules = {
  hasHoles: true,
  directoryBytes: pageBytes,
  takenBy: ({ blocks }) => blocks.sizeBytes,
  fittingEnd({ blocks }, range, freeBytes) {
    let leftBytes = pageStartOf(freeBytes);
    for (const { start, end } of range.start < range.end ? blocks.gapsIn(pagesAround(range)) : []) {
      if (end - start > leftBytes) return start + leftBytes;
      leftBytes -= end - start;
    }
    return range.end;
  },
};

/** As the versions 1 and 2 of the machine: a file takes its size, in such units. */
export function spaceBySize(unitBytes: number): SpaceRules {
  const takenBy = ({ size }: FileContent): number => Math.ceil(size / unitBytes) * unitBytes;
  return { hasHoles: false, directoryBytes: 0, takenBy, fittingEnd: (content, _, free) => takenBy(content) + free };
}
