/*
 * Lets a thread that polls sleep for longer and longer. A poll takes a microsecond of virtual time and far more real time,
 * so a second of polling would otherwise take minutes. Linux too may take the processor from such a thread at any moment.
 */
import { nsPerMs, nsPerUs } from "../../machine/timeline.ts";
import { callNumber, callNumbersOf } from "../ptrace/call-numbers.ts";
import { E } from "../ptrace/errors.ts";

/**
 * By how much each poll in a row lengthens the sleep. A thread that works also reads clocks and repeats failed lookups,
 * so those count little. For example, each localtime(3) looks for a missing /etc/localtime again.
 */
const growthNs = { poll: 1_000, manyReadings: 250, reading: 10, lookup: 10 } as const;
/** A shorter sleep is left out. A longer one would slow down a thread that works between its polls. */
const sleepNs = { min: 200 * nsPerUs, max: nsPerMs } as const;

const numbersOf = (names: string): ReadonlySet<number> => new Set(callNumbersOf(names));
const yieldCall = callNumber("sched_yield");
const clockCalls = numbersOf("clock_gettime gettimeofday time times getrusage getcpu getpid gettid");
/** These return 0 if nothing has happened. */
const askingCalls = numbersOf(
  "poll ppoll select pselect6 epoll_wait epoll_pwait epoll_pwait2 wait4 io_getevents nanosleep clock_nanosleep",
);
/** These return 0 at the end of a stream. */
const readingCalls = numbersOf("read readv recvfrom recvmsg");
/** These only say what is ready. A thread that works goes on with a call that succeeds. */
const readinessCalls = numbersOf("poll ppoll select pselect6 epoll_wait epoll_pwait epoll_pwait2");
/** These say that a file or the kernel lacks a feature, as for isatty(3). They count like the errors of a path. */
const featureErrors = new Set([E.NOTTY, E.SPIPE, E.NOTSOCK, E.NODATA, E.NOSYS, E.OPNOTSUPP]);

interface Asked {
  readonly path?: string | undefined;
  readonly number: number;
  readonly firstArguments: readonly number[];
}

/** One for each thread. The methods return how long it sleeps now, which is mostly 0. */
export class Patience {
  /** The calls since the last one that was a repetition. */
  readonly #rounds = { poll: new Set<string>(), lookup: new Set<string>() };
  /** Each kind counts by itself, so that a long wait does not slow down the readings of the work after it. */
  #counts: Record<keyof typeof growthNs, number> | undefined;

  /** The number of single readings in a row. */
  get readings(): number {
    return this.#counts?.reading ?? 0;
  }

  /** @param isOfClock the vDSO has made the call, after many readings of a clock */
  afterCall({ number, firstArguments, path }: Asked, result: number, isOfClock: boolean): number {
    if (number === yieldCall) return this.#count(isOfClock ? "manyReadings" : "poll");
    if (clockCalls.has(number)) return this.afterReading();
    if (result === E.AGAIN || (result === 0 && askingCalls.has(number)))
      return this.#countRound("poll", `${number} ${firstArguments[0]}`);
    const isLookup = path !== undefined || featureErrors.has(result);
    // A loop also polls if it repeats any error, or overlooks the end of a stream.
    if (result < 0 || readinessCalls.has(number) || (result === 0 && readingCalls.has(number)))
      return this.#countRound(isLookup ? "lookup" : "poll", `${number} ${path ?? firstArguments[0]}`);
    this.reset();
    return 0;
  }

  /** For a single reading of a clock that has stopped the thread. */
  afterReading(): number {
    return this.#count("reading");
  }

  /** Call it when the thread waits of its own accord. */
  reset(): void {
    this.#counts = undefined;
    const { poll, lookup } = this.#rounds;
    if (poll.size > 0) poll.clear();
    if (lookup.size > 0) lookup.clear();
  }

  /** One pass over many sockets is one poll. */
  #countRound(kind: "poll" | "lookup", call: string): number {
    const round = this.#rounds[kind];
    const isRepetition = round.has(call);
    if (isRepetition) round.clear();
    round.add(call);
    return isRepetition ? this.#count(kind) : 0;
  }

  #count(kind: keyof typeof growthNs): number {
    this.#counts ??= { poll: 0, manyReadings: 0, reading: 0, lookup: 0 };
    const durationNs = Math.min(sleepNs.max, ++this.#counts[kind] * growthNs[kind]);
    return durationNs < sleepNs.min ? 0 : durationNs;
  }
}
