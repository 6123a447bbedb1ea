/*
 * Chooses the calls of a model and their keys, so that the search for the order of each key stays within its limit.
 *
 * If n calls overlap, a counter has one state after them, and a register one of n. A queue has one of n! states, and only
 * later calls show which. So a key gets only a few calls whose order its state keeps.
 */
import { assert, type Random } from "../../../core/index.ts";
import { oneOf, someOf, withProbability } from "../../random-values.ts";
import type { Slot } from "../workload.ts";

/** What a plan knows of one call of a model. */
export interface CallFacts {
  readonly name: string;
  readonly writes: boolean;
  readonly inputs?: readonly unknown[];
  /** The state keeps the order of such calls, as a queue keeps that of its items. */
  readonly keepsOrder?: true;
}

/** Clients share two keys, which are replaced after this many calls. That bounds the unknown outcomes of one search. */
const callsPerPair = 120;
const orderedCallsPerKey = 5;
/** A single object cannot be replaced. Each call whose order it keeps is followed by this many others, which empty a queue. */
const callsAfterOrdered = 3;

/** Returns the calls of one plan. @param isSingle the store has only one object */
export function callPlanner(calls: readonly CallFacts[], isSingle: boolean, random: Random) {
  const keysOf = calls.some(({ keepsOrder }) => keepsOrder) ? shortLivedKeys : pairsOfKeys;
  const keyOf = isSingle ? () => 0 : keysOf(random);
  let othersDue = 0;
  return ({ id, isRead }: Slot) => {
    const fitting = preferring(calls, ({ writes }) => writes !== isRead);
    const [call] = someOf(
      random,
      preferring(fitting, ({ keepsOrder }) => !keepsOrder || othersDue <= 0),
      1,
    );
    assert(call !== undefined, "a model has a call");
    othersDue = isSingle && call.keepsOrder ? callsAfterOrdered : othersDue - 1;
    const [input = call.writes ? id : null] = someOf(random, call.inputs ?? [], 1);
    return { name: call.name, key: `m${keyOf(call, id)}`, input, writes: call.writes };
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
    const [input = call.writes ? random.below(editInputs) : null] = someOf(random, call.inputs ?? [], 1);
    return { name: call.name, key: "m0", input, writes: call.writes };
  };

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
  return ({ keepsOrder }, id) => {
    if (keys.length === 0 || (keepsOrder && left === 0)) {
      [current, left] = [id, orderedCallsPerKey];
      keys.push(id);
    }
    if (keepsOrder) left--;
    return !keepsOrder && withProbability(random, 30) ? oneOf(random, [current, ...keys]) : current;
  };
}
