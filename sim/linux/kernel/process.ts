/*
 * A process of a native guest. The real kernel knows nothing of its relatives, descriptors and signals.
 */

import { assert } from "../../../core/index.ts";
import { get64, longs, noBytes } from "../bytes.ts";
import type { Entry } from "../files/entry.ts";
import { O, type OpenFile, Watched } from "../files/open-file.ts";
import { layout } from "../ptrace/addresses.ts";
import type { Credentials } from "../ptrace/credentials.ts";
import { E, Refusal } from "../ptrace/errors.ts";
import type { AddressSpace } from "./address-space.ts";
import type { Segment } from "./boot.ts";
import { DescriptorTable } from "./descriptor-table.ts";
import type { Image } from "./loader.ts";
import { type Action, bitOf, defaultAction, effectOf, type SignalInfo, signals, unblockable } from "./signals.ts";
import type { Thread } from "./thread.ts";
import type { Timer } from "./time.ts";

/** The resources of getrlimit(2). Only the one of descriptors has an effect. */
const resources = { stack: 3, core: 4, descriptors: 7 } as const;
const firstLimits: readonly (readonly [number, Buffer])[] = [
  [resources.stack, longs(layout.stackBytes, -1)],
  [resources.core, longs(0, -1)],
  [resources.descriptors, longs(16_384, 16_384)],
];

/** Only a container has a process with this id. */
export const initId = 1;

/** The parent of a fork, or what a command of the node starts with. */
type Origin = Process | Pick<Process, "directory" | "image" | "credentials">;

/** What a child of clone(2) uses together with its parent. It gets a copy of the rest. */
type Sharing = { readonly [Part in "directory" | "descriptors" | "actions"]?: boolean };

/** The kernel starts, signals and ends it. */
export class Process {
  readonly id: number;
  /** Undefined for a command of the node, and for an orphan. */
  parent: Process | undefined;
  /** The command of the node from which it descends. A command has itself. */
  readonly command: Process;
  /** The id that it sees in place of an absent parent. 0 stands for a process outside its container. */
  absentParentId = initId;
  /** Those of its first thread. */
  credentials: Credentials;
  group: number;
  session: number;
  /** The first one stays in the list after its end. */
  threads: Thread[] = [];
  space: AddressSpace;
  image: Image;
  /** The image before its first exec. A child shares it with its parent. */
  readonly firstImage: Image;
  auxiliaryVector: Buffer = noBytes;
  descriptors = new DescriptorTable();
  readonly limits: Map<number, Buffer>;
  actions: Map<number, Action>;
  /** The signals that all threads block. */
  readonly pending: SignalInfo[] = [];
  /** Notifies for each signal, and for each change of a child. */
  readonly changes = new Watched();
  /** By their ids. Those of setitimer(2) have negative ones. */
  readonly timers = new Map<number, Timer>();
  parentDeathSignal = 0;
  /** Its parent gets this signal at its end. */
  exitSignal: number = signals.child;
  /** The value of personality(2), which has no effect. */
  persona = 0;
  /** The threads that it holds with ptrace(2), by their ids. */
  readonly traced = new Map<number, Thread>();
  /** The segments of System V, by their addresses. */
  readonly attached: Map<number, Segment>;
  /** What prctl(2) has set, by the option that reads it. */
  readonly settings: Map<number, number>;
  /** It becomes the parent of the orphans among its descendants. */
  isSubreaper = false;
  /** The CPU time of the threads that have left its list. */
  pastCpuNs = 0;
  /** On the monotonic clock. */
  startedNs = 0;
  /** Its `oom_score_adj`, which has no effect. */
  killPriority = 0;
  isStopped = false;
  /** How often a signal or a pause of its node has stopped it. */
  stops = 0;
  /** Its parent waits in vfork(2). */
  isBorrowing = false;
  /** Notifies when that wait ends. */
  readonly returned = new Watched();
  /** As wait(2) gives them: its end, and a stop or a continuation that its parent has not seen. */
  endStatus: number | undefined;
  unseenStatus: number | undefined;
  readonly #paths: { directory: Entry; umask: number };

  constructor(id: number, space: AddressSpace, origin: Origin, shares: Sharing = {}) {
    const parent = origin instanceof Process ? origin : undefined;
    this.id = id;
    this.space = space;
    this.parent = parent;
    this.command = parent?.command ?? this;
    this.group = parent?.group ?? 1;
    this.session = parent?.session ?? 1;
    this.credentials = origin.credentials;
    this.image = origin.image;
    this.firstImage = origin.image;
    this.#paths =
      parent && shares.directory ? parent.#paths : { directory: origin.directory, umask: parent?.umask ?? 0o022 };
    this.limits = new Map(parent?.limits ?? firstLimits);
    this.actions = parent && shares.actions ? parent.actions : new Map(parent?.actions);
    this.attached = new Map(parent?.attached);
    this.settings = new Map(parent?.settings);
    if (parent === undefined) return;
    this.auxiliaryVector = parent.auxiliaryVector;
    this.persona = parent.persona;
    if (shares.descriptors) {
      this.descriptors = parent.descriptors;
      this.descriptors.users += 1;
    } else this.descriptors.copyFrom(parent.descriptors);
  }

  get directory(): Entry {
    return this.#paths.directory;
  }

  set directory(directory: Entry) {
    this.#paths.directory = directory;
  }

  get umask(): number {
    return this.#paths.umask;
  }

  set umask(umask: number) {
    this.#paths.umask = umask;
  }

  /** The name of its program's file. */
  get name(): string {
    return this.image.path.replace(/.*\//, "");
  }

  get parentId(): number {
    return this.parent?.id ?? this.absentParentId;
  }

  get liveThreads(): readonly Thread[] {
    return this.threads.filter(({ state }) => state !== "ended");
  }

  get descriptorsMax(): number {
    const limit = this.limits.get(resources.descriptors);
    assert(limit !== undefined, "each process has a limit of descriptors");
    return get64(limit) >>> 0;
  }

  get cpuNs(): number {
    return this.threads.reduce((sum, { cpuNs }) => sum + cpuNs, this.pastCpuNs);
  }

  /** Gives the file the lowest free number. @param flags only O_CLOEXEC counts @throws Refusal */
  add(file: OpenFile, flags: number, from = 0): number {
    const number = this.descriptors.lowestFree(from);
    if (number < this.descriptorsMax) return this.descriptors.set(number, file, (flags & O.closeOnExec) !== 0);
    file.drop();
    throw new Refusal(E.MFILE);
  }

  /** Gives it descriptors and handlers of its own, so that its exec or its end leaves those of others alone. */
  unshare(): void {
    const shared = this.descriptors;
    this.actions = new Map(this.actions);
    if (shared.users === 1) return;
    shared.users -= 1;
    this.descriptors = new DescriptorTable();
    this.descriptors.copyFrom(shared);
  }

  actionOf(signal: number): Action {
    return this.actions.get(signal) ?? defaultAction;
  }

  /**
   * Process 1 ignores a signal without a handler, except for SIGKILL and SIGSTOP from outside. Its own SIGABRT also ends it.
   * On Linux, abort(3) would go on to a forbidden instruction, whose SIGSEGV hides the cause.
   */
  effectOf({ signal, sender, isFromOutside }: SignalInfo): ReturnType<typeof effectOf> {
    const effect = effectOf(signal, this.actionOf(signal));
    if (this.id !== initId || effect === "handler") return effect;
    const isForced = isFromOutside ? unblockable & bitOf(signal) : signal === signals.abort && sender === initId;
    return isForced ? effect : "ignore";
  }

  /** Whether a signal interrupts the call of that thread. */
  interrupts({ pending, mask }: Thread): boolean {
    const counts = (info: SignalInfo): boolean => !(mask & bitOf(info.signal)) && this.effectOf(info) !== "ignore";
    return pending.some(counts) || this.pending.some(counts);
  }

  /** Removes the pending signal of that thread with the lowest number in the mask. */
  takeSignal(thread: Thread, wanted: bigint): SignalInfo | undefined {
    for (const queue of [thread.pending, this.pending]) {
      const [lowest] = queue.filter(({ signal }) => wanted & bitOf(signal)).sort((a, b) => a.signal - b.signal);
      if (lowest !== undefined) return queue.splice(queue.indexOf(lowest), 1)[0];
    }
    return undefined;
  }
}
