/*
 * What a guest learns about its machine and its user. It is an ordinary user of a machine with one processor.
 */
import { guestUser } from "../files/open-file.ts";
import { type Caller, type Calls, each } from "../kernel/caller.ts";
import { nameBytesMax } from "../kernel/kernel.ts";
import { kernelRelease, memoryBytes } from "../kernel/system-files.ts";
import { nsPerSecond } from "../kernel/time.ts";
import { cText, ints, longs, padded } from "../linux/bytes.ts";
import { E, lack } from "../linux/errors.ts";
import { processor, threadPointerCodes } from "../linux/x86-64.ts";

const options = {
  setDeathSignal: 1,
  getDeathSignal: 2,
  getDumpable: 3,
  setName: 15,
  getName: 16,
  subreaper: 36,
} as const;
/** Dumps, capabilities, timer slack, no new privileges, huge pages, and the tracer that Yama allows. */
const optionsWithoutEffect = [4, 7, 8, 23, 27, 29, 38, 39, 41, 42, 0x5961_6d61];
const [lastResource, randomBytesMax] = [15, 2 ** 25];

function prctl(caller: Caller, option: number, value: number): number {
  const { thread, process } = caller;
  switch (option) {
    case options.setDeathSignal:
      process.parentDeathSignal = value | 0;
      return 0;
    case options.getDeathSignal:
      return caller.write(value, ints(process.parentDeathSignal));
    case options.getDumpable:
      return 1;
    case options.setName:
      thread.name = thread.tracee.text(value).slice(0, nameBytesMax);
      return 0;
    case options.getName:
      return caller.write(value, padded(nameBytesMax + 1, cText(thread.name)));
    case options.subreaper:
      return lack("PR_SET_CHILD_SUBREAPER");
    default:
      // An older kernel gives this error for an option that it does not know.
      return optionsWithoutEffect.includes(option) ? 0 : E.INVAL;
  }
}

function limit(caller: Caller, id: number, resource: number, at: number, oldAt: number): number {
  const limits = ((id | 0) === 0 ? caller.process : caller.kernel.processes.get(id | 0))?.limits;
  if (limits === undefined) return E.SRCH;
  if (resource >>> 0 > lastResource) return E.INVAL;
  const old = limits.get(resource | 0) ?? longs(-1, -1);
  const given = at === 0 ? old : caller.read(at, 16);
  if (given.readBigUInt64LE() > given.readBigUInt64LE(8)) return E.INVAL;
  if (given.readBigUInt64LE(8) > old.readBigUInt64LE(8)) return E.PERM;
  limits.set(resource | 0, given);
  return caller.writeIfAsked(oldAt, old);
}

const keepIds = (...ids: readonly number[]): number =>
  ids.every((id) => (id | 0) === -1 || (id | 0) === guestUser) ? 0 : E.PERM;

/** The handlers, by the names of their calls. */
export const systemCalls: Calls = {
  getrandom(caller, at, length) {
    const bytes = caller.kernel.randomBytes(Math.min(length >>> 0, randomBytesMax));
    return caller.write(at, bytes) || bytes.length;
  },
  uname(caller, at) {
    const fields = ["Linux", caller.machine.name, kernelRelease, "#1", processor.name, "(none)"];
    return caller.write(at, Buffer.concat(fields.map((field) => padded(65, cText(field)))));
  },
  sysinfo(caller, at) {
    const seconds = Math.floor(caller.machine.clock.monotonicNs / nsPerSecond);
    return caller.write(at, longs(seconds, 0, 0, 0, memoryBytes, memoryBytes / 2, 0, 0, 0, 0, 1, 0, 0, 1));
  },
  prctl: (caller, option, value) => prctl(caller, option | 0, value),
  arch_prctl(caller, code, value) {
    const { registers } = caller.thread.tracee;
    if (code === threadPointerCodes.get) return caller.write(value, longs(registers.threadPointer));
    if (code !== threadPointerCodes.set) return E.INVAL;
    registers.threadPointer = value;
    return 0;
  },
  prlimit64: limit,
  getrlimit: (caller, resource, at) => limit(caller, 0, resource, 0, at),
  setrlimit: (caller, resource, at) => limit(caller, 0, resource, at, 0),

  sched_getaffinity: (caller, _id, room, at) => (room >>> 0 < 8 ? E.INVAL : caller.write(at, longs(1)) || 8),
  getcpu: (caller, coreAt, nodeAt) => caller.writeIfAsked(coreAt, ints(0)) || caller.writeIfAsked(nodeAt, ints(0)),
  sched_getparam: (caller, _id, at) => caller.write(at, ints(0)),
  // The call gives 20 less the niceness.
  getpriority: () => 20,
  // The seed alone chooses the next thread.
  ...each(
    "sched_setaffinity sched_setparam sched_setscheduler sched_getscheduler setpriority ioprio_set ioprio_get",
    () => 0,
  ),
  ...each("sched_get_priority_min sched_get_priority_max personality", () => 0),

  ...each("getuid geteuid getgid getegid setfsuid setfsgid", () => guestUser),
  ...each("getresuid getresgid", (caller, ...places) =>
    places.slice(0, 3).reduce((_, at) => caller.write(at, ints(guestUser)), 0),
  ),
  ...each("setuid setgid", (_caller, id) => keepIds(id)),
  ...each("setreuid setregid", (_caller, real, effective) => keepIds(real, effective)),
  ...each("setresuid setresgid", (_caller, real, effective, saved) => keepIds(real, effective, saved)),
  getgroups: () => 0,
  capget: (caller, _headerAt, at) => caller.writeIfAsked(at, Buffer.alloc(24)),
  ...each("setgroups capset chroot mount umount2 unshare setns sethostname ptrace perf_event_open bpf", () => E.PERM),

  // Older kernels and Docker lack these, so programs do without them. rseq would show the real core.
  ...each("clone3 rseq openat2 pidfd_open pidfd_send_signal io_uring_setup futex_waitv", () => E.NOSYS),
  ...each("seccomp landlock_create_ruleset name_to_handle_at userfaultfd", () => E.NOSYS),
};
