/*
 * Continues a cluster with one member after the majority is lost, at an operator's request. Every entry in the member's
 * log counts as committed. Further entries then remove all other members. The member continues alone, in the same
 * cluster and with all its data. The removals are in the log, so members that join later see the same history.
 *
 * etcd drops entries that are not known to be committed; this code keeps them. The commit index on disk lags behind, so
 * these entries may contain acknowledged writes. A write that was not acknowledged may take effect late, which is
 * allowed.
 * Source: etcd's disaster recovery, force-new-cluster.
 */
import { memberItself } from "../auth/identity.ts";
import { compareIds, hexOf, indexOf, type MemberId, termOf } from "../ids.ts";
import { noRegistrations } from "../raft/hard-state.ts";
import type { Entry } from "../raft/message.ts";
import type { OpenedLog } from "../storage/open-log.ts";
import { type ConfigurationRequest, decodeCommand, encodeCommand, isConfiguration } from "./command.ts";
import type { Membership } from "./membership.ts";

export interface Survivor {
  readonly memberId: MemberId;
  /** The members after the entry at `appliedIndex`. The later entries of the log may change them. */
  readonly membership: Membership;
  readonly appliedIndex: number;
  readonly log: OpenedLog;
}

/**
 * Returns the log extended by the removals, or why this member cannot continue. The log of a sole member is returned
 * unchanged.
 */
export function forceNewCluster(survivor: Survivor): OpenedLog | { readonly ok: false; readonly reason: string } {
  const { memberId, membership, log } = survivor;
  if (membership.isRemoved(memberId)) {
    return refuse("this member was permanently removed from its cluster; restore a snapshot instead");
  }
  const last = log.entries.at(-1) ?? log.base;
  if (last.index === 0) return refuse("this member has no data; start a new cluster instead");
  const others = othersEver(survivor);
  const self = membership.get(memberId);
  if (self === undefined) {
    return refuse("this member's log does not contain its addition to the cluster yet; use another member");
  }
  if (others.length === 0 && !self.isLearner) {
    return {
      ...log,
      notes: [...log.notes, "force-new-cluster: this member is already the only one; nothing was changed"],
    };
  }
  const pending = changesAfter(survivor.appliedIndex, log);
  if (membership.preview([...pending, { type: "leaveJoint" }]).isRemoved(memberId)) {
    return refuse("this member's log contains its removal from the cluster; use another member, or restore a snapshot");
  }
  // If the demotion is refused, the promotion is refused too, which does no harm.
  const mayBeLearner = self.isLearner || pending.some((change) => demotes(change, memberId));
  const changes: ConfigurationRequest[] = [
    { type: "leaveJoint" },
    ...(mayBeLearner ? [{ type: "memberPromote", memberId } as const] : []),
    ...others.map((other) => ({ type: "memberRemove", memberId: other }) as const),
  ];
  const term = termOf(log.hardState.term + 1);
  const entries = changes.map((request, position): Entry => {
    // No incarnation has the number 0, so no client waits for these.
    const id = { origin: memberId, incarnation: 0, sequence: position };
    const index = indexOf(last.index + 1 + position);
    return { index, term, kind: "configuration", data: encodeCommand({ id, identity: memberItself, request }) };
  });
  const hardState = {
    term,
    votedFor: memberId,
    commitIndex: indexOf(last.index + entries.length),
    registrations: noRegistrations,
    isRecovering: false,
  };
  const operations = [...log.operations, ...log.store.append({ hardState, entries })];
  const uncertain = Math.max(0, last.index - Math.max(log.hardState.commitIndex, log.base.index));
  const note = `force-new-cluster: members ${others.map(hexOf).join(", ")} are removed; this member continues alone with all entries up to ${last.index}, of which ${uncertain} are not known to be committed. Start it without this flag from now on, and add other members again after moving their data directories aside`;
  return { ...log, operations, entries: [...log.entries, ...entries], hardState, notes: [...log.notes, note] };
}

const refuse = (reason: string): { readonly ok: false; readonly reason: string } => ({
  ok: false,
  reason: `force-new-cluster: ${reason}`,
});

function changesAfter(index: number, { entries }: OpenedLog): ConfigurationRequest[] {
  const changes: ConfigurationRequest[] = [];
  for (const entry of entries) {
    if (entry.kind !== "configuration" || entry.index <= index) continue;
    const { request } = decodeCommand(entry.data);
    if (isConfiguration(request)) changes.push(request);
  }
  return changes;
}

const demotes = (change: ConfigurationRequest, memberId: MemberId): boolean =>
  change.type === "memberReconfigure" && change.demote.includes(memberId);

/** All other members, including those that an entry may still add. In id order. */
function othersEver({ memberId, membership, log }: Survivor): readonly MemberId[] {
  const ids = new Set(membership.records.map((record) => record.memberId));
  for (const request of changesAfter(0, log)) {
    if (request.type === "memberAdd") ids.add(request.memberId);
    else if (request.type === "memberReconfigure") for (const added of request.add) ids.add(added.memberId);
  }
  ids.delete(memberId);
  return [...ids].sort(compareIds);
}
