/*
 * What a drill chooses for its cluster: the members, and the machine they run on.
 */

import type { Random } from "../../../core/index.ts";
import type { FlagEvent } from "../../../scenarios/history/history.ts";
import type { Plan, PlannedMember } from "../../../scenarios/plan/plan.ts";
import type { ProcessEnd } from "../../cluster/process/supervisor.ts";
import type { Machine } from "../machine/abilities.ts";

/** A program and its arguments. No shell reads them. */
export type Words = readonly [string, ...string[]];

export interface ClusterOptions {
  readonly planned: readonly PlannedMember[];
  /** The operator's own command, which takes the place of faults. */
  readonly procedure?: Words | undefined;
  readonly settings?: Plan["settings"];
  /** That of the plan. The target's own comes first. */
  readonly fileSystem?: Plan["fileSystem"];
  /** Users that authenticate by certificates, including root. With any, the cluster uses TLS. */
  readonly users?: readonly string[];
  readonly random: Random;
  readonly logFileOf: (member: string) => string;
  /** The run directory, if the run has one. */
  readonly directory?: string | undefined;
  readonly onStart?: (name: string) => void;
  readonly onEnd?: (end: ProcessEnd) => void;
  /** Whether a member may now end by itself. */
  readonly mayEnd?: () => boolean;
  /** Called at each start of a member, for each setting or flag that it does not get as planned. */
  readonly onSetting?: (note: SettingNote) => void;
  readonly signal: AbortSignal;
  /** Absent: links use the proxy, and only faults that need no probing are available. */
  readonly machine?: Machine;
}

/** A setting of the scenario that the program lacks, or a flag that it gets in another spelling or not at all. */
export type SettingNote = { readonly detail: string } | Omit<FlagEvent, "type" | "atMs">;
