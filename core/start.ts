/*
 * Starts a member from its disk: opens the backend, reads the log, and refuses a disk that does not fit the member. Log
 * entries after the backend's applied index are applied again once they are committed.
 */

import { compareReleases, releaseOf } from "./apply/cluster-version.ts";
import { forceNewCluster } from "./apply/force-new-cluster.ts";
import { StateMachine } from "./apply/state-machine.ts";
import { emptyBytes } from "./bytes/bytes.ts";
import { checkMemberConfig } from "./config.ts";
import { reached } from "./coverage/reached.ts";
import { hexOf, type MemberId } from "./ids.ts";
import type { MemberOptions } from "./member/modules.ts";
import { Member } from "./member.ts";
import type { Output } from "./output.ts";
import { refusalOfStart } from "./raft/recovery/history-record.ts";
import type { MemberRecord } from "./request.ts";
import { versionOf } from "./server/member-identity.ts";
import type { DoubtfulBytes, LogSegment } from "./storage/log-store.ts";
import { openLog } from "./storage/open-log.ts";
import { installedAt } from "./storage/snapshot.ts";

export interface MemberStart extends MemberOptions {
  /** Log segments as found on the disk, in any order; empty for a new member. */
  readonly segments: readonly LogSegment[];
  /** Members of a new cluster, including this one. Ignored when the backend already has a member list. */
  readonly members: readonly MemberRecord[];
  /** Requested by an operator: remove all other members and continue as a cluster of one (etcd: force-new-cluster). */
  readonly forceNewCluster?: boolean;
}

export type MemberStarted =
  | {
      readonly ok: true;
      readonly member: Member;
      readonly outputs: readonly Output[];
      /**
       * Ranges of the log that may not be durable although they can be read. Write and sync them again before any
       * output.
       */
      readonly doubtful: readonly DoubtfulBytes[];
    }
  /**
   * The member cannot start from this disk. The reason names what is wrong, where, and the remedy. Nothing was changed.
   */
  | { readonly ok: false; readonly reason: string };

/** Starts a member. Returns a reason instead if its configuration or disk is not usable. */
export function startMember(start: MemberStart): MemberStarted {
  const wrong = checkMemberConfig(start.config);
  if (wrong !== undefined) return { ok: false, reason: `configuration: ${wrong}` };
  const refusal = refusalOfStart(start.history ?? {});
  if (refusal !== undefined) return { ok: false, reason: refusal };
  // The load reads all records of the other buckets. A lookup would take a record with a damaged key for an absent one.
  for (const bucket of ["cluster", "auth"] as const)
    start.backend.scanLent(bucket, { from: emptyBytes, to: undefined }, () => true);
  const machine = new StateMachine({ backend: start.backend, config: start.config, bootstrapMembers: start.members });
  const own = releaseOf(versionOf(start.identity));
  if (own === undefined) return { ok: false, reason: `${versionOf(start.identity)} is not a version such as 3.6.14` };
  const { version } = machine.cluster;
  if (version !== undefined && compareReleases(own, version) < 0) {
    return { ok: false, reason: "invalid downgrade; server version is lower than determined cluster version" };
  }
  reached("version/started-ahead-of-cluster", version !== undefined && compareReleases(own, version) > 0);
  reached("version/started-during-downgrade", machine.cluster.downgrade.enabled);
  const applied = { index: machine.appliedIndex, term: machine.appliedTerm };
  const { segments, identity, config } = start;
  const { configuration } = machine.membership;
  const isVoterElsewhere = (id: MemberId): boolean => id !== identity.memberId;
  const canBeFilledUp =
    start.forceNewCluster !== true &&
    machine.membership.records.some(({ memberId }) => memberId === identity.memberId) &&
    configuration.voters.some(isVoterElsewhere);
  const opened = openLog({
    segments,
    identity,
    config,
    applied,
    installedAt: installedAt(start.backend),
    canBeFilledUp,
  });
  if (!opened.ok) return opened;
  const foreign = foreignState(machine, start);
  if (foreign !== undefined) return { ok: false, reason: foreign };
  const { memberId } = identity;
  const log =
    start.forceNewCluster === true
      ? forceNewCluster({ memberId, membership: machine.membership, appliedIndex: applied.index, log: opened })
      : opened;
  if (!log.ok) return log;
  reached("membership/started-in-joint-configuration", configuration.outgoing.length > 0);
  return { ok: true, ...Member.start(start, machine, log), doubtful: log.doubtful };
}

/**
 * The backend belongs to another cluster if it knows neither this member nor any other given member. Removed members
 * count as known.
 */
function foreignState(
  { appliedIndex, membership }: StateMachine,
  { identity, members }: MemberStart,
): string | undefined {
  const isKnown = (id: MemberId): boolean =>
    membership.isRemoved(id) || membership.records.some(({ memberId }) => memberId === id);
  if (appliedIndex === 0 || isKnown(identity.memberId) || members.some(({ memberId }) => isKnown(memberId)))
    return undefined;
  const found = membership.records.map(({ memberId }) => hexOf(memberId)).join(", ");
  return `the backend belongs to another cluster: its members are ${found || "none"}, but this member is ${hexOf(identity.memberId)}; restore the backend of this member, or move the data directory aside and add the member again`;
}
