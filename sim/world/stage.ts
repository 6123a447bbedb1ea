/*
 * What the parts of one run share, and what they tell the world.
 */

import type { Random } from "../../core/index.ts";
import type { CallFaults } from "../../scenarios/disk/call-faults.ts";
import type { DiskUses } from "../../scenarios/disk/disk-use.ts";
import type { HistoryEvent } from "../../scenarios/history/history.ts";
import type { CriticalMoment } from "../../scenarios/plan/faults/moments.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { Budgets } from "../../scenarios/run/budget/budgets.ts";
import type { NodeEvent } from "../../scenarios/run/events.ts";
import type { NodeLogs } from "../../scenarios/run/logs/node-logs.ts";
import type { End } from "../../scenarios/run/process-ends.ts";
import type { UnmetNeed } from "../../scenarios/verdict/unmet-need.ts";
import type { Launcher } from "../linux/ptrace/tracee.ts";
import type { Network } from "../machine/net/network.ts";
import type { Timeline } from "../machine/timeline.ts";

export interface Stage {
  readonly plan: Plan;
  readonly random: Random;
  readonly timeline: Timeline;
  readonly network: Network;
  readonly diskFaults: CallFaults;
  /** Its times are those of the timeline. */
  readonly diskUses: DiskUses;
  readonly logs: NodeLogs;
  readonly budgets: Budgets;
  /** See `WorldOptions`. */
  readonly launch?: Launcher | undefined;
  readonly emit: (event: NodeEvent) => void;
  /** The time of the history, which begins when all initial nodes serve. */
  readonly nowMs: () => number;
  /** Drops the events before the history's beginning. */
  readonly record: (event: HistoryEvent) => void;
  readonly log: (node: string, line: LogLine) => void;
  /** Runs inside a call of the node to its host. */
  readonly notice: (node: string, moment: CriticalMoment) => void;
  readonly started: (node: string) => void;
  readonly ended: (node: string, end: End) => void;
  /** Ends the run without a verdict. */
  readonly giveUp: (reason: string, need?: UnmetNeed) => void;
}

/** A line of a node's log, as its server understands it. */
export interface LogLine {
  readonly text: string;
  /** Its message, and whether that often explains a failure. Only a recorded run asks. */
  describe(): { readonly label: string; readonly isNotable: boolean };
}
