/*
 * The call on which all locks of threads rest. Source: futex(2).
 */

import { ints, longs } from "../bytes.ts";
import { DiskFile } from "../files/disk-files.ts";
import type { Caller, Calls, Waiting } from "../kernel/caller.ts";
import { hasWaiters, ownerDied, ownerMask, type Waiter } from "../kernel/futexes.ts";
import { type Deadline, momentOf, never } from "../kernel/time.ts";
import { callNumber } from "../ptrace/call-numbers.ts";
import { E, lack, Obstacle } from "../ptrace/errors.ts";

const operations = {
  wait: 0,
  wake: 1,
  requeue: 3,
  compareAndRequeue: 4,
  changeAndWake: 5,
  lock: 6,
  unlock: 7,
  tryLock: 8,
  waitBits: 9,
  wakeBits: 10,
  waitForRequeue: 11,
  requeueToLock: 12,
  lockOnClock: 13,
} as const;
const [operationMask, onWallClock, allBits] = [127, 256, -1];

/** Whether this operation of futex(2) is one with which a thread waits for a condition. */
export const isFutexWait = (operation: number): boolean =>
  (operation & operationMask) === operations.wait || (operation & operationMask) === operations.waitBits;

const wordAt = (caller: Caller, at: number): number => caller.read(at, 4).readInt32LE();

/** Each machine has its own queues, so a wake-up would be lost. @throws Obstacle */
function refuseAcrossMachines({ process }: Caller, at: number): void {
  const file = process.space.sharedAt(at)?.file;
  if (file instanceof DiskFile && (file.volume.mappers.get(file.node)?.size ?? 0) > 1)
    throw new Obstacle(
      `uses a mutex or a semaphore in ${file.entry.path}, which another machine has mapped too; the simulator has no futexes between machines, so run these programs in one service`,
    );
}

function* wait(caller: Caller, at: number, expected: number, deadline: Deadline, bits: number): Waiting {
  const { thread, process, kernel } = caller;
  if (wordAt(caller, at) !== (expected | 0)) return E.AGAIN;
  const waiter: Waiter = { thread, bits, key: undefined };
  kernel.futexes.add(waiter, process.space.keyOf(at));
  const onSignal = deadline === never ? E.RESTART : E.INTR;
  const result = yield* caller.until<number>(() => (waiter.key === undefined ? 0 : E.AGAIN), {
    deadline,
    onTimeout: E.TIMEDOUT,
    onSignal,
  });
  kernel.futexes.remove(waiter);
  return result;
}

const deadlineAt = (caller: Caller, at: number, flags: number): Deadline =>
  at === 0 ? never : momentOf(caller.machine, flags & onWallClock ? 0 : 1, caller.read(at, 16));

/** Takes a mutex with priority inheritance, whose word has the id of its owner. Without a deadline, it only tries. */
function* lock(caller: Caller, at: number, deadline?: Deadline): Waiting {
  const { thread, process, kernel } = caller;
  if ((wordAt(caller, at) & ownerMask) === thread.id) return E.DEADLK;
  for (;;) {
    const word = wordAt(caller, at);
    const owner = word & ownerMask;
    if (owner === 0 || owner === thread.id) {
      const waiters = kernel.futexes.isAwaited(process.space.keyOf(at)) ? hasWaiters : 0;
      return caller.write(at, ints(thread.id | (word & ownerDied) | waiters));
    }
    if (!kernel.threads.some(({ id }) => id === owner)) return E.SRCH;
    if (deadline === undefined) return E.AGAIN;
    caller.write(at, ints(word | hasWaiters));
    const result = yield* wait(caller, at, word | hasWaiters, deadline, allBits);
    if (result === E.TIMEDOUT) return result;
    if (result === 0) continue;
    // The call starts again after each handler, also without SA_RESTART.
    return thread.tracee.registers.repeatCall(callNumber("futex"), at);
  }
}

/** The oldest waiter becomes the owner. */
function unlock(caller: Caller, at: number): number {
  if ((wordAt(caller, at) & ownerMask) !== caller.thread.id) return E.PERM;
  const [next] = caller.kernel.futexes.take(caller.process.space.keyOf(at), 1);
  next?.thread.wake();
  return caller.write(at, ints(next === undefined ? 0 : next.thread.id | hasWaiters));
}

/** Changes the word as FUTEX_WAKE_OP encodes it. Returns whether its old value passes the comparison. */
function change(caller: Caller, at: number, code: number): boolean {
  const [old, compared, given] = [wordAt(caller, at), (code << 20) >> 20, (code << 8) >> 20];
  const operand = code < 0 ? 1 << given : given;
  caller.write(
    at,
    ints([operand, old + operand, old | operand, old & ~operand, old ^ operand][(code >> 28) & 7] ?? old),
  );
  const outcomes = [
    old === compared,
    old !== compared,
    old < compared,
    old <= compared,
    old > compared,
    old >= compared,
  ];
  return outcomes[(code >> 24) & 15] === true;
}

/** The handlers, by the names of their calls. */
export const futexCalls: Calls = {
  set_robust_list({ thread }, at) {
    thread.robustListAt = at;
    return 0;
  },
  get_robust_list: (caller, id, at, sizeAt) =>
    caller.write(at, longs(caller.threadOf(id).robustListAt)) || caller.write(sizeAt, longs(24)),
  /** The fourth argument is the address of a time, or a second count. */
  futex(caller, at, flags, value, fourth, otherAt, last) {
    const { futexes } = caller.kernel;
    const { space } = caller.process;
    const [operation, count] = [flags & operationMask, value >>> 0];
    if (at % 4 !== 0) return E.INVAL;
    refuseAcrossMachines(caller, at);
    switch (operation) {
      case operations.wait:
        return wait(caller, at, value, caller.deadlineIn(fourth), allBits);
      case operations.waitBits:
        return (last | 0) === 0 ? E.INVAL : wait(caller, at, value, deadlineAt(caller, fourth, flags), last | 0);
      case operations.wake:
      case operations.wakeBits:
        return futexes.wake(space.keyOf(at), Math.max(1, count), operation === operations.wake ? allBits : last | 0);
      case operations.requeue:
      case operations.compareAndRequeue: {
        if (operation === operations.compareAndRequeue && wordAt(caller, at) !== (last | 0)) return E.AGAIN;
        const [woken, moved] = [futexes.wake(space.keyOf(at), count), futexes.take(space.keyOf(at), fourth >>> 0)];
        for (const waiter of moved) futexes.add(waiter, space.keyOf(otherAt));
        return woken + moved.length;
      }
      case operations.changeAndWake: {
        const passes = change(caller, otherAt, last | 0);
        return futexes.wake(space.keyOf(at), count) + (passes ? futexes.wake(space.keyOf(otherAt), fourth >>> 0) : 0);
      }
      case operations.lock:
      case operations.lockOnClock:
        return lock(caller, at, deadlineAt(caller, fourth, operation === operations.lock ? onWallClock : flags));
      case operations.tryLock:
        return lock(caller, at);
      case operations.unlock:
        return unlock(caller, at);
      case operations.waitForRequeue:
      case operations.requeueToLock:
        return lack("a condition variable with priority inheritance (FUTEX_CMP_REQUEUE_PI)");
      default:
        return E.NOSYS;
    }
  },
};
