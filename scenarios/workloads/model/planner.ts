/*
 * Chooses the calls of a model and their keys, so that the search for the order of each key stays within its limit.
 *
 * If n calls overlap, a counter has one state after them, and a register one of n. A queue has one of n! states, and only
 * later calls show which. If their outcomes are unknown, even a set has one of 2^n. So a key gets only a few calls that
 * multiply its states.
 */
import { assert, type Random } from "../../../core/index.ts";
import { oneOf, someOf, withProbability } from "../../random-values.ts";
import { jsonText } from "../json.ts";
import type { Slot } from "../workload.ts";
import type { PlannedInvoke } from "./earlier-outputs.ts";
import { Model, type Rules } from "./rules.ts";

/** What a plan knows of one call of a model. */
export interface CallFacts {
  readonly name: string;
  readonly writes: boolean;
  readonly inputs?: readonly unknown[];
  /** The possible states multiply with such calls, as with those that add to a queue or a set. */
  readonly multiplies?: true;
  /** The name of the call whose output it needs. */
  readonly inputFrom?: string;
  /** It has `next`, which may read its times. */
  readonly isTimed?: true;
}

/** Clients share two keys, which are replaced after this many calls. That bounds the unknown outcomes of one search. */
const callsPerPair = 120;
const multiplyingCallsPerKey = 5;
/** A single object cannot be replaced. Each call that multiplies is followed by this many others, which empty a queue. */
const callsAfterMultiplying = 3;

/** Returns the calls of one plan. @param isSingle the store has only one object */
export function callPlanner(calls: readonly CallFacts[], isSingle: boolean, random: Random) {
  const keysOf = calls.some(({ multiplies }) => multiplies) ? shortLivedKeys : pairsOfKeys;
  const keyOf = isSingle ? () => 0 : keysOf(random);
  let othersDue = 0;
  return ({ id, isRead }: Slot) => {
    const fitting = preferring(calls, ({ writes }) => writes !== isRead);
    const [call] = someOf(
      random,
      preferring(fitting, ({ multiplies }) => !multiplies || othersDue <= 0),
      1,
    );
    assert(call !== undefined, "a model has a call");
    othersDue = isSingle && call.multiplies ? callsAfterMultiplying : othersDue - 1;
    const { name, ...rest } = plannedOf(call, calls, random, () => id);
    return { name, key: `m${keyOf(call, id)}`, ...rest };
  };
}

const editInputs = 1_000_000;

/** Returns the edits of one plan. The plan has their random inputs, so shrinking and drills repeat them. */
export const editPlanner =
  (calls: readonly CallFacts[], random: Random) =>
  ({ isRead }: Slot) => {
    const [call] = someOf(
      random,
      preferring(calls, ({ writes }) => writes !== isRead),
      1,
    );
    assert(call !== undefined, "a model has a call");
    const { name, ...rest } = plannedOf(call, calls, random, () => random.below(editInputs));
    return { name, key: "m0", ...rest };
  };

/** @param ownInput returns the input of a write without `inputs` */
function plannedOf(
  { name, writes, inputs = [], inputFrom }: CallFacts,
  calls: readonly CallFacts[],
  random: Random,
  ownInput: () => number,
): PlannedInvoke {
  const [input = writes ? ownInput() : null] = someOf(random, inputs, 1);
  const source = calls.find((call) => call.name === inputFrom);
  return { name, input, writes, ...(source && { from: plannedOf(source, calls, random, ownInput) }) };
}

const preferring = (calls: readonly CallFacts[], isPreferred: (call: CallFacts) => boolean): readonly CallFacts[] =>
  calls.some(isPreferred) ? calls.filter(isPreferred) : calls;

type KeyOf = (call: CallFacts, id: number) => number;

function pairsOfKeys(random: Random): KeyOf {
  let made = 0;
  return () => 2 * Math.floor(made++ / callsPerPair) + random.below(2);
}

/** A key has the id of its first call. Some calls return to an earlier key, to see what the faults have left of it. */
function shortLivedKeys(random: Random): KeyOf {
  const keys: number[] = [];
  let [current, left] = [0, 0];
  return ({ multiplies }, id) => {
    if (keys.length === 0 || (multiplies && left === 0)) {
      [current, left] = [id, multiplyingCallsPerKey];
      keys.push(id);
    }
    if (multiplies) left--;
    return !multiplies && withProbability(random, 30) ? oneOf(random, [current, ...keys]) : current;
  };
}

/** Only the pairs of the first few inputs are tried. */
const triedInputsMax = 6;
/** Four calls with an unknown outcome leave a register in one of 5 states, a sum in one of 11, and a set in one of 16. */
const fewStatesMax = 11;
/** Each lease may end before this time. */
const lateMs = 1e9;

/**
 * Whether four calls of this name with an unknown outcome can leave many states.
 *
 * @param inputs undefined: each call gets its own number
 * @throws TypeError for a mistake in the model
 */
export function multipliesStates(initial: unknown, rules: Rules, name: string, inputs: readonly unknown[] | undefined) {
  const model = new Model(rules);
  const leavesMany = (...row: readonly unknown[]): boolean => {
    const states = new Set([jsonText(initial, "model.initial has")]);
    for (const [at, input] of row.entries())
      for (const state of [...states]) {
        for (const after of model.after(state, { id: at, name, input, call: at, interval: [at, lateMs] }))
          states.add(after);
        if (states.size > fewStatesMax) return true;
      }
    return false;
  };
  if (inputs === undefined) return leavesMany(1, 2, 3, 4);
  const tried = inputs.slice(0, triedInputsMax);
  if (leavesMany(...tried.slice(0, 4))) return true;
  return tried.some((a, at) => tried.slice(0, at + 1).some((b) => leavesMany(a, b, a, b)));
}
