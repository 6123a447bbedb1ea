/*
 * The answers of the machines before version 3, where they differ from those of Linux. Released plans depend on them.
 */
import { DiskFile } from "../files/disk-files.ts";
import { NamedFile } from "../files/entry.ts";
import { type Call, type Calls, each } from "../kernel/caller.ts";
import { E } from "../linux/errors.ts";
import { prctl } from "./process-options.ts";

/** The options of prctl(2) for the signal at the parent's death, for names, and for orphans. */
const workingOptions = [1, 2, 15, 16, 36];
const ignoredOptions = [4, 7, 8, 23, 27, 29, 38, 39, 41, 42, 0x5961_6d61];
const getDumpable = 3;

/** Undefined: the call goes on as on the newest version. */
const oldAnswers: Calls = {
  ...each("preadv2 pwritev2", (_caller, _descriptor, _at, _count, _offset, _high, flags) =>
    flags | 0 ? E.OPNOTSUPP : undefined,
  ),
  ...each("fadvise64 readahead sync_file_range", (caller, descriptor) =>
    caller.file(descriptor) instanceof NamedFile ? 0 : E.SPIPE,
  ),
  splice: () => E.INVAL,
  copy_file_range: () => E.XDEV,
  io_setup: () => E.NOSYS,
  fallocate(caller, descriptor, mode, offset, length) {
    const [file, keepsSize] = [caller.file(descriptor), 1];
    if (offset < 0 || length <= 0 || !file.isWritable || !(file instanceof DiskFile)) return undefined;
    if (mode & ~keepsSize) return E.OPNOTSUPP;
    const addedBytes = offset + length - file.node.content.size;
    if (addedBytes > 0 && !(mode & keepsSize)) return undefined;
    return addedBytes > file.volume.disk.tree.freeBytes ? E.NOSPC : 0;
  },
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

/** Returns the handler of that call on the versions 1 and 2. */
export function releasedCall(name: string, newest: Call): Call {
  const old = oldAnswers[name];
  return old === undefined ? newest : (caller, ...values) => old(caller, ...values) ?? newest(caller, ...values);
}
