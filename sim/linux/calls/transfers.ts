/*
 * The calls that move bytes through any descriptor. Source: read(2), write(2), send(2) and recv(2).
 * A negative length fails with EINVAL, where Linux has EFAULT.
 */

import { loopbackNs } from "../../machine/net/flow.ts";
import { nsPerMs } from "../../machine/timeline.ts";
import { get64, noBytes } from "../bytes.ts";
import { DiskFile } from "../files/disk-files.ts";
import { Device, NamedFile } from "../files/entry.ts";
import { O, type OpenFile, ready } from "../files/open-file.ts";
import { PipeEnd } from "../files/pipes.ts";
import { Slave } from "../files/terminal.ts";
import type { Caller, Calls, Wait, Waiting } from "../kernel/caller.ts";
import { origin, signals } from "../kernel/signals.ts";
import { after } from "../kernel/time.ts";
import { E, Refusal } from "../ptrace/errors.ts";
import { type Message, option, SocketFile, socketType } from "../sockets/socket-file.ts";
import { TcpSocket } from "../sockets/tcp.ts";
import { diskWriteOf, isMisaligned, refusalOf, type Transfer, transferFlags, type Vectors } from "./disk-transfers.ts";

/** The flags of send(2) and recv(2). */
export const messageFlags = {
  ...{ urgent: 1, peek: 2, controlCut: 8, cut: 0x20, dontWait: 0x40, waitAll: 0x100, errors: 0x2000 },
  ...{ noSignal: 0x4000, waitForOne: 0x1_0000, closeOnExec: 0x4000_0000 },
};
const vectorsMax = 1_024;
/** A device gives at most this much in one read. */
export const readBytesMax = 2 ** 25;

/** Reads an array of `struct iovec`. */
export function vectorsAt(caller: Caller, at: number, count: number): Vectors {
  if (count < 0 || count > vectorsMax) throw new Refusal(E.INVAL);
  const bytes = caller.read(at, 16 * count);
  return Array.from({ length: count }, (_, position) => [get64(bytes, 16 * position), get64(bytes, 16 * position + 8)]);
}

/** The number of bytes in all these places. */
export const lengthOf = (vectors: Vectors): number => vectors.reduce((sum, [, length]) => sum + length, 0);

/** Returns the bytes in these places. */
export const gather = (caller: Caller, vectors: Vectors): Buffer =>
  Buffer.concat(vectors.map(([at, length]) => caller.read(at, length)));

/** Fills these places with as many bytes as fit, and returns their number. */
export function scatter(caller: Caller, vectors: Vectors, bytes: Uint8Array): number {
  let done = 0;
  for (const [at, length] of vectors) {
    const part = bytes.subarray(done, done + length);
    caller.write(at, part);
    done += part.length;
  }
  return done;
}

/** How a call waits for this file. @param timeout the option of a socket that limits the wait */
export function waitFor(caller: Caller, file: OpenFile, timeout: string, flags = 0): Wait {
  if (file.flags & O.nonBlocking || flags & messageFlags.dontWait) return { deadline: () => 0, onTimeout: E.AGAIN };
  const limitNs = file instanceof SocketFile ? file.timeoutNs(timeout) : Number.POSITIVE_INFINITY;
  const onSignal = Number.isFinite(limitNs) ? E.INTR : E.RESTART;
  return {
    on: [file],
    deadline: after(caller.machine, limitNs),
    onTimeout: E.AGAIN,
    onSignal,
    failsAfterStop: onSignal === E.INTR,
  };
}

/** On Linux, a packet within a machine arrives before its call returns, and so does a refusal. Returns that result. */
export function* settled(caller: Caller, file: OpenFile, result: number): Waiting {
  if (file instanceof SocketFile && file.isLoopback)
    yield* caller.sleep({ deadline: after(caller.machine, 2 * loopbackNs) });
  return result;
}

/** Waits for the next message of a socket. */
export function* receive(caller: Caller, socket: SocketFile, length: number, flags: number): Waiting<Message | number> {
  if (flags & messageFlags.errors) return E.AGAIN;
  const peeks = (flags & messageFlags.peek) !== 0;
  if (flags & messageFlags.urgent) return socket.receiveUrgent(peeks);
  const wait = waitFor(caller, socket, option.receiveTimeout, flags);
  const first = yield* caller.until(() => socket.receive(length, peeks), wait);
  if (typeof first === "number" || !(flags & messageFlags.waitAll) || socket.kind.type !== socketType.stream)
    return first;
  const isTcp = socket instanceof TcpSocket;
  if (peeks) return isTcp ? yield* peekAll(caller, socket, length, wait) : first;
  // TCP leaves its error for the next call.
  const meetsError = (): boolean => isTcp && socket.unreadBytes === 0 && (socket.poll() & ready.error) !== 0;
  let message = first;
  while (message.bytes.length < length && message.files === undefined) {
    const restBytes = length - message.bytes.length;
    const next = yield* caller.until(() => (meetsError() ? 0 : socket.receive(restBytes, false)), wait);
    if (typeof next === "number" || next.bytes.length === 0) break;
    message = { ...next, bytes: Buffer.concat([message.bytes, next.bytes]) };
  }
  return message;
}

/** After a timeout or a signal, it returns the bytes that have arrived. */
function* peekAll(caller: Caller, socket: TcpSocket, length: number, wait: Wait): Waiting<Message | number> {
  const ends = ready.peerEnded | ready.hangUp | ready.urgent;
  yield* caller.until<number>(() => (socket.unreadBytes >= length || socket.poll() & ends ? 0 : E.AGAIN), wait);
  return socket.receive(length, true);
}

/** Writes to a socket, a pipe or a device. Unless it must not block, it waits until all bytes have found room. */
export function* send(caller: Caller, file: OpenFile, message: Message, flags: number): Waiting {
  const { kernel, process, thread } = caller;
  const { bytes } = message;
  if (file instanceof SocketFile) kernel.beforeEffect(file.sendingOf(message));
  // A pause that has begun at this send holds its bytes back. Its end wakes all threads.
  while (kernel.scheduler.isPaused || kernel.isFrozen?.(process)) yield {};
  const wait = waitFor(caller, file, option.sendTimeout, flags);
  let done = 0;
  const attempt = (): number =>
    file instanceof SocketFile
      ? file.send(done === 0 ? message : { ...message, bytes: bytes.subarray(done), files: undefined })
      : file.write(Buffer.from(bytes.buffer, bytes.byteOffset + done, bytes.length - done));
  do {
    const count = yield* caller.until<number>(attempt, wait);
    if (count === E.PIPE && !(flags & messageFlags.noSignal)) {
      kernel.signal(process, { signal: signals.pipe, code: origin.user, sender: process.id }, thread);
    }
    if (count < 0) return done || count;
    done += count;
  } while (done < bytes.length);
  return yield* settled(caller, file, done);
}

const messageFlagsOf = ({ flags = 0 }: Transfer): number => (flags & transferFlags.noWait ? messageFlags.dontWait : 0);

/** Reads from any descriptor into the guest's memory. */
export function* read(caller: Caller, descriptor: number, vectors: Vectors, transfer: Transfer = {}): Waiting {
  const file = caller.file(descriptor);
  const length = Math.min(lengthOf(vectors), file instanceof Device ? readBytesMax : 2 ** 31);
  if (!file.isReadable) return E.BADF;
  const hasBytes = file instanceof DiskFile && (transfer.offset ?? file.position) < file.node.content.size;
  if (length < 0 || (hasBytes && isMisaligned(file, vectors))) return E.INVAL;
  const bytes = yield* readBytes(caller, file, length, transfer);
  return typeof bytes === "number" ? bytes : scatter(caller, vectors, bytes);
}

/** Waits for at most so many bytes of a readable file. */
export function* readBytes(
  caller: Caller,
  file: OpenFile,
  length: number,
  transfer: Transfer,
): Waiting<Uint8Array | number> {
  const refusal = refusalOf(transfer);
  if (refusal !== 0) return refusal;
  if (file instanceof DiskFile && file.failsRead(transfer.offset, length)) return E.IO;
  if (transfer.offset !== undefined) return file instanceof NamedFile ? file.readAt(transfer.offset, length) : E.SPIPE;
  if (length === 0 && !(file instanceof NamedFile)) return noBytes;
  const flags = messageFlagsOf(transfer);
  if (file instanceof Slave && !(file.flags & O.nonBlocking)) {
    const deadline = after(caller.machine, file.terminal.queues.readTimeoutMs * nsPerMs);
    const bytes = yield* caller.until(() => file.read(length), { on: [file], deadline, onSignal: E.RESTART });
    return bytes === 0 ? noBytes : bytes;
  }
  if (!(file instanceof SocketFile))
    return yield* caller.until(() => file.read(length), waitFor(caller, file, "", flags));
  const message = yield* receive(caller, file, length, flags);
  if (typeof message === "number") return message;
  for (const passed of message.files ?? []) passed.release();
  return message.bytes;
}

/** Writes from the guest's memory to any descriptor. */
function write(caller: Caller, descriptor: number, vectors: Vectors, transfer: Transfer = {}): number | Waiting {
  const only = vectors.length === 1 ? vectors[0] : undefined;
  const bytes = only === undefined ? gather(caller, vectors) : caller.read(only[0], only[1]);
  return isMisaligned(caller.file(descriptor), vectors) ? E.INVAL : writeBytes(caller, descriptor, bytes, transfer);
}

/** Returns the number of bytes that the file has taken. */
export function* writeBytes(caller: Caller, descriptor: number, bytes: Buffer, transfer: Transfer): Waiting {
  const file = caller.file(descriptor);
  const refusal = file.isWritable ? refusalOf(transfer) : E.BADF;
  if (refusal !== 0) return refusal;
  if (transfer.offset !== undefined && !(file instanceof NamedFile)) return E.SPIPE;
  const isOnDisk = file instanceof DiskFile;
  const result = yield* isOnDisk
    ? writeToDisk(caller, file, bytes, transfer)
    : send(caller, file, { bytes }, messageFlagsOf(transfer));
  const written = { descriptor: descriptor | 0, file, bytes: result < 0 ? bytes : bytes.subarray(0, result) };
  if (result > 0 || isOnDisk) caller.kernel.observer.onWrite(caller.process, written);
  return result;
}

function* writeToDisk(caller: Caller, file: DiskFile, bytes: Buffer, transfer: Transfer): Waiting {
  const change = diskWriteOf(caller, file, bytes, transfer);
  if (typeof change === "number") return change;
  const { disk } = file.volume;
  if (disk === caller.machine.disk) caller.thread.unwritten = change.unwritten;
  const error = yield* caller.change(disk, change);
  caller.thread.unwritten = undefined;
  return error || change.count();
}

/** preadv2(2) takes -1 for the file's own position. */
const flagged = (offset: number, flags: number): Transfer => ({
  offset: offset === -1 ? undefined : offset,
  flags: flags | 0,
});

/** The handlers, by the names of their calls. */
export const transferCalls: Calls = {
  read: (caller, descriptor, at, length) => read(caller, descriptor, [[at, length]]),
  pread64: (caller, descriptor, at, length, offset) => read(caller, descriptor, [[at, length]], { offset }),
  readv: (caller, descriptor, at, count) => read(caller, descriptor, vectorsAt(caller, at, count | 0)),
  preadv: (caller, descriptor, at, count, offset) =>
    read(caller, descriptor, vectorsAt(caller, at, count | 0), { offset }),
  preadv2: (caller, descriptor, at, count, offset, _high, flags) =>
    read(caller, descriptor, vectorsAt(caller, at, count | 0), flagged(offset, flags)),
  write: (caller, descriptor, at, length) => write(caller, descriptor, [[at, length]]),
  pwrite64: (caller, descriptor, at, length, offset) => write(caller, descriptor, [[at, length]], { offset }),
  writev: (caller, descriptor, at, count) => write(caller, descriptor, vectorsAt(caller, at, count | 0)),
  pwritev: (caller, descriptor, at, count, offset) =>
    write(caller, descriptor, vectorsAt(caller, at, count | 0), { offset }),
  vmsplice(caller, descriptor, at, count) {
    const file = caller.file(descriptor);
    if (!(file instanceof PipeEnd)) return E.BADF;
    return (file.isWritable ? write : read)(caller, descriptor, vectorsAt(caller, at, count | 0));
  },
  pwritev2: (caller, descriptor, at, count, offset, _high, flags) =>
    write(caller, descriptor, vectorsAt(caller, at, count | 0), flagged(offset, flags)),
};
