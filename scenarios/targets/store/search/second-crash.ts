/*
 * Two crashes of each node. The first tears a write in flight, and the second shows what the recovery has made of it. Only a
 * few writes come between the two, because a snapshot or a new file of the log would hide the harm. All nodes crash, because
 * an intact one would hide it too.
 */
import { at } from "../../../plan/faults/timeline.ts";
import { between, oneOf, someOf, upTo } from "../../../random-values.ts";
import { away, type Scene, type Step, several } from "./scene.ts";
import { newKeys, tornWrites } from "./store-load.ts";

export function secondCrash(scene: Scene): Step[] {
  const { random, fromMs, unitMs, valueBytesMax } = scene;
  const secondMs = fromMs + between(random, { min: 2 * unitMs, max: 3 * unitMs });
  return [
    ...several(3, () => ({ fromMs: fromMs + 1, calls: 3, sources: [tornWrites(1, valueBytesMax)] })),
    ...firstCrashes(scene),
    { fromMs: fromMs + unitMs, untilMs: secondMs - (unitMs >> 3), calls: 6, sources: [newKeys(1)] },
    ...crashOfAll(scene, secondMs),
  ];
}

/** A fault at a fixed time rarely falls between a write and its sync, and never if both are in one callback of Node. */
function firstCrashes(scene: Scene): Step[] {
  const { random, members, outages, fromMs, unitMs, allows } = scene;
  const how = { after: "syncStarted", by: "powerLoss", tears: true, forMs: unitMs >> 1 } as const;
  // They meet successive syncs. A leader's first one is spared, so that its followers get a write.
  const count = oneOf(random, [2, 2, 3]);
  const losses = members.map(() => at(fromMs).interrupt({ ...how, count }));
  const canTear = outages.includes("powerLoss") && losses.every(({ fault }) => allows(fault));
  return canTear ? losses : crashOfAll(scene, fromMs + upTo(random, 32, 4));
}

function crashOfAll(scene: Scene, fromMs: number): Step[] {
  const ways = scene.outages.filter((by) => by === "kill" || by === "powerLoss");
  return someOf(scene.random, ways, 1).flatMap((by) =>
    away(scene, { by, target: "all" }, { fromMs, untilMs: fromMs + 1 }),
  );
}
