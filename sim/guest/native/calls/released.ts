/*
 * The answers of the machines before version 3, where they differ from those of Linux. Released plans depend on them.
 */
import { type Calls, each } from "../kernel/caller.ts";
import { E } from "../linux/errors.ts";
import { prctl } from "./process-options.ts";

/** The options of prctl(2) for the signal at the parent's death, for names, and for orphans. */
const workingOptions = [1, 2, 15, 16, 36];
const ignoredOptions = [4, 7, 8, 23, 27, 29, 38, 39, 41, 42, 0x5961_6d61];
const getDumpable = 3;

/** They replace the handlers of the same names. */
export const releasedCalls: Calls = {
  ...each("sched_setaffinity sched_setparam sched_setscheduler sched_get_priority_min sched_get_priority_max", () => 0),
  ...each("sched_getscheduler setpriority ioprio_set ioprio_get", () => 0),
  getpriority: () => 20,
  ...each("mbind get_mempolicy set_mempolicy io_uring_setup userfaultfd", () => E.NOSYS),
  capget: (caller, _headerAt, at) => caller.writeIfAsked(at, Buffer.alloc(24)),
  capset: () => E.PERM,
  shmdt: ({ process }, at) => (process.space.sharedAt(at) === undefined ? E.INVAL : 0),
  prctl(caller, option, value) {
    if (workingOptions.includes(option | 0)) return prctl(caller, option, value);
    return (option | 0) === getDumpable ? 1 : ignoredOptions.includes(option | 0) ? 0 : E.INVAL;
  },
};
