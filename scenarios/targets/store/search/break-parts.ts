/*
 * The parts that break single connections around the outage of a round, while both of their ends keep running.
 */

import type { FaultOf, PlannedFault } from "../../../plan/faults/faults.ts";
import { anyClient, anyNode } from "../../../plan/faults/messages.ts";
import { at } from "../../../plan/faults/timeline.ts";
import { between, oneOf, upTo, withProbability } from "../../../random-values.ts";
import { type Scene, type Stage, type Step, several, snapshotsAt } from "./scene.ts";
import { ownUpdates, readThenWrite } from "./store-load.ts";
import type { Volley } from "./volleys.ts";

export type Point = FaultOf<"breakConnection">["point"];

/** Loses the next reply on a connection that this end has opened. */
export const lostReplyTo = (from: string) => at(0).breakConnection({ from, to: anyNode, point: "reply" });

/** By the name that `features` of a plan has. */
export const breakParts = {
  brokenReturn: { percent: 15, stepsOf: brokenReturn, example: lostReplyTo(anyNode) },
  lostAnswers: { percent: 20, stepsOf: lostAnswers, example: lostReplyTo(anyClient) },
} as const;

/**
 * A message is lost, arrives as the last one, or is cut. Many cuts are near its end, because the body of a short reply is
 * there. Some protocols end a message with the stream. So a stream ends in order only where a kill could end it too.
 */
export function breakAt(ms: number, how: { from: string; point: Point }, { random, allows }: Stage): PlannedFault {
  const anywhere = between(random, { min: 1, max: 99 });
  const percent = oneOf(random, [0, 0, 100, 100, 99, between(random, { min: 80, max: 99 }), anywhere]);
  const skip = oneOf(random, [0, 0, 1, random.below(how.point === "rareMessage" ? 8 : 4)]);
  const isOrderly = percent % 100 === 0 && withProbability(random, 50) && allows(at(ms).kill("n1").fault);
  const optional = { ...(skip > 0 && { skip }), ...(percent > 0 && { percent }), ...(isOrderly && { isOrderly }) };
  return at(ms).breakConnection({ ...how, to: anyNode, ...optional });
}

/** Returns only `ms` for a usual round. A storm has many outages, so it gets several random times instead. */
function momentsMs(ms: number, { random, fromMs, untilMs, unitMs }: Scene): number[] {
  const count = Math.floor((untilMs - fromMs) / (4 * unitMs));
  return count < 4 ? [ms] : several(count, () => between(random, { min: fromMs, max: untilMs }));
}

/** When the victim returns, nodes connect again, and send what they send only once, such as a request for missed entries. */
function brokenReturn(scene: Scene): Step[] {
  const { random, untilMs, unitMs } = scene;
  const point = oneOf(random, ["rareMessage", "rareMessage", "handshake"] as const);
  return momentsMs(untilMs, scene).flatMap((ms) => [
    ...several(upTo(random, 3), () => breakAt(ms, { from: anyNode, point }, scene)),
    { waitsUntilMs: ms + unitMs },
  ]);
}

/**
 * A write loses its answer just before the outage, and so may its first repetitions. A client that retries then repeats it
 * after a snapshot, a restart or an election.
 */
function lostAnswers(scene: Scene): Step[] {
  const { random, members, fromMs } = scene;
  const leadMs = upTo(random, 128, 16);
  const lost = (ms: number) => several(upTo(random, 3), () => ({ ...lostReplyTo(anyClient), atMs: ms }));
  return momentsMs(fromMs - leadMs, scene).flatMap((ms) => [
    ...(scene.watchesPuts
      ? watchedPut(ms + 1, { firstAt: "leader" })
      : [{ fromMs: ms - 64, untilMs: ms + 1, calls: 2, sources: [ownUpdates(1)], firstAt: "leader" } as const]),
    ...lost(ms),
    ...snapshotsAt(scene, withProbability(random, 50) ? members : [], ms + (leadMs >> 1)),
  ]);
}

/**
 * A put that runs twice shows only if a read sees its value, another put replaces it, and a later read sees it again. So
 * other clients read and replace its key, after pauses like those between retries. The final read is the last one.
 */
export function watchedPut(ms: number, where: Pick<Volley, "home" | "firstAt">): Volley[] {
  const pair = { ...where, calls: 2, sources: [readThenWrite(`r${ms}`)] };
  return [
    // Its read opens the connection before the fault.
    { ...pair, fromMs: ms - 64, untilMs: ms },
    ...[16, 64, 320].map((afterMs) => ({ ...pair, fromMs: ms + afterMs })),
  ];
}
