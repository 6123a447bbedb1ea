/*
 * The calls that start and end threads and processes. Source: clone(2), execve(2), wait(2) and credentials(7).
 */

import { stackVariables, withStackOption } from "../../../scenarios/history/logs/runtimes/table.ts";
import { get64, ints } from "../bytes.ts";
import { AddressSpace } from "../kernel/address-space.ts";
import { type Caller, type Calls, here, type Waiting } from "../kernel/caller.ts";
import { childInfo, statusOf } from "../kernel/kernel.ts";
import { imageOf } from "../kernel/loader.ts";
import { Process } from "../kernel/process.ts";
import { infoBytes, signals } from "../kernel/signals.ts";
import type { Thread } from "../kernel/thread.ts";
import { processor } from "../processor/current.ts";
import { E, lack, Refusal } from "../ptrace/errors.ts";

const cloneFlags = {
  exitSignal: 0xff,
  memory: 0x100,
  directory: 0x200,
  descriptors: 0x400,
  actions: 0x800,
  pidfd: 0x1000,
  waits: 0x4000,
  sibling: 0x8000,
  thread: 0x1_0000,
  threadPointer: 0x8_0000,
  tellsParent: 0x10_0000,
  clearsId: 0x20_0000,
  tellsChild: 0x100_0000,
  namespaces: 0x7e02_0000,
};
const sharedByThreads = cloneFlags.directory | cloneFlags.descriptors | cloneFlags.actions;
const waitFlags = {
  noHang: 1,
  stopped: 2,
  exited: 4,
  continued: 8,
  keeps: 0x100_0000,
  all: 1 << 30,
  clones: 1 << 31,
} as const;
/** The size of `struct rusage`. */
export const usageBytes = 144;

function* clone(
  caller: Caller,
  flags: number,
  stackAt: number,
  parentIdAt: number,
  childIdAt: number,
  threadPointer: number,
): Waiting {
  const { thread, process } = caller;
  // An ordinary user may create no namespace, and a kernel before 5.2 has no descriptors for processes.
  if (flags & cloneFlags.namespaces) return E.PERM;
  if (flags & cloneFlags.pidfd) return E.INVAL;
  const isThread = (flags & cloneFlags.thread) !== 0;
  if (flags & cloneFlags.actions ? !(flags & cloneFlags.memory) : isThread) return E.INVAL;
  if (isThread && (flags & sharedByThreads) !== sharedByThreads)
    lack("a thread with descriptors or a working directory of its own");
  const child = isThread
    ? caller.kernel.addThread(process, thread.tracee.clone("thread"), caller.kernel.newId())
    : fork(caller, flags);
  const { registers } = child.tracee;
  child.mask = thread.mask;
  child.credentials = thread.credentials;
  registers.setResult(0);
  if (stackAt !== 0) registers.stackAt = stackAt;
  if (flags & cloneFlags.threadPointer) registers.threadPointer = threadPointer;
  if (flags & cloneFlags.tellsParent) caller.write(parentIdAt, ints(child.id));
  if (flags & cloneFlags.tellsChild) child.tracee.write(childIdAt, ints(child.id));
  if (flags & cloneFlags.clearsId) child.idAt = childIdAt;
  const made = caller.kernel.processes.get(child.id);
  return yield* caller.until<number>(() => (made?.isBorrowing ? E.AGAIN : child.id), {
    on: [made?.returned ?? process.changes, process.changes],
  });
}

function fork({ kernel, process, thread }: Caller, flags: number): Thread {
  const [id, sharesMemory] = [kernel.newId(), (flags & cloneFlags.memory) !== 0];
  const tracee = thread.tracee.clone(sharesMemory ? "sharesMemory" : "copy");
  const made = new Process(id, sharesMemory ? process.space : new AddressSpace(id, process.space), process, {
    directory: (flags & cloneFlags.directory) !== 0,
    descriptors: (flags & cloneFlags.descriptors) !== 0,
    actions: (flags & cloneFlags.actions) !== 0,
  });
  if (flags & cloneFlags.sibling) [made.parent, made.exitSignal] = [process.parent, process.exitSignal];
  else made.exitSignal = flags & cloneFlags.exitSignal;
  made.credentials = thread.credentials;
  made.isBorrowing = (flags & cloneFlags.waits) !== 0;
  const child = kernel.addProcess(made, tracee);
  child.alternateStack = thread.alternateStack;
  child.extendedStates = new Map(thread.extendedStates);
  return child;
}

function exitThread(caller: Caller, code: number): undefined {
  const { thread, process, kernel } = caller;
  if (process.liveThreads.length === 1) return void kernel.end(process, statusOf.exit(code));
  kernel.futexes.abandon(thread, process.space);
  if (thread.idAt !== 0) {
    caller.write(thread.idAt, ints(0));
    kernel.futexes.wake(process.space.keyOf(thread.idAt), 1);
  }
  thread.state = "ended";
  kernel.scheduler.remove(thread);
  // The real kernel would not report the end of the first thread. So that one just never runs again.
  if (thread.id === process.id) return;
  thread.tracee.call("exit");
  process.threads.splice(process.threads.indexOf(thread), 1);
}

function textsAt(caller: Caller, at: number): readonly string[] {
  const texts: string[] = [];
  for (let next = at; next !== 0; next += 8) {
    const pointer = get64(caller.read(next, 8));
    if (pointer === 0) break;
    texts.push(caller.thread.tracee.text(pointer));
  }
  return texts;
}

function execute(caller: Caller, path: string, wordsAt: number, variablesAt: number): undefined {
  const call = { path, words: textsAt(caller, wordsAt), variables: textsAt(caller, variablesAt) };
  // A script that sets its own options of UBSan would drop the one that its command has got.
  const wantsStacks = caller.process.command.firstImage.variables.some((it) =>
    it.includes(stackVariables.UBSAN_OPTIONS),
  );
  if (wantsStacks) call.variables = call.variables.map(withStackOption);
  caller.kernel.exec(
    caller.process,
    caller.thread,
    imageOf((path) => caller.entry(here, path), call, caller.credentials),
  );
}

/** Returns a child that has changed, with its status. 0: none has, and the call must not wait. */
function awaitChild(
  caller: Caller,
  isWanted: (child: Process) => boolean,
  flags: number,
): Waiting<readonly [child: Process, status: number] | number> {
  const { process, kernel } = caller;
  const statusToReport = ({ endStatus, unseenStatus }: Process): number | undefined => {
    if (endStatus !== undefined) return flags & waitFlags.exited ? endStatus : undefined;
    return flags & (unseenStatus === statusOf.resume ? waitFlags.continued : waitFlags.stopped)
      ? unseenStatus
      : undefined;
  };
  // A child that ends with another signal than SIGCHLD needs a flag.
  const isOfKind = ({ exitSignal }: Process): boolean =>
    (flags & waitFlags.all) !== 0 || (exitSignal === signals.child) === !(flags & waitFlags.clones);
  const attempt = (): readonly [Process, number] | number => {
    const children = [...kernel.processes.values()].filter(
      (each) => each.parent === process && isWanted(each) && isOfKind(each),
    );
    for (const child of children) {
      const status = statusToReport(child);
      if (status === undefined) continue;
      if (!(flags & waitFlags.keeps)) {
        child.unseenStatus = undefined;
        if (child.endStatus !== undefined) kernel.processes.delete(child.id);
      }
      return [child, status];
    }
    return children.length === 0 ? E.CHILD : flags & waitFlags.noHang ? 0 : E.AGAIN;
  };
  return caller.until(attempt, { on: [process.changes], onSignal: E.RESTART });
}

/** Which processes an id of kill(2) or wait4(2) means. */
export const selectorOf =
  ({ process }: Caller, id: number) =>
  (other: Process): boolean =>
    id > 0 ? other.id === id : id === -1 || other.group === (-id || process.group);

/** The process with that id, or the caller's for 0. */
function processOf({ process, kernel }: Caller, id: number): Process {
  const found = (id | 0) === 0 ? process : kernel.processes.get(id | 0);
  if (found === undefined) throw new Refusal(E.SRCH);
  return found;
}

/** The handlers, by the names of their calls. */
export const processCalls: Calls = {
  clone: (caller, flags, stackAt, parentIdAt, fourth, fifth) =>
    clone(caller, flags, stackAt, parentIdAt, ...processor.calls.cloneArguments(fourth, fifth)),
  fork: (caller) => clone(caller, signals.child, 0, 0, 0, 0),
  vfork: (caller) => clone(caller, cloneFlags.memory | cloneFlags.waits | signals.child, 0, 0, 0, 0),
  execve: (caller, pathAt, wordsAt, variablesAt) => execute(caller, caller.path(pathAt), wordsAt, variablesAt),
  execveat(caller, from, pathAt, wordsAt, variablesAt) {
    const path = caller.path(pathAt);
    const isComplete = path.startsWith("/") || (from | 0) === here;
    return execute(caller, isComplete ? path : `/dev/fd/${from | 0}${path && `/${path}`}`, wordsAt, variablesAt);
  },
  exit: exitThread,
  exit_group: ({ kernel, process }, code) => void kernel.end(process, statusOf.exit(code)),
  *wait4(caller, id, statusAt, flags, usageAt) {
    if (caller.process.traced.has(id | 0))
      return caller.writeIfAsked(statusAt, ints(statusOf.stop(signals.stop))) || id | 0;
    const found = yield* awaitChild(caller, selectorOf(caller, id | 0), flags | waitFlags.exited);
    if (typeof found === "number") return found;
    return (
      caller.writeIfAsked(statusAt, ints(found[1])) ||
      caller.writeIfAsked(usageAt, Buffer.alloc(usageBytes)) ||
      found[0].id
    );
  },
  *waitid(caller, type, id, infoAt, flags, usageAt) {
    const selected = [-1, id | 0, -(id | 0)][type | 0];
    if (selected === undefined) return E.INVAL;
    const found = yield* awaitChild(caller, selectorOf(caller, selected), flags);
    if (typeof found === "number" && found < 0) return found;
    const info = typeof found === "number" ? Buffer.alloc(28) : infoBytes(childInfo(...found)).subarray(0, 28);
    return caller.writeIfAsked(infoAt, info) || caller.writeIfAsked(usageAt, Buffer.alloc(usageBytes));
  },
  getpid: ({ process }) => process.id,
  gettid: ({ thread }) => thread.id,
  getppid: ({ process }) => process.parentId,
  getpgrp: ({ process }) => process.group,
  getpgid: (caller, id) => processOf(caller, id).group,
  getsid: (caller, id) => processOf(caller, id).session,
  setpgid(caller, id, given) {
    const target = processOf(caller, id);
    const group = given | 0 || target.id;
    const exists = [...caller.kernel.processes.values()].some(
      (each) => each.group === group && each.session === target.session,
    );
    if (group < 0) return E.INVAL;
    if (target.session === target.id || (group !== target.id && !exists)) return E.PERM;
    target.group = group;
    return 0;
  },
  setsid({ process }) {
    if (process.group === process.id) return E.PERM;
    process.group = process.id;
    process.session = process.id;
    return process.id;
  },
  set_tid_address({ thread }, at) {
    thread.idAt = at;
    return thread.id;
  },
  personality({ process }, given) {
    const { persona } = process;
    if ((given | 0) !== -1) process.persona = given >>> 0;
    return persona;
  },
  sched_yield({ kernel, thread }) {
    kernel.scheduler.yield(thread);
    return 0;
  },
};
