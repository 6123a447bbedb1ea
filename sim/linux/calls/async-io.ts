/*
 * Linux's own asynchronous I/O. Syncs, polls and writes with O_DIRECT go on after io_submit has returned. Reads take no
 * time on this disk, and other writes make the call wait, as on Linux.
 * Source: io_setup(2), io_submit(2), io_getevents(2), io_cancel(2) and linux/aio_abi.h.
 */
import { assert } from "../../../core/index.ts";
import type { Change, Disk } from "../../machine/disk.ts";
import { get64, longs, pageBytes } from "../bytes.ts";
import { DiskFile, diskEntryOf } from "../files/disk-files.ts";
import { NamedFile } from "../files/entry.ts";
import { type OpenFile, ready, Watched } from "../files/open-file.ts";
import { Counter } from "../files/pipes.ts";
import { type AddressSpace, privateMemory, protection } from "../kernel/address-space.ts";
import type { Caller, Calls, Waiting } from "../kernel/caller.ts";
import { E, Refusal, resultOf } from "../ptrace/errors.ts";
import { diskWriteOf, isMisaligned, refusalOf, type Vectors } from "./disk-transfers.ts";
import { gather, read, vectorsAt, writeBytes } from "./transfers.ts";

const operations = { read: 0, write: 1, sync: 2, dataSync: 3, poll: 5, readVectors: 7, writeVectors: 8 } as const;
const notifiesCounter = 1;
/** The default of /proc/sys/fs/aio-max-nr. */
const requestsMax = 65_536;
const eventsPerPage = pageBytes / 32;

/** Reads a `struct iocb`. @throws Refusal */
function requestAt(caller: Caller, at: number) {
  const bytes = caller.read(at, 64);
  const descriptor = bytes.readInt32LE(20);
  const file = caller.file(descriptor);
  const counter = bytes.readInt32LE(56) & notifiesCounter ? caller.file(bytes.readInt32LE(60)) : undefined;
  if (get64(bytes, 48) !== 0 || (counter !== undefined && !(counter instanceof Counter))) throw new Refusal(E.INVAL);
  return {
    at,
    descriptor,
    file,
    counter,
    data: Buffer.from(bytes.subarray(0, 8)),
    flags: bytes.readInt32LE(12),
    operation: bytes.readUInt16LE(16),
    /** For a poll, its events. */
    bufferAt: get64(bytes, 24),
    length: get64(bytes, 32),
    offset: get64(bytes, 40),
  };
}
type Request = ReturnType<typeof requestAt>;

/** It notifies when a request ends. */
class Context extends Watched {
  /** Each is a `struct io_event` that the guest has not taken. */
  readonly events: Buffer[] = [];
  /** A request that can be cancelled has the function for that. */
  readonly running = new Map<Request, (() => void) | undefined>();
  isDestroyed = false;
  readonly #capacity: number;

  /** Linux doubles the number, and fills whole pages, in which two places hold no event. */
  constructor(wanted: number) {
    super();
    this.#capacity = Math.ceil((2 * wanted + 3) / eventsPerPage) * eventsPerPage - 2;
  }

  get isFull(): boolean {
    return this.events.length + this.running.size >= this.#capacity;
  }

  end(request: Request, result: number): void {
    assert(this.running.delete(request), "an asynchronous request ends once", request.at);
    this.events.push(Buffer.concat([request.data, longs(request.at, result, 0)]));
    request.counter?.write(longs(1));
    this.notify();
  }
}

/** By their ids. Neither a child nor a new program inherits them. */
const contexts = new WeakMap<AddressSpace, Map<number, Context>>();

function contextOf({ process }: Caller, id: number): Context {
  const context = contexts.get(process.space)?.get(id);
  if (context === undefined) throw new Refusal(E.INVAL);
  return context;
}

function setUp(caller: Caller, wanted: number, idAt: number): number {
  const { space } = caller.process;
  if (wanted <= 0 || get64(caller.read(idAt, 8)) !== 0) return E.INVAL;
  if (wanted > requestsMax) return E.AGAIN;
  // The id is the address of a ring of events. Libraries find no magic number in this one, so they make the call.
  const id = space.map(caller.thread.tracee, {
    at: 0,
    sizeBytes: pageBytes,
    protection: protection.read,
    flags: privateMemory,
  });
  if (id < 0) return id;
  contexts.set(space, (contexts.get(space) ?? new Map<number, Context>()).set(id, new Context(wanted)));
  return caller.write(idAt, longs(id));
}

/** A refused request ends the call. Its error is the result only if it was the first. */
function* submit(caller: Caller, id: number, count: number, listAt: number): Waiting {
  const context = contextOf(caller, id);
  for (let done = 0; done < count; done++) {
    if (context.isFull) return done || E.AGAIN;
    let request: Request | undefined;
    try {
      request = requestAt(caller, get64(caller.read(listAt + 8 * done, 8)));
      context.running.set(request, undefined);
      yield* begin(caller, context, request);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      if (request !== undefined) context.running.delete(request);
      return done || error.result;
    }
  }
  return count < 0 ? E.INVAL : count;
}

/** Gets the result of a request. */
type End = (result: number) => void;

/** @throws Refusal */
function* begin(caller: Caller, context: Context, request: Request): Waiting<void> {
  const { operation, descriptor, file, bufferAt, length, offset, flags } = request;
  const end: End = (result) => {
    if (caller.process.endStatus === undefined) context.end(request, result);
  };
  const transfer = { offset: file instanceof NamedFile ? offset : undefined, flags };
  switch (operation) {
    case operations.read:
    case operations.readVectors:
      return end(yield* read(caller, descriptor, vectorsOf(caller, request, file.isReadable), transfer));
    case operations.write:
    case operations.writeVectors: {
      const vectors = vectorsOf(caller, request, file.isWritable);
      const bytes = gather(caller, vectors);
      if (!(file instanceof DiskFile && file.isDirect))
        return end(yield* writeBytes(caller, descriptor, bytes, transfer));
      const change = isMisaligned(file, vectors) ? E.INVAL : diskWriteOf(caller, file, bytes, transfer);
      if (typeof change === "number") return end(change);
      return beginChange(caller, file.volume.disk, change, (error) => end(error || change.count()));
    }
    case operations.sync:
    case operations.dataSync: {
      const entry = diskEntryOf(file);
      if (entry === undefined || bufferAt || length || offset || flags) throw new Refusal(E.INVAL);
      const [{ disk }, handle] = [entry.volume, file instanceof DiskFile ? file.handle : undefined];
      return beginChange(
        caller,
        disk,
        disk.syncOf(entry.node, { handle, isDataOnly: operation === operations.dataSync }),
        end,
      );
    }
    case operations.poll: {
      if (length || offset || flags) throw new Refusal(E.INVAL);
      const cancel = beginPoll(file, bufferAt, end);
      if (context.running.has(request)) context.running.set(request, cancel);
      return;
    }
    default:
      throw new Refusal(E.INVAL);
  }
}

/** Also makes the checks of a read or a write whose errors are no events. @throws Refusal */
function vectorsOf(caller: Caller, request: Request, isAllowed: boolean): Vectors {
  const { operation, bufferAt, length } = request;
  const refusal = isAllowed ? refusalOf(request) : E.BADF;
  if (refusal !== 0) throw new Refusal(refusal);
  return operation >= operations.readVectors ? vectorsAt(caller, bufferAt, length) : [[bufferAt, length]];
}

function beginChange(caller: Caller, disk: Disk, change: Change, end: End): void {
  if (disk === caller.machine.disk) caller.kernel.beforeEffect();
  disk.begin(change, (error) => end(resultOf(error)));
}

/** Returns the function that cancels it. */
function beginPoll(file: OpenFile, wanted: number, end: End): () => void {
  const finish: End = (events) => {
    file.watchers.delete(look);
    end(events);
  };
  const look = (): void => {
    const events = file.poll() & (wanted | ready.error | ready.hangUp);
    if (events !== 0) finish(events);
  };
  file.watchers.add(look);
  look();
  return () => finish(0);
}

function* takeEvents(caller: Caller, id: number, least: number, most: number, at: number, timeoutAt: number): Waiting {
  const context = contextOf(caller, id);
  if (least < 0 || most < least) return E.INVAL;
  const attempt = (): number => (context.events.length >= least ? 0 : context.isDestroyed ? E.INVAL : E.AGAIN);
  const error = yield* caller.until<number>(attempt, {
    on: [context],
    deadline: caller.deadlineIn(timeoutAt),
    onSignal: E.INTR,
  });
  caller.write(at, Buffer.concat(context.events.slice(0, most)));
  return context.events.splice(0, most).length || error;
}

/** The handlers, by the names of their calls. */
export const asyncCalls: Calls = {
  io_setup: (caller, wanted, idAt) => setUp(caller, wanted | 0, idAt),
  io_submit: submit,
  io_getevents: takeEvents,
  io_pgetevents(caller, id, least, most, at, timeoutAt, signalsAt) {
    const maskAt = signalsAt === 0 ? 0 : get64(caller.read(signalsAt, 8));
    return caller.masked(maskAt, takeEvents(caller, id, least, most, at, timeoutAt));
  },
  io_cancel(caller, id, at) {
    const [, cancel] = [...contextOf(caller, id).running].find(([request]) => request.at === at) ?? [];
    cancel?.();
    return cancel === undefined ? E.INVAL : E.INPROGRESS;
  },
  io_destroy(caller, id) {
    const context = contextOf(caller, id);
    contexts.get(caller.process.space)?.delete(id);
    context.isDestroyed = true;
    for (const cancel of context.running.values()) cancel?.();
    context.notify();
    return caller.until<number>(() => (context.running.size === 0 ? 0 : E.AGAIN), { on: [context] });
  },
};
