/*
 * The names of the checks that a plan can request. check/all.ts describes each one.
 */

const standard = ["linearizable", "watch", "leases", "serializable", "replicas", "durable", "progress"] as const;
const names = [...standard, "locks", "rights", "retention", "corruption"] as const;

export type CheckName = (typeof names)[number];

/** All checks, in the order in which they run. */
export const checkNames: readonly string[] = names;

export const isCheckName = (name: string): name is CheckName => checkNames.includes(name);

/** The checks of every scenario, unless it explains why one does not apply. */
export const standardChecks: readonly string[] = standard;
