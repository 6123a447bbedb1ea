/*
 * The processes of one start of a node: how they begin, signal each other, and end.
 * Source: fork(2), execve(2), wait(2) and signal(7).
 */

import { assert, type Random } from "../../../core/index.ts";
import type { Machine } from "../../machine/machine.ts";
import { windowed } from "../../machine/windowed-random.ts";
import { ints } from "../bytes.ts";
import { FileSystem } from "../files/file-system.ts";
import { O, OpenFile } from "../files/open-file.ts";
import { rootOf } from "../files/root.ts";
import { afterExec } from "../ptrace/credentials.ts";
import { lack } from "../ptrace/errors.ts";
import { type Launcher, RealTracee, type Tracee } from "../ptrace/tracee.ts";
import type { LocalSocket } from "../sockets/local.ts";
import type { Sending } from "../sockets/socket-file.ts";
import { AddressSpace } from "./address-space.ts";
import { Boot } from "./boot.ts";
import { Futexes } from "./futexes.ts";
import { type Image, load } from "./loader.ts";
import { initId, Process } from "./process.ts";
import { Refusals } from "./refusals.ts";
import { Scheduler } from "./scheduler.ts";
import {
  actionFlags,
  bitOf,
  defaultAction,
  firstRealTime,
  handlers,
  origin,
  type SignalInfo,
  signals,
  unblockable,
} from "./signals.ts";
import { Terminals } from "./terminals.ts";
import { Thread } from "./thread.ts";
import { Watches } from "./watches.ts";

/** The bytes that a call has written, or that a disk has refused. */
export interface Written {
  readonly descriptor: number;
  readonly file: OpenFile;
  readonly bytes: Buffer;
}

/** Learns what the processes do. */
interface ProcessObserver {
  /** It may end all processes. */
  onWrite(process: Process, written: Written): void;
  onSignal(process: Process, info: SignalInfo): void;
  /** Its threads still exist, and its children are still its own. @param status as of wait(2) */
  beforeEnd(process: Process, status: number): void;
  onEnd(process: Process): void;
}

interface KernelOptions {
  readonly machine: Machine;
  readonly random: Random;
  readonly launch: Launcher | undefined;
  /** Runs the thread up to its next call, and begins that call. */
  step(thread: Thread, process: Process): void;
  /** Runs before each call that sends bytes or changes a file. It may end all processes, and then throws `ended`. */
  beforeEffect(sent?: Sending): void;
  readonly observer: ProcessObserver;
}

/** What a command starts with. */
interface FirstProcess extends Pick<Process, "image" | "directory" | "credentials"> {
  /** Only a command of a container has one. The main command is process 1, unless it runs below an init program. */
  readonly role?: "main" | "belowInit" | "exec";
  /** Default: /dev/null. */
  readonly input?: OpenFile | undefined;
  readonly output: OpenFile;
}

/** The threads of Docker's runtime use up the ids up to this one. */
const lastRuntimeId = 6;
const initPath = "/sbin/docker-init";
/** All are real threads of this computer, so a guest that forks without end must not get far, even without budgets. */
const threadsMax = 2_000;
/** For the name of a thread. */
export const nameBytesMax = 15;
/** The statuses of wait(2). */
export const statusOf = {
  exit: (code: number) => (code & 255) << 8,
  stop: (signal: number) => (signal << 8) | 0x7f,
  resume: 0xffff,
};

/** All that the processes of one start share. It ends with `halt`. */
export class Kernel {
  readonly machine: Machine;
  readonly files: FileSystem;
  readonly scheduler: Scheduler;
  readonly futexes = new Futexes();
  /** Also has the ended processes for which no parent has waited yet. */
  readonly processes = new Map<number, Process>();
  readonly localSockets = new Map<object | string, LocalSocket>();
  readonly boot: Boot;
  readonly terminals = new Terminals({
    caller: () => {
      assert(this.current !== undefined, "only a process opens a terminal");
      return this.current.process;
    },
    signal: (isReceiver, signal) => {
      for (const process of [...this.processes.values()].filter(isReceiver))
        if (!this.#isHalted) this.signal(process, { signal, code: origin.kernel });
    },
  });
  /** Machines with common files share this. */
  watches = new Watches();
  /** Finds the socket that another machine has bound to a common file. */
  socketElsewhere: ((file: object) => LocalSocket | undefined) | undefined;
  readonly refusals: Refusals;
  readonly beforeEffect: KernelOptions["beforeEffect"];
  /** Its commands run in a container, so its processes see no others. */
  readonly isContainer: boolean;
  /** Docker's init program. It has no thread: the kernel collects the orphans, and passes its signals to its child. */
  init: { readonly process: Process; readonly child: Process } | undefined;
  lastSocketInode = 10_000;
  /** The thread that runs, or ran last. */
  current: { readonly thread: Thread; readonly process: Process } | undefined;
  /** The process of `current`, but only during its step. */
  running: Process | undefined;
  /** Set during a pause of only some processes. Its end must wake their threads. */
  isFrozen: ((process: Process) => boolean) | undefined;
  readonly observer: ProcessObserver;
  readonly #launch: Launcher;
  readonly #entropy: Random;
  #isHalted = false;

  constructor({ machine, random, launch = RealTracee.launch, step, beforeEffect, observer }: KernelOptions) {
    this.machine = machine;
    this.isContainer = rootOf(machine)?.container !== undefined;
    this.boot = Boot.of(machine, random.fork("ids"));
    this.files = new FileSystem(machine, this.boot.memory);
    this.refusals = new Refusals(rootOf(this.machine));
    this.boot.memory = this.files.memory.disk;
    this.beforeEffect = beforeEffect;
    this.observer = observer;
    this.#launch = launch;
    this.#entropy = windowed(random.fork("entropy"), machine);
    machine.clock.jumpWatchers.add(this.#onJump);
    this.scheduler = new Scheduler(machine.timeline, windowed(random.fork("switches"), machine), (thread) => {
      const process = this.processes.get(thread.processId);
      assert(
        process !== undefined && process.endStatus === undefined,
        "a thread that runs has a live process",
        thread.id,
      );
      this.current = { thread, process };
      this.running = process;
      step(thread, process);
      this.running = undefined;
      if (thread.state === "ended" && thread.id !== process.id) process.pastCpuNs += thread.cpuNs;
      if (process.timers.size > 0) for (const timer of process.timers.values()) timer.afterStep();
    });
  }

  /** The live threads of all processes. */
  get threads(): readonly Thread[] {
    return [...this.processes.values()].flatMap(({ liveThreads }) => liveThreads);
  }

  randomBytes(length: number): Buffer {
    const halves = Uint16Array.from({ length: (length + 1) >> 1 }, () => this.#entropy.below(2 ** 16));
    return Buffer.from(halves.buffer, 0, length);
  }

  newId(): number {
    return ++this.boot.lastId;
  }

  /** Starts a process without a parent. */
  start(command: FirstProcess): Process {
    const { role, image, output, input = this.files.entryAt(this.files.root, "/dev/null").open(O.readOnly) } = command;
    assert(typeof input !== "number", "each machine has /dev/null");
    const create = (id: number, origin = command): Process => {
      const made = new Process(id, new AddressSpace(id), origin);
      for (const stream of [input, output, output]) made.add(stream, 0);
      if (role !== undefined) made.group = id;
      if (role === "exec" || id === initId) [made.session, made.absentParentId] = [id, 0];
      return made;
    };
    const isMain = role === "main" || role === "belowInit";
    if (isMain && this.processes.size === 0) this.boot.lastId = lastRuntimeId;
    const process = create(role === "main" ? initId : this.newId());
    if (role === "belowInit") {
      const ofInit = { ...image, path: initPath, words: [initPath, "--", ...image.words] };
      this.init = { process: create(initId, { ...command, image: ofInit }), child: process };
    }
    this.#load(process, this.addProcess(process, this.#launchFor(process)));
    return process;
  }

  /** Returns its first thread. */
  addProcess(process: Process, tracee: Tracee): Thread {
    assert(
      !this.#isHalted && !this.processes.has(process.id),
      "a process begins once, and before the halt",
      process.id,
    );
    this.processes.set(process.id, process);
    process.startedNs = this.machine.clock.monotonicNs;
    return this.addThread(process, tracee, process.id);
  }

  addThread(process: Process, tracee: Tracee, id: number): Thread {
    const name = this.current?.thread.name ?? "";
    tracee.guard = process.space.traps;
    const thread = new Thread(
      { id, processId: process.id, tracee, name, credentials: process.credentials },
      this.scheduler.add,
    );
    if (this.current !== undefined) thread.priority = this.current.thread.priority;
    process.threads.push(thread);
    this.scheduler.add(thread);
    const count = [...this.processes.values()].reduce((sum, { threads }) => sum + threads.length, 0);
    if (count > threadsMax && this.machine.meter === undefined) lack(`more than ${threadsMax} threads`);
    return thread;
  }

  /** Replaces the real process. The new first thread has the mask and the signals of the caller. */
  exec(process: Process, caller: Thread, image: Image): void {
    this.#endThreads(process, false);
    process.image = image;
    process.credentials = caller.credentials;
    process.exitSignal = signals.child;
    process.unshare();
    process.space = new AddressSpace(this.newId());
    const thread = this.addThread(process, this.#launchFor(process), process.id);
    thread.mask = caller.mask;
    thread.pending.push(...caller.pending);
    this.#load(process, thread);
    for (const [signal, { handler }] of process.actions) {
      process.actions.set(signal, handler === handlers.ignore ? { ...defaultAction, handler } : defaultAction);
    }
    for (const [id, timer] of process.timers) if (id >= 0 && process.timers.delete(id)) timer.set();
    const { descriptors } = process;
    for (const number of descriptors.numbers) if (descriptors.slot(number).closesOnExec) descriptors.close(number);
    process.isBorrowing = false;
    process.parent?.changes.notify();
    process.returned.notify();
  }

  /** @param thread undefined: any thread may take the signal */
  signal(process: Process, info: SignalInfo, thread?: Thread): void {
    const { signal } = info;
    if (signal === 0 || process.endStatus !== undefined) return;
    assert(signal > 0 && signal <= signals.last, "a signal has a valid number", signal);
    assert(thread === undefined || thread.processId === process.id, "a signal goes to a thread of its process");
    this.observer.onSignal(process, info);
    if (signal === signals.resume) this.#resume(process);
    const taker = (thread ? [thread] : process.liveThreads).find(({ mask }) => !(mask & bitOf(signal)));
    const effect = process.effectOf(info);
    const waits = taker === undefined || effect === "handler" || (process.isStopped && signal !== signals.kill);
    if (!waits) {
      this.actByDefault(process, info);
      return;
    }
    const queue = (taker ?? thread ?? process).pending;
    // A timer has no user, and looks for this very object in the queues.
    const queued = info.code === origin.timer ? info : { user: process.credentials.user.real, ...info };
    if (signal >= firstRealTime || !queue.some((each) => each.signal === signal)) queue.push(queued);
    taker?.wake();
    process.changes.notify();
  }

  /** Carries out a signal that has no handler. */
  actByDefault(process: Process, info: SignalInfo): void {
    const [{ signal }, effect] = [info, process.effectOf(info)];
    if (effect === "end") this.end(process, signal);
    if (effect !== "stop") return;
    process.isStopped = true;
    process.stops += 1;
    process.unseenStatus = statusOf.stop(signal);
    this.#tellParent(process, process.unseenStatus);
  }

  end(process: Process, status: number): void {
    if (process.endStatus !== undefined) return;
    this.observer.beforeEnd(process, status);
    this.#remove(process, status, false);
    this.terminals.detach(process);
    let reaper = process.parent;
    while (reaper?.isSubreaper === false) reaper = reaper.parent;
    if (process.id !== initId) reaper ??= this.processes.get(initId);
    for (const child of this.processes.values()) {
      if (child.parent !== process) continue;
      child.parent = reaper;
      child.exitSignal = signals.child;
      if (child.endStatus !== undefined) this.#announceEnd(child, child.endStatus);
      else this.signal(child, { signal: child.parentDeathSignal, code: origin.user });
    }
    this.#announceEnd(process, status);
    process.returned.notify();
    this.observer.onEnd(process);
  }

  /** Ends all other processes at once. As in `halt`, neither a parent nor the observer learns of it. */
  keepOnly(isKept: (process: Process) => boolean): void {
    const others = [...this.processes.values()].filter((it) => !isKept(it));
    for (const process of others) if (process.endStatus === undefined) this.#remove(process, signals.kill, false);
    for (const { id } of others) this.processes.delete(id);
    for (const process of this.processes.values())
      if (process.parent !== undefined && !isKept(process.parent)) process.parent = undefined;
    this.init = undefined;
    this.isFrozen = undefined;
  }

  /**
   * Ends all processes at once, also if an invariant is broken.
   *
   * @param isSilent their peers are not told, as after a power loss
   */
  halt(isSilent: boolean): void {
    this.#isHalted = true;
    this.machine.clock.jumpWatchers.delete(this.#onJump);
    try {
      this.#assertProcesses();
      for (const process of this.processes.values()) {
        if (process.endStatus === undefined) this.#remove(process, signals.kill, isSilent);
      }
    } finally {
      for (const process of this.processes.values()) if (process.threads.length > 0) this.#endThreads(process, true);
      this.processes.clear();
      this.files.close();
    }
    assert(this.futexes.isEmpty, "no thread waits on a futex after the halt");
    // A file can stay open after the halt: in an SCM_RIGHTS message to a socket that is itself in such a message.
    for (const { holder } of this.files.privateDisks.flatMap(({ locks }) => locks.clear()))
      assert(holder instanceof OpenFile && holder.references > 0, "a lock ends with its holder");
  }

  #assertProcesses(): void {
    const { threads } = this;
    assert(new Set(threads.map(({ id }) => id)).size === threads.length, "each thread has an id of its own");
    for (const { id, mask } of threads) assert(!(mask & unblockable), "no thread blocks SIGKILL or SIGSTOP", id);
    const processes = [...this.processes.values()];
    const counts = new Map<OpenFile, number>();
    for (const descriptors of new Set(processes.map((process) => process.descriptors))) {
      for (const { file } of descriptors.numbers.map((number) => descriptors.slot(number)))
        counts.set(file, (counts.get(file) ?? 0) + 1);
    }
    for (const [{ references }, count] of counts)
      assert(references >= count, "each descriptor holds a reference", references, count);
  }

  /** Each call that waits looks at its deadline again. */
  readonly #onJump = (): void => {
    for (const thread of this.threads) thread.wake();
  };

  /** The process stays in the list if its parent can wait for it. */
  #announceEnd(process: Process, status: number): void {
    assert(process.threads.length === 0, "an ended process has no threads", process.id);
    const { handler, flags } = process.parent?.actionOf(signals.child) ?? { handler: handlers.ignore, flags: 0 };
    const isUnwanted = handler === handlers.ignore || flags & actionFlags.noZombies;
    if (isUnwanted && process.exitSignal === signals.child) this.processes.delete(process.id);
    this.#tellParent(process, status);
  }

  #launchFor({ name }: Process): Tracee {
    return this.#launch(`${name} on ${this.machine.name}`);
  }

  #load(process: Process, thread: Thread): void {
    thread.name = process.name.slice(0, nameBytesMax);
    const { owner, group, mode } = process.image.program.entry.status();
    process.credentials = afterExec(process.credentials, { owner, group, permissions: mode });
    thread.credentials = process.credentials;
    process.auxiliaryVector = load(
      process.image,
      thread.tracee,
      process.space,
      this.randomBytes(16),
      thread.credentials,
    );
  }

  #remove(process: Process, status: number, isSilent: boolean): void {
    process.endStatus = status;
    process.unshare();
    for (const thread of process.traced.values()) thread.release();
    process.isBorrowing = false;
    this.#endThreads(process, isSilent);
    for (const timer of process.timers.values()) timer.set();
    this.boot.undoSemaphores(process.id);
    for (const number of process.descriptors.numbers) process.descriptors.close(number, isSilent);
  }

  #endThreads(process: Process, isSilent: boolean): void {
    if (!isSilent) for (const thread of process.liveThreads) this.futexes.abandon(thread, process.space);
    const threads = process.threads.splice(0);
    threads[0]?.tracee.kill(threads.map(({ tracee }) => tracee));
    for (const thread of threads) {
      thread.state = "ended";
      this.scheduler.remove(thread);
    }
    this.futexes.removeEnded();
    process.attached.clear();
  }

  #resume(process: Process): void {
    if (!process.isStopped) return;
    process.isStopped = false;
    process.unseenStatus = statusOf.resume;
    for (const thread of process.threads) thread.wake();
    this.#tellParent(process, statusOf.resume);
  }

  #tellParent(child: Process, status: number): void {
    const { parent, endStatus, exitSignal } = child;
    if (parent === undefined) return;
    const isMuted = endStatus === undefined && parent.actionOf(signals.child).flags & actionFlags.noChildStops;
    const signal = endStatus === undefined ? signals.child : exitSignal;
    if (!isMuted && signal <= signals.last) this.signal(parent, { ...childInfo(child, status), signal });
    parent.changes.notify();
  }
}

/** What SIGCHLD and waitid(2) report about a status of wait(2). */
export function childInfo({ id, credentials }: Process, status: number): SignalInfo {
  const info = (code: number, value: number): SignalInfo => ({
    signal: signals.child,
    code,
    sender: id,
    user: credentials.user.real,
    value: ints(value),
  });
  if (status === statusOf.resume) return info(origin.continued, signals.resume);
  if ((status & 0xff) === 0x7f) return info(origin.stopped, status >> 8);
  return status & 0x7f ? info(origin.killed, status & 0x7f) : info(origin.exited, status >> 8);
}
