/*
 * What the calls of a guest to its host work on.
 */
import type { Clock } from "./clock.ts";
import type { Descriptors } from "./descriptors.ts";
import type { Disk } from "./disk.ts";
import type { Memory } from "./memory.ts";
import type { Network } from "./network.ts";
import type { Stalls } from "./stalls.ts";
import type { Timeline } from "./timeline.ts";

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
