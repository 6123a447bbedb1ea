/*
 * All parts that a round can have, and the choices that make up one round.
 */
import type { Outage } from "../../../search/generate/outages.ts";
import { faultParts } from "./fault-parts.ts";
import { loadParts } from "./load-parts.ts";
import { operations } from "./operation-parts.ts";
import { optionalParts } from "./optional-parts.ts";
import type { Part } from "./scene.ts";
import { stepParts } from "./step-parts.ts";

export const parts = {
  ...loadParts,
  ...faultParts,
  ...stepParts,
  operations: { percent: 85, stepsOf: operations },
  ...optionalParts,
};
export type PartName = keyof typeof parts;

/** In the order in which a round adds them. */
export const partNames = Object.keys(parts)
  .filter((name): name is PartName => name in parts)
  .sort((a, b) => Number("isClosing" in parts[a]) - Number("isClosing" in parts[b]));

/** What distinguishes one round from another. */
export interface Choice {
  /** Undefined: the script takes the place of the outage. */
  readonly by: Outage | undefined;
  /** Absent: an episode of any class of faults. */
  readonly script?: Part["stepsOf"] | undefined;
  readonly victim: string;
  readonly lengthMs: number;
  readonly parts: readonly PartName[];
  readonly pattern?: string;
}
