/*
 * The crashes of a history, and the words with which a cause names them.
 */

import type { FaultEvent, HistoryEvent, IncarnationEvent } from "../../history/history.ts";
import { traitsOfFault } from "../../plan/faults/faults.ts";

export interface Crash {
  readonly position: number;
  readonly event: FaultEvent | IncarnationEvent;
  /** A store that loses data when one of its members fails is far worse than one that needs a failure of all. */
  readonly extent: "the only member" | "one of several members" | "all members";
  /** Only together with the other faults of its moment has it hit all members. */
  readonly isJoint?: true;
  readonly powerLoss?: true | undefined;
  readonly followsDefragment?: boolean;
  readonly interruptsCompaction?: boolean;
}

/** The crash that explains most: a kill of one member is accused only if no wider crash can be the reason. */
export function widestOf(crashes: readonly Crash[]): Crash | undefined {
  const rankOf = ({ powerLoss, extent }: Crash): number => (extent === "all members" ? 2 : 0) + (powerLoss ? 1 : 0);
  return crashes.toSorted((a, b) => rankOf(b) - rankOf(a))[0];
}

export function crashTextOf(crashes: readonly Crash[]): string | undefined {
  if (crashes.some((crash) => crash.followsDefragment)) return "after a crash that followed a defragmentation";
  if (crashes.some((crash) => crash.interruptsCompaction)) return "after a crash during a compaction";
  const widest = widestOf(crashes);
  return widest && `after a ${widest.powerLoss ? "power loss" : "crash"} of ${widest.extent}`;
}

/** A member commits its backend several times within this time, so a later crash is unrelated to the defragmentation. */
const afterDefragmentMs = 500;
/** No member restarts and defragments within this time. */
const sameMomentMs = 5;

/** A history records a defragmentation when its call ends. So one that a crash interrupts can follow that crash. */
const isDefragmentEndedBy = (crash: FaultEvent | undefined, { fault, result, atMs }: FaultEvent): boolean =>
  crash !== undefined && fault === "defragment" && result === "done" && atMs - crash.atMs < sameMomentMs;

export function crashesIn(history: readonly HistoryEvent[]): Crash[] {
  const size = history.find((event) => event.type === "meta")?.members?.length;
  const extentOf = (isAll: boolean): Crash["extent"] =>
    size === 1 ? "the only member" : isAll ? "all members" : "one of several members";
  const crashes: Crash[] = [];
  let previous: FaultEvent | undefined;
  /** The last compaction, until it is answered. Its connection can fail before the crash is recorded. */
  let compaction: number | undefined;
  for (const [position, event] of history.entries()) {
    if (event.type === "call" && event.operation.op === "compact") compaction ??= event.id;
    else if (event.type === "return" && event.id === compaction && event.outcome !== "unknown") compaction = undefined;
    if (event.type === "life" && event.byItself) crashes.push({ position, event, extent: extentOf(false) });
    if (event.type !== "fault") continue;
    // Old histories record an interrupted defragmentation as skipped, so it counts whatever its result.
    if (event.result === "done" && traitsOfFault(event.fault)?.kind === "kill") {
      const followsDefragment = previous?.fault === "defragment" && event.atMs - previous.atMs < afterDefragmentMs;
      const { powerLoss, fault, members = [] } = event;
      const extent = extentOf(fault === "killAll" || members.length === size);
      const interruptsCompaction = compaction !== undefined;
      crashes.push({ position, event, extent, powerLoss, followsDefragment, interruptsCompaction });
      compaction = undefined;
    }
    const last = crashes.at(-1);
    if (last !== undefined && last.event === previous && isDefragmentEndedBy(previous, event)) {
      crashes[crashes.length - 1] = { ...last, followsDefragment: true };
    }
    previous = event;
  }
  return crashes.map((crash) =>
    crash.extent === "one of several members" && downTogetherWith(crash, crashes, history).size === size
      ? { ...crash, extent: "all members", isJoint: true }
      : crash,
  );
}

/** A drill makes the faults of one moment in turn, within about this time. */
export const jointCrashMs = 100;

/** The members that faults of the same kind have ended at the same moment, with no start in between. */
function downTogetherWith(crash: Crash, crashes: readonly Crash[], history: readonly HistoryEvent[]): Set<string> {
  const isTogether = ({ event, powerLoss, position }: Crash): boolean =>
    powerLoss === crash.powerLoss &&
    Math.abs(event.atMs - crash.event.atMs) <= jointCrashMs &&
    !history
      .slice(Math.min(position, crash.position), Math.max(position, crash.position))
      .some((it) => it.type === "life" && it.event === "started");
  return new Set(crashes.filter(isTogether).flatMap(({ event }) => (event.type === "fault" ? event.members : [])));
}
