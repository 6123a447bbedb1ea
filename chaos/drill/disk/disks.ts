/*
 * The disks of a drill's members, and how they are broken. There are two implementations. `served-disks.ts` gives any
 * program a file system of the drill. `plain-disks.ts` uses ordinary directories, and relies on the fault points of
 * Faultline's own member.
 */

import type { Random } from "../../../core/index.ts";
import type { DiskUse } from "../../../scenarios/disk/disk-use.ts";
import type { LossKind } from "../../../scenarios/plan/hazards.ts";
import type { Pause } from "../../../scenarios/run/process-exit.ts";

export interface Disks {
  /** Prepares the member's disk and returns the path of its data directory. Called once, before all other methods. */
  create(name: string): Promise<string>;
  /** Call this before the member's process starts. */
  beforeStart(name: string): Promise<void>;
  /** Call this directly after SIGKILL: the process cannot end while it waits for its disk. */
  afterKill(name: string): Promise<void>;
  /** Each sync takes that much longer; 0 ends the delay. */
  slowSyncs(name: string, byMs: number): Promise<void>;
  /** The next sync fails, or each one until the repair. */
  failSyncs(name: string, how: { readonly persistent: boolean }): Promise<void>;
  /** Returns how, as a phrase. */
  fill(name: string): Promise<string>;
  free(name: string): Promise<void>;
  /** The disk has space, and works at full speed without errors. */
  repair(name: string): Promise<void>;
  /** No sync of the member returns until its power is lost. */
  holdSyncs(name: string): Promise<void>;
  /** Removes what no sync has covered. The member must be down. Returns the loss, as a phrase. */
  losePower(name: string, random: Random, kind?: LossKind): Promise<string>;
  /** Lets the drill work on the member's files, unaffected by faults. */
  access<Result>(name: string, work: () => Promise<Result>): Promise<Result>;
  /** Notes that the drill has replaced the member's files, and that they count as synced. */
  replaced(name: string): void;
  /** The times are those of the wall clock. @throws ToolError if the disks themselves have failed */
  useOf(name: string): Promise<DiskUse>;
  /**
   * The same as `failedAtMs` of `useOf`, for the moment at which a process ends.
   *
   * @param log its last lines. They are the only evidence of a disk whose calls the drill does not see
   */
  failedAtMs(name: string, log: readonly string[]): number | undefined;
  /** The periods in which a fault has delayed a call. Absent: the drill does not see the calls. */
  delaysOf?(name: string): readonly Pause[];
  /** All members must be down. */
  close(): Promise<void>;
}
