/*
 * Names the rare situations that simulations should reach. The code marks each one with one call of `reached`.
 */
import { clusterPoints } from "./cluster-points.ts";
import { raftPoints } from "./raft-points.ts";
import { storagePoints } from "./storage-points.ts";
import { storePoints } from "./store-points.ts";

/** One sentence for each point, by its name: `area/situation`. */
export const coveragePoints = { ...raftPoints, ...clusterPoints, ...storagePoints, ...storePoints } as const;

export type CoveragePoint = keyof typeof coveragePoints;
