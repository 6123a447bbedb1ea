/*
 * The timers of one process, with the interfaces of node:timers and node:timers/promises. They follow the monotonic clock
 * of its machine, with its drift.
 */

import process from "node:process";
import timers from "node:timers/promises";
import { promisify, stripVTControlCharacters } from "node:util";
import { nsPerMs } from "../../../machine/timeline.ts";
import { check, requiringThis } from "../../sandbox/dry-run.ts";
import { phases, type ScriptProcess } from "./process.ts";

type Work = (...values: unknown[]) => void;
interface WaitOptions {
  readonly signal?: AbortSignal;
  readonly ref?: boolean;
}

const [real, { nextTick }] = [{ ...timers }, process];
/** Node treats a longer delay as one millisecond. */
const delayMsMax = 2 ** 31 - 1;

/** What `setTimeout`, `setInterval` and `setImmediate` return. */
export class Timeout {
  readonly #timers: Timers;
  readonly #id: number;
  readonly #work: () => void;
  /** 0 for an immediate. */
  readonly #delayMs: number;
  readonly #repeats: boolean;
  #dueNs = 0;
  /** Differs after each change, so that earlier events of the timeline do nothing. */
  #turn = 0;
  #hasRef = true;
  #isCleared = false;

  constructor(timers: Timers, work: () => void, delayMs: number, repeats: boolean) {
    this.#timers = timers;
    this.#id = ++timers.count;
    this.#work = timers.owner.bound(work);
    this.#delayMs = delayMs;
    this.#repeats = repeats;
    this.refresh();
  }

  /** Lets these timers look at their clock again. */
  static rearm(timers: Iterable<Timeout>): void {
    for (const timer of [...timers].sort((a, b) => a.#dueNs - b.#dueNs)) if (timer.#delayMs > 0) timer.#arm();
  }

  refresh(): this {
    const { owner, active } = this.#timers;
    if (this.#isCleared || owner.hasEnded) return this;
    this.#dueNs = owner.machine.clock.monotonicNs + this.#delayMs * nsPerMs;
    active.set(this.#id, this);
    owner.keepAlive(this, this.#hasRef);
    this.#arm();
    return this;
  }

  close(): this {
    this.#isCleared = true;
    this.#stop();
    return this;
  }

  ref(): this {
    this.#hasRef = true;
    this.#timers.owner.keepAlive(this, this.#timers.active.has(this.#id));
    return this;
  }

  unref(): this {
    this.#hasRef = false;
    this.#timers.owner.keepAlive(this, false);
    return this;
  }

  /** Packages read these two fields of Node's timers. */
  get _idleTimeout(): number {
    return this.#isCleared ? -1 : this.#delayMs;
  }

  get _destroyed(): boolean {
    return !this.#timers.active.has(this.#id);
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  [Symbol.toPrimitive](): number {
    return this.#id;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #stop(): void {
    this.#turn += 1;
    this.#timers.active.delete(this.#id);
    this.#timers.owner.keepAlive(this, false);
  }

  #arm(): void {
    const { owner } = this.#timers;
    const { clock, timeline } = owner.machine;
    const turn = ++this.#turn;
    const fire = (): void => {
      if (turn !== this.#turn) return;
      if (this.#repeats) this.refresh();
      else this.#stop();
      this.#work();
    };
    const onDue = (): void => {
      if (turn !== this.#turn || owner.hasEnded) return;
      // The clock may have become slower meanwhile.
      if (clock.monotonicNs < this.#dueNs) this.#arm();
      else owner.post(phases.timers, fire);
    };
    if (this.#delayMs === 0) owner.post(phases.check, fire);
    else timeline.at(timeline.nowNs + clock.trueNsOf(Math.max(0, this.#dueNs - clock.monotonicNs)), onDue);
  }
}

/** All timers of one process. */
export class Timers {
  readonly owner: ScriptProcess;
  /** By their numbers. */
  readonly active = new Map<number, Timeout>();
  count = 0;

  constructor(owner: ScriptProcess) {
    this.owner = owner;
    owner.clockWatchers.push(() => Timeout.rearm(this.active.values()));
    for (const name of ["setTimeout", "setImmediate"] as const)
      Object.assign(this.functions[name], { [promisify.custom]: this.promises[name] });
  }

  /** The global functions. */
  readonly functions = {
    setTimeout: (work: Work, ms?: unknown, ...values: unknown[]) =>
      this.#set(requireCallback(work), values, delayMsOf(ms), false),
    setInterval: (work: Work, ms?: unknown, ...values: unknown[]) =>
      this.#set(requireCallback(work), values, delayMsOf(ms), true),
    setImmediate: (work: Work, ...values: unknown[]) => this.#set(requireCallback(work), values, 0, false),
    clearTimeout: (timer: unknown): void => this.#clear(timer),
    clearInterval: (timer: unknown): void => this.#clear(timer),
    clearImmediate: (timer: unknown): void => this.#clear(timer),
  };

  /** The module node:timers/promises. */
  readonly promises = {
    setTimeout: (ms?: unknown, value?: unknown, options?: WaitOptions) =>
      areRight(ms, options) ? this.#wait(delayMsOf(ms), value, options) : check(real.setTimeout, [ms, value, options]),
    setImmediate: (value?: unknown, options?: WaitOptions) =>
      areRight(0, options) ? this.#wait(0, value, options) : check(real.setImmediate, [value, options]),
    setInterval: (ms?: unknown, value?: unknown, options?: WaitOptions) =>
      areRight(ms, options)
        ? this.#repeat(delayMsOf(ms), value, options)
        : check(real.setInterval, [ms, value, options]),
    scheduler: requiringThis(real.scheduler, "wait yield", {
      wait: (ms?: unknown, options?: WaitOptions): unknown => this.promises.setTimeout(ms, undefined, options),
      yield: () => this.#wait(0, undefined),
    }),
  };

  #set(work: Work, values: readonly unknown[], delayMs: number, repeats: boolean): Timeout {
    const timer: Timeout = new Timeout(this, () => Reflect.apply(work, timer, values), delayMs, repeats);
    return timer;
  }

  #clear(timer: unknown): void {
    if (timer instanceof Timeout) timer.close();
    else if (typeof timer === "number" || typeof timer === "string") this.active.get(Number(timer))?.close();
  }

  #wait(delayMs: number, value: unknown, { signal, ref = true }: WaitOptions = {}): Promise<unknown> {
    if (signal?.aborted) return Promise.reject(abortErrorOf(signal));
    return new Promise((resolve, reject) => {
      const abort = (): void => {
        timer.close();
        reject(abortErrorOf(signal));
      };
      const end = (): void => {
        signal?.removeEventListener("abort", abort);
        resolve(value);
      };
      const timer = this.#set(end, [], delayMs, false);
      if (!ref) timer.unref();
      signal?.addEventListener("abort", abort, { once: true });
    });
  }

  /** A slow consumer gets each period that it has missed. */
  async *#repeat(delayMs: number, value: unknown, { signal, ref = true }: WaitOptions = {}): AsyncGenerator<unknown> {
    let periods = 0;
    let wake = (): void => undefined;
    const onAbort = (): void => wake();
    const onPeriod = (): void => {
      periods += 1;
      wake();
    };
    const timer = this.#set(onPeriod, [], delayMs, true);
    if (!ref) timer.unref();
    signal?.addEventListener("abort", onAbort);
    try {
      while (!signal?.aborted) {
        if (periods === 0)
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        for (; periods > 0; periods--) yield value;
      }
      throw abortErrorOf(signal);
    } finally {
      timer.close();
      signal?.removeEventListener("abort", onAbort);
    }
  }
}

function delayMsOf(given: unknown): number {
  // As under Node, a BigInt throws here.
  const ms = typeof given === "number" ? given : 1 * Object(given ?? 1);
  return ms >= 1 && ms <= delayMsMax ? Math.trunc(ms) : 1;
}

/** For all others, Node's own function returns its rejection, and sets no timer. */
function areRight(ms: unknown = 1, options: WaitOptions = {}): boolean {
  if (typeof ms !== "number" || typeof options !== "object" || options === null || Array.isArray(options)) return false;
  const { signal, ref = true } = options;
  return typeof ref === "boolean" && (signal === undefined || "aborted" in Object(signal));
}

const abortErrorOf = (signal: AbortSignal | undefined): Error =>
  Object.assign(new Error("The operation was aborted", { cause: signal?.reason }), {
    name: "AbortError",
    code: "ABORT_ERR",
  });

/** @throws Node's error for a callback that is no function */
export function requireCallback<Given>(work: Given): Given {
  if (typeof work !== "function") check(nextTick, [work]);
  return work;
}

/** @throws Node's error for a value that is no string */
export function requireString(text: unknown): void {
  if (typeof text !== "string") check(stripVTControlCharacters, [text]);
}
