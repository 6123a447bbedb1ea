/*
 * What stat(2) reports, as the record `filestat` of WASI. Its padding carries the mode, which only the overlay of
 * packages reads.
 */
import type { TreeNode } from "../../../scenarios/disk/file-tree.ts";
import { sizeOf } from "../../machine/descriptors.ts";
import { nsPerMs } from "../../machine/timeline.ts";
import type { Memory } from "./memory.ts";

/** The number of each type in WASI, and its bits in a mode of Linux. */
export const fileTypes = {
  stream: { number: 2, bits: 0o020000 },
  directory: { number: 3, bits: 0o040000 },
  file: { number: 4, bits: 0o100000 },
  socket: { number: 6, bits: 0o140000 },
  listener: { number: 6, bits: 0o140000 },
  symlink: { number: 7, bits: 0o120000 },
} as const;

/** The row of a node on a disk. */
export const fileTypeOf = (node: TreeNode) => fileTypes[node.type === "file" && node.isSocket ? "socket" : node.type];

const fields = { inode: 8, type: 16, mode: 20, links: 24, size: 32, accessed: 40, modified: 48, changed: 56 } as const;
const recordBytes = 64;

const nsOf = (ms: number): bigint => BigInt(ms) * BigInt(nsPerMs);

/** @param subject a node, or the type of something that is on no disk */
export function writeStatus(memory: Memory, at: number, subject: TreeNode | keyof typeof fileTypes): 0 {
  const node = typeof subject === "string" ? undefined : subject;
  const type = typeof subject === "string" ? fileTypes[subject] : fileTypeOf(subject);
  const record = memory.bytes(at, recordBytes).fill(0);
  record[fields.type] = type.number;
  record.writeUInt32LE(type.bits | (node?.permissions ?? 0o666), fields.mode);
  if (node === undefined) return 0;
  record.writeUInt32LE(node.inode, fields.inode);
  record.writeUInt32LE(node.links, fields.links);
  record.writeBigInt64LE(BigInt(sizeOf(node)), fields.size);
  record.writeBigInt64LE(node.givenAccessNs ?? nsOf(node.bornMs), fields.accessed);
  record.writeBigInt64LE(node.givenModifiedNs ?? nsOf(node.modifiedMs), fields.modified);
  record.writeBigInt64LE(nsOf(node.modifiedMs), fields.changed);
  return 0;
}
