/*
 * The status of a file. Source: stat(2).
 */
import { pageBytes, roundUp, set64 } from "../bytes.ts";
import { processor } from "../processor/current.ts";

const layout = processor.layouts.status;

/** What stat(2) reports. */
export interface FileStatus {
  readonly device: number;
  /** `st_rdev`. Only a character device has it. */
  readonly deviceNumber?: number;
  readonly inode: number;
  readonly links: number;
  readonly mode: number;
  /** Both are absent for something that only the simulator has, such as a device or a pipe. */
  readonly owner?: number;
  readonly group?: number;
  readonly size: number;
  /** The bytes of its blocks. Absent: its size, in whole pages. */
  readonly space?: number | undefined;
  /** Access, modification and change, each as a `timespec`. */
  readonly times: readonly [Buffer, Buffer, Buffer];
}

/** `struct stat`. */
export function statusBytes({
  device,
  deviceNumber = 0,
  inode,
  links,
  mode,
  owner = 0,
  group = owner,
  size,
  space,
  times,
}: FileStatus): Buffer {
  const bytes = Buffer.allocUnsafe(layout.sizeBytes).fill(0);
  set64(bytes, 0, device);
  set64(bytes, 8, inode);
  bytes.writeInt32LE(links, layout.links);
  bytes.writeInt32LE(mode | 0, layout.mode);
  bytes.writeInt32LE(owner | 0, layout.owner);
  bytes.writeInt32LE(group | 0, layout.owner + 4);
  set64(bytes, layout.deviceNumber, deviceNumber);
  set64(bytes, 48, size);
  set64(bytes, 56, pageBytes);
  set64(bytes, 64, roundUp(space ?? size) / 512);
  for (const [position, time] of times.entries()) bytes.set(time, 72 + 16 * position);
  return bytes;
}
