/*
 * A simulated machine. Its parts outlive its processes, and all kinds of guests share them.
 */

import type { Meter } from "../../scenarios/run/budget/meter.ts";
import type { ConnectionObserver } from "../../scenarios/targets/folder/requests/requests.ts";
import type { Clock } from "./clock.ts";
import type { Disk } from "./disk.ts";
import type { Address } from "./net/addresses.ts";
import type { Network } from "./net/network.ts";
import type { Stalls } from "./stalls.ts";
import type { Timeline } from "./timeline.ts";

export interface Machine {
  readonly name: string;
  readonly ip: number;
  readonly timeline: Timeline;
  readonly network: Network;
  readonly clock: Clock;
  readonly disk: Disk;
  readonly stalls: Stalls;
  /** Absent: it has no budgets. Its guests end as soon as a budget is exceeded. */
  readonly meter?: Meter | undefined;
  /** Runs when a native guest opens a TCP connection. */
  onDial?: (peer: Address) => ConnectionObserver | undefined;
}
