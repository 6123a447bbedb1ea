/*
 * Decides from one round whether a loop waits: it changes nothing but counters, and no counter can make it leave.
 *
 * A real timer has interrupted such a loop, so its counters differ from run to run. But the state of each later round can
 * be computed. All runs skip to the same one: the round in which the widest counter reaches a round number.
 */

import { bytesIn, isInteger, type Place } from "../processor/contract/places.ts";
import { DataFlow, type Executed, risingMax, trendsOfCounter } from "./data-flow.ts";
import { integerOf, type Snapshot } from "./snapshots.ts";

/** One round of a loop, with all places that it uses, and their values around it. */
export interface Round {
  readonly executed: readonly Executed[];
  readonly places: readonly Place[];
  readonly before: Snapshot;
  readonly after: Snapshot;
  /** No real timer has chosen this round, so none is skipped. */
  readonly isRepeatable: boolean;
}

/** An integer that grows by the same step in each round. */
export interface Counter extends Place {
  readonly value: bigint;
  readonly step: bigint;
}

/** A wide counter skips to a multiple of so many rounds. */
const skippedRounds = 2n ** 40n;
/** No processor makes so many rounds before the limit of CPU time ends the run. */
const realRoundsMax = 2n ** 37n;
/** So many rounds take months. An overflow after them does not count as an end of the loop. */
const endlessRounds = 2n ** 56n;

/**
 * Returns the counters with the values at which all runs go on, or undefined if the loop may end by itself.
 * All that the loop derives from them is right again after one further round.
 */
export const settledCounters = (round: Round): readonly Counter[] | undefined =>
  // The second attempt is for code that checks each addition, such as a debug build of Rust.
  settle(round, false) ?? settle(round, true);

function settle(round: Round, excludesOverflow: boolean): readonly Counter[] | undefined {
  const { before, after, places } = round;
  const varying = new Set([...after.keys()].filter((at) => before.get(at) !== after.get(at)));
  const flowThrough = (counters: readonly Counter[]): DataFlow => {
    const flow = new DataFlow(excludesOverflow);
    for (const at of varying) flow.trends.set(at, "unknown");
    for (const counter of counters) flow.set(counter, trendsOfCounter(counter.step, counter.sizeBytes));
    for (const each of round.executed) flow.follow(each);
    return flow;
  };
  const widestFirst = places.filter(isInteger).sort((a, b) => b.sizeBytes - a.sizeBytes || a.at - b.at);
  // Each pass assumes trends before a round, and weakens those that are not true after it. The last pass is the induction.
  let counters = apart(widestFirst.flatMap((place) => counterAt(place, round)));
  let flow = flowThrough(counters);
  const holds = (counter: Counter): boolean => flow.stepOf(counter) === counter.step;
  while (!counters.every(holds) || [...flow.trends.keys()].some((at) => !varying.has(at))) {
    // Weaker assumptions cannot repair that.
    if (counters.length === 0 && !flow.keepsPath) return undefined;
    counters = counters.flatMap((counter) => lowerPartsOf(counter, round).find(holds) ?? []);
    for (const at of flow.trends.keys()) varying.add(at);
    flow = flowThrough(counters);
  }
  if (!flow.keepsPath || [...flow.trends.values()].includes("unknown")) return undefined;
  const rounds = round.isRepeatable ? 0n : roundsToSkip(counters);
  if (rounds === undefined) return undefined;
  if (flow.rising.some(({ value, step }) => value + (rounds + endlessRounds) * step >= risingMax)) return undefined;
  return counters.map((counter) => ({ ...counter, value: counter.value + rounds * counter.step }));
}

/** Returns none if the place has not changed. */
function counterAt(place: Place, { before, after }: Round): Counter[] {
  const valueIn = (snapshot: Snapshot): bigint => integerOf(bytesIn(place).flatMap((at) => snapshot.get(at) ?? []));
  const step = BigInt.asUintN(8 * place.sizeBytes, valueIn(after) - valueIn(before));
  return step === 0n ? [] : [{ ...place, value: valueIn(after), step }];
}

/** The counter itself comes first. A narrow counter is often copied as a part of a wider integer. */
const lowerPartsOf = ({ at, sizeBytes: widest }: Counter, round: Round): Counter[] =>
  [8, 4, 2, 1].flatMap((sizeBytes) => (sizeBytes <= widest ? counterAt({ at, sizeBytes }, round) : []));

/** Drops each counter that overlaps an earlier one. */
const apart = (counters: readonly Counter[]): Counter[] =>
  counters.filter(
    (it) => it === counters.find(({ at, sizeBytes }) => at < it.at + it.sizeBytes && it.at < at + sizeBytes),
  );

/** The rounds after which a counter has the same value again. */
const periodOf = ({ sizeBytes, step }: Counter): bigint => 2n ** BigInt(8 * sizeBytes) / (step & -step);

/** Returns undefined if another run could skip to another round. */
function roundsToSkip(counters: readonly Counter[]): bigint | undefined {
  for (const { sizeBytes, value, step } of counters) {
    const signedStep = BigInt.asIntN(64, step);
    if (sizeBytes < 8 || signedStep !== BigInt.asIntN(18, step)) continue;
    // This one never wraps around, so it must move forward.
    const stride = signedStep < 0n ? -signedStep : signedStep;
    const distance = BigInt.asIntN(64, signedStep < 0n ? -value : value);
    const made = (distance - (((distance % stride) + stride) % stride)) / stride;
    const sinceBorder = (made + skippedRounds / 2n) & (skippedRounds - 1n);
    // An earlier alarm could have found the counter before the border between two targets, or before its overflow.
    if (sinceBorder < realRoundsMax || distance - realRoundsMax * stride < -(2n ** 63n)) return undefined;
    return skippedRounds + skippedRounds / 2n - sinceBorder;
  }
  // All periods are powers of two, so the counter with the longest one decides the values of the others.
  const [slowest] = counters.toSorted((a, b) => Number(periodOf(b) - periodOf(a)));
  if (slowest === undefined) return 0n;
  const { sizeBytes, value, step } = slowest;
  const wanted = 2n ** BigInt(8 * sizeBytes - 2);
  let rounds = 0n;
  // Each bit of the number of rounds sets one bit of the counter, and leaves the lower ones alone.
  for (let bit = 1n; bit < periodOf(slowest); bit *= 2n) {
    if (((value + rounds * step) ^ wanted) & (bit * (step & -step))) rounds += bit;
  }
  return rounds;
}
