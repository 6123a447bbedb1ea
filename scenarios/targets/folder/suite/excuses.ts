/*
 * The names under which results count the failures of a test suite that are no findings.
 */

/** A run has at most one of these, for the suite beside the faults. */
export const interruptions = {
  refused: "an error status",
  broken: "a broken request",
  killed: "a fault of its container",
  late: "a delay",
} as const;

/** A run has at most one of these, for the suite after the recovery. */
export const lateExcuses = {
  leftovers: "data that an interrupted test had left",
  slow: "a slow recovery",
  expired: "data that had expired",
} as const;
