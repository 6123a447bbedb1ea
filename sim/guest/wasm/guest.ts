/*
 * What the calls of a guest to its host work on.
 */
import type { Clock } from "../machine/clock.ts";
import type { Descriptors } from "../machine/descriptors.ts";
import type { Disk } from "../machine/disk.ts";
import type { Network } from "../machine/network.ts";
import type { Stalls } from "../machine/stalls.ts";
import type { Timeline } from "../machine/timeline.ts";
import type { Memory } from "./memory.ts";

/** The parts of a machine, which outlive its processes. */
export interface Machine {
  readonly name: string;
  readonly ip: number;
  readonly timeline: Timeline;
  readonly network: Network;
  readonly clock: Clock;
  readonly disk: Disk;
  readonly stalls: Stalls;
}

export interface Guest {
  readonly machine: Machine;
  readonly descriptors: Descriptors;
  readonly memory: Memory;
  /** Ends the process for something that Linux has and the host lacks, by throwing. For etcd it returns ENOSYS. */
  lack(name: string): number;
  /** Runs before each call that sends bytes or changes a file. The process may end here, and the call then throws. */
  beforeEffect(): void;
  /** Lets the process run again at this time, unless it runs earlier. */
  wakeAt(timeNs: number): void;
}
