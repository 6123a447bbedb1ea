/*
 * Runs the cores of one run and their clients in this thread. The global clocks, timers and random numbers are those of
 * the node whose code is running. It uses only public parts of Node.
 *
 * After each event that has run code of the user, its promises must settle before the next one. Node does that between
 * two immediates, and a batch of them needs only one turn of the event loop.
 */

import type { Random } from "../../../core/index.ts";
import { TimeLimitError, watchSteps } from "../../../reports/host/cpu-limit/cpu-limit.ts";
import { type Clock, firstWallUs } from "../../machine/clock.ts";
import { nsPerMs, type Timeline } from "../../machine/timeline.ts";
import { consoleOf } from "../sandbox/console.ts";
import { seedRandomSources } from "../sandbox/random-sources.ts";
import { guarded, noteClockRead } from "../sandbox/read-only.ts";
import { replace } from "../sandbox/replace.ts";
import { catchUncaught } from "../sandbox/uncaught.ts";
import { replaceWallClock } from "../sandbox/wall-clock.ts";
import { replaceTimers } from "./timers.ts";

/** The owner of running code: one process of a node, or the clients. */
export interface Runner {
  readonly clock: Clock;
  random(): number;
  /** Runs the work in an event of its own, after that time of its clock. */
  later(delayMs: number, work: () => void): void;
  print(line: string): void;
  /** Its code has thrown, or has left a promise rejected. */
  fail(thrown: unknown): void;
  /** A callback and its promises have run. */
  settle(): void;
}

/** From 0 to below 1. */
export const fractionOf = (random: Random): number => random.nextUint32() / 2 ** 32;

const realImmediate = setImmediate;
const resolved = Promise.resolve();
const stepsPerTurn = 128;
/** The CPU time of one callback with its promises. */
const stepMsMax = 5_000;

export class CoreSandbox {
  /** Its code may run until the next event. */
  running: Runner;
  readonly #clients: Runner;
  readonly #timeline: Timeline;
  readonly #restorers: readonly (() => void)[];
  #hasRun = true;

  /** Replaces the globals of this thread until `close`. */
  constructor(seed: number, timeline: Timeline, clients: Runner, onLoop: (overrun: TimeLimitError) => void) {
    this.running = clients;
    this.#clients = clients;
    this.#timeline = timeline;
    const monotonicNs = (): number => this.#clock().monotonicNs;
    const hrtime = ([seconds, ns] = [0, 0]): [number, number] => {
      const sinceNs = monotonicNs() - (seconds * 1e9 + ns);
      return [Math.floor(sinceNs / 1e9), sinceNs % 1e9];
    };
    this.#restorers = [
      catchUncaught((thrown) => (thrown instanceof TimeLimitError ? onLoop(thrown) : this.running.fail(thrown))),
      ...replaceTimers(() => this.running),
      ...replaceWallClock(() => Math.floor(this.#clock().wallUs / 1_000)),
      replace(performance, { now: () => monotonicNs() / nsPerMs, timeOrigin: firstWallUs / 1_000 }),
      replace(process, {
        hrtime: Object.assign(hrtime, { bigint: () => BigInt(monotonicNs()) }),
        uptime: () => monotonicNs() / 1e9,
        pid: 1,
        exit: (code: unknown) => {
          throw new Error(`it calls process.exit(${code ?? ""})`);
        },
      }),
      ...seedRandomSources(seed),
      replace(Math, { random: guarded(() => this.running.random()) }),
      replace(globalThis, { console: lazily(() => consoleOf((line) => this.running.print(line))) }),
    ];
  }

  /** Whether the code of a node is running, or its promises may still. */
  get isInNode(): boolean {
    return this.running !== this.#clients;
  }

  /** Call it at most for one node in each event. */
  enter(runner: Runner, work: () => void): void {
    this.running = runner;
    this.#hasRun = true;
    try {
      work();
    } catch (thrown) {
      runner.fail(thrown);
    }
  }

  readonly enterClients = (work: () => void): void => this.enter(this.#clients, work);

  /** Switches to the clock and the random numbers of that process, or to those of the clients if it is undefined. */
  show(process: Runner | undefined): void {
    this.running = process ?? this.#clients;
  }

  /** Runs the timeline until `isOver`, or until it has no event. @param onTurn runs every few hundred events */
  run(isOver: () => boolean, onTurn: () => void): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    let [left, hasEnded] = [0, false];
    const step = (): void => {
      if (hasEnded) return;
      try {
        hasEnded = !this.#advance(isOver);
        if (hasEnded) resolve();
      } catch (error) {
        hasEnded = true;
        reject(error);
      }
    };
    // Only inside a promise job can the watchdog end an endless loop without harm to Node.
    const inJob = (): void => {
      void resolved.then(step);
      if (--left === 0 && !hasEnded) turn();
    };
    const turn = (): void => {
      onTurn();
      for (left = 0; left < stepsPerTurn; left++) realImmediate(inJob);
    };
    turn();
    return promise.finally(watchSteps(stepMsMax, () => this.#timeline.events));
  }

  close(): void {
    for (const restore of this.#restorers.toReversed()) restore();
  }

  /** Runs events until one of them has run code of the user. Returns false if the run is over. */
  #advance(isOver: () => boolean): boolean {
    this.running.settle();
    this.running = this.#clients;
    for (this.#hasRun = false; !this.#hasRun;) if (isOver() || !this.#timeline.step()) return false;
    return true;
  }

  #clock(): Clock {
    noteClockRead();
    return this.running.clock;
  }
}

/** Most runs print nothing, and a console takes longer to create than a hundred events. */
function lazily(create: () => Console): object {
  let made: Console | undefined;
  const get = (_: object, name: string | symbol): unknown => {
    made ??= create();
    return Reflect.get(made, name);
  };
  return new Proxy({}, { get });
}
