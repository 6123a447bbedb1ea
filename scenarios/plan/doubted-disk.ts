/*
 * A member whose disk may be an old copy waits for more members than a quorum (core/raft/recovery/README.md). A run with
 * such a member can expect progress only when all members are healed.
 */
import type { MemberConfig } from "../../core/index.ts";
import type { PlannedFault } from "./faults/faults.ts";

export const mayDoubtDisk = (configs: readonly Partial<MemberConfig>[], faults: readonly PlannedFault[]): boolean =>
  configs.some(({ distrustDisk }) => distrustDisk) || faults.some(({ fault }) => fault.fault === "restoreDisk");
