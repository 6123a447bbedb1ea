/*
 * Runs one thread from call to call, lets it wait in virtual time, and starts its handlers of signals.
 * A signal arrives only at the return from a call, so it arrives at the same instruction in each run.
 */

import { assert } from "../../../core/index.ts";
import { nsPerMs } from "../../machine/timeline.ts";
import { longs } from "../bytes.ts";
import { nextCodeOf } from "../loops/effects.ts";
import { LoopWatch } from "../loops/loops.ts";
import { processor } from "../processor/current.ts";
import { addresses, clockReadingsMax, codeOffsets } from "../ptrace/addresses.ts";
import { E, Obstacle, Refusal } from "../ptrace/errors.ts";
import { supervisor } from "../ptrace/supervisor.ts";
import { alarmMs, breakpointCode, type Fault } from "../ptrace/tracee.ts";
import type { Call, Caller, Wait, Waiting } from "./caller.ts";
import { giveLateRandom, isInLoader } from "./loader.ts";
import { Patience } from "./patience.ts";
import {
  actionFlags,
  bitOf,
  defaultAction,
  effectOf,
  infoBytes,
  origin,
  type SignalInfo,
  signals,
  unblockable,
} from "./signals.ts";
import type { Thread } from "./thread.ts";
import { after, firstWallSeconds, nsPerSecond, whenDue } from "./time.ts";

/** A system call that has ended, or the last one of its process. */
export interface MadeCall {
  readonly threadId: number;
  readonly number: number;
  readonly firstArguments: readonly number[];
  path?: string | undefined;
  result?: number | undefined;
}

/** What all threads of a guest share. */
export interface ExecutionOptions {
  /** By the numbers of the system calls. */
  readonly calls: readonly (Call | undefined)[];
  /** The real CPU time for which a thread may compute within one virtual second, without waiting. */
  readonly computeMsMax: number;
  /** The sleeps of an endless loop keep growing. It then reaches a long time limit cheaply, but reacts late. */
  readonly spinsSlowly: boolean;
  /** Runs before the call. Its path and its result are filled in later. */
  onCall(call: MadeCall): void;
  /** Runs when that call has its result. */
  onResult?(call: MadeCall, result: number): void;
  /** Runs before a fault starts its handler or ends the process. */
  onFault(fault: Fault): void;
  /** Runs when the thread has been in one loop without a call for about a virtual second. */
  onLongSpin(): void;
  /** The thread has computed for this time, or would have polled during it. */
  onBusy(durationNs: number): void;
  /** Names the functions in which the thread stands. */
  placeText(): string;
}

/** A thread in a loop without calls sleeps for this time, times the number of its sleeps in a row. */
const spinSleepNs = nsPerMs / 2;
const spinSleepNsMax = 20 * nsPerMs;
const longSpinSleeps = 64;
const [sigill, sigtrap] = [4, 5];
const firstWallNs = BigInt(firstWallSeconds) * BigInt(nsPerSecond);

/** `stack_t`, as sigaltstack(2) gives it. */
export function alternateStackBytes({ alternateStack, isOnAlternateStack }: Thread): Buffer {
  const disabled = 2;
  return alternateStack
    ? longs(alternateStack.at, Number(isOnAlternateStack), alternateStack.sizeBytes)
    : longs(0, disabled, 0);
}

/** One for each thread. The scheduler calls `step`. */
export class Execution {
  readonly #caller: Caller;
  readonly #options: ExecutionOptions;
  readonly #loops: LoopWatch;
  readonly #patience = new Patience();
  #made: MadeCall | undefined;
  /** The call that waits, and what for. */
  #waiting: Waiting<number | undefined> | undefined;
  #wait: Wait | undefined;
  /** A signal has interrupted the last call, which may have to start again. */
  #mayRestart = false;
  #spinSleeps = 0;
  readonly #spinSleepNsMax: number;
  /** It waits because it has polled, and not in a call. */
  #isResting = false;
  /** The real CPU time since that virtual time. Undefined after a wait. */
  #computed: { readonly sinceNs: number; realMs: number } | undefined;

  constructor(caller: Caller, options: ExecutionOptions) {
    this.#caller = caller;
    this.#options = options;
    this.#loops = new LoopWatch(caller.thread.tracee);
    this.#spinSleepNsMax = options.spinsSlowly ? Number.POSITIVE_INFINITY : spinSleepNsMax;
  }

  /** Goes on with the call that has waited. When that has ended, runs up to the next call, and begins it. */
  step(): void {
    const { thread, process, kernel } = this.#caller;
    assert(thread.state === "ready", "only a ready thread runs", thread.id);
    if (process.isStopped || thread.isHeld || kernel.isFrozen?.(process)) this.#suspend();
    else if (this.#waiting !== undefined) this.#handle();
    if (thread.state === "ready" && !process.isStopped && this.#runToCall()) this.#handle();
  }

  /** Returns false if the thread cannot go on now. */
  #runToCall(): boolean {
    const { thread, process, kernel, machine } = this.#caller;
    const { timeline, clock } = machine;
    if (!this.#deliverSignals()) return false;
    const { pace } = process.space;
    const mayCalibrate = this.#options.spinsSlowly || clock.monotonicNs - process.startedNs < nsPerSecond;
    // A loop with a deadline may wait for the other thread, which must run before that deadline.
    const mayStall = mayCalibrate && !kernel.scheduler.isContended;
    supervisor().showTime(clock.monotonicNs, firstWallNs + BigInt(clock.wallNs), pace.table(mayStall));
    thread.tracee.breakAt(process.space.breakpoints);
    giveLateRandom(thread.tracee, process.space);
    const stop = thread.tracee.advance(this.#run);
    // The call may hand over a lock, which the loop would take again at once.
    if (stop === "call" && this.#spinSleeps > 0) kernel.scheduler.yield(thread);
    this.#spinSleeps = stop === "loop" ? this.#spinSleeps + 1 : 0;
    const { readings, readingsNs } = supervisor();
    pace.spend(readings, readingsNs);
    const costNs = kernel.scheduler.callNs + readingsNs + pace.afterStop(this.#patience.readings, mayStall);
    timeline.nowNs += clock.trueNsOf(costNs);
    thread.cpuNs += costNs;
    this.#options.onBusy(costNs);
    if (stop === "loop") this.#restFor(Math.min(this.#spinSleeps * spinSleepNs, this.#spinSleepNsMax));
    else if (stop !== "call") this.#handleFault(stop);
    if (this.#spinSleeps === longSpinSleeps) this.#options.onLongSpin();
    return stop === "call";
  }

  readonly #run = () => this.#loops.run(this.#onAlarm);

  /** Only calls take virtual time. So a loop with rare calls keeps the timer that should end it from ever being due. */
  readonly #onAlarm = (): void => {
    const [{ thread, machine }, { computeMsMax }] = [this.#caller, this.#options];
    const { nowNs } = machine.timeline;
    if (this.#computed === undefined || nowNs > this.#computed.sinceNs + nsPerSecond)
      this.#computed = { sinceNs: nowNs, realMs: 0 };
    this.#computed.realMs += alarmMs;
    if (this.#computed.realMs <= computeMsMax) return;
    throw new Obstacle(
      `computes for ${computeMsMax} ms of CPU time without waiting: thread ${thread.id} (${thread.name}) is in ${this.#options.placeText()}. ` +
        "If it waits for another thread there, let the loop call sched_yield, or run a drill",
    );
  };

  #handleFault(fault: Fault): void {
    if (this.#readsCounter(fault)) this.#restFor(this.#patience.afterReading());
    else if (!this.#readsRandom(fault)) this.#raise(fault);
  }

  /** A fault can be neither blocked nor ignored. */
  #raise(fault: Fault): void {
    const { thread, process, kernel } = this.#caller;
    const { signal } = fault;
    this.#options.onFault(fault);
    if (effectOf(signal, process.actionOf(signal)) === "handler" && !(thread.mask & bitOf(signal))) {
      this.#enterHandler(fault);
    } else kernel.end(process, signal);
  }

  #restFor(durationNs: number): void {
    if (durationNs > 0) this.#waiting = this.#rest(durationNs);
  }

  *#rest(durationNs: number): Waiting<undefined> {
    this.#isResting = true;
    this.#options.onBusy(durationNs);
    yield* this.#caller.sleep({ deadline: after(this.#caller.machine, durationNs) });
    this.#isResting = false;
    return undefined;
  }

  #readsCounter({ signal, code }: Fault): boolean {
    const { thread, machine } = this.#caller;
    const { registers } = thread.tracee;
    if (signal !== signals.segv || code !== origin.kernel) return false;
    // The loader reads it only for its statistics, which would make all starts of a command differ.
    const ticks = isInLoader(thread.tracee) ? 0 : machine.clock.monotonicNs;
    return registers.readCounter(nextCodeOf(thread.tracee), ticks);
  }

  #readsRandom({ signal, code }: Fault): boolean {
    const [{ thread, kernel }, { randomTraps }] = [this.#caller, processor.instructions];
    const isBreakpoint = signal === sigtrap && code === breakpointCode;
    if (randomTraps === undefined || (signal !== sigill && !isBreakpoint)) return false;
    const [{ tracee }, randomBytes] = [thread, (length: number) => kernel.randomBytes(length)];
    // A guest that has put other code under a breakpoint just goes on.
    return randomTraps.answer({ registers: tracee.registers, code: nextCodeOf(tracee), randomBytes }) || isBreakpoint;
  }

  #handle(): void {
    const caller = this.#caller;
    let result: number | undefined;
    for (const watched of this.#wait?.on ?? []) watched.watchers.delete(caller.thread.wake);
    this.#wait = undefined;
    try {
      const begun = this.#waiting ?? this.#begin();
      const next = typeof begun === "object" ? begun.next() : { done: true as const, value: begun };
      this.#waiting = typeof begun === "object" && !next.done ? begun : undefined;
      if (next.done) result = next.value;
      else this.#beginWait(next.value);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      this.#waiting = undefined;
      result = error.result;
    }
    if (result === undefined) return;
    this.#mayRestart = result === E.RESTART;
    caller.thread.tracee.registers.setResult(this.#mayRestart ? E.INTR : result);
    assert(this.#made !== undefined, "a result belongs to a call");
    if (result < 0) caller.kernel.refusals.noteFailure(this.#made.number, result, caller);
    this.#made.result = result;
    this.#made.path = caller.lastPath;
    this.#options.onResult?.(this.#made, result);
    this.#restFor(this.#patience.afterCall(this.#made, result, supervisor().readings >= clockReadingsMax));
  }

  #begin(): ReturnType<Call> {
    const caller = this.#caller;
    const { registers } = caller.thread.tracee;
    const number = registers.call;
    const a = registers.argument(0);
    const b = registers.argument(1);
    const c = registers.argument(2);
    this.#made = { threadId: caller.thread.id, number, firstArguments: [a, b, c], path: undefined, result: undefined };
    this.#options.onCall(this.#made);
    caller.lastPath = undefined;
    const call = this.#options.calls[number];
    if (call === undefined) return E.NOSYS;
    return call(caller, a, b, c, registers.argument(3), registers.argument(4), registers.argument(5));
  }

  #beginWait(wait: Wait): void {
    const { thread, machine } = this.#caller;
    if (thread.state === "ended") return;
    this.#wait = wait;
    this.#computed = undefined;
    if (!this.#isResting) this.#patience.reset();
    this.#suspend();
    for (const watched of wait.on ?? []) watched.watchers.add(thread.wake);
    if (wait.deadline !== undefined) whenDue(machine, wait.deadline, () => this.#wait === wait && thread.wake());
  }

  #suspend(): void {
    const { thread, kernel } = this.#caller;
    thread.state = "waiting";
    kernel.scheduler.remove(thread);
  }

  /** Returns false if a signal has ended or stopped the process. */
  #deliverSignals(): boolean {
    const { thread, process, kernel } = this.#caller;
    while (thread.pending.length + process.pending.length > 0) {
      const info = process.takeSignal(thread, ~thread.mask);
      if (info === undefined) break;
      if (effectOf(info.signal, process.actionOf(info.signal)) === "handler") this.#enterHandler(info);
      else kernel.actByDefault(process, info);
      if (thread.state === "ended" || process.isStopped) return false;
    }
    this.#restartIf(true);
    thread.mask = thread.savedMask ?? thread.mask;
    thread.savedMask = undefined;
    return true;
  }

  #restartIf(isWanted: boolean): void {
    if (this.#mayRestart && isWanted && this.#made)
      this.#caller.thread.tracee.registers.repeatCall(this.#made.number, this.#made.firstArguments[0] ?? 0);
    this.#mayRestart = false;
  }

  #enterHandler(info: SignalInfo): void {
    const { thread, process, kernel } = this.#caller;
    const { tracee, alternateStack: stack } = thread;
    const { signal } = info;
    const { handler, flags, returnAt, mask } = process.actionOf(signal);
    this.#restartIf((flags & actionFlags.restarts) !== 0);
    const changesStack = flags & actionFlags.onStack && stack !== undefined && !thread.isOnAlternateStack;
    const { extended } = tracee;
    const frame = tracee.registers.enterHandler({
      ...{ signal, handler, returnAt, extended, info: infoBytes(info), mask: thread.savedMask ?? thread.mask },
      ...{
        hasRestorer: (flags & actionFlags.hasRestorer) !== 0,
        vdsoCodeAt: addresses.codeAt + codeOffsets.vdso,
        alternateStack: alternateStackBytes(thread),
        stackTop: changesStack ? stack.at + stack.sizeBytes : undefined,
      },
    });
    try {
      tracee.write(tracee.registers.stackAt, frame);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      kernel.end(process, signals.segv);
      return;
    }
    thread.extendedStates.set(tracee.registers.stackAt + processor.stacks.signalFrame.entryOffset, extended);
    thread.savedMask = undefined;
    thread.mask = (thread.mask | mask | (flags & actionFlags.staysUnblocked ? 0n : bitOf(signal))) & ~unblockable;
    if (flags & actionFlags.once) process.actions.set(signal, defaultAction);
  }
}
