/*
 * The parts that only some stores can have. They come from a random stream of their own, so a seed keeps its other faults
 * when a store file asks for one of them.
 */
import type { PlannedFault } from "../../../plan/faults/faults.ts";
import { at } from "../../../plan/faults/timeline.ts";
import { between, oneOf, upTo, withProbability } from "../../../random-values.ts";
import { anyMember } from "../../../search/generate/swarm.ts";
import { breakParts } from "./break-parts.ts";
import { anyMomentMs, atEachNode, oneVictim, type Part, restartAt, type Scene, type Step, several } from "./scene.ts";
import { writes } from "./store-load.ts";

export const hourMs = 3_600_000;

/** By the name that `features` of a plan has. A store can have a part if it can have its example. */
export const optionalParts = {
  lateFileCalls: {
    percent: 30,
    isClosing: true,
    stepsOf: lateFileCalls,
    example: at(0).lateFileCalls("n1", { byMs: 1 }),
  },
  silentConnection: { percent: 40, stepsOf: silentConnection, example: at(0).silenceConnections("n1") },
  wrongClock: { percent: 6, stepsOf: anyWrongClock, example: at(0).wrongClock("n1", hourMs) },
  ...breakParts,
} as const satisfies { readonly [name: string]: Part & { readonly example: PlannedFault } };

/**
 * Only calls that are in flight together can overtake each other, so some writes of one key overlap at the end of the round.
 * A crash of all nodes may follow, before a later write or sync hides their order.
 */
function lateFileCalls(scene: Scene): Step[] {
  const { random, members, beginMs, untilMs, unitMs, outages } = scene;
  const how = { byMs: upTo(random, Math.min(200, unitMs >> 3), 4), percent: oneOf(random, [25, 50]) };
  const fromMs = untilMs + unitMs;
  const write = { fromMs, calls: 1, keys: 1, sources: [writes(1)], home: random.below(members.length) };
  const crashes = outages.includes("powerLoss") ? (["powerLoss"] as const) : outages;
  const crashMs = fromMs + 128 + 8 * how.byMs;
  return [
    ...members.map((name) => at(beginMs).lateFileCalls(name, how)),
    ...several(3, (): Step => ({ ...write, firstAt: "leader" })),
    ...(withProbability(random, 70) ? restartAt({ ...scene, outages: crashes }, "all", crashMs) : []),
  ];
}

/** The outage would end the connection, so it mostly goes silent afterwards. */
function silentConnection(scene: Scene): Step[] {
  const { random, untilMs, unitMs } = scene;
  const ms = oneOf(random, [anyMomentMs(scene), untilMs + unitMs, untilMs + unitMs]);
  return [at(ms).silenceConnections(oneVictim(scene), { connection: random.below(840) })];
}

function anyWrongClock(scene: Scene): Step[] {
  const { random, members, freeMs } = scene;
  const targets = oneOf(random, [[oneVictim(scene)], [anyMember(scene)], ["leader"], members]);
  return wrongClocks(scene, targets, oneOf(random, [1, -1]), oneOf(random, [freeMs, anyMomentMs(scene)]));
}

/**
 * These clocks are wrong by hours for the rest of the round. Each node gets writes meanwhile, so that it stores or sends the
 * wrong time. A run begins twelve hours after the start of its certificates.
 */
export function wrongClocks(scene: Scene, targets: readonly string[], sign: 1 | -1, ms: number): Step[] {
  const byMs = sign * between(scene.random, { min: hourMs, max: 6 * hourMs });
  return [
    ...targets.map((target) => at(ms).wrongClock(target, byMs)),
    ...atEachNode(scene, { fromMs: ms + 4, untilMs: ms + (scene.unitMs >> 1), calls: 2, sources: [writes(1)] }),
  ];
}
