/*
 * One incarnation of a JavaScript program in the simulator's own thread, and its event loop. Each callback is one event of
 * the timeline, and all ticks and promise jobs run before the next event. So a kill or a pause only holds back callbacks,
 * and no promise needs an owner. Source: "The I/O loop" in the design overview of libuv.
 */

import { AsyncResource } from "node:async_hooks";
import { StringDecoder } from "node:string_decoder";
import { inspect } from "node:util";
import { type ExitStatus, statusOfCommand } from "../../../../scenarios/run/exit.ts";
import { LineStreams } from "../../../../scenarios/run/logs/line-streams.ts";
import type { Absence } from "../../../../scenarios/targets/store/absences.ts";
import { Descriptors } from "../../../machine/descriptors.ts";
import type { Machine } from "../../../machine/machine.ts";
import type { GuestProcess, Launch } from "../../../machine/process.ts";
import { testedReleases } from "../../internals/probe.ts";
import { noteClockRead, readOnly, refuseChange } from "../../sandbox/read-only.ts";

/** The phases of the loop, in their order. */
export const phases = { timers: 0, poll: 1, check: 2, close: 3 } as const;
type Phase = (typeof phases)[keyof typeof phases];
const callbackNames = ["a timer", "a callback of I/O", "an immediate", "a callback of close"] as const;

/** What the object `process` of a program does at the events of its loop. */
export interface Lifecycle {
  onUncaught(thrown: unknown, rejected?: object): void;
  onSignal(number: number): void;
  /** Nothing keeps the process alive. */
  onIdle(): void;
}

/** What a process needs beside its machine. */
export interface ScriptLaunch extends Launch {
  /** Runs before each callback. Until `afterTurn`, all code of the thread belongs to this process. */
  enter(process: ScriptProcess): void;
  /** Ends the run without a verdict. It runs inside the call that is not simulated. */
  refuse(action: string): void;
  /** The place of the running code in the sources. */
  caller(): string | undefined;
}

/** Is thrown through a program whose process has ended inside a call. The program can catch it, and gains nothing. */
export const ended = Object.freeze({ name: "Error", message: "the process has ended" });

/** With fewer, a stack may lack the program's frames. */
const usualFrames = 10;
export const callbackNs = 20_000;
/** About the time that Node needs to start. */
const startNs = 30_000_000;
/** Output that is at most this old can be the reason of an exit. */
const lastWordsNs = 10_000_000;
/** The time up to which the last process of each machine has computed. The next one must not see an earlier clock. */
const busyUntilNs = new WeakMap<Machine, number>();

/**
 * Node changes how it uses its handles, and no node may be blamed for that. A stack shows only the program's frames, and
 * Node gives a code or a cause to each error that it throws on purpose.
 */
const isOfInternals = (thrown: unknown): thrown is TypeError =>
  Error.stackTraceLimit >= usualFrames &&
  thrown instanceof TypeError &&
  /is not a function$|^Cannot (?:read|set) properties/.test(thrown.message) &&
  !("code" in thrown || "cause" in thrown) &&
  !thrown.stack?.includes("\n    at ");

/** The guest process of a node with `inProcess`. */
export class ScriptProcess implements GuestProcess {
  readonly machine: Machine;
  readonly launch: ScriptLaunch;
  readonly open = new Descriptors();
  readonly readBytes = 0;
  readonly cannotBeHeld = true;
  /** Each runs when the clock may have skipped. */
  readonly clockWatchers: (() => void)[] = [];
  /** Each frees something that Node itself would keep after the run. */
  readonly cleanups = new Set<() => void>();
  /** The timers, sockets and requests that keep the process alive. */
  readonly #active = new Set<object>();
  isPaused = false;
  isRunning = false;
  hasEnded = false;
  /** How many have begun. */
  callbacks = 0;
  /** The program has an AsyncLocalStorage. Only then must callbacks carry their context, which is slow. */
  hasContexts = false;
  readonly #lifecycle: Lifecycle;
  readonly #lines = new LineStreams<number>(StringDecoder);
  readonly #queues: Record<Phase, (() => void)[]> = { 0: [], 1: [], 2: [], 3: [] };
  #phase: Phase = phases.poll;
  /** The rest of the present phase, with the next callback last. */
  #batch: (() => void)[] = [];
  #queued = 0;
  /** The waits of synchronous calls for a slow disk. They follow the callback that has made the calls. */
  readonly #waits: ((done: () => void) => void)[] = [];
  #isScheduled = false;
  /** The time up to which it has computed, or waited in a synchronous call. */
  #ownNs: number;
  #lastOutput: { readonly lines: readonly string[]; readonly atNs: number } | undefined;
  /** A handler of `uncaughtException` may end the process later. */
  #lastUncaught: unknown;
  /** The absences of the last callback that had any. */
  #lacked: { readonly callback: number; readonly actions: Set<string> } | undefined;

  /** @param boot sets up the program's view of Node, and queues its top level */
  constructor(launch: ScriptLaunch, boot: (process: ScriptProcess) => Lifecycle) {
    this.launch = launch;
    this.machine = launch.machine;
    this.machine.disk.attach();
    this.#ownNs = Math.max(this.machine.timeline.nowNs, busyUntilNs.get(this.machine) ?? 0) + startNs;
    for (const fd of [0, 1, 2]) this.open.add({ type: "stream", read: () => 0, write: (it) => this.print(fd, it) });
    this.#lifecycle = boot(this);
  }

  get descriptors(): GuestProcess["descriptors"] {
    return this.open.all;
  }

  /** Whether no callback can run any more. */
  get isIdle(): boolean {
    return this.#active.size === 0 && this.#queued === 0;
  }

  /** Says whether that timer, socket or request keeps the process alive. */
  keepAlive(holder: object, isActive: boolean): void {
    if (readOnly.isOn) refuseChange("uses a timer or a socket");
    if (isActive) this.#active.add(holder);
    else this.#active.delete(holder);
  }

  /** Queues a callback. It never runs inside the caller. */
  post(phase: Phase, work: () => void): void {
    if (this.hasEnded) return;
    this.#queues[phase].push(work);
    this.#queued += 1;
    this.#schedule();
  }

  /** Returns the callback with the asynchronous context of the caller. */
  bound<Values extends unknown[]>(work: (...values: Values) => void): (...values: Values) => void {
    return this.hasContexts ? AsyncResource.bind(work) : work;
  }

  /** Runs code of the program. Its error is an uncaught one of this process. */
  guard(work: () => void): void {
    try {
      if (!this.hasEnded) work();
    } catch (thrown) {
      this.fail(thrown);
    }
  }

  /** The program has not caught this error or rejection. */
  fail(thrown: unknown, rejected?: object): void {
    if (isOfInternals(thrown))
      this.giveUp(`meets a part of this release of Node that fails ("${thrown.message}"; ${testedReleases})`);
    // The compiler does not see an import in a text that the program builds.
    if (Object(thrown).code === "ERR_VM_DYNAMIC_IMPORT_CALLBACK_MISSING") this.giveUp("imports with eval or Function");
    this.#lastUncaught = thrown;
    if (!this.hasEnded) this.#lifecycle.onUncaught(thrown, rejected);
  }

  /** Counts a call against the budgets. Returns false if the process has ended, and the call must have no effect. */
  admits(call: string, events = 1): boolean {
    if (readOnly.isOn) refuseChange(`makes a call of Node (${call})`);
    if (this.hasEnded) return false;
    const { meter } = this.machine;
    meter?.noteCall(call, events);
    if (meter?.budgets.isExceeded) this.kill(true);
    return !this.hasEnded;
  }

  /** As `admits`, for a call that sends bytes or changes a file. An aimed kill can come first. */
  admitsEffect(call: string): boolean {
    if (this.admits(call)) this.launch.onEffect?.();
    return !this.hasEnded;
  }

  /** The process computes for this time. */
  spend(durationNs: number): void {
    if (readOnly.isOn) return void noteClockRead();
    this.machine.timeline.nowNs += durationNs;
    this.machine.meter?.noteBusy(durationNs / 1e6);
    this.launch.onBusy?.(durationNs);
  }

  /** No further callback runs until that wait has called `done`. */
  block(wait: (done: () => void) => void): void {
    this.#waits.push(wait);
  }

  /** Ends the run without a verdict. @param action such as "starts a worker thread" */
  giveUp(action: string): void {
    if (this.hasEnded) return;
    this.launch.refuse(action);
    this.kill(true);
  }

  /** As `giveUp`, and leaves the call. */
  refuse(action: string): never {
    this.giveUp(action);
    throw ended;
  }

  /**
   * The program has asked for something that its machine lacks, and gets Node's ordinary error.
   *
   * @param file the place if the stack has none, as in an import
   */
  lack(absence: Absence, file?: string): void {
    if (this.hasEnded || readOnly.isOn) return;
    if (this.#lacked?.callback !== this.callbacks) this.#lacked = { callback: this.callbacks, actions: new Set() };
    this.#lacked.actions.add(absence.action);
    this.launch.absences?.note(this.machine.name, absence, () => this.launch.caller() ?? file);
  }

  /** Writes to the standard output or error. */
  print(fd: number, bytes: Uint8Array): number {
    if (!this.admits("write")) return bytes.length;
    this.machine.timeline.note(`print ${this.machine.name}`, bytes);
    const lines = this.#lines.add(fd, bytes);
    this.#lastOutput = { lines, atNs: this.machine.timeline.nowNs };
    for (const line of this.machine.meter?.noteOutput(bytes.length, lines) ?? lines)
      if (!this.hasEnded) this.launch.onLine(line);
    return bytes.length;
  }

  /** The process ends by itself. @param lastLines they stay out of the digest */
  exit(code: number, status: ExitStatus = statusOfCommand(code), lastLines: readonly string[] = []): void {
    const rest = this.#lines.flush();
    for (const line of [...rest, ...lastLines]) if (!this.hasEnded) this.launch.onLine(line);
    if (this.hasEnded) return;
    this.kill(false);
    const words = lastLines.length > 0 ? lastLines : [...this.#lastWords, ...rest];
    const givesUp = code !== 0 && lastLines.length === 0 && this.#lacked?.callback === this.callbacks;
    if (status.type !== "signal")
      this.launch.absences?.noteExit(words.join("\n"), givesUp ? this.#lacked?.actions : undefined);
    this.launch.onExit({ code, status });
  }

  /** What may explain an exit without an uncaught error. */
  get #lastWords(): readonly string[] {
    const { lines = [], atNs = 0 } = this.#lastOutput ?? {};
    const handled = this.#lastUncaught === undefined ? [] : [inspect(this.#lastUncaught, { customInspect: false })];
    return [...handled, ...(this.machine.timeline.nowNs - atNs <= lastWordsNs ? lines : [])];
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    for (const watcher of this.clockWatchers) watcher();
    this.#schedule();
  }

  signal(number: number): void {
    if (this.callbacks === 0) this.#lifecycle.onSignal(number);
    else this.post(phases.poll, () => this.#lifecycle.onSignal(number));
  }

  kill(isSilent: boolean): void {
    if (this.hasEnded) return;
    const { machine } = this;
    this.hasEnded = true;
    busyUntilNs.set(machine, Math.max(this.#ownNs, machine.timeline.nowNs));
    machine.timeline.note(`end ${machine.name}`);
    this.open.closeAll(isSilent);
    machine.disk.detach();
  }

  /** Call it when the ticks and promise jobs of a callback have run. */
  afterTurn(): void {
    this.isRunning = false;
    this.#ownNs = this.machine.timeline.nowNs;
    // A loop with nothing to do waits at the beginning of its phase `poll`.
    if (this.#queued === 0) this.#phase = phases.timers;
    if (this.isIdle) this.post(phases.close, () => this.#lifecycle.onIdle());
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.isRunning || this.isPaused || this.hasEnded) return;
    const { timeline } = this.machine;
    const wait = this.#waits.shift();
    this.#isScheduled = wait !== undefined || this.#queued > 0;
    if (wait !== undefined) wait(this.#endWait);
    else if (this.#queued > 0) timeline.at(Math.max(timeline.nowNs, this.#ownNs), this.#runNext);
  }

  readonly #endWait = (): void =>
    this.machine.timeline.later(0, () => {
      this.#isScheduled = false;
      this.#schedule();
    });

  readonly #runNext = (): void => {
    this.#isScheduled = false;
    if (this.isPaused || this.hasEnded) return;
    const work = this.#takeNext();
    if (!this.admits(callbackNames[this.#phase])) return;
    this.isRunning = true;
    this.callbacks += 1;
    this.launch.enter(this);
    this.spend(callbackNs);
    this.guard(work);
  };

  /** A callback that is queued during its own phase waits for the next round. */
  #takeNext(): () => void {
    this.#queued -= 1;
    for (;;) {
      const work = this.#batch.pop();
      if (work !== undefined) return work;
      this.#phase = ([1, 2, 3, 0] as const)[this.#phase];
      const empty = this.#batch;
      this.#batch = this.#queues[this.#phase].reverse();
      this.#queues[this.#phase] = empty;
    }
  }
}
