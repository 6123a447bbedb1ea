/*
 * Searches for an order of calls that respects real time, and that a user's model allows.
 *
 * Source: Wing and Gong's search, with Lowe's memory of visited configurations ("Testing for linearizability", 2017).
 */
import { assert } from "../../../core/index.ts";
import { jsonText, shownJson } from "../json.ts";
import type { RelatedCall } from "../wrong-answer.ts";
import { type DeadEnd, type Order, type Reach, wrongOutputOf } from "./expected-outputs.ts";
import { requireLostOutputs } from "./lost-outputs.ts";
import { relatedCallsIn } from "./related-calls.ts";
import { Model, type ModelCall, type Placement, type Rules } from "./rules.ts";

export type ModelVerdict =
  /** `judged` counts the outputs that the model rejects in another state of the order. */
  | { readonly verdict: "holds"; readonly judged: number }
  /** The longest order ends with `last`, in that state. No order goes on to `rejected`. */
  | {
      readonly verdict: "violated";
      readonly last: readonly number[];
      readonly state: string;
      readonly rejected: number;
      /** The start and the end of `rejected`, if the model reads times. */
      readonly interval?: readonly number[];
      /** Outputs of `rejected` that would have been right. Earlier releases have recorded neither field. */
      readonly expected?: readonly unknown[];
      readonly related?: readonly RelatedCall[];
    }
  | { readonly verdict: "unknown" };

/** About a third of a second. A drill allows a file to block its process for three. */
const limitsOfRun: Limits = { steps: 100_000, bytes: Number.POSITIVE_INFINITY, isOfRun: true };
/** Of the orders that end at the same call, a violation is explained by the longest ones with different states. */
const [endsKeptMax, ordersMax] = [64, 6];
/** For each search that only tries another output. */
const correctionSteps = 2_000;
/**
 * To place an unanswered call costs as much as to take back this many answered ones. A search in depth would try all
 * subsets of the unanswered calls before it corrects the order of two others.
 */
const unknownCost = 2;

/** The answered calls with a place. Its size depends only on how many calls overlap. */
interface Placed {
  /** No call from this position on has a place. */
  readonly end: number;
  /** The calls before `end` that have none, in their order. */
  readonly skipped: readonly number[];
}

interface Configuration extends Placed {
  readonly state: string;
  /** A bit for each unanswered call that has its place. */
  readonly used: bigint;
  readonly by?: { readonly call: ModelCall; readonly parent: Configuration };
}

const lengthOf = ({ end, skipped }: Placed): number => end - skipped.length;

interface Limits {
  readonly steps: number;
  readonly bytes: number;
  /** Is asked before each step. True ends the search as the limit of steps does. */
  readonly isOver?: (() => boolean) | undefined;
  /** Later runs will lose answers, so even an order that holds tests the model for that. */
  readonly isOfRun?: true;
}
/** `reached`: the position of the first return that no order has got past. */
type Unknown = { readonly verdict: "unknown"; readonly bound: "steps" | "bytes"; readonly reached: number };
type Searched =
  | Extract<ModelVerdict, { verdict: "holds" }>
  | { readonly verdict: "violated"; readonly reached: number; readonly ends: readonly Configuration[] }
  | Unknown;

/**
 * @param all in the order of their calls, without those that failed
 * @throws TypeError if a function of the model throws, or returns a wrong type
 */
export function searchOrder(initial: unknown, rules: Rules, all: readonly ModelCall[]): ModelVerdict {
  const found = searchBothWays(initial, new Model(rules), all, limitsOfRun);
  if (found.verdict === "unknown") return { verdict: "unknown" };
  return found.verdict === "holds" ? found : { ...found, state: shownJson(JSON.parse(found.state)) };
}

const firstRoundSteps = 2_000;
const roundGrowth = 8;

/**
 * Searches the keys in turn, with a limit that grows from round to round. A round with a violation is the last one, so
 * a key that is hard to decide does not delay the verdict. A violation has the whole state.
 *
 * @param limits its steps are those of all keys together
 * @throws TypeError as {@link searchOrder} does
 */
export function searchKeys<Key extends { readonly calls: readonly ModelCall[] }>(
  initial: unknown,
  rules: Rules,
  keys: readonly Key[],
  limits: Limits,
): Map<Key, ModelVerdict> {
  const verdicts = new Map<Key, ModelVerdict>(keys.map((key) => [key, { verdict: "unknown" }]));
  let left = keys;
  let isViolated = false;
  const model = new Model(rules);
  for (let round = firstRoundSteps; left.length > 0 && !isViolated; round *= roundGrowth) {
    const undecided: Key[] = [];
    for (const key of left) {
      const stepsMax = (limits.steps - model.steps) / 2;
      const steps = left.length === 1 ? stepsMax : Math.min(round + 4 * key.calls.length, stepsMax);
      const found = searchBothWays(initial, model, key.calls, { ...limits, steps });
      if (found.verdict !== "unknown") verdicts.set(key, found);
      else if (found.bound === "steps" && steps < stepsMax && !limits.isOver?.()) undecided.push(key);
      isViolated ||= found.verdict === "violated";
    }
    left = undecided;
  }
  return verdicts;
}

/** Each of the two searches gets the steps of the limits. A violation has the whole state. */
function searchBothWays(
  initial: unknown,
  model: Model,
  all: readonly ModelCall[],
  limits: Limits,
): Exclude<ModelVerdict, { verdict: "unknown" }> | Unknown {
  const start = jsonText(initial, "model.initial has");
  const ofAll = search(start, model, all, "all", limits);
  if (ofAll.verdict === "violated") return violationOf(deadEndOf(ofAll, all), model, all, limits);
  if (ofAll.verdict === "holds") return ofAll;
  const ofLikely = search(start, model, all, "likely", limits);
  if (ofLikely.verdict === "violated") return ofAll;
  return ofLikely.verdict === "holds" || ofLikely.bound === "steps" ? ofLikely : ofAll;
}

function deadEndOf({ reached, ends }: Searched & { verdict: "violated" }, all: readonly ModelCall[]): DeadEnd {
  const byState = Map.groupBy(
    ends.toSorted((a, b) => lengthOf(b) - lengthOf(a)),
    ({ state }) => state,
  );
  const [longest, ...others] = [...byState]
    .slice(0, ordersMax)
    .map(([state, [end]]): Order => ({ placements: orderOf(end), state }));
  const rejected = all.find(({ ret }) => ret === reached);
  assert(longest !== undefined && rejected !== undefined, "a search without success ends at an answered call");
  return { rejected, orders: [longest, ...others] };
}

function violationOf(end: DeadEnd, model: Model, all: readonly ModelCall[], { bytes, isOver }: Limits) {
  const [longest] = end.orders;
  const unknown = all.filter(({ ret }) => ret === undefined);
  requireLostOutputs(longest.placements, model, unknown);
  const { readsTimes } = model;
  const reach: Reach = (state, calls) => {
    const found = search(state, model, calls, "all", { steps: correctionSteps, bytes, isOver });
    return found.verdict === "holds" ? Number.POSITIVE_INFINITY : found.reached;
  };
  const wrong = wrongOutputOf(end, all, model, reach);
  const { id: rejected, interval } = wrong.call;
  return {
    verdict: "violated",
    last: longest.placements.slice(-1).map(({ call }) => call.id),
    state: longest.state,
    rejected,
    ...(readsTimes && interval && { interval }),
    expected: wrong.expected,
    related: relatedCallsIn(longest, wrong, all, model),
  } as const;
}

/**
 * The likely orders are far fewer. They follow the returns, treat a call that leaves the state as it is like a read,
 * and do not tell apart the numbers that no output shows. Of unanswered calls that differ only in their times, they take
 * the earliest, whose interval contains the others. The model still checks each call, so an order that is found is a
 * proof. But a violation needs a search of all orders.
 */
function search(
  start: string,
  model: Model,
  all: readonly ModelCall[],
  orders: "all" | "likely",
  limits: Limits,
): Searched {
  const isLikely = orders === "likely";
  const answered = all.filter(({ ret }) => ret !== undefined);
  const unknown = all.filter(({ ret }) => ret === undefined);
  const { readsTimes } = model;
  const twins = twinsOf(isLikely ? withShownInputs(unknown, answered) : unknown, readsTimes && !isLikely);
  let reached = -1;
  const ends: Configuration[] = [];
  const open = new Agenda();
  open.add({ from: { state: start, end: 0, skipped: [], used: 0n }, rank: 0, isOfUnknown: false });
  const seen = new Visited();
  const lastStep = model.steps + limits.steps;
  for (let task = open.take(); task !== undefined; task = open.take()) {
    const { from: now, rank, isOfUnknown } = task;
    const { used, state } = now;
    if (lengthOf(now) === answered.length) {
      const order = orderOf(now);
      if (limits.isOfRun) requireLostOutputs(order, model, answered);
      return { verdict: "holds", judged: judgedIn(order, state, model) };
    }
    const { ready, deadline } = readyOf(answered, now);
    if (deadline > reached) {
      reached = deadline;
      ends.length = 0;
    }
    if (deadline === reached && !isOfUnknown && ends.length < endsKeptMax) ends.push(now);
    if (model.steps > lastStep || limits.isOver?.()) return { verdict: "unknown", bound: "steps", reached };
    if (seen.bytes > limits.bytes) return { verdict: "unknown", bound: "bytes", reached };
    if (isLikely) ready.sort((a, b) => Number(answered[a]?.ret) - Number(answered[b]?.ret));
    const isFree = (at: number): boolean => (used & bitOf(at)) === 0n;
    const mayBeNext = (at: number, twin = twins[at]): boolean =>
      (unknown[at]?.call ?? 0) < deadline && isFree(at) && (twin === undefined || !isFree(twin));
    let next: Configuration[] = [];
    let hasRead = false;
    for (const at of isOfUnknown ? [...unknown.keys()].filter((each) => mayBeNext(each)) : ready) {
      const call = (isOfUnknown ? unknown : answered)[at];
      const states = call === undefined ? [] : model.after(state, call);
      if (call === undefined || states.length === 0) continue;
      // A read that fits now never needs a later place.
      hasRead = !isOfUnknown && (isLikely ? states.every((after) => after === state) : model.isRead(call));
      if (hasRead) next = [];
      const { end, skipped } = isOfUnknown ? now : withPlace(now, at);
      for (const after of states) {
        if (isOfUnknown && after === state) continue;
        const by = { call, parent: now };
        next.push({ state: after, end, skipped, used: isOfUnknown ? used | bitOf(at) : used, by });
      }
      if (hasRead) break;
    }
    // The model has just read its first time, so calls that have counted as twins may differ.
    if (model.readsTimes !== readsTimes) return search(start, model, all, orders, limits);
    if (!isOfUnknown && !hasRead && unknown.length > 0)
      open.add({ from: now, rank: rank - unknownCost, isOfUnknown: true });
    for (const candidate of next.reverse()) {
      const from = seen.add(candidate);
      if (from !== undefined) open.add({ from, rank: isOfUnknown ? rank : rank + 1, isOfUnknown: false });
    }
  }
  return { verdict: "violated", reached, ends };
}

const bitOf = (at: number): bigint => 1n << BigInt(at);

function withPlace({ end, skipped }: Placed, at: number): Placed {
  if (at < end) return { end, skipped: skipped.filter((each) => each !== at) };
  if (at === end) return { end: at + 1, skipped };
  return { end: at + 1, skipped: [...skipped, ...Array.from({ length: at - end }, (_, offset) => end + offset)] };
}

/** Continues a configuration with an answered call, or with an unanswered one. */
interface Task {
  readonly from: Configuration;
  readonly rank: number;
  readonly isOfUnknown: boolean;
}

/** Gives the newest task of the highest rank first. */
class Agenda {
  readonly #byRank = new Map<number, Task[]>();
  #highest = 0;
  #size = 0;

  add(task: Task): void {
    if (this.#byRank.get(task.rank)?.push(task) === undefined) this.#byRank.set(task.rank, [task]);
    this.#highest = Math.max(this.#highest, task.rank);
    this.#size++;
  }

  take(): Task | undefined {
    if (this.#size === 0) return undefined;
    while (!this.#byRank.get(this.#highest)?.length) this.#highest--;
    this.#size--;
    return this.#byRank.get(this.#highest)?.pop();
  }
}

/** An unanswered call needs no place. So a configuration is not new if it only has placed more of them than another. */
class Visited {
  /** About the memory of the search. */
  bytes = 0;
  /** Equal states share one text and one number. */
  readonly #states = new Map<string, { readonly text: string; readonly number: number }>();
  /** By the state and the answered calls with a place. */
  readonly #unanswered = new Map<string, bigint[]>();

  /** Returns the configuration to keep, or undefined if it is not new. */
  add(configuration: Configuration): Configuration | undefined {
    const { end, skipped, used } = configuration;
    const state = this.#stateOf(configuration.state);
    const name = [state.number, end, ...skipped].join();
    const known = this.#unanswered.get(name) ?? [];
    if (known.some((other) => (other & used) === other)) return undefined;
    known.push(used);
    this.bytes += 400 + 2 * name.length;
    this.#unanswered.set(name, known);
    return { ...configuration, state: state.text };
  }

  #stateOf(text: string): { readonly text: string; readonly number: number } {
    const known = this.#states.get(text);
    if (known !== undefined) return known;
    const state = { text, number: this.#states.size };
    this.#states.set(text, state);
    this.bytes += text.length;
    return state;
  }
}

/** Removes each input that is a number which no output of the answered calls contains. */
function withShownInputs(calls: readonly ModelCall[], answered: readonly ModelCall[]): ModelCall[] {
  const shown = new Set(
    JSON.stringify(answered.map(({ output }) => output))
      .match(/\d+/g)
      ?.map(Number),
  );
  return calls.map((call) =>
    typeof call.input === "number" && !shown.has(call.input) ? { ...call, input: null } : call,
  );
}

/** The answered calls that real time allows next: those that began before the earliest return without a place. */
function readyOf(answered: readonly ModelCall[], { end, skipped }: Placed) {
  const ready: number[] = [];
  let deadline = Number.POSITIVE_INFINITY;
  for (let free = 0; ; free++) {
    const at = skipped[free] ?? end + free - skipped.length;
    const call = answered[at];
    if (call === undefined || call.call >= deadline) return { ready, deadline };
    ready.push(at);
    deadline = Math.min(deadline, call.ret ?? deadline);
  }
}

/** For each unanswered call: the previous equal one. Equal calls are placed in their order, which loses no solution. */
function twinsOf(calls: readonly ModelCall[], readsTimes: boolean): (number | undefined)[] {
  const latest = new Map<string, number>();
  return calls.map(({ name, input, interval }, at) => {
    const text = jsonText([name, input, readsTimes && interval]);
    const twin = latest.get(text);
    latest.set(text, at);
    return twin;
  });
}

function orderOf(end: Configuration): Placement[] {
  const order = [];
  for (let { by } = end; by !== undefined; by = by.parent.by) order.push({ call: by.call, before: by.parent.state });
  return order.reverse();
}

/** A model that allows an output in every state could not have failed. A few states of the order are tried. */
function judgedIn(order: readonly Placement[], lastState: string, model: Model): number {
  const states = [...new Set([...order.map(({ before }) => before), lastState])];
  const tried = [...states.slice(0, 4), ...states.slice(4).slice(-4)];
  return order.filter(({ call }) => tried.some((state) => !model.allows(state, call))).length;
}
