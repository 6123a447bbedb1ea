/*
 * The time limit of a whole command with `--search-s`. It aborts the signal that Ctrl-C also aborts, so each stage ends on
 * its usual path. Code that must distinguish the two, or that keeps timers from firing, finds the limit by that signal.
 */
import { TimeIsUp } from "../../scenarios/run/time-up.ts";

/** After the search, runs in progress, explanations and shrinking get this time, and a fifth of the search's. */
const graceS = 60;
/** The time for ending the nodes and writing the reports. */
const closingS = 15;

/** The margin by which a command may outlast `--search-s n`, for the help. */
export const marginText = `n/5 + ${graceS + closingS} s`;

interface TimeFlags {
  readonly searchS: number;
  /** Only if the user has given it. */
  readonly shrinkS?: number | undefined;
}

const afterSOf = (searchS: number): number => graceS + searchS / 5;

/** The whole seconds by which a command with these flags may outlast its search. */
export const marginSOf = ({ searchS, shrinkS = 0 }: TimeFlags): number =>
  Math.ceil(afterSOf(searchS) + shrinkS + closingS);

/** A run that the limit has ended. */
export interface CutRun {
  /** For example "steady seed 3". */
  readonly name: string;
  /** It had run for at least this long. */
  readonly ranMs: number;
  /** The command that makes the whole run. Undefined if only the search generates its plan. */
  readonly repeat: string | undefined;
}

const limits = new WeakMap<AbortSignal, TimeLimit>();

/** There is no limit before `start`. */
export class TimeLimit {
  /** Aborts at the limit, and at an interruption. */
  readonly signal: AbortSignal;
  /** The stages add to this list. */
  readonly cutRuns: CutRun[] = [];
  readonly #controller = new AbortController();
  #endMs = Infinity;
  #searchEndMs = Infinity;

  constructor(interruption: AbortSignal) {
    this.signal = this.#controller.signal;
    limits.set(this.signal, this);
    interruption.addEventListener("abort", () => this.#controller.abort());
  }

  start({ searchS, shrinkS = 0 }: TimeFlags): this {
    const afterS = afterSOf(searchS);
    this.#searchEndMs = performance.now() + (searchS + afterS / 4) * 1_000;
    this.#endMs = performance.now() + (searchS + afterS + shrinkS) * 1_000;
    setTimeout(() => this.reach(), this.leftMs).unref();
    return this;
  }

  /** The time until the abort. */
  get leftMs(): number {
    return Math.max(0, this.#endMs - performance.now());
  }

  /** The longest search that may begin now. The runs before it may use a quarter of the margin, and then shorten it. */
  get searchMsMax(): number {
    return Math.max(1_000, this.#searchEndMs - performance.now());
  }

  /** Aborts the signal now. */
  reach(): void {
    this.#controller.abort(new TimeIsUp());
  }
}

/** Undefined if the command has no limit. */
export const timeLimitOf = (signal: AbortSignal | undefined): TimeLimit | undefined => signal && limits.get(signal);
