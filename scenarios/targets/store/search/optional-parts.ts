/*
 * The parts that only some stores can have. They come from a random stream of their own, so a seed keeps its other faults
 * when a store file asks for one of them.
 */
import type { PlannedFault } from "../../../plan/faults/faults.ts";
import { at } from "../../../plan/faults/timeline.ts";
import { oneOf, upTo, withProbability } from "../../../random-values.ts";
import { anyMomentMs, oneVictim, type Part, restartAt, type Scene, type Step, several } from "./scene.ts";
import { writes } from "./store-load.ts";

/** By the name that `features` of a plan has. A store can have a part if it can have its example. */
export const optionalParts = {
  lateFileCalls: {
    percent: 30,
    isClosing: true,
    stepsOf: lateFileCalls,
    example: at(0).lateFileCalls("n1", { byMs: 1 }),
  },
  silentConnection: { percent: 40, stepsOf: silentConnection, example: at(0).silenceConnections("n1") },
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
