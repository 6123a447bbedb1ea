/*
 * The calls for mappings. Source: mmap(2), madvise(2), msync(2) and mincore(2).
 */

import { pathOf } from "../../../scenarios/disk/file-tree.ts";
import { pageBytes, roundUp } from "../bytes.ts";
import { DiskFile, diskEntryOf } from "../files/disk-files.ts";
import { Device, NamedFile } from "../files/entry.ts";
import { type MapRequest, mapFlags, protection } from "../kernel/address-space.ts";
import { type Caller, type Calls, each } from "../kernel/caller.ts";
import { realMappingsOf } from "../kernel/system-files.ts";
import { E, lack, Refusal } from "../ptrace/errors.ts";
import { sync } from "./contents.ts";

/** MADV_DONTFORK, MADV_DOFORK, MADV_WIPEONFORK and MADV_KEEPONFORK. All other advice that is known is only a hint. */
const forkAdvice = [10, 11, 18, 19];
const [removeAdvice, lastHint, waitsForSync] = [9, 25, 4];
/** The addresses of MAP_32BIT. */
const lowRange = { at: 2 ** 30, end: 2 ** 31 };

/** Returns 0 if all pages of the range are mapped. MADV_NORMAL checks that, and changes nothing. */
const checkMapped = ({ thread }: Caller, at: number, length: number): number =>
  thread.tracee.call("madvise", at, length, 0);

/** Returns the first free address for MAP_32BIT. @throws Refusal */
function lowPlaceOf({ thread }: Caller, sizeBytes: number): number {
  let { at } = lowRange;
  for (const taken of realMappingsOf(thread)) if (taken.end > at && taken.at < at + sizeBytes) at = taken.end;
  if (at + sizeBytes > lowRange.end) throw new Refusal(E.NOMEM);
  return at;
}

/** A store is no call, so the calls around it stand for it. */
function announceStores(call: "mmap" | "msync", file: NamedFile | undefined): void {
  if (!(file instanceof DiskFile && file.isWritable)) return;
  const { blocks, size } = file.node.content;
  // The first store into a hole needs one block.
  const newBlocks = (): number => Number(size > 0 && blocks.gapsIn({ start: 0, end: size }).length > 0);
  file.volume.disk.announce(call, pathOf(file.node), { newBlocks });
}

/** Returns the address of the mapping, or an error. */
export function mapFile({ process, thread, machine }: Caller, request: MapRequest, file: NamedFile): number {
  const isShared = (request.flags & mapFlags.shared) !== 0;
  if (!file.isReadable || (isShared && request.protection & protection.write && !file.isWritable)) return E.ACCES;
  // A shared mapping in a volume must show later writes. One of an image's root does not, as with overlayfs.
  const entry = isShared ? diskEntryOf(file) : undefined;
  if (entry?.mountPoint?.isReadOnly === false && entry.mountPoint.path !== "/") entry.loadLowerBytes();
  if (entry?.volume.top !== undefined || entry?.node.lower?.isData) entry.loadLowerBytes();
  entry?.volume.mappers.set(entry.node, new Set(entry.volume.mappers.get(entry.node)).add(machine.name));
  // After mprotect(2), a mapping for reading takes stores too.
  const source = file.mapped(isShared && file.isWritable);
  return source === undefined ? E.NODEV : process.space.map(thread.tracee, { ...request, source, file });
}

/** The handlers, by the names of their calls. */
export const memoryCalls: Calls = {
  mmap(caller, at, sizeBytes, rights, flags, descriptor, offset) {
    const request = {
      at,
      sizeBytes,
      protection: rights | 0,
      flags: flags | 0,
      offset,
      source: undefined,
      file: undefined,
    };
    const file = flags & mapFlags.anonymous ? undefined : caller.file(descriptor);
    if (flags & mapFlags.low && !(flags & (mapFlags.fixed | mapFlags.noReplace)))
      request.at = lowPlaceOf(caller, sizeBytes);
    if (flags & mapFlags.hugePages) return caller.kernel.refusals.refuse("mmap with MAP_HUGETLB", E.NOMEM);
    if (sizeBytes < 0) return E.NOMEM;
    if (file === undefined || (file instanceof Device && file.entry.path === "/dev/zero")) {
      return caller.process.space.map(caller.thread.tracee, { ...request, flags: request.flags | mapFlags.anonymous });
    }
    if (!(file instanceof NamedFile)) return E.NODEV;
    if (flags & mapFlags.shared) announceStores("mmap", file);
    return mapFile(caller, request, file);
  },
  mremap: ({ process, thread }, at, oldBytes, sizeBytes, flags, to) =>
    process.space.remap(thread.tracee, at, [oldBytes, sizeBytes], flags | 0, to),
  brk: ({ process, thread }, end) => process.space.setHeapEnd(thread.tracee, end),
  madvise({ thread }, at, length, given) {
    const advice = given | 0;
    if (forkAdvice.includes(advice)) return thread.tracee.call("madvise", at, length, advice);
    if (advice === removeAdvice) return E.OPNOTSUPP;
    return at % pageBytes === 0 && advice >= 0 && advice <= lastHint ? 0 : E.INVAL;
  },
  *msync(caller, at, length, flags) {
    if (at % pageBytes !== 0) return E.INVAL;
    const gap = checkMapped(caller, at, length);
    if (!(flags & waitsForSync)) announceStores("msync", caller.process.space.sharedAt(at)?.file);
    // The range may cover several mappings.
    for (let next = at; flags & waitsForSync && next < at + length;) {
      const region = caller.process.space.sharedAt(next);
      if (region === undefined) break;
      const end = Math.min(roundUp(at + length), region.at + roundUp(region.sizeBytes));
      const range = { start: region.offset + next - region.at, end: region.offset + end - region.at };
      const syncing = region.file === undefined ? 0 : sync(caller, region.file, true, range);
      const result = typeof syncing === "number" ? syncing : yield* syncing;
      if (result !== 0) return result;
      next = end;
    }
    return gap;
  },
  // The real answer depends on the memory of this computer.
  mincore: (caller, at, length, resultAt) =>
    checkMapped(caller, at, length) || caller.write(resultAt, Buffer.alloc(Math.ceil(length / pageBytes), 1)),
  // A seal has no effect, because the supervisor does not see mprotect(2).
  mseal: (caller, at, length, flags) => (flags === 0 ? checkMapped(caller, at, length) : E.INVAL),
  ...each("mlock mlock2 munlock", (caller, at, length) =>
    checkMapped(caller, at - (at % pageBytes), length + (at % pageBytes)),
  ),
  remap_file_pages: () => lack("remap_file_pages"),
  ...each("mlockall munlockall membarrier", () => 0),
  // A kernel without protection keys answers like this.
  pkey_alloc: () => E.NOSPC,
  ...each("pkey_free pkey_mprotect", () => E.INVAL),
};
