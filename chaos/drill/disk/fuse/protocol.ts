/*
 * The messages between the Linux kernel and a FUSE file system, as far as the drill's disks need them. No maintained
 * npm package implements them. Source: the kernel's header linux/fuse.h, version 7.31, on little-endian machines.
 */
import { constants } from "node:fs";
import type { TreeNode } from "../../../../scenarios/disk/file-tree.ts";

export const writeBytesMax = 1024 * 1024;
/** The kernel refuses to fill a smaller buffer. */
export const requestBytesMax = writeBytesMax + 4096;
export const rootId = 1;

/** Positions in the body of each request, and the parts that they contain. */
const decoders = {
  1: (body: Buffer) => ({ type: "lookup", name: nameAt(body, 0) }) as const,
  2: (body: Buffer, id: number) => ({ type: "forget", counts: [{ id, count: numberAt(body, 0) }] }) as const,
  3: () => ({ type: "getAttributes" }) as const,
  4: (body: Buffer) =>
    ({
      type: "setAttributes",
      mode: body.readUInt32LE(0) & 0x01 ? body.readUInt32LE(68) : undefined,
      size: body.readUInt32LE(0) & 0x08 ? numberAt(body, 16) : undefined,
    }) as const,
  6: (body: Buffer) => ({ type: "unsupported", what: `the symbolic link "${nameAt(body, 0)}"` }) as const,
  8: (body: Buffer) => {
    const kind = (body.readUInt32LE(0) & constants.S_IFMT) === constants.S_IFSOCK ? "socket" : "special file";
    return { type: "unsupported", what: `the ${kind} "${nameAt(body, 16)}"` } as const;
  },
  9: (body: Buffer) => ({ type: "makeDirectory", mode: body.readUInt32LE(0), name: nameAt(body, 8) }) as const,
  10: (body: Buffer) => ({ type: "remove", name: nameAt(body, 0) }) as const,
  11: (body: Buffer) => ({ type: "remove", name: nameAt(body, 0) }) as const,
  12: (body: Buffer) =>
    ({
      type: "rename",
      toId: numberAt(body, 0),
      name: nameAt(body, 8),
      toName: nameAt(body, body.indexOf(0, 8) + 1),
    }) as const,
  13: (body: Buffer) => ({ type: "link", fileId: numberAt(body, 0), name: nameAt(body, 8) }) as const,
  14: () => ({ type: "open" }) as const,
  15: (body: Buffer) => ({ type: "read", ...transferOf(body), length: body.readUInt32LE(16) }) as const,
  16: (body: Buffer) => ({ type: "write", ...transferOf(body), bytes: Buffer.from(body.subarray(40)) }) as const,
  17: () => ({ type: "statistics" }) as const,
  18: (body: Buffer) => ({ type: "release", handle: numberAt(body, 0) }) as const,
  20: (body: Buffer) =>
    ({ type: "sync", handle: numberAt(body, 0), isDataOnly: (body.readUInt32LE(8) & 1) !== 0 }) as const,
  26: () => ({ type: "init" }) as const,
  27: () => ({ type: "open" }) as const,
  28: (body: Buffer) =>
    ({ type: "list", handle: numberAt(body, 0), offset: numberAt(body, 8), length: body.readUInt32LE(16) }) as const,
  29: (body: Buffer) => ({ type: "release", handle: numberAt(body, 0) }) as const,
  30: (body: Buffer) => ({ type: "sync", handle: numberAt(body, 0), isDataOnly: false }) as const,
  35: (body: Buffer) => ({ type: "create", mode: body.readUInt32LE(4), name: nameAt(body, 16) }) as const,
  42: (body: Buffer) =>
    ({
      type: "forget",
      counts: Array.from({ length: body.readUInt32LE(0) }, (_, position) => ({
        id: numberAt(body, 8 + 16 * position),
        count: numberAt(body, 16 + 16 * position),
      })),
    }) as const,
  43: (body: Buffer) =>
    ({
      type: "allocate",
      start: numberAt(body, 8),
      end: numberAt(body, 8) + numberAt(body, 16),
      mode: body.readUInt32LE(24),
    }) as const,
  46: (body: Buffer) =>
    ({ type: "seek", offset: numberAt(body, 8), what: body.readUInt32LE(16) === 3 ? "data" : "hole" }) as const,
  52: () => ({ type: "getBirth" }) as const,
};
export type Operation = ReturnType<(typeof decoders)[keyof typeof decoders]>;

export interface Request {
  /** Identifies the request in its reply. */
  readonly unique: bigint;
  /** The file or directory. */
  readonly id: number;
  /** The thread that has made the call. 0 if it lies in a namespace that the mount does not see. */
  readonly thread: number;
  /** Undefined: not implemented. After the reply ENOSYS the kernel does without it. */
  readonly operation: Operation | undefined;
}

/** The result does not refer to `bytes`. */
export function decodeRequest(bytes: Buffer): Request {
  const byOpcode: { readonly [opcode: number]: (body: Buffer, id: number) => Operation } = decoders;
  const id = numberAt(bytes, 16);
  return {
    unique: bytes.readBigUInt64LE(8),
    id,
    thread: bytes.readUInt32LE(32),
    operation: byOpcode[bytes.readUInt32LE(4)]?.(bytes.subarray(40), id),
  };
}

/** What a read and a write have in common. */
function transferOf(body: Buffer) {
  const has = (flag: number): boolean => (body.readUInt32LE(32) & flag) !== 0;
  return {
    handle: numberAt(body, 0),
    offset: numberAt(body, 8),
    isDirect: has(constants.O_DIRECT),
    syncs: has(constants.O_DSYNC),
  };
}

const numberAt = (bytes: Buffer, offset: number): number => Number(bytes.readBigUInt64LE(offset));
const nameAt = (bytes: Buffer, offset: number): string => bytes.toString("latin1", offset, bytes.indexOf(0, offset));

/** A field of a structure: its size in bytes, and its value. */
type Field = readonly [size: 2 | 4 | 8, value: number];
const all = (size: Field[0], ...values: readonly number[]): Field[] => values.map((value) => [size, value]);

/** Writes the fields one after the other. The rest of the structure is zero. */
function structure(size: number, ...parts: readonly (readonly Field[])[]): Buffer {
  const bytes = Buffer.allocUnsafe(size).fill(0);
  let offset = 0;
  for (const [width, value] of parts.flat()) {
    offset = width === 8 ? bytes.writeBigUInt64LE(BigInt(value), offset) : bytes.writeUIntLE(value, offset, width);
  }
  return bytes;
}

/** @param error an errno, or 0 */
export function encodeHeader(unique: bigint, error: number, bodyBytes: number): Buffer {
  const header = structure(16, all(4, 16 + bodyBytes));
  header.writeInt32LE(-error, 4);
  header.writeBigUInt64LE(unique, 8);
  return header;
}

const [asyncReads, bigWrites, parallelDirectories, manyPages] = [1 << 0, 1 << 5, 1 << 18, 1 << 22];

/** Without the flags for locks and for write-back, the kernel handles locks itself and forwards each write at once. */
export const encodeInit = (): Buffer =>
  structure(
    64,
    all(4, 7, 31, 128 * 1024, asyncReads | bigWrites | parallelDirectories | manyPages),
    all(2, 64, 48),
    all(4, writeBytesMax, 1),
    all(2, writeBytesMax / 4096),
  );

/** The kernel sees every change of a file, so it may cache names and attributes for long. */
const cachedSeconds = 3_600;
const blockBytes = 4096;
const owner = [process.getuid?.() ?? 0, process.getgid?.() ?? 0];
const sizeOf = (node: TreeNode): number => (node.type === "file" ? node.content.size : blockBytes);
const sectorsOf = (node: TreeNode): number => (node.type === "file" ? node.content.blocks.sizeBytes : blockBytes) / 512;
const modeOf = (node: TreeNode): number =>
  (node.type === "file" ? constants.S_IFREG : constants.S_IFDIR) | node.permissions;
const linksOf = (node: TreeNode): number => (node.type === "file" ? node.links : 1);
const secondsOf = (ms: number): number => Math.floor(ms / 1_000);
const nanosOf = (ms: number): number => (ms % 1_000) * 1_000_000;

function attributesOf(node: TreeNode): Field[] {
  const [seconds, nanos] = [secondsOf(node.modifiedMs), nanosOf(node.modifiedMs)];
  return [
    ...all(8, node.inode, sizeOf(node), sectorsOf(node), seconds, seconds, seconds),
    ...all(4, nanos, nanos, nanos, modeOf(node), linksOf(node), ...owner, 0, blockBytes),
  ];
}

export const encodeAttributes = (node: TreeNode): Buffer =>
  structure(104, all(8, cachedSeconds, 0), attributesOf(node));

/** @param isCached false: the kernel looks the name up again at each use */
export const encodeEntry = (id: number, node: TreeNode, isCached = true): Buffer =>
  structure(128, all(8, id, 0, isCached ? cachedSeconds : 0, cachedSeconds, 0), attributesOf(node));

/** The attributes of statx(2), which include the birth time. */
export function encodeBirth(node: TreeNode): Buffer {
  const time = (ms: number): Field[] => [...all(8, secondsOf(ms)), ...all(4, nanosOf(ms), 0)];
  const basicAndBirth = 0xfff;
  return structure(
    288,
    [...all(8, cachedSeconds, 0, 0, 0), ...all(4, basicAndBirth, blockBytes), ...all(8, 0)],
    [...all(4, linksOf(node), ...owner, modeOf(node)), ...all(8, node.inode, sizeOf(node), sectorsOf(node), 0)],
    ...[node.modifiedMs, node.bornMs, node.modifiedMs, node.modifiedMs].map(time),
  );
}

const keepCache = 2;
export const encodeOpened = (handle: number): Buffer => structure(16, all(8, handle), all(4, keepCache));
/** The result of lseek(2). */
export const encodeOffset = (offset: number): Buffer => structure(8, all(8, offset));
export const encodeWritten = (length: number): Buffer => structure(8, all(4, length));

export function encodeStatistics({ totalBytes, freeBytes }: { totalBytes: number; freeBytes: number }): Buffer {
  const free = Math.floor(freeBytes / blockBytes);
  return structure(80, all(8, totalBytes / blockBytes, free, free, 1e6, 1e6), all(4, blockBytes, 255, blockBytes));
}

/** The entries from position `offset` on that fit into `length` bytes. */
export function encodeListing(
  entries: readonly (readonly [string, TreeNode])[],
  { offset, length }: { readonly offset: number; readonly length: number },
): Buffer {
  const parts: Buffer[] = [];
  let left = length;
  for (const [name, node] of entries.slice(offset)) {
    const size = 24 + Math.ceil(name.length / 8) * 8;
    left -= size;
    if (left < 0) break;
    const part = structure(
      size,
      all(8, node.inode, offset + parts.length + 1),
      all(4, name.length, modeOf(node) >> 12),
    );
    part.write(name, 24, "latin1");
    parts.push(part);
  }
  return Buffer.concat(parts);
}
