/*
 * What the flags of an open file and of one call mean for a read or a write on the disk.
 * Source: open(2) for O_DIRECT and O_SYNC, and preadv2(2).
 */
import { pathOf } from "../../../scenarios/disk/file-tree.ts";
import { pageBytes, pagesAround, sectorBytes } from "../../../scenarios/disk/pages.ts";
import type { Change } from "../../machine/disk.ts";
import { DiskFile } from "../files/disk-files.ts";
import { O, type OpenFile } from "../files/open-file.ts";
import type { Caller } from "../kernel/caller.ts";
import { E } from "../ptrace/errors.ts";

/** The places of a guest's memory that one call reads or fills. */
export type Vectors = readonly (readonly [at: number, length: number])[];

/** How one call reads or writes. */
export interface Transfer {
  /** Absent: the file's own position. */
  readonly offset?: number | undefined;
  /** Of `transferFlags`. */
  readonly flags?: number;
}

/** The flags of preadv2(2). */
export const transferFlags = { dataSync: 2, sync: 4, noWait: 8, append: 0x10, noAppend: 0x20, all: 0x3f } as const;
/** The largest file of ext4. */
export const fileBytesMax = 2 ** 44;
/** O_SYNC is this bit together with O_DSYNC. */
const syncsAttributes = 0o4000000;

/** Returns 0 if these arguments are valid for any file. */
export function refusalOf({ offset = 0, flags = 0 }: Transfer): number {
  if (offset < 0 || (flags & transferFlags.append && flags & transferFlags.noAppend)) return E.INVAL;
  return flags & ~transferFlags.all ? E.OPNOTSUPP : 0;
}

/** Whether O_DIRECT refuses these places of memory. */
export const isMisaligned = (file: OpenFile, vectors: Vectors): boolean =>
  file instanceof DiskFile &&
  file.isDirect &&
  vectors.some(([at, length]) => length > 0 && (at | length) % sectorBytes !== 0);

/** A write that has not begun. */
export interface DiskWrite extends Change {
  /** The number of bytes that the file has taken, when the change has ended. */
  count(): number;
}

/** Returns the result instead if the call ends without a change. */
export function diskWriteOf(
  caller: Caller,
  file: DiskFile,
  bytes: Buffer,
  { offset, flags = 0 }: Transfer,
): DiskWrite | number {
  const { node, handle, isDirect, volume } = file;
  const { disk } = volume;
  const appends = (file.flags & O.append || flags & transferFlags.append) && !(flags & transferFlags.noAppend);
  const startOf = (): number => (appends ? node.content.size : (offset ?? file.position));
  let start = startOf();
  let end = start + bytes.length;
  if (bytes.length === 0) return 0;
  if (end > fileBytesMax) return E.FBIG;
  if (isDirect && (start | end) % sectorBytes !== 0) return E.INVAL;
  if (flags & transferFlags.noWait) {
    if (!isDirect) return E.OPNOTSUPP;
    disk.looks.note({ at: "status", node });
    // A larger size or a new block would have to wait for the journal.
    if (end > node.content.size || node.content.blocks.gapsIn({ start, end }).length > 0) return E.AGAIN;
  }
  if (appends) disk.looks.noteAppend(node);
  let isApplied = false;
  const unwritten = () => (isApplied || isDirect ? undefined : { file: node, offset: startOf(), bytes });
  const apply = () => {
    isApplied = true;
    start = startOf();
    const written = bytes.subarray(0, disk.fittingBytes(node, start, bytes.length));
    end = start + written.length;
    if (written.length < bytes.length) disk.noteShortWrite();
    caller.machine.timeline.note(`at ${start}`, written);
    if (isDirect) file.evict(pagesAround({ start, end }));
    const error = disk.write(node, start, written);
    if (error === undefined && offset === undefined) file.position = end;
    return error;
  };
  const syncs = file.flags & O.dataSync || flags & (transferFlags.dataSync | transferFlags.sync);
  const isDataOnly = !(file.flags & syncsAttributes || flags & transferFlags.sync);
  const next = syncs ? () => disk.syncOf(node, { handle, isDataOnly, range: { start, end } }) : undefined;
  const newBlocks = (): number =>
    node.content.blocks.gapsIn(pagesAround({ start, end })).reduce((sum, gap) => sum + gap.end - gap.start, 0) /
    pageBytes;
  return {
    call: "write",
    path: pathOf(node),
    range: { start, end },
    apply,
    next,
    unwritten,
    newBlocks,
    count: () => end - start,
  };
}
