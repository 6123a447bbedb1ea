/*
 * Reports the calls, threads and memory of a native node to its meter.
 *
 * Only the real kernel knows which pages a process has touched. It is asked at points that are the same in each run, so
 * a replay ends at the same point, unless the memory there is within a few pages of the budget.
 */

import { bytesPerEvent, type Meter, readBytesPerEvent } from "../../scenarios/run/budget/meter.ts";
import { nsPerMs } from "../machine/timeline.ts";
import type { MadeCall } from "./kernel/execution.ts";
import type { Kernel } from "./kernel/kernel.ts";
import type { Process } from "./kernel/process.ts";
import { callName } from "./ptrace/call-numbers.ts";
import { E } from "./ptrace/errors.ts";

/** The real cost of these calls, in usual ones. */
const eventsOfCall = new Map(Object.entries({ mmap: 2, brk: 2, clone: 15, fork: 15, vfork: 15, execve: 50 }));
const readingCall = /^(?:p?readv?2?|pread64|getrandom|getdents64)$/;
const creatingCalls = new Set(["clone", "fork", "vfork"]);
/** The memory is measured after so many steps, or when the node has mapped so much. */
const measureEvery = { steps: 2_048, mappedBytes: 32 << 20 };
/** The usual growth of the heap in one call of brk(2). */
const heapStepBytes = 132 << 10;
/** A measurement in real time leaves this margin, so that a repeatable one mostly comes first. */
const realTimeMargin = 1.15;

/** An idle thread may wake up all the time. Such a sleep is free, and one of a millisecond pays for a few other calls. */
const tick = { minMs: 0.04, otherCalls: 3 };

const pollingCall = /^(?:sched_yield|p?poll|p?select6?|epoll_p?wait2?|io_getevents)$/;

const memoryCalls = new Set(["mmap", "mremap", "munmap", "brk", "exit_group"]);

/** By the number of a call, so that no stop has to examine a name. */
const kinds = Array.from({ length: 512 }, (_, number) => callName(number)).map((name) => ({
  polls: pollingCall.test(name),
  reads: readingCall.test(name),
  creates: creatingCalls.has(name),
  changesMemory: memoryCalls.has(name),
  events: eventsOfCall.get(name),
}));

/** Such a call is free. Some correct servers poll all the time, and `Patience` slows them down. */
const isPoll = ({ number, result }: MadeCall): boolean =>
  result === E.AGAIN || (result === 0 && kinds[number]?.polls === true);

/** One for each start of a node. */
export class NativeUsage {
  readonly #meter: Meter;
  readonly #kernel: Kernel;
  /** The last measurement of each process that has not run since. */
  readonly #sizesMb = new WeakMap<Process, number>();
  #unmeasured = { steps: 0, mappedBytes: 0 };
  /** A process fills a large mapping soon after it has made it, so the intervals begin short again. */
  #intervalSteps = 1;
  #notedBytes = 0;
  #beganNs = 0;
  #hasNewThread = false;
  /** That of the present step. */
  #call: MadeCall | undefined;

  constructor(meter: Meter, kernel: Kernel) {
    this.#meter = meter;
    this.#kernel = kernel;
  }

  beforeStep(): void {
    this.#call = undefined;
    this.#notedBytes = this.#kernel.machine.timeline.notedBytes;
    this.#beganNs = this.#kernel.machine.timeline.nowNs;
  }

  /** Returns the observer of one thread's calls. */
  follow(): { before(call: MadeCall): void; after(call: MadeCall, result: number): void } {
    const { timeline } = this.#kernel.machine;
    let [beganMs, callsSinceSleep] = [0, 0];
    return {
      before: (call) => {
        beganMs = timeline.nowMs;
        this.#noteCall(call);
      },
      after: (call, result) => {
        const name = callName(call.number);
        const waitedMs = timeline.nowMs - beganMs;
        if (result > 0 && kinds[call.number]?.reads) this.#meter.noteWork(result / readBytesPerEvent);
        if (call === this.#call && isPoll(call)) return;
        callsSinceSleep += 1;
        if (waitedMs < tick.minMs || !(isPoll(call) || result === E.TIMEDOUT || name.endsWith("nanosleep"))) return;
        this.#meter.noteRefund(Math.min(callsSinceSleep, 1 + tick.otherCalls * Math.min(1, waitedMs)));
        callsSinceSleep = 0;
      },
    };
  }

  #noteCall(call: MadeCall): void {
    const name = callName(call.number);
    const { 1: sizeBytes = 0, 2: newBytes = 0 } = call.firstArguments;
    this.#call = call;
    const kind = kinds[call.number];
    this.#meter.noteCall(name, kind?.events);
    if (kind?.creates) this.#hasNewThread = true;
    if (!kind?.changesMemory) return;
    if (name === "mmap") this.#unmeasured.mappedBytes += Math.max(0, sizeBytes);
    if (name === "mremap") this.#unmeasured.mappedBytes += Math.max(0, newBytes - sizeBytes);
    // A short peak must count in the baseline run, because `whileComputing` may see it in a later one.
    if (name === "exit_group" || (name === "munmap" && sizeBytes >= measureEvery.mappedBytes)) this.#measure(1);
    if (name === "brk") this.#unmeasured.mappedBytes += heapStepBytes;
  }

  afterStep(process: Process): void {
    const { notedBytes, nowNs } = this.#kernel.machine.timeline;
    if (this.#call !== undefined && isPoll(this.#call)) this.#meter.noteWork(-1);
    else this.#meter.noteBusy((nowNs - this.#beganNs) / nsPerMs);
    this.#meter.noteWork((notedBytes - this.#notedBytes) / bytesPerEvent);
    this.#sizesMb.delete(process);
    if (this.#hasNewThread) this.#countThreads();
    const hasMapped = this.#unmeasured.mappedBytes >= measureEvery.mappedBytes;
    if (++this.#unmeasured.steps < this.#intervalSteps && !hasMapped) return;
    this.#intervalSteps = Math.min(measureEvery.steps, 4 * (hasMapped ? 1 : this.#intervalSteps));
    this.#unmeasured = { steps: 0, mappedBytes: 0 };
    this.#measure(1);
  }

  /** Call it periodically while a process computes, because it can fill a large mapping without a call. */
  whileComputing(process: Process): void {
    this.#sizesMb.delete(process);
    this.#measure(realTimeMargin);
  }

  /** An ended process counts until its parent has waited for it. */
  #countThreads(): void {
    this.#hasNewThread = false;
    this.#meter.noteProcesses(
      "threads",
      Array.from(this.#kernel.processes.values(), ({ name, threads }) => ({
        program: name,
        amount: threads.length || 1,
      })),
    );
  }

  #measure(margin: number): void {
    const limitMb = margin * this.#meter.budgets.memoryShareMb;
    const live = [...this.#kernel.processes.values()].flatMap((process) =>
      process.liveThreads.slice(0, 1).map(({ tracee }) => ({ process, tracee })),
    );
    // A child of vfork(2) has the memory of its parent.
    const owners = [...new Map(live.map((it) => [it.process.space, it])).values()];
    let boundMb = 0;
    for (const { process, tracee } of owners) {
      const sizeMb = this.#sizesMb.get(process) ?? tracee.residentMb();
      this.#sizesMb.set(process, sizeMb);
      boundMb += sizeMb;
    }
    this.#meter.budgets.noteDemand("residentMb", boundMb);
    if (boundMb <= limitMb) {
      this.#meter.noteProcesses("residentMb", []);
      return;
    }
    const uses = owners.map(({ process, tracee }) => ({ program: process.name, amount: tracee.proportionalMb() }));
    for (const [position, { process }] of owners.entries()) this.#sizesMb.set(process, uses[position]?.amount ?? 0);
    this.#meter.noteProcesses(
      "residentMb",
      uses.map((use) => ({ ...use, amount: use.amount / margin })),
    );
  }
}
