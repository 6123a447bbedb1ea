/*
 * Finds the leases that entries in the log will change. The lessor knows only the applied entries.
 */
import { type CommandRequest, decodeCommand } from "../apply/command.ts";
import { indexOf, type LeaseId, type LogIndex } from "../ids.ts";
import type { Raft } from "../raft/raft.ts";

/** The leases that committed entries revoke, as far as these are not applied yet. */
export function unappliedRevokes(raft: Raft): ReadonlySet<LeaseId> {
  const revoked = new Set<LeaseId>();
  for (const request of unappliedRequests(raft, raft.commitIndex)) {
    if (request.type === "leaseRevoke") revoked.add(request.leaseId);
  }
  return revoked;
}

/** The ids that unapplied entries revoke and then grant again. In a new entry, such an id would name the new lease. */
export function reusedLeaseIds(raft: Raft): ReadonlySet<LeaseId> {
  const revoked = new Set<LeaseId>();
  const reused = new Set<LeaseId>();
  for (const request of unappliedRequests(raft, raft.lastIndex)) {
    if (request.type === "leaseRevoke") revoked.add(request.leaseId);
    else if (request.type === "leaseGrant" && revoked.has(request.leaseId)) reused.add(request.leaseId);
  }
  return reused;
}

function* unappliedRequests(raft: Raft, lastIndex: LogIndex): Generator<CommandRequest> {
  for (let index = raft.appliedIndex + 1; index <= lastIndex; index++) {
    const entry = raft.entryAt(indexOf(index));
    if (entry?.kind === "command") yield decodeCommand(entry.data).request;
  }
}
