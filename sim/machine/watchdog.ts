/*
 * Advances a world, and ends its run if a member never returns to the host. Go's preemption needs signals, so a loop
 * without a lock, a channel or a system call would hang the thread.
 */
import { runWithin, TimeLimitError } from "../../reports/host/cpu-limit/cpu-limit.ts";

export interface Watched {
  /** Runs one event. Returns false when the run is over. */
  step(): boolean;
  /** The member that was interrupted, with the stack of its goroutine. Undefined if no member was running. */
  interrupted(): string | undefined;
  /** Is called between steps, several times in each second of real time. */
  reportProgress?(): void;
}

/** The slowest step, the hashing of a password, takes about a second of an idle processor. */
const stepMsMax = 60_000;
/** The real time for a step that blocks. */
const blockedMsMax = 600_000;
const portionMs = 200;

const { hrtime } = process;

/** The real time, also in a client's sandbox. Its fake timers affect even a saved reference to `performance`. */
export function realNowMs(): number {
  const [seconds, ns] = hrtime();
  return seconds * 1_000 + ns / 1e6;
}

/** `advance` throws such an error if a step has not ended, and no member was running. */
export const isTimeLimit = (error: unknown): error is TimeLimitError => error instanceof TimeLimitError;

/**
 * Returns the reason if the run could not be completed.
 *
 * @param limitMs the CPU time that one step may take
 */
export function advance(world: Watched, limitMs = stepMsMax): string | undefined {
  let goesOn = true;
  const portion = (): void => {
    world.reportProgress?.();
    for (const untilMs = realNowMs() + portionMs; goesOn && realNowMs() < untilMs;) goesOn = world.step();
  };
  const limits = { cpuMs: limitMs + portionMs, realMs: blockedMsMax };
  try {
    while (goesOn) runWithin(limits, portion);
    return undefined;
  } catch (error) {
    const { name, message } = Object(error);
    const isLate = isTimeLimit(error);
    // WebAssembly throws these for a trap and for an exhausted stack.
    const isTrap = name === "RuntimeError" || message === "Maximum call stack size exceeded";
    const member = isLate || isTrap ? world.interrupted() : undefined;
    if (member === undefined) throw error;
    return `${isLate ? `no goroutine yields within ${error.limit}` : `WebAssembly stops (${message})`} in ${member}`;
  }
}
