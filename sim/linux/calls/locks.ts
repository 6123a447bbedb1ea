/*
 * The calls for locks on files. Source: flock(2), and "Advisory record locking" in fcntl(2).
 */
import type { Lock } from "../../machine/locks.ts";
import { get64, ints, longs, shorts } from "../bytes.ts";
import { type DiskEntry, diskEntryOf, type Volume } from "../files/disk-files.ts";
import { NamedFile } from "../files/entry.ts";
import type { OpenFile } from "../files/open-file.ts";
import type { Caller, Calls, Waiting } from "../kernel/caller.ts";
import { E } from "../ptrace/errors.ts";

/** Each has a command that asks, one that tries, and one that waits. */
const [ofProcess, ofOpenFile] = [5, 36];
/** The commands of fcntl that `lockRange` takes. */
export const lockCommands = [ofProcess, ofOpenFile].flatMap((first) => [first, first + 1, first + 2]);
const types = { read: 0, write: 1, unlock: 2 } as const;
const flockFlags = { shared: 1, exclusive: 2, withoutWaiting: 4, unlock: 8 } as const;

/** The open files that have held a lock. */
const holders = new WeakSet<OpenFile>();

function* setLock(caller: Caller, file: OpenFile, lock: Lock, how: "release" | "try" | "wait"): Waiting {
  const entry = diskEntryOf(file);
  // No guest can change a file of this computer, so its locks need not exclude anything.
  if (entry === undefined) return 0;
  const { node, volume } = entry;
  const { locks } = volume.disk;
  if (lock.holder === file && !holders.has(file)) {
    holders.add(file);
    file.afterClose(() => volume.unlock(node, file));
  }
  if (how === "release") locks.release(node, lock);
  else if (!locks.take(node, lock)) {
    const result = how === "try" ? E.AGAIN : yield* awaitLock(caller, entry, lock);
    if (result !== 0) return result;
    // Another thread may have closed the descriptor during the wait.
    const { descriptors } = caller.process;
    if (
      lock.holder === file ? file.references === 0 : !descriptors.numbers.some((it) => descriptors.find(it) === file)
    ) {
      volume.unlock(node, lock.holder);
      return lock.holder === file ? 0 : E.BADF;
    }
  }
  // An exclusive lock may have become a shared one.
  volume.unlocks.notify();
  return 0;
}

function* awaitLock(caller: Caller, { node, volume }: DiskEntry, lock: Lock): Waiting {
  const { disk, awaitedLocks, unlocks } = volume;
  const attempt = (): number => (disk.locks.take(node, lock) ? 0 : closesCycle(volume, lock) ? E.DEADLK : E.AGAIN);
  awaitedLocks.set(lock, () => (caller.thread.state === "ended" ? undefined : disk.locks.rivalOf(node, lock)));
  const result = yield* caller.until<number>(attempt, { on: [unlocks], onSignal: E.RESTART });
  awaitedLocks.delete(lock);
  return result;
}

/** Whether the holder of that awaited lock waits for itself. Linux looks only among the locks that processes hold. */
function closesCycle({ awaitedLocks }: Volume, wanted: Lock): boolean {
  const waits = new Set([wanted]);
  for (const lock of waits) {
    const rival = lock.processId < 0 ? undefined : awaitedLocks.get(lock)?.();
    if (rival?.holder === wanted.holder) return true;
    for (const next of awaitedLocks.keys()) if (next.holder === rival?.holder) waits.add(next);
  }
  return false;
}

/** Carries out one of the `lockCommands` with the `struct flock` at that address. */
export function lockRange(caller: Caller, file: OpenFile, command: number, at: number): number | Waiting {
  const [record, entry, { process }] = [caller.read(at, 32), diskEntryOf(file), caller];
  const type = record.readInt16LE();
  const base = [0, file instanceof NamedFile ? file.position : 0, file.status().size][record.readInt16LE(2)];
  if (base === undefined || type < types.read || type > types.unlock) return E.INVAL;
  const from = base + get64(record, 8);
  const to = from + (get64(record, 16) || Number.POSITIVE_INFINITY);
  const owner =
    command < ofOpenFile ? { holder: process.descriptors, processId: process.id } : { holder: file, processId: -1 };
  const lock: Lock = {
    call: "fcntl",
    ...owner,
    start: Math.min(from, to),
    end: Math.max(from, to),
    isExclusive: type === types.write,
  };
  const step = command - (command < ofOpenFile ? ofProcess : ofOpenFile);
  if (lock.start < 0) return E.INVAL;
  if (step === 0) return caller.write(at, describe(entry?.volume.disk.locks.rivalOf(entry.node, lock)));
  if (type === types.unlock) return setLock(caller, file, lock, "release");
  if (!(lock.isExclusive ? file.isWritable : file.isReadable)) return E.BADF;
  return setLock(caller, file, lock, step === 1 ? "try" : "wait");
}

function describe(rival: Lock | undefined): Buffer {
  if (rival === undefined) return shorts(types.unlock);
  const { isExclusive, start, end, processId } = rival;
  const range = longs(start, Number.isFinite(end) ? end - start : 0);
  return Buffer.concat([shorts(isExclusive ? types.write : types.read, 0, 0, 0), range, ints(processId)]);
}

/** The handlers, by the names of their calls. */
export const lockCalls: Calls = {
  /** As on Linux, a conversion gives up the old lock first, also if it then fails. */
  *flock(caller, descriptor, flags) {
    const [file, how] = [caller.file(descriptor), flags & ~flockFlags.withoutWaiting];
    const isExclusive = how === flockFlags.exclusive;
    if (!isExclusive && how !== flockFlags.shared && how !== flockFlags.unlock) return E.INVAL;
    const lock: Lock = {
      call: "flock",
      holder: file,
      start: 0,
      end: Number.POSITIVE_INFINITY,
      isExclusive,
      processId: -1,
    };
    yield* setLock(caller, file, lock, "release");
    if (how === flockFlags.unlock) return 0;
    return yield* setLock(caller, file, lock, flags & flockFlags.withoutWaiting ? "try" : "wait");
  },
};
