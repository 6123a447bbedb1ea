/*
 * The parts of a run that the faults of a program act on. Each world provides them.
 */

import type { Later } from "../../later.ts";
import { didYouMean } from "../../similar-names.ts";
import type { ClientNetwork } from "./calls/client-network.ts";
import type { GoroutineStall } from "./faults.ts";
import type { Moments } from "./moments.ts";
import type { ProgramCluster } from "./program-cluster.ts";

/** A process of the program, as faults see it. Each method is called only in a state in which it applies. */
export interface TargetProcess {
  /** "exited": it has ended by itself. */
  readonly state: "running" | "paused" | "killed" | "exited";
  /** It has done all its work, so only a fault with its name affects it. */
  readonly isIdle?: boolean;
  /** The names of the clients that it has used. */
  readonly clients: ReadonlySet<string>;
  kill(): void;
  restart(): void;
  pause(): void;
  resume(): void;
  /** Absent: the world cannot move the clock, and the fault is skipped. */
  moveClock?(byMs: number): void;
  /** Replaces the present stall; undefined ends it. Absent: the process has no goroutines that the world controls. */
  stall?(stall: GoroutineStall | undefined): void;
}

/** All that faults can reach. The maps grow while the program runs; their order is that of positions in a plan. */
export interface FaultTargets {
  readonly cluster: Pick<ProgramCluster, "members" | "recorder" | "nowMs" | "makeFault">;
  readonly networks: ReadonlyMap<string, ClientNetwork>;
  /** Clients that only a fault with their name affects. */
  readonly spared: ReadonlySet<string>;
  /** Clients whose calls are not those of the program, such as the command of `--then`. */
  readonly helpers: ReadonlySet<string>;
  readonly processes: ReadonlyMap<string, TargetProcess>;
  readonly moments: Moments;
  readonly later: Later;
  /** Compacts at the current revision. */
  readonly compact: () => void;
  /** Ends the run, because a fault names a client or process that does not exist. */
  readonly refuse: (problem: string) => void;
}

/** Writes a fault of a client or process to the history. @param detail its name, or the reason why it is skipped */
export function recordFault(
  { cluster }: FaultTargets,
  fault: string,
  result: "done" | "skipped",
  detail: string,
): void {
  cluster.recorder.record({ type: "fault", atMs: cluster.nowMs(), fault, members: [], result, detail });
}

/** The problem and the remedy for a fault that names an unknown client or process. */
export function unknownName(
  fault: string,
  kind: "client" | "process",
  name: string,
  known: ReadonlyMap<string, unknown>,
): string {
  const names = [...known.keys()];
  const others = names.length === 0 ? "" : `, or use one of: ${names.join(", ")}`;
  const remedy = didYouMean(name, names, `${kind === "client" ? "connect" : "start"} it before the fault${others}`);
  return `the fault ${fault} names the ${kind} "${name}", which does not exist; ${remedy}`;
}
