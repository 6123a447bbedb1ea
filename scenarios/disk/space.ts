/*
 * How much space the files of a disk take, and how much of a write fits. As on ext4, a file takes the blocks
 * that were written or reserved.
 */
import type { Range } from "./extents.ts";
import type { FileContent } from "./file-content.ts";
import { pageBytes, pageStartOf, pagesAround } from "./pages.ts";

export const directoryBytes = pageBytes;

/** The offset up to which a write of that range finds space. It may lie outside the range. */
export function fittingEnd({ blocks }: FileContent, range: Range, freeBytes: number): number {
  let leftBytes = pageStartOf(freeBytes);
  for (const { start, end } of range.start < range.end ? blocks.gapsIn(pagesAround(range)) : []) {
    if (end - start > leftBytes) return start + leftBytes;
    leftBytes -= end - start;
  }
  return range.end;
}
