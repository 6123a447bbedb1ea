/*
 * Prepares the data directory of a member from a snapshot file. The state is that of the snapshot, but the cluster is
 * new. The log begins after the entries that would have added its members, so all members restored from the same file
 * and member list start at the same index. Source: etcd's disaster recovery, snapshot restore.
 */

import { assert } from "../assert.ts";
import { bytesOfCount } from "../bytes/byte-io.ts";
import { utf8Encode } from "../bytes/bytes.ts";
import type { MemberConfig } from "../config.ts";
import { indexOf, memberIdOf, type Revision, termOf } from "../ids.ts";
import { StoredFields } from "../mvcc/key-value.ts";
import { encodeRevision, isTombstone, mainRevisionOf } from "../mvcc/revision.ts";
import { removeUnfinished } from "../mvcc/unfinished.ts";
import type { LogOperation } from "../output.ts";
import type { Backend } from "../ports.ts";
import { blankHardState } from "../raft/hard-state.ts";
import type { MemberRecord } from "../request.ts";
import { createLog, type LogIdentity } from "../storage/log-store.ts";
import { installedAtName } from "../storage/snapshot.ts";
import { type Command, encodeCommand } from "./command.ts";
import { jointKey } from "./joint.ts";
import { StateMachine } from "./state-machine.ts";
import { lineageName } from "./stored-lineage.ts";

/** A request in the log of another server that its backend does not contain yet. */
export type LoggedRequest = Omit<Command, "id">;

export interface Restoration {
  /** Contains the snapshot without its members and without the meta entries of {@link logPlaceKeys}. */
  readonly backend: Backend;
  readonly config: MemberConfig;
  /** Applied on top of the snapshot, in order. Contains no change of members. */
  readonly logged: readonly LoggedRequest[];
  /** Members of the new cluster. */
  readonly members: readonly MemberRecord[];
  /**
   * Number of revisions to skip; everything before them is compacted. A client that has seen a revision from after the
   * snapshot is then told to read again. undefined: continue with the next revision.
   */
  readonly bumpRevisions: number | undefined;
}

/** Entries of bucket meta that etcd does not have. Snapshot files leave them out. */
export const ownMetaKeys: readonly string[] = [installedAtName, lineageName];
/** Entries of bucket meta about a member's position in its log. They are not copied from a snapshot. */
export const logPlaceKeys: readonly string[] = ["consistent_index", "term", "confState", ...ownMetaKeys];

/** Returns a function that checks one entry of bucket `key`. It throws InvariantViolation for an invalid one. */
export function keyEntryCheck(): (revision: Uint8Array, value: Uint8Array) => void {
  const fields = new StoredFields();
  return (revision, value) => {
    fields.read(value);
    const main = mainRevisionOf(revision);
    assert(
      isTombstone(revision) || fields.modRevision === main,
      "a stored key-value lies under its own revision",
      fields.modRevision,
      main,
    );
  };
}

/**
 * Writes the remaining state. The caller then commits the backend, makes it durable, and writes {@link restoredLog}.
 *
 * @returns the revision of the content, without skipped revisions, and whether bucket `key` may have changed
 * @throws InvariantViolation when the backend does not contain a valid state; see also {@link keyEntryCheck}
 */
export function restoreState({ backend, config, logged, members, bumpRevisions }: Restoration): {
  readonly revision: Revision;
  readonly hasChangedKeys: boolean;
} {
  assert(members.length > 0, "a restored cluster has members");
  // A snapshot from the middle of a membership change names outgoing voters. Without them, no leader could be elected.
  backend.delete("cluster", jointKey);
  const wasUnfinished = removeUnfinished(backend);
  // Loading the keys would take a third of the time, and most restores change none.
  const machine = new StateMachine({ backend, config, bootstrapMembers: members, withoutKeys: true });
  const needsKeys = logged.length > 0 || machine.store.compactionCounts.isPending;
  if (needsKeys) machine.reload();
  assert(machine.appliedIndex === 0, "a restored state has no place in a log yet");
  const base = baseOf(members);
  for (const [sequence, request] of logged.entries()) {
    const data = encodeCommand({ ...request, id: { origin: memberIdOf(0n), incarnation: 0, sequence } });
    machine.apply({ kind: "command", index: indexOf(sequence + 1), term: base.term, data }, 0);
  }
  // Members compare their restored content, so it must not depend on how far a compaction had come.
  while (machine.store.compactionCounts.isPending) machine.store.compaction.advance(Number.POSITIVE_INFINITY);
  if (bumpRevisions !== undefined) {
    const revision = machine.store.currentRevision + bumpRevisions;
    backend.put("meta", utf8Encode("scheduledCompactRev"), encodeRevision(revision, 0, false));
  }
  backend.delete("meta", utf8Encode(lineageName));
  backend.put("meta", utf8Encode("consistent_index"), bytesOfCount(base.index));
  backend.put("meta", utf8Encode("term"), bytesOfCount(base.term));
  return { revision: machine.store.currentRevision, hasChangedKeys: wasUnfinished || needsKeys };
}

/** Returns the operations that create the log of a restored member. */
export function restoredLog(
  identity: LogIdentity,
  { config, members }: Pick<Restoration, "config" | "members">,
): readonly LogOperation[] {
  const base = baseOf(members);
  const { store, operations } = createLog(identity, config);
  return [...operations, ...store.reset(base, { ...blankHardState, term: base.term, commitIndex: base.index })];
}

const baseOf = (members: readonly MemberRecord[]) => ({ index: indexOf(members.length), term: termOf(1) });
