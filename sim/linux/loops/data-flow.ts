/*
 * Follows the instructions of a loop, and notes for each byte how its value would differ one round later.
 */
import type { Effect } from "../processor/contract/effect.ts";
import { bytesIn, flag, flagPlaces, orderFlags, type Place } from "../processor/contract/places.ts";

/**
 * An object is that byte of an integer which grows by `step` in each round. A "derived" byte follows from such integers
 * in another way. An "unknown" byte may also depend on earlier rounds. A byte without a trend is the same in each round.
 */
export type Trend = { readonly position: number; readonly step: bigint } | "derived" | "unknown";

/** An instruction of a round. A comparison and an addition also have the values of its operands. */
export interface Executed extends Effect {
  readonly values: readonly bigint[];
}

/** A positive counter of 64 bits. The loop keeps its path only while that stays below `risingMax`. */
export interface Rising {
  readonly value: bigint;
  readonly step: bigint;
}

/** The sum of two smaller integers does not overflow. */
export const risingMax = 2n ** 62n;

type Trends = readonly (Trend | undefined)[];

/** The results that are known more exactly than "derived". */
interface Results {
  /** For the targets. The rest of a register is cleared. */
  readonly operands: readonly Trends[];
  /** A mask of the flags that are the same in each round. */
  readonly steadyFlags?: number;
}

/** The trends of an integer that grows by this step. A step of 256 leaves its first byte alone. */
export const trendsOfCounter = (wholeStep: bigint, sizeBytes: number): Trends =>
  Array.from({ length: sizeBytes }, (_, position) => {
    const step = BigInt.asUintN(8 * (position + 1), wholeStep);
    return step === 0n ? undefined : { position, step };
  });

/** Set the trends at the start of a round, and then let it follow each instruction. */
export class DataFlow {
  readonly trends = new Map<number, Trend>();
  readonly rising: Rising[] = [];
  /** The next round executes the same instructions on the same addresses. */
  keepsPath = true;
  readonly #excludesOverflow: boolean;

  /** @param excludesOverflow each counter must stay positive, so that checks for its overflow never fire */
  constructor(excludesOverflow: boolean) {
    this.#excludesOverflow = excludesOverflow;
  }

  set({ at }: Place, trends: Trends): void {
    for (const [offset, trend] of trends.entries()) {
      if (trend === undefined) this.trends.delete(at + offset);
      else this.trends.set(at + offset, trend);
    }
  }

  /** By how much the integer grows in a round. Undefined if it changes in another way. */
  stepOf(place: Place): bigint | undefined {
    const trends = this.#of(place);
    const last = trends.at(-1);
    const step = typeof last === "object" ? last.step : 0n;
    const fits = trendsOfCounter(step, place.sizeBytes).every((expected, position) => {
      const trend = trends[position];
      if (typeof trend !== "object" || typeof expected !== "object") return trend === expected;
      return trend.position === position && trend.step === expected.step;
    });
    return fits ? step : undefined;
  }

  follow(executed: Executed): void {
    const { operation, operands, targets = operands, reads, writes, writtenFlags, steering } = executed;
    if (operation === "nothing") return;
    if (operation === "opaque" || this.#joined(steering) !== undefined) this.keepsPath = false;
    const joined = this.#joined(reads);
    const results = joined === undefined ? undefined : this.#resultsOf(executed, joined);
    for (const place of writes) this.set(place, Array(place.sizeBytes).fill(results ? undefined : joined));
    for (const place of writtenFlags) this.set(place, [joined]);
    if (writtenFlags.length > 0)
      for (const place of flagPlaces(results?.steadyFlags ?? 0)) this.set(place, [undefined]);
    for (const [position, trends] of results?.operands.entries() ?? []) {
      const operand = targets[position];
      if (typeof operand === "object") this.set(operand, trends.slice(0, operand.sizeBytes));
    }
  }

  #resultsOf({ operation, operands, values }: Executed, joined: Trend): Results | undefined {
    const [first, second] = operands;
    const copies = (sources: Effect["operands"]): Trends[] =>
      sources.map((it) => (typeof it === "object" ? this.#of(it) : []));
    if (operation === "movePair") return { operands: copies(operands) };
    if (operation === "exchange") return { operands: copies(operands.toReversed()) };
    if (typeof first !== "object") return undefined;
    if (operation === "move" && typeof second === "object") return { operands: [this.#of(second)] };
    if (operation === "extend" && typeof second === "object")
      return { operands: [this.#of(second).concat(Array(first.sizeBytes - second.sizeBytes).fill(joined))] };
    const { sizeBytes } = first;
    if (operation === "add" && !this.#excludesOverflow) return this.#sumOf(operands, sizeBytes, joined);
    if (operation === "address") return this.#sumOf(operands.slice(1), sizeBytes, joined);
    const steps = this.#stepsOf(operands, sizeBytes);
    if (steps === undefined) return undefined;
    const [left = 0n, right = 0n] = steps;
    const growing = (...all: bigint[]): Results => ({ operands: all.map((step) => trendsOfCounter(step, sizeBytes)) });
    const steadyOrder: Results = { operands: [], steadyFlags: orderFlags };
    const staysPositive = (): boolean =>
      this.#excludesOverflow &&
      values.every((value, at) =>
        steps[at] === 0n
          ? value < risingMax
          : this.#notePassedLimit(sizeBytes, [at === 0 ? left : right, 0n], [value, 1n]),
      );
    switch (operation) {
      case "add":
        return { ...growing(left + right), steadyFlags: staysPositive() ? orderFlags : 0 };
      case "subtract":
        return growing(left - right);
      case "exchangeAdd":
        return growing(left + right, left);
      case "compareExchange":
        return steps.every((step) => step === left) ? { ...growing(...steps), steadyFlags: flag.zero } : undefined;
      case "compare":
        if (left === right) return staysPositive() ? steadyOrder : { operands: [], steadyFlags: flag.zero };
        return this.#notePassedLimit(sizeBytes, steps, values) ? steadyOrder : undefined;
      case "mask":
        return typeof second === "bigint" && second < (left & -left) ? steadyOrder : undefined;
      default:
        // Every other operation derives its results from all that it reads.
        return undefined;
    }
  }

  /** A compiler adds to a narrow counter in a wide register, of which only the lower bytes grow evenly. */
  #sumOf(terms: Effect["operands"], sizeBytes: number, joined: Trend): Results | undefined {
    for (let evenBytes = sizeBytes; evenBytes >= 1; evenBytes /= 2) {
      const step = this.#stepsOf(terms, evenBytes)?.reduce((sum, each) => sum + each, 0n);
      if (step !== undefined)
        return { operands: [trendsOfCounter(step, evenBytes).concat(Array(sizeBytes - evenBytes).fill(joined))] };
    }
    return undefined;
  }

  #stepsOf(operands: Effect["operands"], sizeBytes: number): readonly bigint[] | undefined {
    const steps = operands.map((it) => (typeof it === "bigint" ? 0n : this.stepOf({ at: it.at, sizeBytes })));
    return steps.every((step) => step !== undefined) ? steps : undefined;
  }

  /** Whether a counter moves away from the other operand, as in `if (++spins > 100) pause()`. */
  #notePassedLimit(sizeBytes: number, steps: readonly bigint[], values: readonly bigint[]): boolean {
    const ofLimit = steps.indexOf(0n);
    const [limit, value, step] = [values[ofLimit], values[1 - ofLimit], steps[1 - ofLimit]];
    if (limit === undefined || value === undefined || step === undefined) return false;
    // A narrower counter wraps around within seconds, which may end the loop.
    if (sizeBytes < 8 || value <= limit) return false;
    this.rising.push({ value, step });
    return true;
  }

  #of(place: Place): Trends {
    return bytesIn(place).map((at) => this.trends.get(at));
  }

  #joined(places: readonly Place[]): Trend | undefined {
    const trends = places.flatMap((place) => this.#of(place));
    if (trends.includes("unknown")) return "unknown";
    return trends.some((trend) => trend !== undefined) ? "derived" : undefined;
  }
}
