/*
 * The names of the checks that a plan can request. check/all.ts describes each one.
 */

const standard = ["linearizable", "watch", "leases", "serializable", "replicas", "durable", "progress"] as const;
const names = [...standard, "locks", "rights", "retention", "corruption", "lists"] as const;

export type CheckName = (typeof names)[number];

/** All checks, in the order in which they run. */
export const checkNames: readonly string[] = names;

export const isCheckName = (name: string): name is CheckName => checkNames.includes(name);

/** The checks of every scenario, unless it explains why one does not apply. */
export const standardChecks: readonly string[] = standard;

/** The checks of a user's list that need evidence. A list with all standard checks asks only for the further ones. */
export const askedChecksOf = (checks: readonly string[]): readonly string[] =>
  standard.every((name) => checks.includes(name)) ? checks.filter((name) => !standardChecks.includes(name)) : checks;
