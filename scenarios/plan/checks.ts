/*
 * The checks that scenarios request. check/all.ts describes each one.
 */

/** The checks of every scenario, unless it explains why one does not apply. */
export const standardChecks: readonly string[] = [
  "linearizable",
  "watch",
  "leases",
  "serializable",
  "replicas",
  "durable",
  "progress",
];
