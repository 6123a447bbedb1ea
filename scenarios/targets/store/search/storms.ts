/*
 * The rounds that are storms: the moves of ../../generate/storm.ts, each with a few calls. Calls are most of the cost of a
 * run, so nearly all of these go to the node that a fault has just found to be the leader.
 */

import { at } from "../../../plan/faults/timeline.ts";
import { between, oneOf, someOf, upTo, withProbability } from "../../../random-values.ts";
import { absenceOf, type Move, type MoveName, moveOf, moveShares } from "../../../search/generate/storm.ts";
import { gets } from "../../../search/generate/workload/register.ts";
import { longOutageMs } from "./long-outages.ts";
import type { Choice } from "./parts.ts";
import { type Scene, type Stage, type Step, several, snapshotsAt } from "./scene.ts";
import { newKeys, writes } from "./store-load.ts";
import type { Volley } from "./volleys.ts";

/** A run is one storm. The time limits of its recovery allow for the length of a long outage. */
export const storms = ({ unitMs }: Stage): Choice[] => [
  { by: undefined, script: storm, victim: "leader", lengthMs: Math.min(40 * unitMs, longOutageMs), parts: [] },
];

interface Storm extends Scene {
  /** A write at the leader. */
  readonly write: Omit<Volley, "fromMs">;
}

export function storm(stage: Scene): Step[] {
  const { random, members, unitMs, canCompare } = stage;
  // Only a shared key shows a stale write, and a compare-and-set of a new key is the surest sign of a repeated one.
  const creates = canCompare && withProbability(random.fork("creates"), 50);
  const sources = creates ? [writes(1), newKeys(5)] : [writes(5), newKeys(1)];
  const scene: Storm = { ...stage, write: { calls: 1, keys: 1, sources, firstAt: "leader" } };
  // Each storm lacks some moves, so that the others follow each other more often.
  const lacking = someOf(random, [...new Set(moveShares)].slice(1), random.below(4));
  const names = moveShares.filter((name) => !lacking.includes(name));
  const syncMs = oneOf(random, [0, 0, unitMs >> 7, unitMs >> 6]);
  const steps: Step[] = syncMs === 0 ? [] : members.map((name) => at(scene.fromMs).slowDisk(name, syncMs));
  for (let ms = scene.fromMs; ms < scene.untilMs;) {
    // Users often state a `failoverMs` of several elections.
    const failoverMs = oneOf(random, [unitMs, unitMs, unitMs, unitMs >> 1]);
    const [name = "leaderAway"] = someOf(random, names, 1);
    const move = moveOf(name, ms, { ...scene, failoverMs });
    steps.push(...move.faults, ...loads[name](move, scene));
    ms = move.untilMs;
  }
  return steps;
}

/** A fault asks the nodes for their roles within this time. */
const askMs = 8;

const read = { calls: 1, keys: 1, sources: [gets(1)] } as const;

const writesAt = (ms: number, count: number, { random, write }: Storm): Volley[] =>
  several(count, () => ({ ...write, fromMs: ms + askMs + random.below(8) }));

/** A leader that is cut off keeps these writes in its log. Some tails are longer than a batch. */
const tail = ({ fromMs }: Move, scene: Storm): Volley[] =>
  writesAt(fromMs, oneOf(scene.random, [0, 1, 1, 2, 6]), scene);

/** The first write that finds the new leader makes the state of the old one stale, which then gets a read. */
function staleRead({ fromMs, untilMs }: Move, { random, members }: Scene): Volley[] {
  const writeMs = untilMs - ((untilMs - fromMs) >> 2);
  return [
    ...members.map((_, home) => ({ ...read, sources: [writes(1)], fromMs: writeMs, home })),
    { ...read, fromMs: untilMs - upTo(random, 16), firstAt: "leader" },
  ];
}

const loads: { readonly [Name in MoveName]: (move: Move, scene: Storm) => Step[] } = {
  leaderAway: (move, scene) => (withProbability(scene.random, 25) ? staleRead(move, scene) : tail(move, scene)),
  brokenElection: tail,
  shortTerm: ({ fromMs }, scene) => writesAt(fromMs, oneOf(scene.random, [1, 6, 10]), scene),
  rivals: () => [],
  lateAnswers: staleRead,
  brokenAppend: ({ fromMs }, { random, sources, write }) => [
    ...several(oneOf(random, [1, 2]), () => ({ ...write, calls: 2, fromMs: fromMs + askMs + random.below(16) })),
    { ...write, sources: oneOf(random, [sources, [gets(1)]]), calls: 2, fromMs: fromMs + askMs },
  ],
  catchUp(move, scene) {
    const { random, members, write } = scene;
    const { fromMs, untilMs } = absenceOf(move);
    const calls = oneOf(random, [3, 4, 8]);
    return [
      ...writesAt(move.fromMs, oneOf(random, [0, 2, 12]), scene),
      ...several(4, () => ({ ...write, calls, fromMs: fromMs + askMs })),
      ...snapshotsAt(scene, members, between(random, { min: (fromMs + untilMs) >> 1, max: untilMs })),
      ...writesAt(untilMs, random.below(3), scene),
    ];
  },
  newLeader: ({ fromMs }, scene) => [
    ...writesAt(fromMs - upTo(scene.random, 128, 32), 2, scene),
    { ...read, fromMs, firstAt: "nextLeader" },
  ],
};
