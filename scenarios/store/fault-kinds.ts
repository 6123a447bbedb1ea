/*
 * The faults that a store can have. `except` of its file names a single fault, or a whole kind.
 */
import { promisedFaults } from "../plan/fault-fields.ts";
import { type FaultName, faultsWith, faultTable } from "../plan/faults.ts";

/** Whether the nodes of some store file can have this fault. */
export const appliesToStores = (name: FaultName): boolean => faultTable[name].traits.stores !== "never";

/** The kinds come first. A name that is both, such as `kill`, stands for the kind. */
export const faultNamesOfStores: readonly string[] = [
  ...new Set([...promisedFaults, ...faultsWith(({ stores }) => stores !== "always" && stores !== "never")]),
  "longOutage",
];
