/*
 * Chooses the disks of a drill. The drill serves them itself only if the plan needs that, because each call then takes
 * longer and all files are in memory.
 */

import type { FileSystemKind } from "../../../scenarios/plan/hazards.ts";
import { type Ability, type Machine, whyNot } from "../machine/abilities.ts";
import type { Disks } from "./disks.ts";
import type { FaultPointFiles } from "./fault-point-files.ts";
import { PlainDisks } from "./plain-disks.ts";
import { ServedDisks } from "./served-disks.ts";

export interface DiskOptions {
  readonly names: readonly string[];
  /** Whether the members are Faultline's own. */
  readonly isOurs: boolean;
  /** Undefined: the kind that the members are built for. */
  readonly fileSystem: FileSystemKind | undefined;
  readonly directory: string;
  readonly points: FaultPointFiles;
  /** Absent: nothing was probed. */
  readonly machine: Machine | undefined;
}

/** @throws ToolError when this machine does not allow them */
export async function openDisks(options: DiskOptions): Promise<Disks> {
  const { names, isOurs, fileSystem, directory, points, machine } = options;
  if (machine === undefined) return new PlainDisks({ directory, points, areSmall: false });
  const { network, capabilities, needs } = machine;
  const hasSmallDisks = network === "netns" && whyNot(capabilities.fullDisk) === undefined;
  const withoutPoints: readonly Ability[] = ["slowSync", "failingSync", "fullDisk"];
  const served: readonly Ability[] = ["fileCalls", "powerLoss", ...(isOurs ? [] : withoutPoints)];
  if (whyNot(capabilities.fileCalls) === undefined && served.some((ability) => needs.has(ability))) {
    // etcd never syncs its data directory, so without a journal one power loss would remove all its files.
    return ServedDisks.open(names, fileSystem ?? (isOurs ? "posix" : "ext4"));
  }
  return new PlainDisks({ directory, points, areSmall: hasSmallDisks && needs.has("fullDisk") });
}
