/*
 * Turns the settings of a planned member into the flags that its program accepts. Releases of etcd spell the same
 * setting in different ways, and their help texts omit some flags, so the world asks the program for each spelling.
 */

import type { MemberConfig } from "../../../core/index.ts";
import type { FlagEvent } from "../../history/history.ts";
import type { PlannedMember } from "../../plan/plan.ts";
import { defragmentAtStart } from "../../plan/profile.ts";

export interface MemberSettings {
  readonly flags: readonly string[];
  /** One phrase for each setting that the program does not have. */
  readonly lacking: readonly string[];
  /** The further flags that the program gets in another spelling, or not at all. */
  readonly changed: readonly ChangedFlag[];
}
export type ChangedFlag = Pick<FlagEvent, "given" | "passed">;

/** The ways to write one setting, the newest first. Each is a list of flags. */
type Spellings = readonly (readonly string[])[];
type Spell = (value: string) => Spellings;
const flag =
  (name: string, unit = ""): Spell =>
  (value) => [[`--${name}=${value}${unit}`], [`--experimental-${name}=${value}${unit}`]];
const feature =
  (gate: string, oldName: string): Spell =>
  (value) => [[`--feature-gates=${gate}=${value}`], [`--experimental-${oldName}=${value}`]];
const together =
  (first: Spell, second: Spellings): Spell =>
  (value) =>
    first(value).flatMap((flags) => second.map((more) => [...flags, ...more]));

/** Faultline's member takes the first spelling of each. A setting without a row exists only in the simulator. */
const spellings: { readonly [field: string]: Spell | undefined } = {
  preVote: flag("pre-vote"),
  snapshotEntries: flag("snapshot-count"),
  snapshotCatchUpEntries: flag("snapshot-catchup-entries"),
  catchUpBytesMax: flag("snapshot-catchup-bytes"),
  segmentBytesMax: flag("wal-segment-bytes"),
  requestBytesMax: flag("max-request-bytes"),
  txnOperationsMax: flag("max-txn-ops"),
  quotaBytes: flag("quota-backend-bytes"),
  strictReconfig: flag("strict-reconfig-check"),
  learnersMax: flag("max-learners"),
  compactionEntriesPerTickMax: flag("compaction-batch-limit"),
  compactionPauseMs: flag("compaction-sleep-interval", "ms"),
  autoCompactionPeriodMs: together(flag("auto-compaction-retention", "ms"), [["--auto-compaction-mode=periodic"]]),
  autoCompactionRevisions: together(flag("auto-compaction-retention"), [["--auto-compaction-mode=revision"]]),
  watchProgressMs: flag("watch-progress-notify-interval", "ms"),
  versionCheckMs: flag("downgrade-check-time", "ms"),
  corruptCheckMs: flag("corrupt-check-time", "ms"),
  initialCorruptCheck: feature("InitialCorruptCheck", "initial-corrupt-check"),
  compactHashCheckMs: together(
    flag("compact-hash-check-time", "ms"),
    feature("CompactHashCheck", "compact-hash-check-enabled")("true"),
  ),
  tokenTtlSeconds: flag("auth-token-ttl"),
  leaseCheckpoints: feature("LeaseCheckpoint", "enable-lease-checkpoint"),
  leaseCheckpointMs: flag("lease-checkpoint-interval", "ms"),
  leaseReads: flag("lease-reads"),
  distrustDisk: flag("distrust-data-dir"),
  leaseAllowanceTicks: flag("lease-allowance-ticks"),
  promoteLearners: flag("promote-learners"),
} satisfies { readonly [Field in keyof MemberConfig]?: Spell };

/** Yields each flag that it needs to know about. The caller answers whether the program has it. */
type Asking<Result> = Generator<string, Result, boolean>;

/** With etcd's defaults where the plan has no value. */
export const electionMsOfMember = ({
  config: { tickMs = 100, electionTicks = 10 },
}: Pick<PlannedMember, "config">): number => Number(tickMs) * Number(electionTicks);

/**
 * The flags for the settings and the further flags of a planned member, and what its program lacks.
 *
 * @param isOwn the program is Faultline's member
 */
export function* askForSettings(
  member: Pick<PlannedMember, "config" | "flags">,
  isOwn: boolean,
): Asking<MemberSettings> {
  // The limit for requests has no flag: etcd and Faultline derive it from the election timeout.
  const { tickMs = 100, electionTicks: _ticks, requestTimeoutMs: _, ...config } = member.config;
  const flags = [`--heartbeat-interval=${tickMs}`, `--election-timeout=${electionMsOfMember(member)}`];
  const lacking: string[] = [];
  // Pre-vote is off by default in etcd 3.4.
  for (const [field, value] of Object.entries({ preVote: true, ...config })) {
    const known = spellings[field]?.(String(value)) ?? [];
    const spelling = isOwn ? known[0] : yield* firstAccepted(known);
    if (spelling === undefined) lacking.push(`the target has no flag for ${field}=${value}`);
    else flags.push(...spelling);
  }
  const changed: ChangedFlag[] = [];
  for (const given of member.flags ?? []) {
    const [passed] = (yield* firstAccepted(spellingsOfFlag(given))) ?? [];
    if (passed !== undefined) flags.push(passed);
    if (passed === undefined && given === defragmentAtStart) lacking.push(`the target has no flag ${given}`);
    else if (passed !== given) changed.push(passed === undefined ? { given } : { given, passed });
  }
  return { flags, lacking, changed };
}

/** A flag as it was given, and then with or without "experimental-". */
const spellingsOfFlag = (given: string): Spellings => [
  [given],
  [given.startsWith("--experimental-") ? given.replace("experimental-", "") : `--experimental-${given.slice(2)}`],
];

function* firstAccepted(candidates: Spellings): Asking<readonly string[] | undefined> {
  for (const flags of candidates) {
    let isAccepted = true;
    for (const each of flags) isAccepted &&= yield each;
    if (isAccepted) return flags;
  }
  return undefined;
}

/** Whether the output of `etcd FLAG --version` shows that the program has the flag. A wrong value counts as known. */
export const showsKnownFlag = (output: string): boolean => !output.includes("not defined");

/** Makes etcd 3.4 write JSON lines, as later releases and Faultline's member do. */
export const jsonLogFlags = ["--logger=zap", "--log-outputs=stderr"] as const;

/** Whether a flag lets the member lose what it has acknowledged. */
export const skipsSyncs = ({ flags = [] }: Pick<PlannedMember, "flags">): boolean =>
  flags.some((given) => given.includes("unsafe-no-fsync"));
