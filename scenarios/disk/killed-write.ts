/*
 * Linux copies a write into the cache page by page, and SIGKILL ends it between two pages.
 */

import type { Range } from "./extents.ts";
import { pageBytes, pageStartOf } from "./pages.ts";

/** The numbers of bytes after which a kill can end this write. Of too many: the first, the last, and some in between. */
export function killedLengthsOf({ start, end }: Range, countMax = Number.POSITIVE_INFINITY): number[] {
  const borders = (pageStartOf(end - 1) - pageStartOf(start)) / pageBytes;
  const length = Math.min(borders, countMax);
  const stride = (borders - 1) / Math.max(1, length - 1);
  return Array.from({ length }, (_, at) => pageStartOf(start) + (1 + Math.round(at * stride)) * pageBytes - start);
}
