/*
 * What the setting `except` leaves out. An entry is a fault, a service, or one fault of one service, as in `db.failedSync`.
 */

import { type PointFaultKind, pointFaultKinds } from "../plan/folder-plan.ts";

/**
 * A kind of fault, the faults during a recovery, the default outages of more than ten seconds, EXDEV for /tmp, or the
 * copy of the files that each check gets.
 */
export type Exclusion = PointFaultKind | "recovery" | "longOutage" | "separateTmp" | "separateChecks";

/** All that `except` can name for one service, or for all. */
export const exclusions: readonly Exclusion[] = [
  ...pointFaultKinds,
  "recovery",
  "longOutage",
  "separateTmp",
  "separateChecks",
];

/** A list that names the broader kind also leaves out the special one. */
const broaderKinds: { readonly [Kind in Exclusion]?: PointFaultKind } = {
  failedRead: "failedWrite",
  separateTmp: "failedWrite",
  lostReply: "partition",
  lateRequest: "partition",
  peerPartition: "partition",
  shutDown: "kill",
  clockJump: "pause",
};

/** @param node absent: whether it is left out at all machines */
export function isExcepted(
  { except }: { readonly except: readonly string[] },
  kind: Exclusion,
  node?: string,
): boolean {
  const names = [kind, broaderKinds[kind] ?? kind];
  return names.some((name) => except.includes(name) || (node !== undefined && except.includes(`${node}.${name}`)));
}
