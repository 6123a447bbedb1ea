/*
 * What the handler of a system call works with: the calling thread, its memory, and the one way to wait.
 */
import { assert } from "../../../core/index.ts";
import type { Change, Disk } from "../../machine/disk.ts";
import type { Machine } from "../../machine/machine.ts";
import { nsPerMs } from "../../machine/timeline.ts";
import { type Entry, NamedFile } from "../files/entry.ts";
import type { Found } from "../files/file-system.ts";
import type { OpenFile, Watched } from "../files/open-file.ts";
import type { Credentials } from "../ptrace/credentials.ts";
import { E, Refusal, resultOf } from "../ptrace/errors.ts";
import type { Kernel } from "./kernel.ts";
import type { Process } from "./process.ts";
import { unblockable } from "./signals.ts";
import type { Thread } from "./thread.ts";
import { after, type Deadline, never, nsIn } from "./time.ts";

/** What a call waits for. It may also be woken for no reason. */
export interface Wait {
  readonly on?: readonly Watched[];
  readonly deadline?: Deadline;
  /** The result after the deadline. Default: 0. */
  readonly onTimeout?: number;
  /** The result if a handler of a signal must run. Absent: signals wait for the end of the call. */
  readonly onSignal?: number;
  /** The call fails with EINTR when its stopped process continues, also without a handler. signal(7) lists these calls. */
  readonly failsAfterStop?: boolean;
}

/** A call that may wait. It yields what it waits for. */
export type Waiting<Result = number> = Generator<Wait, Result, void>;

/**
 * Gets the six arguments of a call, and returns its result. A call that may wait is a generator. Undefined: the call has
 * set the registers itself, or its thread has ended.
 */
export type Call = (
  caller: Caller,
  a: number,
  b: number,
  c: number,
  d: number,
  e: number,
  f: number,
) => number | undefined | Waiting;

/** By the names of the system calls. */
export type Calls = { readonly [name: string]: Call };

/** AT_FDCWD. */
export const here = -100;
/** A call whose change of the disk is held or delayed looks again after a time in this range. */
const askAgainNs = { min: nsPerMs / 10, max: 10 * nsPerMs };

/** One for each thread. */
export class Caller {
  readonly thread: Thread;
  readonly process: Process;
  readonly kernel: Kernel;
  readonly machine: Machine;
  /** The last path that the current call has read, for reports. */
  lastPath: string | undefined;
  /** The directory at which that path begins. */
  lastStart: Entry;

  /** @param clock replaces that of the machine */
  constructor(thread: Thread, process: Process, kernel: Kernel, clock?: Machine["clock"]) {
    this.thread = thread;
    this.process = process;
    this.kernel = kernel;
    this.machine = clock ? { ...kernel.machine, clock } : kernel.machine;
    this.lastStart = process.directory;
  }

  get credentials(): Credentials {
    return this.thread.credentials;
  }

  set credentials(credentials: Credentials) {
    this.thread.credentials = credentials;
    if (this.thread.id === this.process.id) this.process.credentials = credentials;
  }

  /** This and all other readers throw a `Refusal` for a bad argument. */
  read(at: number, length: number): Buffer {
    if (length < 0 || length >= 2 ** 31) throw new Refusal(E.INVAL);
    return this.thread.tracee.read(at, length);
  }

  /** Returns 0, with which most calls succeed. */
  write(at: number, bytes: Uint8Array): 0 {
    this.thread.tracee.write(at, bytes);
    return 0;
  }

  /** For a result that the guest need not ask for. */
  writeIfAsked(at: number, bytes: Uint8Array): 0 {
    return at === 0 ? 0 : this.write(at, bytes);
  }

  path(at: number): string {
    this.lastPath = this.thread.tracee.text(at);
    this.lastStart = this.process.directory;
    return this.lastPath;
  }

  file(descriptor: number): OpenFile {
    return this.process.descriptors.slot(descriptor).file;
  }

  /** The thread of any process with that id, or the calling one for 0. */
  threadOf(id: number): Thread {
    const thread = (id | 0) === 0 ? this.thread : this.kernel.threads.find((it) => it.id === (id | 0));
    if (thread === undefined) throw new Refusal(E.SRCH);
    return thread;
  }

  /** The directory at which a relative path begins. */
  startOf(descriptor: number, path: string): Entry {
    if (path.startsWith("/") || (descriptor | 0) === here) return this.process.directory;
    const file = this.file(descriptor);
    if (!(file instanceof NamedFile)) throw new Refusal(E.NOTDIR);
    this.lastStart = file.entry;
    return file.entry;
  }

  /** For the calls that change a name. It never follows a link in the last name. */
  lookUp(from: number, pathAt: number): Found {
    const path = this.path(pathAt);
    return this.kernel.files.lookUp(this.startOf(from, path), path, false, this.credentials);
  }

  entry(from: number, path: string, follows = true, who = this.credentials): Entry {
    return this.kernel.files.entryAt(this.startOf(from, path), path, follows, who);
  }

  /** Reads a duration. A null pointer means forever. @param unitNs 1,000 reads a `timeval` */
  deadlineIn(at: number, unitNs = 1): Deadline {
    return at === 0 ? never : after(this.machine, nsIn(this.read(at, 16), unitNs));
  }

  /** Repeats the attempt until it gives something other than EAGAIN. */
  *until<Result>(attempt: () => Result | number, wait: Wait): Waiting<Result | number> {
    for (;;) {
      const result = attempt();
      if (result !== E.AGAIN) return result;
      if (wait.deadline !== undefined && wait.deadline() <= 0) return wait.onTimeout ?? 0;
      if (wait.onSignal !== undefined && this.process.interrupts(this.thread)) return wait.onSignal;
      const { stops } = this.process;
      yield wait;
      if (wait.failsAfterStop && this.process.stops > stops) return E.INTR;
    }
  }

  /** Waits only for the deadline, or for a signal. */
  sleep(wait: Wait): Waiting {
    return this.until<number>(() => E.AGAIN, wait);
  }

  /** Carries out a call under another mask of signals, if it has given one. */
  *masked(maskAt: number, call: Waiting): Waiting {
    if (maskAt === 0) return yield* call;
    const { thread } = this;
    const own = thread.mask;
    thread.mask = this.read(maskAt, 8).readBigUInt64LE() & ~unblockable;
    thread.savedMask = own;
    const result = yield* call;
    if (result !== E.INTR) thread.mask = own;
    return result;
  }

  /** The disk decides how long a change takes, and whether it fails. */
  *change(disk: Disk, change: Change): Waiting {
    const { timeline } = this.machine;
    if (disk === this.machine.disk) this.kernel.beforeEffect();
    const call = disk.begin(change);
    while (call.result === undefined) {
      const leftNs = Math.abs(call.expectedEndNs - timeline.nowNs);
      yield { deadline: after(this.machine, Math.min(Math.max(leftNs, askAgainNs.min), askAgainNs.max)) };
    }
    return resultOf(call.result);
  }
}

/** Waits for the end of a call that has a result. */
export function* resultAfter(begun: ReturnType<Call>): Waiting {
  assert(begun !== undefined, "a wrapped call has a result");
  return typeof begun === "number" ? begun : yield* begun;
}

/** Gives several calls one handler. */
export const each = (names: string, call: Call): Calls =>
  Object.fromEntries(
    names
      .trim()
      .split(/\s+/)
      .map((name) => [name, call]),
  );
