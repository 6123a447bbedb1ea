/*
 * The faults that can come at a point. Their names are those of plans, of results and of the setting `except`.
 */

import type { CountedKind } from "../plan/fault-traits.ts";
import { type PointFault, type PointFaultKind, pointFaultKinds } from "../plan/folder-plan.ts";

interface Row {
  /** A folder without services gets only crashes and disk errors. */
  readonly effect: "crash" | "diskError" | "outage";
  /** Each point before one of these calls gets it. `search/faults-at.ts` has the conditions of the other faults. */
  readonly calls?: readonly string[];
  /** At a send, it also comes as a long outage. */
  readonly mayBeLong?: true;
  /** `except` leaves it out together with that fault. */
  readonly partOf?: PointFaultKind;
  /** The name with which `except` leaves it out without its parts. */
  readonly plainName?: string;
  /** Results count some of its forms under these names, which `except` takes for the whole fault. */
  readonly forms?: readonly CountedKind[];
  /** Its names in the `except` of a store file. Absent: neither rounds nor drills make it. */
  readonly inRounds?: readonly string[];
}

/** `run/outages.ts` makes them. */
export const pointFaultTable: { readonly [Kind in PointFaultKind]: Row } = {
  kill: { effect: "crash", mayBeLong: true, plainName: "plainKill", inRounds: ["kill"] },
  powerLoss: { effect: "crash", inRounds: ["powerLoss"] },
  failedWrite: {
    effect: "diskError",
    calls: ["write", "resize", "create", "rename", "remove"],
    inRounds: ["failFile"],
  },
  failedSync: { effect: "diskError", calls: ["sync", "directorySync"], inRounds: ["failSync", "failFile"] },
  fullDisk: { effect: "diskError", calls: ["write", "resize", "create", "mmap"], inRounds: ["fillDisk"] },
  failedRead: { effect: "diskError", calls: ["read"], partOf: "failedWrite" },
  partition: {
    effect: "outage",
    calls: ["send"],
    mayBeLong: true,
    plainName: "plainPartition",
    forms: ["cutOneWay"],
    inRounds: ["partition"],
  },
  pause: {
    effect: "outage",
    calls: ["send"],
    mayBeLong: true,
    plainName: "plainPause",
    forms: ["stall"],
    inRounds: ["pause", "stall"],
  },
  lostReply: { effect: "outage", partOf: "partition" },
  lateRequest: { effect: "outage", mayBeLong: true, partOf: "partition" },
  peerPartition: { effect: "outage", mayBeLong: true, partOf: "partition" },
  shutDown: { effect: "outage", partOf: "kill", inRounds: ["shutDown", "terminate"] },
  clockJump: { effect: "outage", partOf: "pause", forms: ["clockAhead", "clockBack"] },
};

/** In the order of the table. */
export const pointFaultsWith = (isWanted: (row: Row, kind: PointFaultKind) => unknown): PointFaultKind[] =>
  pointFaultKinds.filter((kind) => isWanted(pointFaultTable[kind], kind));

/** Whether the fault ends the processes of its machine at once. */
export const isCrash = ({ by }: Pick<PointFault, "by">): boolean => pointFaultTable[by].effect === "crash";

/** Whether the fault makes calls to a disk fail. */
export const isDiskError = ({ by }: Pick<PointFault, "by">): boolean => pointFaultTable[by].effect === "diskError";
