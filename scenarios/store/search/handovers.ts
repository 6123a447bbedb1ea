/*
 * The calls that a store with "causal-convergence" gets in each run. That promise orders two writes only if a read shows
 * that the node of the second had the first, and a later write of the key hides a wrong winner. So each key here gets only
 * a few turns, in which a node reads it and then writes it. The turns lie before, during and after one fault.
 */
import { type OperationSource, uniqueValue } from "../../generate/workload/source.ts";
import { isRepair } from "../../plan/faults.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { oneOf, someOf, upTo, withProbability } from "../../random-values.ts";
import { several } from "./scene.ts";
import type { Volley } from "./volleys.ts";

/** So many faults of a run get keys, and each gets so many. */
const counts = { faults: 6, keys: 3 };

/** @param unitMs the `failoverMs` of the store */
export function handovers(context: GenerationContext, unitMs: number): Volley[] {
  const { members, safetyMs, faults = [] } = context;
  const random = context.random.fork("handovers");
  const harms = faults.filter(({ fault }) => !isRepair(fault));
  // A wrong clock is the usual reason why a write loses to an older one.
  const jumps = harms.filter(({ fault }) => fault.fault === "clockJump");
  const moments = [...someOf(random, jumps, 2), ...someOf(random, harms, counts.faults)].slice(0, counts.faults);
  const stepMs = (): number => upTo(random, unitMs, Math.max(1, unitMs >> 4));
  return moments
    .flatMap(({ atMs }) => several(counts.keys, () => atMs))
    .flatMap((faultMs, position) => {
      let atMs = faultMs + oneOf(random, [-stepMs(), 1]);
      let home = random.below(members.length);
      return Array.from({ length: oneOf(random, [2, 2, 3, 4]) }, (_, turn): Volley => {
        const source = readThenWrite(`h${position}`, turn > 0 && withProbability(random, 20));
        if (turn > 0) atMs += stepMs();
        if (withProbability(random, 75))
          home = (home + 1 + random.below(Math.max(1, members.length - 1))) % members.length;
        return { fromMs: Math.min(atMs, safetyMs - 1), calls: 2, sources: [source], home, stays: true };
      });
    });
}

const readThenWrite = (key: string, deletes: boolean): OperationSource => ({
  name: "handovers",
  weight: 1,
  begin() {
    let calls = 0;
    return (call) => {
      if (calls++ === 0) return { op: "range", key };
      return deletes ? { op: "deleteRange", key } : { op: "put", key, value: uniqueValue(call) };
    };
  },
});
