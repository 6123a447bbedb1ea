/*
 * The calls of a guest for locks on files. None waits: Go's side repeats a call that may block.
 */
import { type OpenFile, sizeOf } from "../../machine/descriptors.ts";
import { errno } from "../../machine/errno.ts";
import type { Lock } from "../../machine/locks.ts";
import type { Guest } from "./guest.ts";
import type { HostCalls } from "./wasm.ts";

const flockFlags = { shared: 1, exclusive: 2, withoutWaiting: 4, unlock: 8 } as const;
/** The offsets in `Flock_t`, and the values of its type. See `package-overlay/std/syscall`. */
const fields = { type: 0, whence: 2, start: 8, length: 16, processId: 24 } as const;
const types = { read: 1, write: 2, unlock: 3 } as const;
const wholeFile = { start: 0, end: Number.POSITIVE_INFINITY };

export function lockCalls(guest: Guest): HostCalls {
  const withFile = (fd: number, use: (open: OpenFile) => number): number => {
    const open = guest.descriptors.of("file", fd);
    return open === undefined ? errno.EBADF : use(open);
  };
  return {
    flock: (fd: number, how: number) => withFile(fd, (open) => flock(guest, open, how & ~flockFlags.withoutWaiting)),
    lock_range: (fd: number, isQuery: number, processId: number, at: number) =>
      withFile(fd, (open) => {
        const record = guest.memory.bytes(at, fields.processId + 4);
        const lock = lockOf(record, open, { processId, holder: processId < 0 ? open : guest.descriptors });
        if (lock === undefined) return errno.EINVAL;
        if (!isQuery) return setRange(guest, open, lock, record.readInt16LE(fields.type));
        return describe(guest.machine.disk.locks.rivalOf(open.node, lock), record);
      }),
  };
}

/** As on Linux, a conversion gives up the old lock first, also if it then fails. */
function flock({ machine }: Guest, open: OpenFile, how: number): number {
  const { locks } = machine.disk;
  const isExclusive = how === flockFlags.exclusive;
  if (!isExclusive && how !== flockFlags.shared && how !== flockFlags.unlock) return errno.EINVAL;
  const lock: Lock = { call: "flock", holder: open, ...wholeFile, isExclusive, processId: -1 };
  locks.release(open.node, lock);
  return how === flockFlags.unlock || locks.take(open.node, lock) ? 0 : errno.EAGAIN;
}

/** Returns undefined for an invalid record. */
function lockOf(record: Buffer, open: OpenFile, owner: Pick<Lock, "holder" | "processId">): Lock | undefined {
  const type = record.readInt16LE(fields.type);
  const base = [0, open.position, sizeOf(open.node)][record.readInt16LE(fields.whence)];
  if (base === undefined || type < types.read || type > types.unlock) return undefined;
  const from = base + Number(record.readBigInt64LE(fields.start));
  const to = from + (Number(record.readBigInt64LE(fields.length)) || wholeFile.end);
  const [start, end] = [Math.min(from, to), Math.max(from, to)];
  return start < 0 ? undefined : { call: "fcntl", ...owner, start, end, isExclusive: type === types.write };
}

function setRange({ machine }: Guest, open: OpenFile, lock: Lock, type: number): number {
  const { locks } = machine.disk;
  if (type === types.unlock) {
    locks.release(open.node, lock);
    return 0;
  }
  if (!(lock.isExclusive ? open.isWritable : open.isReadable)) return errno.EBADF;
  return locks.take(open.node, lock) ? 0 : errno.EAGAIN;
}

function describe(rival: Lock | undefined, record: Buffer): number {
  record.writeInt16LE(rival === undefined ? types.unlock : rival.isExclusive ? types.write : types.read, fields.type);
  if (rival === undefined) return 0;
  record.writeInt16LE(0, fields.whence);
  record.writeBigInt64LE(BigInt(rival.start), fields.start);
  record.writeBigInt64LE(BigInt(rival.end === wholeFile.end ? 0 : rival.end - rival.start), fields.length);
  record.writeInt32LE(rival.processId, fields.processId);
  return 0;
}
