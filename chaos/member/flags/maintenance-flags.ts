/*
 * Reads the flags for automatic maintenance: compaction, consistency checks, lease checkpoints.
 */
import type { MemberConfig } from "../../../core/index.ts";
import { durationMs } from "./durations.ts";
import { readFeatures } from "./feature-gates.ts";
import { switchOf } from "./flag-sources.ts";
import type { FlagName } from "./flag-table.ts";

/**
 * @param text value of a flag, explicit or default
 * @param isGiven whether the flag was set explicitly
 * @returns settings for the core, or etcd's error message
 */
export function readMaintenanceFlags(
  text: (flag: FlagName) => string,
  isGiven: (flag: FlagName) => boolean,
): Partial<MemberConfig> | string {
  const retention = retentionOf(text("auto-compaction-mode"), text("auto-compaction-retention"));
  if (typeof retention === "string") return retention;
  const ownSwitch = (flag: FlagName): boolean | undefined => (isGiven(flag) ? switchOf(text(flag)) : undefined);
  const features = readFeatures(text("feature-gates"), {
    CompactHashCheck: ownSwitch("experimental-compact-hash-check-enabled"),
    InitialCorruptCheck: ownSwitch("experimental-initial-corrupt-check"),
    LeaseCheckpoint: ownSwitch("experimental-enable-lease-checkpoint"),
    LeaseCheckpointPersist: ownSwitch("experimental-enable-lease-checkpoint-persist"),
  });
  if (typeof features === "string") return features;
  return {
    ...retention,
    versionCheckMs: Math.max(1, Math.round(durationMs(text("downgrade-check-time")) ?? 5_000)),
    corruptCheckMs: Math.round(durationMs(text("corrupt-check-time")) ?? 0),
    initialCorruptCheck: features.InitialCorruptCheck,
    compactHashCheckMs: features.CompactHashCheck
      ? Math.round(durationMs(text("compact-hash-check-time")) ?? 60_000)
      : 0,
    fastKeepAlive: features.FastLeaseKeepAlive,
    priorityRevokes: features.PriorityRequest,
    leaseCheckpoints: features.LeaseCheckpoint,
    leaseCheckpointMs: Math.round(durationMs(text("lease-checkpoint-interval")) ?? 300_000),
    compactionEntriesPerTickMax: Number(text("compaction-batch-limit")),
  };
}

const hourMs = 3_600_000;

/**
 * A plain number means hours in mode periodic and revisions in mode revision. 0 and the empty string disable
 * compaction.
 */
function retentionOf(mode: string, text: string): Partial<MemberConfig> | string {
  if (mode !== "periodic" && mode !== "revision") return `unknown auto-compaction-mode "${mode}"`;
  const whole = /^[+-]?\d+$/.test(text === "" ? "0" : text) ? Number(text) : undefined;
  if (mode === "revision") {
    if (whole === undefined) return unparsable(`strconv.ParseInt: parsing "${text}": invalid syntax`);
    return whole < 0 ? unparsable(`"${text}" is negative`) : { autoCompactionRevisions: whole };
  }
  const periodMs = whole === undefined ? durationMs(text) : whole * hourMs;
  if (periodMs === undefined) return unparsable(`time: invalid duration "${text}"`);
  if (periodMs < 0) return unparsable(`"${text}" is negative`);
  return { autoCompactionPeriodMs: periodMs === 0 ? 0 : Math.max(1, Math.round(periodMs)) };
}

const unparsable = (why: string): string => `error parsing CompactionRetention: ${why}`;
