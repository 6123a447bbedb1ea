/*
 * The pairs of a fault and a step that show the usual bugs of applications. A search of services tries them first.
 */

import type { PointFault } from "../../../plan/folder-plan.ts";
import { isCrash } from "../point-fault-table.ts";
import { isLong } from "../run/outages.ts";
import { isOfApplication } from "./first-losses.ts";
import { isRequest, isWithCommands, type KnownPoint } from "./step-kinds.ts";

/** One usual bug. A lower grade comes earlier. */
export interface Aim {
  readonly bug: string;
  readonly grade: number;
}

/** The grade of all other pairs. */
export const plainGrade = 2;

const isChange = ({ exchange }: KnownPoint): boolean => exchange?.role === "change";
const asksForChange = (point: KnownPoint): boolean =>
  isRequest(point) && (isChange(point) || point.exchange?.role === "draft");
/** Whether it is a kill at the point itself, with the usual outage. */
export const isShortKill = ({ by, forMs }: PointFault): boolean => by === "kill" && forMs === undefined;
const isLongPause = (fault: PointFault): boolean => fault.by === "pause" && isLong(fault);

/** The first row that fits counts. */
const aims: readonly (Aim & { fits(fault: PointFault, point: KnownPoint, isSuite: boolean): boolean | undefined })[] = [
  {
    bug: "a retry repeats a change",
    grade: 0,
    fits: ({ by }, point) => by === "lostReply" && isChange(point),
  },
  {
    bug: "a crash between two changes loses a job, or repeats it",
    grade: 0,
    fits: (fault, point) => isShortKill(fault) && isRequest(point) && isChange(point) && point.exchange?.followsChange,
  },
  {
    bug: "a lock expires between a read and its write",
    grade: 0,
    fits: (fault, point) => isLongPause(fault) && asksForChange(point) && point.exchange?.followsRead,
  },
  {
    bug: "a service turns an error into a wrong answer",
    grade: 0,
    fits: ({ by }, point, isSuite) =>
      by === "lostReply" && point.exchange !== undefined && isOfApplication(point, isSuite),
  },
  {
    bug: "a client does not survive the absence of its server",
    grade: 1,
    fits: ({ atUs }, point) => atUs !== undefined && point.exchange !== undefined,
  },
  {
    bug: "a lease expires before its holder acts",
    grade: 1,
    fits: (fault, point) => isLongPause(fault) && asksForChange(point),
  },
  {
    bug: "a restarted service has forgotten a change",
    grade: 1,
    fits: (fault, point) => isShortKill(fault) && (isChange(point) || asksForChange(point)),
  },
  {
    bug: "a confirmed change is not durable",
    grade: 1,
    fits: ({ by }, { call }) => by === "powerLoss" && call === "end",
  },
  {
    bug: "a crash damages a file",
    grade: 1,
    fits: (fault, { call }) => isCrash(fault) && call !== "send" && call !== "end",
  },
  {
    bug: "a deposed primary confirms a change",
    grade: 1,
    fits: (fault, point) => fault.by === "peerPartition" && isLong(fault) && isChange(point) && isWithCommands(point),
  },
  {
    bug: "a change arrives after its retry",
    grade: 1,
    fits: ({ by, forMs }, point) => by === "lateRequest" && forMs === undefined && isChange(point),
  },
];

/** No fault is aimed at a handshake. */
export const aimOf = (fault: PointFault, point: KnownPoint, isSuite: boolean): Aim | undefined =>
  point.exchange?.role === "handshake" ? undefined : aims.find(({ fits }) => fits(fault, point, isSuite));
