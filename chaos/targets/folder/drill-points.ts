/*
 * The points of a drill, and the crash states that its run without faults finds at them.
 */

import { type CrashState, crashClasses } from "../../../scenarios/plan/crash-state.ts";
import { commandsIn, type Plan } from "../../../scenarios/plan/plan.ts";
import type { FolderWorld, Point } from "../../../scenarios/targets/folder/run/port.ts";
import type { ServedDisks } from "../../drill/disk/served-disks.ts";

/** The states arrive from the disk's process, before it lets the call of the point pass. */
export interface DrillPoint extends Point {
  states?: readonly CrashState[];
}

/** The driver waits while the disk lists the states, so only the first points and the last one get them. */
const listedPointsMax = 200;

interface Observer {
  readonly onPoint: (point: DrillPoint) => void;
  /** Takes work whose error ends the run. */
  readonly watch: (work: Promise<unknown>) => void;
}

/** Passes the state of a planned power loss to the disks. */
export function drillPointsOf(
  plan: Plan,
  disks: ServedDisks,
  { onPoint, watch }: Observer,
): NonNullable<FolderWorld["points"]> {
  const { pointFaults, destruction } = commandsIn(plan);
  const isBaseline = pointFaults.length === 0 && destruction === undefined;
  return {
    isShortCut: false,
    onPoint: (reached) => {
      const point: DrillPoint = { ...reached };
      onPoint(point);
      if (isBaseline && point.during === "drivers" && (point.point <= listedPointsMax || point.call === "end"))
        watch(disks.crashStatesOf(point.node, crashClasses.length).then((states) => Object.assign(point, { states })));
    },
    prepare: ({ node, state }) => {
      if (state !== undefined) disks.nextStates.set(node, state);
    },
  };
}
