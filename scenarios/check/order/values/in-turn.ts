/*
 * Searches independent parts of a history in turn, with limits that grow from round to round. A part that cannot be
 * decided therefore does not hide a violation in another one.
 */
import { counted } from "../../../../core/text.ts";
import { ConfigurationSet } from "./configurations.ts";
import type { Deepest, SearchLimits, SearchResult } from "./search.ts";

export interface Part {
  /** Number of operations. */
  readonly size: number;
  search(limits: SearchLimits): SearchResult;
}

export type PartsResult<Searched extends Part> =
  /** One order for each part. */
  | { readonly type: "orders"; readonly orders: ReadonlyMap<Searched, readonly number[]>; readonly steps: number }
  | {
      readonly type: "impossible";
      readonly part: Searched;
      readonly stuck: number;
      readonly deepest?: Deepest;
      readonly steps: number;
    }
  | { readonly type: "exhausted"; readonly part: Searched; readonly bound: "steps" | "memory"; readonly steps: number };

const firstRoundSteps = 10_000;
const growth = 8;

/** @param stepsMax limit for all parts together */
export function searchInTurn<Searched extends Part>(
  parts: readonly Searched[],
  stepsMax: number,
): PartsResult<Searched> {
  const orders = new Map<Searched, readonly number[]>();
  const tried = new ConfigurationSet();
  let steps = 0;
  let left = parts;
  let outOfMemory: Searched | undefined;
  for (let round = firstRoundSteps; left.length > 0; round *= growth) {
    const undecided: Searched[] = [];
    for (const part of left) {
      const found = part.search({ steps: Math.min(Math.max(round, part.size * 4), stepsMax - steps), tried });
      steps += found.steps;
      if (found.type === "impossible") return { ...found, part, steps };
      if (found.type === "order") orders.set(part, found.order);
      else if (found.bound === "memory") outOfMemory ??= part;
      else if (steps >= stepsMax) return { type: "exhausted", part, bound: "steps", steps };
      else undecided.push(part);
    }
    left = undecided;
  }
  if (outOfMemory !== undefined) return { type: "exhausted", part: outOfMemory, bound: "memory", steps };
  return { type: "orders", orders, steps };
}

/** Describes where a search stopped, for a verdict "unknown". */
export const boundText = (bound: "steps" | "memory", stepsMax: number): string =>
  bound === "steps" ? `within ${counted(stepsMax, "step")}` : "within the memory limit of the search";
