/*
 * The faults that a store can have. `except` of its file names a single fault, or a whole kind.
 */
import { promisedFaults } from "../plan/fault-fields.ts";
import type { FaultName } from "../plan/faults.ts";
import type { StoreFault } from "./store.ts";

/** A fault without a row needs etcd's API, its files or its log. */
export const faultKinds: { readonly [Name in FaultName]?: StoreFault | "repair" } = {
  kill: "kill",
  killAll: "kill",
  terminate: "kill",
  shutDown: "kill",
  pause: "pause",
  stall: "pause",
  clockJump: "clockJump",
  clockDrift: "clockJump",
  isolate: "partition",
  cutOneWay: "partition",
  partition: "partition",
  linkLaw: "slowLinks",
  slowLinks: "slowLinks",
  clogLinks: "slowLinks",
  delayLink: "slowLinks",
  lagConnections: "slowLinks",
  slowDisk: "slowDisk",
  slowFile: "slowDisk",
  failSync: "failingDisk",
  failFile: "failingDisk",
  fillDisk: "failingDisk",
  restart: "repair",
  resume: "repair",
  healNetwork: "repair",
  mendDisk: "repair",
  healAll: "repair",
};

const faultsWithoutKind = ["interrupt", "damageDisk", "operation"];

/** Whether the nodes of some store file can have this fault. */
export const appliesToStores = (name: FaultName): boolean => name in faultKinds || faultsWithoutKind.includes(name);

/** The kinds come first. A name that is both, such as `kill`, stands for the kind. */
export const faultNamesOfStores: readonly string[] = [
  ...new Set([
    ...promisedFaults,
    ...Object.entries(faultKinds).flatMap(([name, kind]) => (kind === "repair" ? [] : name)),
    ...faultsWithoutKind,
  ]),
];
