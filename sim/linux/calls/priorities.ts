/*
 * The calls for the priorities of threads. A thread gets back what it has set, but the seed alone chooses which one runs.
 * Source: sched(7), setpriority(2) and ioprio_set(2).
 */

import { ints, padded } from "../bytes.ts";
import type { Caller, Calls } from "../kernel/caller.ts";
import type { Thread } from "../kernel/thread.ts";
import { timeBytes } from "../kernel/time.ts";
import { E, Refusal } from "../ptrace/errors.ts";

/** SCHED_OTHER, SCHED_BATCH and SCHED_IDLE. */
const plainPolicies = [0, 3, 5];
/** SCHED_FIFO and SCHED_RR. Like SCHED_DEADLINE, they need a privilege. */
const realTimePolicies = [1, 2];
const [deadlinePolicy, resetsOnFork, realTimePriorityMax, timeSliceNs] = [6, 0x4000_0000, 99, 3e6];
/** The sizes of `struct sched_attr`. */
const attributeBytes = { min: 48, max: 56 };
const ioClass = { shift: 13, realTime: 1, last: 3 };

/** @param kind 0 names a thread. The caller stands for a group (1) and for a user (2) */
function chosen(caller: Caller, kind: number, id: number): Thread {
  if (kind >>> 0 > 2) throw new Refusal(E.INVAL);
  return caller.threadOf((kind | 0) === 0 ? id : 0);
}

function setPolicy(thread: Thread, policy: number, level: number, nice = thread.priority.nice): number {
  const kind = policy & ~resetsOnFork;
  if (realTimePolicies.includes(kind)) return level >= 1 && level <= realTimePriorityMax ? E.PERM : E.INVAL;
  if (kind === deadlinePolicy || nice < thread.priority.nice) return E.PERM;
  if (!plainPolicies.includes(kind) || level !== 0) return E.INVAL;
  thread.priority = { ...thread.priority, policy, nice: Math.min(nice, 19) };
  return 0;
}

function boundOf(policy: number, ofRealTime: number): number {
  if (realTimePolicies.includes(policy)) return ofRealTime;
  return plainPolicies.includes(policy) || policy === deadlinePolicy ? 0 : E.INVAL;
}

/** The handlers, by the names of their calls. */
export const priorityCalls: Calls = {
  // The call gives 20 less the niceness.
  getpriority: (caller, kind, id) => 20 - chosen(caller, kind, id).priority.nice,
  setpriority(caller, kind, id, nice) {
    const thread = chosen(caller, kind, id);
    return (nice | 0) < thread.priority.nice ? E.ACCES : setPolicy(thread, thread.priority.policy, 0, nice | 0);
  },
  sched_getscheduler: (caller, id) => caller.threadOf(id).priority.policy,
  sched_setscheduler: (caller, id, policy, at) =>
    setPolicy(caller.threadOf(id), policy | 0, caller.read(at, 4).readInt32LE()),
  sched_getparam: (caller, _id, at) => caller.write(at, ints(0)),
  sched_setparam: (caller, _id, at) => (caller.read(at, 4).readInt32LE() === 0 ? 0 : E.INVAL),
  sched_getattr(caller, id, at, room, flags) {
    const [{ policy, nice }, size] = [caller.threadOf(id).priority, Math.min(room >>> 0, attributeBytes.max)];
    if (size < attributeBytes.min || (flags | 0) !== 0) return E.INVAL;
    return caller.write(at, padded(size, ints(size, policy & ~resetsOnFork, policy & resetsOnFork ? 1 : 0, 0, nice)));
  },
  sched_setattr(caller, id, at) {
    const given = caller.read(at, attributeBytes.min);
    return setPolicy(caller.threadOf(id), given.readInt32LE(4), given.readInt32LE(20), given.readInt32LE(16));
  },
  sched_get_priority_min: (_caller, policy) => boundOf(policy | 0, 1),
  sched_get_priority_max: (_caller, policy) => boundOf(policy | 0, realTimePriorityMax),
  sched_rr_get_interval: (caller, _id, at) => caller.write(at, timeBytes(timeSliceNs)),
  sched_setaffinity: (caller, _id, size, at) => (size >>> 0 > 0 && caller.read(at, 1).readUInt8() & 1 ? 0 : E.INVAL),
  ioprio_get: (caller, kind, id) => chosen(caller, kind - 1, id).priority.io,
  ioprio_set(caller, kind, id, io) {
    const [thread, wanted] = [chosen(caller, kind - 1, id), io >>> ioClass.shift];
    if (wanted === ioClass.realTime) return E.PERM;
    if (wanted > ioClass.last) return E.INVAL;
    thread.priority = { ...thread.priority, io: io | 0 };
    return 0;
  },
};
