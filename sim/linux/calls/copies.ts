/*
 * The calls that move bytes from one descriptor to another. Each is a read and a write, so it meets their faults.
 * Source: sendfile(2), copy_file_range(2) and splice(2).
 */

import { get64, longs } from "../bytes.ts";
import { DiskFile } from "../files/disk-files.ts";
import { NamedFile } from "../files/entry.ts";
import { fileType, O, ready } from "../files/open-file.ts";
import { Output, type Pipe, PipeEnd } from "../files/pipes.ts";
import type { Caller, Calls, Waiting } from "../kernel/caller.ts";
import { E } from "../ptrace/errors.ts";
import { messageFlags, readBytes, readBytesMax, waitFor, writeBytes } from "./transfers.ts";

const spliceFlags = { nonBlocking: 2, all: 0xf } as const;

/** The source or the target of a call. @param offsetAt 0: the call uses the file's own position */
function sideOf(caller: Caller, descriptor: number, offsetAt: number) {
  const file = caller.file(descriptor);
  return { descriptor, file, offsetAt, offset: offsetAt === 0 ? undefined : get64(caller.read(offsetAt, 8)) };
}
type Side = ReturnType<typeof sideOf>;

interface Copy {
  readonly from: Side;
  readonly to: Side;
  readonly length: number;
}

/** Writes the bytes, and advances the offsets that the call has given. */
function* deliver(caller: Caller, { from, to }: Copy, bytes: Uint8Array): Waiting {
  const count = bytes.length === 0 ? 0 : yield* writeBytes(caller, to.descriptor, Buffer.from(bytes), to);
  for (const { offset, offsetAt } of count < 0 ? [] : [from, to]) {
    if (offset !== undefined) caller.write(offsetAt, longs(offset + count));
  }
  return count;
}

function* sendFile(caller: Caller, copy: Copy): Waiting {
  const { file: source, offset } = copy.from;
  if (!source.isReadable) return E.BADF;
  if (!(source instanceof NamedFile) || copy.to.file.flags & O.append || (offset ?? 0) < 0) return E.INVAL;
  if (copy.to.file instanceof PipeEnd) return yield* splice(caller, copy, 0);
  if (source instanceof DiskFile && source.failsRead(offset, copy.length)) return E.IO;
  const bytes = source.readAt(offset ?? source.position, Math.min(copy.length, readBytesMax));
  if (typeof bytes === "number") return E.INVAL;
  const count = yield* deliver(caller, copy, bytes);
  if (count > 0 && offset === undefined) source.position += count;
  return count;
}

function copyRange(caller: Caller, copy: Copy, flags: number): number | Waiting {
  const [source, target] = [copy.from.file, copy.to.file];
  const types = [source, target].map((file) => file.status().mode & fileType.mask);
  if (types.includes(fileType.directory)) return E.ISDIR;
  if (flags !== 0 || types.some((type) => type !== fileType.file)) return E.INVAL;
  if (!source.isReadable || !target.isWritable || target.flags & O.append) return E.BADF;
  if (!(source instanceof DiskFile && target instanceof DiskFile) || source.volume !== target.volume) return E.XDEV;
  const [start, targetStart] = [copy.from.offset ?? source.position, copy.to.offset ?? target.position];
  const length = Math.min(copy.length, source.node.content.size - start);
  return source.node === target.node && Math.abs(start - targetStart) < length ? E.INVAL : sendFile(caller, copy);
}

/** @param keptPipe the source of tee(2), which keeps its bytes */
function* splice(caller: Caller, copy: Copy, flags: number, keptPipe?: Pipe): Waiting {
  const { from, to } = copy;
  const pipes = [from, to].filter(({ file }) => file instanceof PipeEnd || file instanceof Output);
  if (copy.length === 0) return 0;
  if (!from.file.isReadable || !to.file.isWritable) return E.BADF;
  if (flags & ~spliceFlags.all || pipes.length === 0 || to.file.flags & O.append) return E.INVAL;
  if (pipes.some(({ offset }) => offset !== undefined)) return E.SPIPE;
  if (from.file instanceof PipeEnd && to.file instanceof PipeEnd && from.file.pipe === to.file.pipe) return E.INVAL;
  for (const { file } of pipes) {
    const events = file === from.file ? ready.in | ready.hangUp : ready.out | ready.error;
    const wait = waitFor(caller, file, "", flags & spliceFlags.nonBlocking ? messageFlags.dontWait : 0);
    const error = yield* caller.until<number>(() => (file.poll() & events ? 0 : E.AGAIN), wait);
    if (error !== 0) return error;
  }
  // A full pipe has passed the wait only if it has no reader. The write of one byte reports that.
  const room =
    to.file instanceof PipeEnd ? Math.max(1, to.file.pipe.capacityBytes - to.file.unreadBytes) : readBytesMax;
  if (keptPipe) return yield* deliver(caller, copy, keptPipe.bytes.subarray(0, Math.min(copy.length, room)));
  const bytes = yield* readBytes(caller, from.file, Math.min(copy.length, room), from);
  if (typeof bytes === "number") return bytes;
  const count = yield* deliver(caller, copy, bytes);
  if (from.file instanceof PipeEnd) {
    const { pipe } = from.file;
    pipe.bytes = Buffer.concat([bytes.subarray(Math.max(0, count)), pipe.bytes]);
  }
  return count;
}

/** For the two calls whose arguments are a source, a target, a length without a sign, and flags. */
const between =
  (call: (caller: Caller, copy: Copy, flags: number) => number | Waiting): Calls[string] =>
  (caller, source, sourceAt, target, targetAt, length, flags) => {
    const [from, to] = [sideOf(caller, source, sourceAt), sideOf(caller, target, targetAt)];
    return call(caller, { from, to, length: length < 0 ? readBytesMax : length }, flags | 0);
  };

/** The handlers, by the names of their calls. */
export const copyCalls: Calls = {
  sendfile: (caller, target, source, offsetAt, length) =>
    sendFile(caller, { to: sideOf(caller, target, 0), from: sideOf(caller, source, offsetAt), length }),
  copy_file_range: between(copyRange),
  splice: between(splice),
  tee(caller, source, target, length, flags) {
    const [from, to] = [sideOf(caller, source, 0), sideOf(caller, target, 0)];
    if (!(from.file instanceof PipeEnd && to.file instanceof PipeEnd)) return E.INVAL;
    return splice(caller, { from, to, length: length >>> 0 }, flags | 0, from.file.pipe);
  },
};
