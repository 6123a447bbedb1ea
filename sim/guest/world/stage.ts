/*
 * What the parts of one run on etcd share.
 */
import type { Random } from "../../../core/index.ts";
import type { CallFaults } from "../../../scenarios/disk/call-faults.ts";
import type { DiskUses } from "../../../scenarios/disk/disk-use.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { Network } from "../host/network.ts";
import type { Timeline } from "../host/timeline.ts";

export interface Stage {
  readonly plan: Plan;
  readonly random: Random;
  readonly timeline: Timeline;
  readonly network: Network;
  readonly diskFaults: CallFaults;
  /** Its times are those of the timeline. */
  readonly diskUses: DiskUses;
  /** The time of the history, which begins when all initial members serve. */
  readonly nowMs: () => number;
  readonly record: (event: HistoryEvent) => void;
}

export const clientPort = 2379;
export const peerPort = 2380;
/** The clients run on 10.0.1.1, and the members from 10.0.0.1 on. */
export const clientsIp = 0x0a00_0101;
export const ipOf = (position: number): number => 0x0a00_0001 + position;
