/*
 * Records the coverage points that a run reaches. Core has no global state, so its function `reached` is empty. A bundle
 * of the simulator replaces that module with this one (`recording-plugin.ts`).
 */
import type { CoveragePoint } from "../../../core/index.ts";

/** The coverage points of the current run. */
export interface Recording {
  /** The moment at which each point was first reached. */
  readonly moments: Map<CoveragePoint, number>;
  /** The current step, or the time of a cluster in milliseconds. 0 outside the phase with faults. */
  now: () => number;
}

let current: Recording | undefined;

/** Takes the place of core's empty function: notes the point if the condition is true. */
export function reached(point: CoveragePoint, when = true): void {
  if (when) note(point);
}

/** Separate from `reached`, so that V8 inlines only the test of the condition. */
function note(point: CoveragePoint): void {
  if (current !== undefined && !current.moments.has(point)) current.moments.set(point, current.now());
}

/** Calls `run`, and notes the points that core reaches meanwhile. */
export function record<Result>(recording: Recording, run: () => Result): Result {
  current = recording;
  try {
    return run();
  } finally {
    current = undefined;
  }
}
