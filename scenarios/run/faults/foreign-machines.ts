/*
 * The machines of a cluster that was running before the drill. They refuse each fault. A target replaces only the methods
 * of the faults that its user has allowed, so a new row in the table of faults cannot reach such a cluster.
 */

import { atOnce } from "../work.ts";
import type { Machines } from "./machines.ts";

function refuse(): never {
  throw new Error("a fault that is not allowed has reached a running cluster");
}

/** The repairs do nothing, because a healing calls all of them. @param reason why each fault is skipped */
export const foreignMachines = (names: readonly string[], reason: string): Machines => ({
  ...{ names, areForeign: true, shutdownMsPerPeer: 0, keepsUnsyncedData: false },
  ...{ whyNot: () => reason, stateOf: () => "running", isMember: () => true, candidates: refuse },
  ...{ kill: refuse, losePower: refuse, shutDown: refuse, start: refuse, pause: refuse, resume: () => false },
  ...{ cut: refuse, clog: refuse, slowLinks: refuse, setLinks: refuse, healLinks: () => atOnce() },
  ...{ slowDisk: refuse, failDisk: refuse, fillDisk: refuse, damageFiles: refuse },
  ...{ freeDisk: () => atOnce(), repairDisk: () => atOnce() },
  ...{ jumpClock: refuse, driftClock: refuse, restorePace: () => undefined },
  ...{ watch: refuse, endWaits: () => atOnce(), operator: undefined, operations: undefined, own: {} },
});
