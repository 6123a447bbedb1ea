/*
 * The settings of members that a client can notice.
 */
import type { PlannedMember } from "../../../scenarios/plan/plan.ts";
import { objectOf, wholeNumber } from "../../../scenarios/shape.ts";
import { natural } from "./fault-shapes.ts";

/** Each setting names the flag of etcd that it stands for. */
export interface MemberSettings {
  /** `--election-timeout`. Heartbeats are ten times as frequent. Default: 1,000. */
  readonly electionTimeoutMs?: number;
  /** `--quota-backend-bytes`: above it, the alarm NOSPACE stops all writes. Default: 2 GiB. */
  readonly quotaBytes?: number;
  /** `--max-request-bytes`. Default: 1.5 MiB. */
  readonly requestBytesMax?: number;
  /** `--max-txn-ops`. Default: 128. */
  readonly txnOperationsMax?: number;
  /** `--auto-compaction-retention` in the mode `periodic`. Only in the simulator. Default: no compaction. */
  readonly autoCompactionPeriodMs?: number;
  /** `--auto-compaction-retention` in the mode `revision`; as in etcd, it is applied every 5 minutes. Only in the simulator. */
  readonly autoCompactionRevisions?: number;
  /** `--watch-progress-notify-interval`. Only in the simulator. Default: 600,000. */
  readonly watchProgressMs?: number;
  /** `--auth-token-ttl`. Only in the simulator. Default: 300. */
  readonly tokenTtlSeconds?: number;
}

/** A drill does not pass these to its members. */
export const simulatedSettings = [
  "autoCompactionPeriodMs",
  "autoCompactionRevisions",
  "watchProgressMs",
  "tokenTtlSeconds",
] as const;

/** The check of the plan knows the limits of each field of a member's config. */
export const memberSettingsShape = objectOf(
  {},
  {
    electionTimeoutMs: wholeNumber({ min: 100, max: 50_000 }),
    quotaBytes: natural,
    requestBytesMax: natural,
    txnOperationsMax: natural,
    ...Object.fromEntries(simulatedSettings.map((setting) => [setting, natural])),
  },
);

export function configOf({ electionTimeoutMs, ...config }: MemberSettings): PlannedMember["config"] {
  return electionTimeoutMs === undefined ? config : { ...config, tickMs: Math.floor(electionTimeoutMs / 10) };
}
