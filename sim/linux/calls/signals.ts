/*
 * The calls for signals. A signal reaches only the guests of the same machine. Source: signal(7) and signalfd(2).
 */

import { get64, ints, longs, padded } from "../bytes.ts";
import { O, OpenFile, ready } from "../files/open-file.ts";
import type { Caller, Calls } from "../kernel/caller.ts";
import { alternateStackBytes } from "../kernel/execution.ts";
import type { Kernel } from "../kernel/kernel.ts";
import { initId, type Process } from "../kernel/process.ts";
import { bitOf, effectOf, infoBytes, origin, type SignalInfo, signals, unblockable } from "../kernel/signals.ts";
import { processor } from "../processor/current.ts";
import { maySignal } from "../ptrace/credentials.ts";
import { E, Refusal } from "../ptrace/errors.ts";
import { selectorOf } from "./processes.ts";

const recordBytes = 128;
const [disablesStack, stackBytesMin] = [2, processor.layouts.signalStackBytesMin];

const maskAt = (caller: Caller, at: number): bigint => caller.read(at, 8).readBigUInt64LE() & ~unblockable;
const maskBytes = (mask: bigint): Uint8Array => new Uint8Array(BigUint64Array.of(mask).buffer);

/** A signalfd. It gives the signals of the thread that reads it. */
class SignalFile extends OpenFile {
  mask = 0n;
  readonly #kernel: Kernel;
  readonly #process: Process;
  readonly #onSignal = (): void => this.notify();

  constructor({ kernel, process }: Caller, flags: number) {
    super(O.readWrite | (flags & O.nonBlocking));
    this.#kernel = kernel;
    this.#process = process;
    process.changes.watchers.add(this.#onSignal);
  }

  override poll(): number {
    const queues = [this.#process, ...this.#process.threads];
    return queues.some(({ pending }) => pending.some(({ signal }) => this.mask & bitOf(signal))) ? ready.in : 0;
  }

  override read(length: number): Uint8Array | number {
    const { current } = this.#kernel;
    if (length < recordBytes) return E.INVAL;
    const info = current?.process.takeSignal(current.thread, this.mask);
    if (info === undefined) return E.AGAIN;
    const { signal, code, sender = 0, user = 0, value = ints(0) } = info;
    return padded(
      recordBytes,
      padded(40, ints(signal, 0, code, sender, user)),
      value.subarray(0, 4),
      value.subarray(0, 4),
    );
  }

  protected override close(): void {
    this.#process.changes.watchers.delete(this.#onSignal);
  }
}

function sent({ process, credentials }: Caller, signal: number, code: number): SignalInfo {
  if ((signal | 0) < 0 || (signal | 0) > signals.last) throw new Refusal(E.INVAL);
  return { signal: signal | 0, code, sender: process.id, user: credentials.user.real };
}

function queued(caller: Caller, signal: number, infoAt: number): SignalInfo {
  const given = caller.read(infoAt, 32);
  return { ...sent(caller, signal, given.readInt32LE(8)), value: given.subarray(24) };
}

const reaches = ({ process, credentials }: Caller, target: Process, { signal }: SignalInfo): boolean =>
  target === process ||
  maySignal(credentials, target.credentials.user) ||
  (signal === signals.resume && target.session === process.session);

function signalProcesses(caller: Caller, given: number, info: SignalInfo): number {
  const { kernel, process } = caller;
  if (given === initId && kernel.init !== undefined) {
    if (!reaches(caller, kernel.init.process, info)) return E.PERM;
    if (!(unblockable & bitOf(info.signal))) kernel.signal(kernel.init.child, { ...info, sender: initId });
    return 0;
  }
  // Outside a container, the first process belongs to root, and the id of a thread names its process.
  if (given === initId && !kernel.processes.has(initId)) return E.PERM;
  const mayBeThread = !kernel.processes.has(given);
  const id = (mayBeThread && kernel.threads.find((it) => it.id === given)?.processId) || given;
  const targets = [...kernel.processes.values()]
    .filter(selectorOf(caller, id))
    .filter((each) => id !== -1 || (each !== process && each.id !== initId));
  const reached = targets.filter((each) => reaches(caller, each, info));
  // The signal may end the caller, so it comes last.
  for (const target of reached.sort((a, b) => Number(a === process) - Number(b === process)))
    kernel.signal(target, info);
  return targets.length === 0 ? E.SRCH : reached.length === 0 && id !== -1 ? E.PERM : 0;
}

function signalThread(caller: Caller, processId: number, threadId: number, info: SignalInfo): number {
  const { kernel } = caller;
  const process = kernel.processes.get(processId | 0);
  const thread = process?.liveThreads.find(({ id }) => id === (threadId | 0));
  if (process === undefined || thread === undefined) return E.SRCH;
  if (!reaches(caller, process, info)) return E.PERM;
  kernel.signal(process, info, thread);
  return 0;
}

function setAction(caller: Caller, signal: number, at: number, oldAt: number): number {
  const { process } = caller;
  if (signal < 1 || signal > signals.last || (at !== 0 && unblockable & bitOf(signal))) return E.INVAL;
  const old = process.actionOf(signal);
  if (at !== 0) {
    const given = caller.read(at, 32);
    const action = {
      handler: get64(given),
      flags: given.readInt32LE(8),
      returnAt: get64(given, 16),
      mask: given.readBigUInt64LE(24),
    };
    process.actions.set(signal, action);
    const isIgnored = effectOf(signal, action) === "ignore";
    for (const thread of isIgnored ? process.threads : []) while (process.takeSignal(thread, bitOf(signal)));
  }
  return caller.writeIfAsked(
    oldAt,
    Buffer.concat([longs(old.handler, old.flags >>> 0, old.returnAt), maskBytes(old.mask)]),
  );
}

function addSignalFile(caller: Caller, descriptor: number, at: number, flags: number): number {
  const mask = maskAt(caller, at);
  const file = (descriptor | 0) === -1 ? new SignalFile(caller, flags) : caller.file(descriptor);
  if (!(file instanceof SignalFile)) return E.INVAL;
  file.mask = mask;
  return (descriptor | 0) === -1 ? caller.process.add(file, flags) : descriptor | 0;
}

/** The handlers, by the names of their calls. */
export const signalCalls: Calls = {
  rt_sigaction: (caller, signal, at, oldAt) => setAction(caller, signal | 0, at, oldAt),
  rt_sigprocmask(caller, how, at, oldAt) {
    const { thread } = caller;
    const [old, given] = [thread.mask, at === 0 ? undefined : maskAt(caller, at)];
    const mask = given === undefined ? old : [old | given, old & ~given, given][how | 0];
    if (mask === undefined) return E.INVAL;
    thread.mask = mask;
    return caller.writeIfAsked(oldAt, maskBytes(old));
  },
  rt_sigreturn(caller) {
    const { thread } = caller;
    const { registers } = thread.tracee;
    const extended = thread.extendedStates.get(registers.stackAt);
    thread.extendedStates.delete(registers.stackAt);
    if (extended !== undefined) thread.tracee.extended = extended;
    thread.mask = registers.leaveHandler((at, length) => caller.read(at, length)) & ~unblockable;
    return undefined;
  },
  sigaltstack(caller, at, oldAt) {
    const { thread } = caller;
    const old = alternateStackBytes(thread);
    if (at !== 0) {
      const given = caller.read(at, 24);
      const stack =
        given.readInt32LE(8) & disablesStack ? undefined : { at: get64(given), sizeBytes: get64(given, 16) };
      if (thread.isOnAlternateStack) return E.PERM;
      if (stack !== undefined && stack.sizeBytes < stackBytesMin) return E.NOMEM;
      thread.alternateStack = stack;
    }
    return caller.writeIfAsked(oldAt, old);
  },
  rt_sigpending(caller, at) {
    const { thread, process } = caller;
    const pending = [...thread.pending, ...process.pending].reduce((mask, { signal }) => mask | bitOf(signal), 0n);
    return caller.write(at, maskBytes(pending & thread.mask));
  },
  *rt_sigtimedwait(caller, at, infoAt, timeAt) {
    const { thread, process } = caller;
    const [wanted, deadline] = [maskAt(caller, at), caller.deadlineIn(timeAt)];
    const wait = { on: [process.changes], deadline, onTimeout: E.AGAIN, onSignal: E.INTR, failsAfterStop: true };
    const info = yield* caller.until(() => process.takeSignal(thread, wanted) ?? E.AGAIN, wait);
    return typeof info === "number" ? info : caller.writeIfAsked(infoAt, infoBytes(info)) || info.signal;
  },
  rt_sigsuspend: (caller, at) => caller.masked(at, caller.sleep({ onSignal: E.INTR })),
  restart_syscall: () => E.INTR,
  pause: (caller) => caller.sleep({ onSignal: E.INTR }),
  kill: (caller, id, signal) => signalProcesses(caller, id | 0, sent(caller, signal, origin.user)),
  rt_sigqueueinfo: (caller, id, signal, at) => signalProcesses(caller, id | 0, queued(caller, signal, at)),
  tgkill: (caller, processId, threadId, signal) =>
    signalThread(caller, processId, threadId, sent(caller, signal, origin.thread)),
  tkill: (caller, threadId, signal) =>
    signalThread(caller, caller.process.id, threadId, sent(caller, signal, origin.thread)),
  rt_tgsigqueueinfo: (caller, processId, threadId, signal, at) =>
    signalThread(caller, processId, threadId, queued(caller, signal, at)),
  signalfd: (caller, descriptor, at) => addSignalFile(caller, descriptor, at, 0),
  signalfd4: (caller, descriptor, at, _size, flags) => addSignalFile(caller, descriptor, at, flags),
};
