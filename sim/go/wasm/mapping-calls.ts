/*
 * The calls of a guest that map files into its memory.
 * Source: mmap(2), mremap(2), msync(2), and the overlays of `syscall`.
 */
import { pageBytes } from "../../../scenarios/disk/pages.ts";
import { errno } from "../../machine/errno.ts";
import type { DiskCalls } from "./disk-calls.ts";
import type { Guest } from "./guest.ts";
import { mappedBytesMax, mappingBytes } from "./instance.ts";
import { type Mapping, type MappingRequest, mappingsOf } from "./mappings.ts";
import type { HostCalls } from "./wasm.ts";

const protections = { read: 1, write: 2 } as const;
const mapFlags = { shared: 1, private: 2, fixed: 0x10, anonymous: 0x20 } as const;
const largeMapping = `a mapping of more than ${mappingBytes >> 20} MiB`;

/** An address and a length of 64 bits each, which a call reads and writes. */
type Slice = [addressAt: number, lengthAt: number];

export function mappingCalls(guest: Guest, calls: DiskCalls): HostCalls {
  const { memory } = guest;
  const mappings = mappingsOf(guest.machine.disk);
  const numberAt = (at: number): number => Number(memory.all.readBigInt64LE(at));
  const answer = (made: Mapping | number, [addressAt, lengthAt]: Slice): number =>
    typeof made === "number"
      ? made
      : memory.set64(addressAt, made.at) || memory.set64(lengthAt, Math.min(made.length, made.sizeBytes));
  const map = (fd: number, offset: bigint, protection: number, flags: number, ...slice: Slice): number => {
    const request = requestOf(guest, { fd, offset: Number(offset), length: numberAt(slice[1]), protection, flags });
    return typeof request === "number" ? request : answer(add(guest, request), slice);
  };
  return {
    map,
    mmap: (fd: number, ...slice: Slice) => map(fd, 0n, protections.read, mapFlags.shared, ...slice),
    munmap: (at: number) => mappings.remove(memory, at),
    /** Returns -1 unless a mapping begins there. */
    mapped_bytes: (at: number) => {
      const mapping = mappings.find(memory, at);
      return mapping?.at === at ? Math.min(mapping.length, mapping.sizeBytes) : -1;
    },
    remap: (mayMove: number, ...slice: Slice) => {
      const old = mappings.find(memory, numberAt(slice[0]));
      return old === undefined ? errno.EINVAL : answer(remap(guest, old, numberAt(slice[1]), mayMove !== 0), slice);
    },
    // The guest names no length, so this syncs up to the end of the mapping.
    msync: (at: number, waits: number) => {
      const mapping = mappings.find(memory, at);
      if (at % pageBytes !== 0) return errno.EINVAL;
      if (mapping === undefined) return errno.ENOMEM;
      const { file, handle, offset, length, kind } = mapping;
      const range = { start: offset + at - mapping.at, end: offset + length };
      return waits && kind !== "private"
        ? calls.begin(guest.machine.disk.syncOf(file, { handle, isDataOnly: true, range }))
        : 0;
    },
  };
}

interface MapCall extends Pick<MappingRequest, "offset" | "length"> {
  readonly fd: number;
  readonly protection: number;
  readonly flags: number;
}

/** Returns an error number for a call that Linux refuses. */
function requestOf(guest: Guest, { fd, offset, length, protection, flags }: MapCall): MappingRequest | number {
  const { memory, descriptors, machine } = guest;
  const hasSharing = (flags & (mapFlags.shared | mapFlags.private)) !== 0;
  if (length <= 0 || offset < 0 || offset % pageBytes !== 0 || !hasSharing) return errno.EINVAL;
  if (flags & mapFlags.fixed) return guest.lack("mmap with MAP_FIXED");
  if (flags & mapFlags.anonymous)
    return { memory, file: machine.disk.tree.newFile(0), offset, length, kind: "private" };
  const open = descriptors.of("file", fd);
  if (open === undefined) return errno.EBADF;
  const kind = !(protection & protections.write) ? "readOnly" : flags & mapFlags.shared ? "shared" : "private";
  if (!open.isReadable || (kind === "shared" && !open.isWritable)) return errno.EACCES;
  return open.node.type === "file"
    ? { memory, file: open.node, handle: open.handle, offset, length, kind }
    : errno.ENODEV;
}

function add(guest: Guest, request: MappingRequest, preferredAt?: number): Mapping | number {
  const mappings = mappingsOf(guest.machine.disk);
  if (mappings.joinsProcesses(request)) return guest.lack("a writable mapping that two processes share");
  if (request.kind === "private" && request.length > mappingBytes) return guest.lack(largeMapping);
  const mapping = mappings.add(request, preferredAt);
  if (mapping !== undefined) return mapping;
  guest.lack(`${largeMapping} of data, or mappings of more than ${mappedBytesMax >> 20} MiB in all`);
  return errno.ENOMEM;
}

/** A mapping keeps its address if there is room. Its caller cannot learn that it was cut off, so it must fit. */
function remap(guest: Guest, old: Mapping, length: number, mayMove: boolean): Mapping | number {
  const { memory, file, handle, offset, kind, at } = old;
  if (length <= 0) return errno.EINVAL;
  if (length > mappingBytes) return guest.lack(largeMapping);
  if (length > old.sizeBytes && !mayMove) return errno.ENOMEM;
  const kept = kind === "private" ? Uint8Array.from(memory.bytes(at, Math.min(length, old.sizeBytes))) : [];
  mappingsOf(guest.machine.disk).remove(memory, at);
  const mapping = add(guest, { memory, file, handle, offset, kind, length }, at);
  if (typeof mapping !== "number") memory.all.set(kept, mapping.at);
  return mapping;
}

/** For a file that outgrows a mapping that was cut off. Returns an error number. */
export function lackOfRoom(guest: Guest): number {
  guest.lack(largeMapping);
  return errno.EFBIG;
}
