/*
 * What a search adds for replicas that merge: wrong clocks, and the calls that show which write had seen which.
 */

import { isClockJump } from "../../../plan/faults/clock.ts";
import { isRepair, type PlannedFault } from "../../../plan/faults/faults.ts";
import { at } from "../../../plan/faults/timeline.ts";
import type { GenerationContext } from "../../../plan/scenario.ts";
import { oneOf, someOf, upTo, withProbability } from "../../../random-values.ts";
import { anyMember } from "../../../search/generate/swarm.ts";
import { merges, type Offer } from "../../../workloads/workload.ts";
import { jumpMs } from "./each-fault.ts";
import type { Choice } from "./parts.ts";
import { away, type Scene, type Stage, type Step, several } from "./scene.ts";
import { newKeys, readThenWrite } from "./store-load.ts";
import type { Volley } from "./volleys.ts";

/** Whether each node takes writes by itself, and merges them later. */
export const hasReplicas = (store: Offer): boolean => merges(store) || store.hasEdits === true;

/**
 * Such replicas often order their writes by the wall clock. So in half of the runs one clock is wrong from some fault on.
 */
export function lastingJump(stage: Stage, faults: readonly PlannedFault[]): PlannedFault[] {
  const random = stage.random.fork("wrongClock");
  const byMs = oneOf(random, [-jumpMs, jumpMs]);
  return someOf(
    random,
    faults.filter(({ fault }) => !isRepair(fault)),
    random.below(2),
  )
    .map(({ atMs }) => at(atMs).clockJump(anyMember({ ...stage, random }), byMs))
    .filter(({ fault }) => stage.allows(fault));
}

/**
 * A round in which one replica loses power during a slow sync, and then takes further writes. Its peers may have a write
 * that it has lost. A crash of all nodes cannot show that.
 */
export const loneLoss = (stage: Stage): Choice[] =>
  stage.outages.includes("powerLoss") && stage.members.length > 1
    ? [{ by: undefined, script: lossDuringSync, victim: anyMember(stage), lengthMs: 1, parts: [] }]
    : [];

function lossDuringSync(scene: Scene): Step[] {
  const { members, victim, beginMs, fromMs, unitMs } = scene;
  const writes = { sources: [newKeys(1)], home: members.indexOf(victim), stays: true } as const;
  return [
    at(beginMs).slowDisk(victim, 200),
    ...several(2, () => ({ ...writes, fromMs: fromMs - 150, calls: 1 })),
    ...away(scene, { by: "powerLoss", target: victim }, { fromMs, untilMs: fromMs + 1 }),
    at(fromMs).slowDisk(victim, 0),
    { ...writes, fromMs: fromMs + (unitMs >> 3), untilMs: fromMs + unitMs, calls: 6 },
  ];
}

/** So many faults of a run get keys, and each gets so many. */
const counts = { faults: 6, keys: 3 };

/**
 * "causal-convergence" orders two writes only if a read shows that the node of the second had the first, and a later write of
 * the key hides a wrong winner. So each of these keys gets only a few turns, in which a node reads it and then writes it. The
 * turns lie before, during and after one fault.
 *
 * @param unitMs the `failoverMs` of the store
 */
export function handovers(context: GenerationContext, unitMs: number): Volley[] {
  const { members, safetyMs, faults = [] } = context;
  const random = context.random.fork("handovers");
  const harms = faults.filter(({ fault }) => !isRepair(fault));
  const jumps = harms.filter(({ fault }) => isClockJump(fault.fault));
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
