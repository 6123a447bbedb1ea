/*
 * The shared memory, the semaphores and the message queues of System V. Source: sysvipc(7), and the pages that it names.
 * The commands with which ipcs(1) lists all objects fail.
 */

import { get64, ints, longs, padded, shorts } from "../bytes.ts";
import { DiskEntry, DiskFile } from "../files/disk-files.ts";
import { rights } from "../files/entry.ts";
import { O, Watched } from "../files/open-file.ts";
import { mapFlags, protection } from "../kernel/address-space.ts";
import { type IpcObject, type MessageQueue, type Segment, type Semaphore, semaphoreMax } from "../kernel/boot.ts";
import type { Call, Caller, Calls, Wait, Waiting } from "../kernel/caller.ts";
import type { Kernel } from "../kernel/kernel.ts";
import type { Thread } from "../kernel/thread.ts";
import { type Deadline, never } from "../kernel/time.ts";
import { processor } from "../processor/current.ts";
import { modeGrants, owns } from "../ptrace/credentials.ts";
import { E, Refusal } from "../ptrace/errors.ts";
import { mapFile } from "./memory.ts";

const ipcFlags = {
  create: 0o1000,
  exclusive: 0o2000,
  noWait: 0o4000,
  readOnly: 0o10000,
  undo: 0o10000,
  cuts: 0o10000,
  except: 0o20000,
} as const;
const commands = { remove: 0, set: 1, status: 2 } as const;
const semaphoreCommands = {
  getProcess: 11,
  get: 12,
  getAll: 13,
  countTakers: 14,
  countZeroWaiters: 15,
  set: 16,
  setAll: 17,
} as const;
/** SHM_LOCK and SHM_UNLOCK. */
const swapCommands = [11, 12];
/** The defaults of Linux. */
const limits = { semaphores: 32_000, operations: 500, messageBytes: 8_192, queueBytes: 16_384 } as const;
const [typeBytes, operationBytes, modeOffset] = [8, 6, 20];

interface Request<Kind> {
  readonly key: number;
  readonly flags: number;
  /** Whether an existing object is large enough. */
  fits(known: Kind): boolean;
  /** Returns undefined for a bad size. */
  create(common: IpcObject): Kind | undefined;
}

/** Returns the id of the object with that key, or of a new one. */
function get<Kind extends IpcObject>(caller: Caller, all: Map<number, Kind>, request: Request<Kind>): number {
  const [key, { flags }] = [request.key | 0, request];
  for (const [id, known] of key === 0 ? [] : all) {
    if (known.key !== key) continue;
    if (flags & ipcFlags.create && flags & ipcFlags.exclusive) return E.EXIST;
    demand(caller, known, (flags | (flags >> 3) | (flags >> 6)) & 7);
    return request.fits(known) ? id : E.INVAL;
  }
  if (key !== 0 && !(flags & ipcFlags.create)) return E.NOENT;
  const createdBy = { owner: caller.credentials.user.effective, group: caller.credentials.group.effective };
  const made = request.create({
    key,
    ...createdBy,
    createdBy,
    permissions: flags & 0o777,
    isRemoved: false,
    changes: new Watched(),
  });
  if (made === undefined) return E.INVAL;
  const id = caller.kernel.newId();
  all.set(id, made);
  return id;
}

/** The rights of access(2), or those of the owner. */
type Need = number | "owner";

/** Docker gives root no capability that overrides these permissions. @throws Refusal */
function demand({ credentials: who }: Caller, object: IpcObject, need: Need): void {
  if (who.isOnlyUser) return;
  const views = [object, { ...object.createdBy, permissions: object.permissions }];
  if (!views.some((it) => (need === "owner" ? owns(who, it) : modeGrants(who, it, need))))
    throw new Refusal(need === "owner" ? E.PERM : E.ACCES);
}

function needOf(command: number): Need {
  if (command === commands.remove || command === commands.set) return "owner";
  return command === semaphoreCommands.set || command === semaphoreCommands.setAll ? rights.write : rights.read;
}

function objectOf<Kind extends IpcObject>(
  caller: Caller,
  all: ReadonlyMap<number, Kind>,
  id: number,
  need: Need,
): Kind {
  const found = all.get(id | 0);
  if (found === undefined) throw new Refusal(E.INVAL);
  demand(caller, found, need);
  return found;
}

/** Carries out a command that all kinds have. @param status the fields of IPC_STAT after `struct ipc_perm` */
function control(caller: Caller, object: IpcObject, command: number, at: number, status: Buffer): number {
  switch (command) {
    case commands.remove:
      object.key = 0;
      object.isRemoved = true;
      object.changes.notify();
      return 0;
    case commands.set:
      object.permissions = caller.read(at + modeOffset, 2).readUInt16LE() & 0o777;
      if (caller.credentials.isOnlyUser) return 0;
      object.owner = caller.read(at + 4, 4).readUInt32LE();
      object.group = caller.read(at + 8, 4).readUInt32LE();
      return 0;
    case commands.status: {
      const { key, owner, group, createdBy, permissions } = object;
      const head = padded(48, ints(key, owner, group, createdBy.owner, createdBy.group, permissions));
      return caller.write(at, Buffer.concat([head, status]));
    }
    default:
      return E.INVAL;
  }
}

/**
 * The call that changes an object also completes the calls that wait for it, so they miss no passing state.
 * No handler of a signal restarts them.
 */
function* until(caller: Caller, object: IpcObject, attempt: () => number, limit: Wait): Waiting {
  const [{ thread, process }, { watchers }] = [caller, object.changes];
  let result: number | undefined;
  // An attempt that succeeds changes the object too.
  let isTrying = false;
  const complete = (): void => {
    if (thread.state === "ended") watchers.delete(complete);
    else if (result === undefined && !isTrying && !process.isStopped) {
      isTrying = true;
      result = object.isRemoved ? E.IDRM : outcomeOf(attempt);
      isTrying = false;
    }
  };
  const check = (): number => {
    complete();
    return result === undefined ? E.AGAIN : 0;
  };
  watchers.add(complete);
  const wait = { on: [object.changes], onSignal: E.INTR, onTimeout: E.AGAIN, ...limit };
  const error = yield* caller.until<number>(check, wait);
  watchers.delete(complete);
  return result ?? error;
}

/** Undefined if the call must wait. A refusal belongs to that call, and not to the one that has changed the object. */
function outcomeOf(attempt: () => number): number | undefined {
  try {
    const result = attempt();
    return result === E.AGAIN ? undefined : result;
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    return error.result;
  }
}

const deadlineOf = (flags: number): Deadline => (flags & ipcFlags.noWait ? () => 0 : never);

const attachmentsOf = ({ processes }: Kernel, segment: Segment): number =>
  [...processes.values()].flatMap(({ attached }) => [...attached.values()]).filter((each) => each === segment).length;

/** A removed segment stays until its last process has detached it. */
function segmentsOf(kernel: Kernel): Map<number, Segment> {
  const { segments } = kernel.boot;
  for (const [id, segment] of segments) {
    if (!segment.isRemoved || attachmentsOf(kernel, segment) > 0) continue;
    segments.delete(id);
    segment.release();
  }
  return segments;
}

const segmentCalls: Calls = {
  shmget(caller, key, sizeBytes, flags) {
    const { kernel, process } = caller;
    return get(caller, segmentsOf(kernel), {
      key,
      flags,
      fits: ({ node }) => sizeBytes <= node.content.size,
      create(common) {
        if (sizeBytes <= 0) return undefined;
        const { disk } = kernel.files.memory;
        const node = disk.tree.newFile(0o600);
        disk.resize(node, sizeBytes);
        const segment = { ...common, node, creator: process.id, release: disk.tree.hold(node) };
        // Only a file with a name keeps its content when the node ends. No guest sees this directory.
        disk.tree.add({ directory: disk.tree.root, name: `segment-${node.inode}` }, node);
        return segment;
      },
    });
  },
  shmat(caller, id, at, flags) {
    const segment = objectOf(
      caller,
      segmentsOf(caller.kernel),
      id,
      rights.read | (flags & ipcFlags.readOnly ? 0 : rights.write),
    );
    const { node } = segment;
    const request = {
      at,
      sizeBytes: node.content.size,
      protection: protection.read | (flags & ipcFlags.readOnly ? 0 : protection.write),
      flags: mapFlags.shared | (at === 0 ? 0 : mapFlags.noReplace),
    };
    const file = new DiskFile(new DiskEntry(caller.kernel.files.memory, node), node, O.readWrite);
    const result = mapFile(caller, request, file);
    file.drop();
    if (result >= 0) caller.process.attached.set(result, segment);
    return result;
  },
  shmdt({ process, thread }, at) {
    const segment = process.attached.get(at);
    process.attached.delete(at);
    return segment === undefined ? E.INVAL : thread.tracee.call("munmap", at, segment.node.content.size);
  },
  shmctl(caller, id, given, at) {
    const [{ kernel }, command] = [caller, given & 255];
    const segment = objectOf(caller, segmentsOf(kernel), id, needOf(command));
    const { node, creator, isRemoved } = segment;
    if (swapCommands.includes(command)) return 0;
    if (command === commands.remove && !isRemoved && node.place) kernel.files.memory.disk.tree.remove(node.place);
    return control(
      caller,
      segment,
      command,
      at,
      longs(node.content.size, 0, 0, 0, creator, attachmentsOf(kernel, segment), 0, 0),
    );
  },
};

/** `struct sembuf`. */
interface Operation {
  readonly semaphore: Semaphore;
  /** 0 waits until the value is 0. */
  readonly change: number;
  readonly flags: number;
}

/** The operation for which a thread waits. */
const blockers = new WeakMap<Thread, Operation>();

/** Carries out all operations, or none. Returns the first one that must wait. @throws Refusal */
function tryAll(operations: readonly Operation[], processId: number): Operation | undefined {
  const values = new Map<Semaphore, number>();
  for (const operation of operations) {
    const { semaphore, change } = operation;
    const value = (values.get(semaphore) ?? semaphore.value) + change;
    if (change === 0 ? value !== 0 : value < 0) return operation;
    if (value > semaphoreMax) throw new Refusal(E.RANGE);
    values.set(semaphore, value);
  }
  for (const { semaphore, change, flags } of operations) {
    semaphore.value += change;
    semaphore.lastProcessId = processId;
    if (flags & ipcFlags.undo) semaphore.undo.set(processId, (semaphore.undo.get(processId) ?? 0) - change);
  }
  return undefined;
}

function* operate(caller: Caller, id: number, at: number, count: number, deadline: Deadline): Waiting {
  const { kernel, process, thread, machine } = caller;
  if (count === 0 || count > limits.operations) return count === 0 ? E.INVAL : E.TOOBIG;
  const set = objectOf(caller, kernel.boot.semaphoreSets, id, 0);
  const operations = Array.from({ length: count }, (_, position): Operation => {
    const record = caller.read(at + operationBytes * position, operationBytes);
    const semaphore = set.semaphores[record.readUInt16LE()];
    if (semaphore === undefined) throw new Refusal(E.FBIG);
    return { semaphore, change: record.readInt16LE(2), flags: record.readInt16LE(4) };
  });
  demand(caller, set, operations.some(({ change }) => change !== 0) ? rights.write : rights.read);
  const attempt = (): number => {
    blockers.delete(thread);
    const blocker = tryAll(operations, process.id);
    if (blocker !== undefined) {
      if (blocker.flags & ipcFlags.noWait) throw new Refusal(E.AGAIN);
      blockers.set(thread, blocker);
      return E.AGAIN;
    }
    set.usedSeconds = Math.floor(machine.clock.wallUs / 1e6);
    set.changes.notify();
    return 0;
  };
  try {
    return yield* until(caller, set, attempt, { deadline, failsAfterStop: true });
  } finally {
    blockers.delete(thread);
  }
}

/** `struct semid_ds` after its rights. */
const semaphoreStatus = (usedSeconds: number, count: number): Buffer =>
  Buffer.concat([padded(processor.layouts.semaphoreTimesBytes, longs(usedSeconds)), longs(count, 0, 0)]);

function controlSemaphores(caller: Caller, id: number, position: number, given: number, argument: number): number {
  const [{ kernel, process }, command] = [caller, given & 255];
  const set = objectOf(caller, kernel.boot.semaphoreSets, id, needOf(command));
  const { semaphores } = set;
  const chosen = (): Semaphore => {
    const semaphore = semaphores[position | 0];
    if (semaphore === undefined) throw new Refusal(E.INVAL);
    return semaphore;
  };
  const assign = (values: readonly (readonly [Semaphore, number])[]): number => {
    if (values.some(([, value]) => value < 0 || value > semaphoreMax)) return E.RANGE;
    for (const [semaphore, value] of values) {
      semaphore.value = value;
      semaphore.lastProcessId = process.id;
      semaphore.undo.clear();
    }
    set.changes.notify();
    return 0;
  };
  switch (command) {
    case semaphoreCommands.getProcess:
      return chosen().lastProcessId;
    case semaphoreCommands.get:
      return chosen().value;
    case semaphoreCommands.getAll:
      return caller.write(argument, shorts(...semaphores.map(({ value }) => value)));
    case semaphoreCommands.countTakers:
    case semaphoreCommands.countZeroWaiters: {
      const [wanted, takes] = [chosen(), command === semaphoreCommands.countTakers];
      const waiting = kernel.threads.flatMap((thread) => blockers.get(thread) ?? []);
      return waiting.filter(({ semaphore, change }) => semaphore === wanted && change < 0 === takes).length;
    }
    case semaphoreCommands.set:
      return assign([[chosen(), argument | 0]]);
    case semaphoreCommands.setAll: {
      const values = caller.read(argument, 2 * semaphores.length);
      return assign(semaphores.map((semaphore, each) => [semaphore, values.readUInt16LE(2 * each)]));
    }
    default:
      if (command === commands.remove) kernel.boot.semaphoreSets.delete(id | 0);
      return control(caller, set, command, argument, semaphoreStatus(set.usedSeconds, semaphores.length));
  }
}

const semaphoreCalls: Calls = {
  semget(caller, key, count, flags) {
    const length = count >>> 0;
    if (length > limits.semaphores) return E.INVAL;
    const semaphores = Array.from({ length }, (): Semaphore => ({ value: 0, lastProcessId: 0, undo: new Map() }));
    return get(caller, caller.kernel.boot.semaphoreSets, {
      key,
      flags,
      fits: (known) => length <= known.semaphores.length,
      create: (common) => (length === 0 ? undefined : { ...common, semaphores, usedSeconds: 0 }),
    });
  },
  semop: (caller, id, at, count) => operate(caller, id, at, count >>> 0, never),
  semtimedop: (caller, id, at, count, timeAt) => operate(caller, id, at, count >>> 0, caller.deadlineIn(timeAt)),
  semctl: controlSemaphores,
};

const usedBytesOf = ({ messages }: MessageQueue): number =>
  messages.reduce((sum, { length }) => sum + length - typeBytes, 0);

/** A negative type asks for the lowest one up to its absolute value. */
function nextMessage({ messages }: MessageQueue, type: number, flags: number): Buffer | undefined {
  if (type < 0) return messages.filter((each) => get64(each) <= -type).sort((a, b) => get64(a) - get64(b))[0];
  return messages.find((each) => type === 0 || (get64(each) === type) === !(flags & ipcFlags.except));
}

const messageCalls: Calls = {
  msgget: (caller, key, flags) =>
    get(caller, caller.kernel.boot.messageQueues, {
      key,
      flags,
      fits: () => true,
      create: (common) => ({ ...common, messages: [] }),
    }),
  msgsnd(caller, id, at, length, flags) {
    if (length < 0 || length > limits.messageBytes) return E.INVAL;
    const [queue, message] = [
      objectOf(caller, caller.kernel.boot.messageQueues, id, rights.write),
      caller.read(at, typeBytes + length),
    ];
    const attempt = (): number => {
      if (Math.max(usedBytesOf(queue) + length, queue.messages.length + 1) > limits.queueBytes) return E.AGAIN;
      queue.messages.push(message);
      queue.changes.notify();
      return 0;
    };
    return get64(message) < 1 ? E.INVAL : until(caller, queue, attempt, { deadline: deadlineOf(flags) });
  },
  msgrcv(caller, id, at, room, type, flags) {
    const queue = objectOf(caller, caller.kernel.boot.messageQueues, id, rights.read);
    const attempt = (): number => {
      const message = nextMessage(queue, type, flags);
      if (message === undefined) return E.AGAIN;
      if (message.length - typeBytes > room && !(flags & ipcFlags.cuts)) return E.TOOBIG;
      queue.messages.splice(queue.messages.indexOf(message), 1);
      queue.changes.notify();
      return caller.write(at, message.subarray(0, typeBytes + room)) || Math.min(room, message.length - typeBytes);
    };
    return room < 0 ? E.INVAL : until(caller, queue, attempt, { deadline: deadlineOf(flags), onTimeout: E.NOMSG });
  },
  msgctl(caller, id, given, at) {
    const [{ messageQueues }, command] = [caller.kernel.boot, given & 255];
    const queue = objectOf(caller, messageQueues, id, needOf(command));
    if (command === commands.remove) messageQueues.delete(id | 0);
    return control(
      caller,
      queue,
      command,
      at,
      longs(0, 0, 0, usedBytesOf(queue), queue.messages.length, limits.queueBytes, 0, 0, 0),
    );
  },
};

/** The handlers, by the names of their calls. The objects outlast a kill, as the files in memory do. */
export const systemVCalls: Calls = Object.fromEntries(
  Object.entries({ ...segmentCalls, ...semaphoreCalls, ...messageCalls }).map(([name, call]): [string, Call] => [
    name,
    (caller, ...values) => {
      caller.kernel.files.memory.disk.announce("ipc", name);
      return call(caller, ...values);
    },
  ]),
);
