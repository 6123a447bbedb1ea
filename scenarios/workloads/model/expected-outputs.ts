/*
 * Finds the call with the wrong output, and the outputs that would have been right.
 *
 * A model only accepts or rejects an output. So the candidates are guessed from the states of the legal orders, and a
 * search around the call then proves each one. An output that no state suggests stays unknown.
 */
import { isRecord } from "../../shape.ts";
import { jsonText } from "../json.ts";
import { outputsShownMax } from "../wrong-answer.ts";
import type { Model, ModelCall, Placement } from "./rules.ts";

/** A legal order, and the state after it. */
export interface Order {
  readonly placements: readonly Placement[];
  readonly state: string;
}

/** The end of a search without success. */
export interface DeadEnd {
  /** The first return that no order gets past. */
  readonly rejected: ModelCall;
  /** Some orders of all calls that had returned before it. The first is the longest. */
  readonly orders: readonly [Order, ...Order[]];
}

/** Searches the calls from that state. Returns the position of the first return that it does not get past. */
export type Reach = (state: string, calls: readonly ModelCall[]) => number;

export interface WrongOutput {
  readonly call: ModelCall;
  /** Empty if no candidate fits. */
  readonly expected: readonly unknown[];
}

/** The limits of the whole explanation, and of its parts. */
const stepsMax = 30_000;
const suspectsMax = 4;
const statesMax = 16;
const partsMax = 60;
/** The search may also reorder so many calls that had returned before the suspect began. */
const earlierCallsMax = 12;
const reorderedMax = 200;

/**
 * The rejected call can be right. For example, a read sees the effect of an overlapping add, whose own output is wrong. So
 * the wrong call is the one whose correction lets the order go on furthest, and in doubt the rejected one.
 */
export function wrongOutputOf(end: DeadEnd, all: readonly ModelCall[], model: Model, reach: Reach): WrongOutput {
  const { rejected, orders } = end;
  const stuckAt = rejected.ret ?? 0;
  const open = all.filter(({ call, ret = -1 }) => call < stuckAt && ret > stuckAt);
  const horizon = open.reduce((last, { ret = 0 }) => Math.max(last, ret), stuckAt);
  const known = all.filter(({ call }) => call < horizon);
  const lastStep = model.steps + stepsMax;
  const unplaced = open.filter((it) => !model.isRead(it) && !orders[0].placements.some(({ call }) => call === it));
  let best = { call: rejected, expected: [] as unknown[], reached: 0 };
  for (const suspect of [rejected, ...unplaced].slice(0, suspectsMax)) {
    if (best.reached > horizon) break;
    const ofOrders = orders.map((order) => windowOf(order, suspect, known));
    const windows = [...new Map(ofOrders.map((it) => [`${it.calls.map(({ id }) => id)} ${it.start}`, it])).values()];
    const states = [...new Set(ofOrders.flatMap((it) => it.states))].slice(0, statesMax);
    const later = (windows[0]?.calls ?? [])
      .filter((it) => it !== suspect && it.call < stuckAt && (it.ret ?? Infinity) > stuckAt)
      .slice(-statesMax)
      .flatMap((call) => model.after(orders[0].state, call).slice(0, 2));
    const guessed = candidatesOf(suspect, [...new Set([...states, ...later])], all, model);
    // Another order of the last calls can let the suspect return one of their inputs.
    const inputs = (windows[0]?.calls ?? [])
      .filter((it) => it.call < stuckAt && !model.isRead(it) && guessed.some((one) => kindOf(one) === kindOf(it.input)))
      .slice(-statesMax)
      .map(({ input }) => input);
    for (const output of new Map([...guessed, ...inputs].map((it) => [jsonText(it), it])).values()) {
      const isComplete = best.reached > horizon && best.expected.length > outputsShownMax;
      if (isComplete || model.steps > lastStep) break;
      let reached = 0;
      for (const { start, calls } of windows) {
        if (reached > horizon || model.steps > lastStep) break;
        const corrected = calls.map((it) => (it === suspect ? { ...it, output } : it));
        reached = Math.max(reached, Math.min(unlessRefused(() => reach(start, corrected)) ?? 0, horizon + 1));
      }
      if (reached <= (suspect.ret ?? 0)) continue;
      if (reached > best.reached) best = { call: suspect, expected: [output], reached };
      else if (reached === best.reached && best.call === suspect) best.expected.push(output);
    }
  }
  return { call: best.call, expected: best.expected.slice(0, outputsShownMax + 1) };
}

/** The end of an order: its first state, its states from the last one back, and its calls with those that have no place. */
function windowOf({ placements, state }: Order, suspect: ModelCall, known: readonly ModelCall[]) {
  const overlapping = placements.findIndex(({ call }) => (call.ret ?? -1) > suspect.call);
  const first = overlapping < 0 ? placements.length : overlapping;
  const from = Math.max(0, first - earlierCallsMax, placements.length - reorderedMax);
  const fixed = new Set(placements.slice(0, from).map(({ call }) => call));
  const states = [...placements.slice(from).map(({ before }) => before), state];
  return { start: states[0] ?? state, states: states.toReversed(), calls: known.filter((it) => !fixed.has(it)) };
}

/** The guesses that the model allows in one of these states. */
function candidatesOf(call: ModelCall, states: readonly string[], all: readonly ModelCall[], model: Model): unknown[] {
  const { ret: _, output, ...sent } = call;
  const seen = all.flatMap((it) => (it.name === call.name && it.ret !== undefined ? [it.output] : []));
  const allowed = new Map<string, unknown>();
  for (const state of states) {
    const next = model.after(state, sent).slice(0, 2);
    const parts = [null, true, false, call.input, ...[state, ...next].flatMap((it) => partsOf(JSON.parse(it)))];
    for (const guess of [...parts, ...variantsOf(output, parts), ...seen.slice(-partsMax)]) {
      const text = jsonText(guess);
      if (!allowed.has(text) && unlessRefused(() => model.allows(state, { ...call, output: JSON.parse(text) })))
        allowed.set(text, JSON.parse(text));
    }
  }
  // A model that compares only the length would also take "" for [].
  const kinds = new Set([null, ...seen].map(kindOf));
  const usual = [...allowed.values()].filter((it) => kinds.has(kindOf(it)));
  return usual.length > 0 ? usual : [...allowed.values()];
}

const kindOf = (json: unknown): string => (json === null ? "null" : Array.isArray(json) ? "array" : typeof json);

/** A value, its members, its keys and its size, with the outer ones first. */
function partsOf(json: unknown): unknown[] {
  const parts = [json];
  for (let at = 0; at < parts.length && parts.length < partsMax; at++) {
    const part = parts[at];
    if (Array.isArray(part)) parts.push(part.length, ...part.slice(-1), ...part.slice(0, partsMax / 4));
    else if (isRecord(part)) parts.push(...Object.values(part).slice(0, partsMax / 4), Object.keys(part));
  }
  return parts;
}

/** The received object or pair, with one of its members replaced by null or by a part of the same kind. */
function variantsOf(output: unknown, parts: readonly unknown[]): unknown[] {
  const like = (member: unknown) =>
    parts.filter((it) => it === null || member === null || kindOf(it) === kindOf(member));
  if (isRecord(output))
    return Object.entries(output)
      .slice(0, 4)
      .flatMap(([field, member]) => like(member).map((part) => ({ ...output, [field]: part })));
  if (!Array.isArray(output) || output.length > 2) return [];
  return output.flatMap((member, at) => like(member).map((part) => output.with(at, part)));
}

/** A model need not handle an output that no server gives. If it throws, the guess is wrong. */
export function unlessRefused<Result>(work: () => Result): Result | undefined {
  try {
    return work();
  } catch (error) {
    if (error instanceof TypeError) return undefined;
    throw error;
  }
}
