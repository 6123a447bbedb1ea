/*
 * Which faults a point gets.
 */

import type { PointFault, PointFaultKind } from "../../plan/folder-plan.ts";
import { lossKinds } from "../../plan/hazards.ts";
import { isExcepted } from "../except.ts";
import { type TestFolder, testMachine } from "../folder.ts";
import type { Point, Step } from "../run/port.ts";

/** The faults of each call, beside the crashes. */
export const furtherFaults: { readonly [Call in Step["call"]]: readonly PointFaultKind[] } = {
  write: ["failedWrite", "fullDisk"],
  resize: ["failedWrite", "fullDisk"],
  create: ["failedWrite", "fullDisk"],
  rename: ["failedWrite"],
  remove: ["failedWrite"],
  sync: ["failedSync"],
  directorySync: ["failedSync"],
  read: [],
  chmod: [],
  utime: [],
  mmap: ["fullDisk"],
  msync: [],
  ipc: [],
  send: ["partition", "pause"],
  end: [],
};

/**
 * Each fault of a service costs a whole run, so only its syncs get every kind of power loss. A change in memory gets only
 * a kill: it cannot fail, and a power loss leaves the same files as at the next other point.
 */
export function faultsAt(place: Point, folder: TestFolder): PointFault[] {
  const { node, during, point, call, isInMemory, newBlocks = 1 } = place;
  const losses = node === testMachine || call === "sync" || call === "end" ? lossKinds : (["all"] as const);
  const formsOf = (fault: PointFault): PointFault[] => {
    if (fault.by === "powerLoss") return losses.map((loss) => ({ ...fault, loss }));
    if (fault.by === "fullDisk" && newBlocks === 0) return [];
    if (fault.by === "fullDisk" && newBlocks > 1) return [fault, { ...fault, freeBlocks: 1 }];
    // Only a power loss shows that a name has not reached the disk.
    const isOfName = fault.by === "failedSync" && call === "directorySync" && !isExcepted(folder, "powerLoss", node);
    return isOfName ? [fault, { ...fault, loss: "all" }] : [fault];
  };
  const kinds: readonly PointFaultKind[] = isInMemory ? ["kill"] : ["kill", "powerLoss", ...furtherFaults[call]];
  return kinds.filter((by) => !isExcepted(folder, by, node)).flatMap((by) => formsOf({ by, node, during, point }));
}
