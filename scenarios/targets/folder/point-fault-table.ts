/*
 * The faults that can come at a point. Plans record them under these names.
 */

import type { PointFault, PointFaultKind } from "../../plan/folder-plan.ts";

interface Row {
  /** A folder without services gets only crashes and disk errors. */
  readonly effect: "crash" | "diskError" | "outage";
  /** Each point before one of these calls gets it. `search/faults-at.ts` has the conditions of the other faults. */
  readonly calls?: readonly string[];
  /** At a send, it also comes as a long outage. */
  readonly mayBeLong?: true;
  /** Neither rounds nor drills make it. */
  readonly isOnlyAtPoints?: true;
}

/** `run/outages.ts` makes them. */
export const pointFaultTable: { readonly [Kind in PointFaultKind]: Row } = {
  kill: { effect: "crash", mayBeLong: true },
  powerLoss: { effect: "crash" },
  failedWrite: { effect: "diskError", calls: ["write", "resize", "create", "rename", "remove"] },
  failedSync: { effect: "diskError", calls: ["sync", "directorySync"] },
  fullDisk: { effect: "diskError", calls: ["write", "resize", "create", "mmap"] },
  failedRead: { effect: "diskError", calls: ["read"], isOnlyAtPoints: true },
  partition: { effect: "outage", calls: ["send"], mayBeLong: true },
  pause: { effect: "outage", calls: ["send"], mayBeLong: true },
  lostReply: { effect: "outage", isOnlyAtPoints: true },
  lateRequest: { effect: "outage", mayBeLong: true, isOnlyAtPoints: true },
  peerPartition: { effect: "outage", mayBeLong: true, isOnlyAtPoints: true },
  shutDown: { effect: "outage" },
  clockJump: { effect: "outage", isOnlyAtPoints: true },
};

/** In the order of the table. */
export const pointFaultsWith = (isWanted: (row: Row, kind: PointFaultKind) => unknown): PointFaultKind[] =>
  (Object.keys(pointFaultTable) as PointFaultKind[]).filter((kind) => isWanted(pointFaultTable[kind], kind));

/** Whether the fault ends the processes of its machine at once. */
export const isCrash = ({ by }: Pick<PointFault, "by">): boolean => pointFaultTable[by].effect === "crash";

/** Whether the fault makes calls to a disk fail. */
export const isDiskError = ({ by }: Pick<PointFault, "by">): boolean => pointFaultTable[by].effect === "diskError";
