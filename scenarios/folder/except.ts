/*
 * What the setting `except` leaves out. An entry is a fault, a service, or one fault of one service, as in `db.failedSync`.
 */

import type { Untested } from "../findings/untested.ts";
import { type PointFaultKind, pointFaultKinds } from "../plan/folder-plan.ts";

/**
 * A kind of fault, the faults during a recovery, the default outages of more than ten seconds, EXDEV for /tmp, or the
 * copy of the files that each check gets.
 */
export type Exclusion = PointFaultKind | "recovery" | "longOutage" | "separateTmp" | "separateChecks";

/** These names leave out a broad kind without its special ones. */
const narrowNames: { readonly [Kind in Exclusion]?: string } = {
  kill: "plainKill",
  partition: "plainPartition",
  pause: "plainPause",
};

/** All that `except` can name for one service, or for all. */
export const exclusions: readonly string[] = [
  ...pointFaultKinds,
  "recovery",
  "longOutage",
  "separateTmp",
  "separateChecks",
  ...Object.values(narrowNames),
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
  const names = [kind, broaderKinds[kind] ?? kind, narrowNames[kind] ?? kind];
  return names.some((name) => except.includes(name) || (node !== undefined && except.includes(`${node}.${name}`)));
}

/** The faults of services that the list leaves out without naming them. */
export const impliedGapsOf = ({ except }: { readonly except: readonly string[] }): Untested[] =>
  Object.entries(broaderKinds).flatMap(([name, broad]) => {
    const narrow = narrowNames[broad];
    if (narrow === undefined || !except.includes(broad) || except.includes(name)) return [];
    return { kind: "fault", name, reason: `except=${broad} includes it; except=${narrow} does not`, isLasting: true };
  });
