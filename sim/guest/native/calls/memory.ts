/*
 * The calls for mappings, and for System V's shared memory. Source: mmap(2), madvise(2), msync(2) and shmget(2).
 */
import { DiskEntry, DiskFile } from "../files/disk-files.ts";
import { Device, NamedFile } from "../files/entry.ts";
import { guestUser, O } from "../files/open-file.ts";
import { type MapRequest, mapFlags, protection } from "../kernel/address-space.ts";
import { type Caller, type Calls, each } from "../kernel/caller.ts";
import { ints, longs, padded, pageBytes, roundUp } from "../linux/bytes.ts";
import { E, lack } from "../linux/errors.ts";
import { sync } from "./contents.ts";

/** MADV_DONTFORK, MADV_DOFORK, MADV_WIPEONFORK and MADV_KEEPONFORK. All other advice that is known is only a hint. */
const forkAdvice = [10, 11, 18, 19];
const [removeAdvice, lastHint, waitsForSync] = [9, 25, 4];
const segmentFlags = { create: 0o1000, exclusive: 0o2000, readOnly: 0o10000 } as const;
const segmentCommands = { remove: 0, status: 2 } as const;

function mapFile({ process, thread }: Caller, request: MapRequest, file: NamedFile): number {
  const isShared = (request.flags & mapFlags.shared) !== 0;
  if (!file.isReadable || (isShared && request.protection & protection.write && !file.isWritable)) return E.ACCES;
  // The supervisor does not see mprotect(2), so a mapping for reading may take stores later.
  const source = file.mapped(isShared && file.isWritable);
  return source === undefined ? E.NODEV : process.space.map(thread.tracee, { ...request, source, file });
}

/** The handlers, by the names of their calls. */
export const memoryCalls: Calls = {
  mmap(caller, at, sizeBytes, rights, flags, descriptor, offset) {
    const request = { at, sizeBytes, protection: rights | 0, flags: flags | 0, offset };
    const file = flags & mapFlags.anonymous ? undefined : caller.file(descriptor);
    if (flags & mapFlags.low) lack("mmap with MAP_32BIT");
    if (flags & mapFlags.hugePages || sizeBytes < 0) return E.NOMEM;
    if (file === undefined || (file instanceof Device && file.entry.path === "/dev/zero")) {
      return caller.process.space.map(caller.thread.tracee, { ...request, flags: request.flags | mapFlags.anonymous });
    }
    return file instanceof NamedFile ? mapFile(caller, request, file) : E.NODEV;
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
    // The range may cover several mappings.
    for (let next = at; flags & waitsForSync && next < at + length; ) {
      const region = caller.process.space.sharedAt(next);
      if (region === undefined) break;
      const end = Math.min(roundUp(at + length), region.at + roundUp(region.sizeBytes));
      const range = { start: region.offset + next - region.at, end: region.offset + end - region.at };
      const syncing = region.file === undefined ? 0 : sync(caller, region.file, true, range);
      const result = typeof syncing === "number" ? syncing : yield* syncing;
      if (result !== 0) return result;
      next = end;
    }
    return 0;
  },
  // The real answer depends on the memory of this computer.
  mincore: (caller, _at, length, resultAt) => caller.write(resultAt, Buffer.alloc(Math.ceil(length / pageBytes), 1)),
  ...each("mlock mlock2 munlock mlockall munlockall membarrier", () => 0),
  // A kernel without NUMA or protection keys answers like this.
  ...each("mbind get_mempolicy set_mempolicy", () => E.NOSYS),
  pkey_alloc: () => E.NOSPC,
  shmget({ kernel, process }, key, sizeBytes, flags) {
    const [known] = [...kernel.segments].find(([, segment]) => (key | 0) !== 0 && segment.key === (key | 0)) ?? [];
    if (known !== undefined) return flags & segmentFlags.create && flags & segmentFlags.exclusive ? E.EXIST : known;
    if ((key | 0) !== 0 && !(flags & segmentFlags.create)) return E.NOENT;
    if (sizeBytes <= 0) return E.INVAL;
    const { memory } = kernel.files;
    const [id, node] = [kernel.newId(), memory.disk.tree.newFile(0o600)];
    memory.disk.resize(node, sizeBytes);
    kernel.segments.set(id, {
      key: key | 0,
      creator: process.id,
      file: new DiskFile(new DiskEntry(memory, node), node, O.readWrite),
    });
    return id;
  },
  shmat(caller, id, at, flags) {
    const file = caller.kernel.segments.get(id | 0)?.file;
    if (file === undefined) return E.INVAL;
    const rights = protection.read | (flags & segmentFlags.readOnly ? 0 : protection.write);
    const placement = at === 0 ? 0 : mapFlags.noReplace;
    return mapFile(
      caller,
      { at, sizeBytes: file.status().size, protection: rights, flags: mapFlags.shared | placement },
      file,
    );
  },
  // The memory stays mapped, which a correct program cannot notice.
  shmdt: ({ process }, at) => (process.space.sharedAt(at) === undefined ? E.INVAL : 0),
  shmctl(caller, id, command, at) {
    const { segments, processes } = caller.kernel;
    const segment = segments.get(id | 0);
    if (segment === undefined) return E.INVAL;
    if ((command & 255) === segmentCommands.remove) return segments.delete(id | 0) ? 0 : E.INVAL;
    if ((command & 255) !== segmentCommands.status) lack(`the command ${command & 255} of shmctl`);
    const users = [...processes.values()].filter(
      ({ endStatus, space }) => endStatus === undefined && space.shares(segment.file),
    );
    const rights = padded(48, ints(segment.key, guestUser, guestUser, guestUser, guestUser, 0o600));
    return caller.write(
      at,
      padded(112, rights, longs(segment.file.status().size, 0, 0, 0), ints(segment.creator, 0), longs(users.length)),
    );
  },
};
