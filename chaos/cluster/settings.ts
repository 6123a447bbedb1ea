/*
 * Turns the settings of a planned member into the flags that its program accepts. Releases of etcd spell the same
 * setting in different ways, and their help texts omit some flags, so this file asks the binary for each spelling.
 */

import type { MemberConfig } from "../../core/index.ts";
import type { FlagEvent } from "../../scenarios/history/history.ts";
import type { PlannedMember } from "../../scenarios/plan/plan.ts";
import { etcdCommand, type MemberProgram } from "./programs.ts";
import { askVersion } from "./releases.ts";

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

/** The flags for the settings and the further flags of a planned member, and what its program lacks. */
export async function settingsOf(
  program: MemberProgram,
  member: Pick<PlannedMember, "config" | "flags">,
): Promise<MemberSettings> {
  // The limit for requests has no flag: etcd and Faultline derive it from the election timeout.
  const { tickMs = 100, electionTicks = 10, requestTimeoutMs: _, ...config } = member.config;
  const flags = [`--heartbeat-interval=${tickMs}`, `--election-timeout=${Number(tickMs) * Number(electionTicks)}`];
  const lacking: string[] = [];
  // Pre-vote is off by default in etcd 3.4.
  for (const [field, value] of Object.entries({ preVote: true, ...config })) {
    const known = spellings[field]?.(String(value)) ?? [];
    const spelling = program.kind === "faultline" ? known[0] : await firstAccepted(program, known);
    if (spelling === undefined) lacking.push(`the target has no flag for ${field}=${value}`);
    else flags.push(...spelling);
  }
  const changed: ChangedFlag[] = [];
  for (const given of member.flags ?? []) {
    const [passed] = (await firstAccepted(program, spellingsOfFlag(given))) ?? [];
    if (passed !== undefined) flags.push(passed);
    if (passed !== given) changed.push(passed === undefined ? { given } : { given, passed });
  }
  return { flags, lacking, changed };
}

/** A flag as it was given, and then with or without "experimental-". */
const spellingsOfFlag = (given: string): Spellings => [
  [given],
  [given.startsWith("--experimental-") ? given.replace("experimental-", "") : `--experimental-${given.slice(2)}`],
];

async function firstAccepted(program: MemberProgram, candidates: Spellings): Promise<readonly string[] | undefined> {
  for (const flags of candidates) {
    if ((await Promise.all(flags.map((each) => hasFlag(program, each)))).every(Boolean)) return flags;
  }
  return undefined;
}

/** By program and name of the flag. */
const answers = new Map<string, Promise<boolean>>();

/**
 * A flag with a wrong value counts as known, and so does every flag of a program that is no etcd. The member then fails
 * at its start, with its own message.
 */
function hasFlag(program: MemberProgram, given: string): Promise<boolean> {
  const key = JSON.stringify([etcdCommand(program), given.split("=")[0]]);
  const answer = answers.get(key) ?? askVersion(program, given).then(({ stderr }) => !stderr.includes("not defined"));
  answers.set(key, answer);
  return answer;
}
