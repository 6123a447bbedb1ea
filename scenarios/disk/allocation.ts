/*
 * The modes of fallocate(2), as ext4 has them.
 */
import type { Range } from "./extents.ts";
import type { FileContent } from "./file-content.ts";
import { pageBytes, pagesAround } from "./pages.ts";

/** One call. */
export interface Allocation extends Range {
  readonly type: "reserve" | "punch" | "zero" | "collapse" | "insert";
  readonly keepsSize: boolean;
}

const keepSize = 1;
const types: { readonly [mode: number]: Allocation["type"] } = {
  0: "reserve",
  [keepSize]: "reserve",
  [2 | keepSize]: "punch",
  8: "collapse",
  16: "zero",
  [16 | keepSize]: "zero",
  32: "insert",
};

/** Returns undefined for a mode that gets EOPNOTSUPP. */
export function allocationOf(mode: number, { start, end }: Range): Allocation | undefined {
  const type = types[mode];
  return type && { type, start, end, keepsSize: (mode & keepSize) !== 0 };
}

/** False stands for EINVAL: only whole blocks before the end of the file can be removed or inserted. */
export function isPossible({ size }: FileContent, { type, start, end }: Allocation): boolean {
  if (type !== "collapse" && type !== "insert") return true;
  return start % pageBytes === 0 && end % pageBytes === 0 && (type === "collapse" ? end : start) < size;
}

/** The caller has checked that the call is possible, and that its blocks are free. */
export function allocate(content: FileContent, allocation: Allocation): void {
  const { type, start, end, keepsSize } = allocation;
  if (type === "collapse") content.changeLayout({ type: "shift", from: end, to: start });
  else if (type === "insert") content.changeLayout({ type: "shift", from: start, to: end });
  else {
    if (type !== "reserve") content.punch(allocation);
    if (type !== "punch") content.changeLayout({ type: "reserve", ...pagesAround(allocation) });
    if (!keepsSize && end > content.size) content.resize(end);
  }
}
