/*
 * Numbers the coverage points, so that the points of a run are cheap to send between threads and to count.
 */
import { coveragePoints, reached as reachedInCore } from "../../../core/index.ts";
import { type Recording, reached } from "./point-recorder.ts";

/** A point's number is its position in this list. */
export const pointNames: readonly string[] = Object.keys(coveragePoints);
const numbers = new Map(pointNames.map((name, number) => [name, number]));

/** False when the simulator runs from its modules instead of a bundle. */
export const arePointsRecorded = reachedInCore === reached;

/** The points of one run, in the order in which it first reached them, and the moment of each. */
export interface ReachedPoints {
  readonly points: readonly number[];
  readonly moments: readonly number[];
}

export const pointsOf = ({ moments }: Recording): ReachedPoints => ({
  points: [...moments.keys()].map((name) => numbers.get(name) ?? 0),
  moments: [...moments.values()],
});
