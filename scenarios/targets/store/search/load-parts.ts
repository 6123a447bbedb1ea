/*
 * The calls that a round can have. Calls are most of the cost of a simulated run, and few of those in a steady load meet a
 * fault. So each part aims a few calls at one moment, and the parts with many calls are rare.
 */

import { at } from "../../../plan/faults/timeline.ts";
import { between, oneOf, someOf, upTo, withProbability } from "../../../random-values.ts";
import { gets } from "../../../search/generate/workload/register.ts";
import {
  atEachNode,
  atTarget,
  type Part,
  type Scene,
  type Step,
  several,
  snapshotOperationsOf,
  snapshotsAt,
} from "./scene.ts";
import { largeWrites, newKeys, passingKeys, writes } from "./store-load.ts";

/** By the name that `features` of a plan has. */
export const loadParts = {
  eachSide: { percent: 90, stepsOf: eachSide },
  commits: { percent: 85, stepsOf: commits },
  backlog: { percent: 60, stepsOf: backlog },
  burst: { percent: 10, stepsOf: burst },
  largeValues: { percent: 10, stepsOf: largeValues },
  missedDelete: { percent: 55, stepsOf: missedDelete },
  readsAtReturn: { percent: 45, stepsOf: readsAtReturn },
  lastReads: { percent: 40, isClosing: true, stepsOf: lastReads },
  readsAfterNews: { percent: 15, stepsOf: readsAfterNews },
  steadyLoad: { percent: 1, stepsOf: steadyLoad },
} as const satisfies { readonly [name: string]: Part };

/** The victim gets a write as its outage begins; a leader keeps it in its log. The others get calls after their election. */
function eachSide(scene: Scene): Step[] {
  const { random, victim, fromMs, untilMs, sources } = scene;
  const lateMs = untilMs - upTo(random, (untilMs - fromMs) >> 1, 32);
  return [
    ...atTarget(scene, victim, { fromMs: fromMs + upTo(random, 32) - 2, calls: 1, sources: [newKeys(1)] }),
    { fromMs: lateMs, calls: 3, sources, ...besideVictim(scene) },
  ];
}

/** Calls that follow each other, so that some are just acknowledged and one waits for its sync when the outage begins. */
function commits({ random, fromMs, sources }: Scene): Step[] {
  return [sources, [newKeys(1), writes(1)]].map((own) => ({
    fromMs: fromMs - upTo(random, 64, 8),
    calls: 3,
    sources: own,
  }));
}

/**
 * So many writes that the others may cut their logs while the victim is away, perhaps after an operation. More writes come
 * while it catches up. If no node stays, the writes come before the outage.
 */
function backlog(scene: Scene): Step[] {
  const { random, victim, members, operations, beginMs, fromMs, untilMs, unitMs } = scene;
  const takesSnapshot = snapshotOperationsOf(scene).length > 0 && withProbability(random, 75);
  const calls = oneOf(random, takesSnapshot ? [4, 8, 14] : [8, 14, 20]);
  const sources = [writes(12), newKeys(1)];
  const electedMs = fromMs + Math.min(unitMs, untilMs - fromMs);
  const firstMs = victim === "all" || members.length === 1 ? beginMs : electedMs;
  const cutMs = between(random, { min: (electedMs + untilMs) >> 1, max: untilMs });
  // The election may still go on, so each node that can win it cuts its log.
  const others = members.filter((name) => name !== victim);
  const guesses = someOf(random, operations, random.below(2)).map((name) => at(cutMs).operation("leader", name));
  const caughtUpMs = untilMs + upTo(random, 2 * unitMs, unitMs >> 2);
  return [
    ...several(3, () => ({ fromMs: firstMs, calls, sources, ...besideVictim(scene) })),
    ...(takesSnapshot ? snapshotsAt(scene, others, cutMs) : guesses),
    {
      fromMs: untilMs - upTo(random, unitMs >> 2),
      untilMs: caughtUpMs,
      calls: oneOf(random, [2, 4, 2 * calls]),
      sources,
      ...besideVictim(scene),
    },
  ];
}

function besideVictim({ random, members, victim }: Scene): { readonly home?: number } {
  const others = [...members.keys()].filter((home) => members[home] !== victim);
  const [home] = someOf(random, others, 1);
  return home === undefined ? {} : { home };
}

/** Simultaneous calls fill windows, batches and queues. A deposed leader gets a longer log than its successor. */
function burst(scene: Scene): Step[] {
  const { random, victim, fromMs } = scene;
  const write = { fromMs: fromMs + oneOf(random, [1, 4, -upTo(random, 16)]), calls: 1, sources: [writes(1)] };
  const calls = withProbability(random, 20)
    ? between(random, { min: 150, max: 300 })
    : between(random, { min: 8, max: 48 });
  return several(calls, () => atTarget(scene, victim, write))
    .flat()
    .slice(0, calls);
}

/** A few of the largest values give all later rounds a large state. A victim that misses some gets them in one batch. */
function largeValues(scene: Scene): Step[] {
  const { random, beginMs, fromMs, untilMs, valueBytesMax } = scene;
  const large = { sources: [largeWrites(1, valueBytesMax)], ...besideVictim(scene) };
  return [
    { ...large, fromMs: beginMs, calls: 1 },
    { ...large, fromMs: oneOf(random, [beginMs, (fromMs + untilMs) >> 1]), calls: 3 },
  ];
}

/** Writes a key before the outage, and deletes it shortly before the victim returns. */
function missedDelete(scene: Scene): Step[] {
  const { random, beginMs, fromMs, untilMs } = scene;
  const deleteMs = untilMs - upTo(random, (untilMs - fromMs) >> 1, 64);
  return [{ fromMs: beginMs, untilMs: deleteMs, calls: 2, sources: [passingKeys(1)], ...besideVictim(scene) }];
}

/** Two nodes get a write, because one may be away. The victim may then handle a read before it learns of that write. */
function readsAtReturn(scene: Scene): Step[] {
  const { random, fromMs, untilMs } = scene;
  const one = { calls: 1, keys: 1 };
  const readMs = withProbability(random, 75)
    ? untilMs - upTo(random, 16)
    : between(random, { min: fromMs, max: untilMs });
  const write = { ...one, fromMs: readMs - between(random, { min: 60, max: 200 }), sources: [writes(1)] };
  return [
    ...someOf(random, atEachNode(scene, write), 2),
    ...atEachNode(scene, { ...one, fromMs: readMs, sources: [gets(1)] }),
  ];
}

/** The other parts can also leave a node with an old state, for example one that an operation has removed. */
function lastReads(scene: Scene): Step[] {
  const { random, untilMs, unitMs } = scene;
  return readsAtReturn({ ...scene, untilMs: untilMs + oneOf(random, [0, unitMs >> 1]) });
}

/** Reads just after a node has logged a change. A new leader, for example, may answer wrongly for a few milliseconds. */
function readsAfterNews(scene: Scene): Step[] {
  const { random, victim, fromMs, untilMs, unitMs } = scene;
  // Without a write just before the outage, an old state would give the right answer too.
  const written = { fromMs: fromMs - upTo(random, 128, 32), untilMs: fromMs - 16, calls: 3, sources: [writes(1)] };
  const times =
    victim === "all" ? { fromMs: untilMs + (unitMs >> 3), calls: 8 } : { fromMs, calls: oneOf(random, [3, 6]) };
  const reads = atEachNode(scene, { ...times, sources: [gets(1)], followsLog: true });
  return [written, ...reads].map((volley) => ({ ...volley, keys: 1 }));
}

/** Each node gets calls until the cluster has recovered. One of its two clients only reads, because a write would block it. */
function steadyLoad(scene: Scene): Step[] {
  const { beginMs, unitMs, sources, pace } = scene;
  const times = { fromMs: beginMs, untilMs: scene.untilMs + ((3 * unitMs) >> 1) };
  const factor = pace.plansDelays ? 1 : 4;
  return [
    ...atEachNode(scene, { ...times, calls: 16 * factor, sources: [gets(1)] }),
    ...atEachNode(scene, { ...times, calls: 8 * factor, sources }),
  ];
}
