/*
 * The names of the checks that a plan can request. check/all.ts describes each one.
 */
import { type StoreCheck, storeWorkloads } from "../workloads/index.ts";

const standard = ["linearizable", "watch", "leases", "serializable", "replicas", "durable", "progress"] as const;
/** The checks that apply to etcd's API. */
export const etcdChecks = [...standard, "locks", "rights", "retention", "corruption"] as const;
const names = [...etcdChecks, "convergence"] as const;

/** A workload of store files adds a check with its own name. */
export type CheckName = (typeof names)[number] | StoreCheck;

/** All checks, in the order in which they run. */
export const checkNames: readonly string[] = [...names, ...storeWorkloads.map(({ name }) => name)];

export const isCheckName = (name: string): name is CheckName => checkNames.includes(name);

/** The checks that report lost writes. */
export const lossChecks: readonly string[] = ["durable", "convergence"] satisfies CheckName[];

/** The checks of every scenario, unless it explains why one does not apply. */
export const standardChecks: readonly string[] = standard;

/** The checks of a user's list that need evidence. A list with all standard checks asks only for the further ones. */
export const askedChecksOf = (checks: readonly string[]): readonly string[] =>
  standard.every((name) => checks.includes(name)) ? checks.filter((name) => !standardChecks.includes(name)) : checks;
