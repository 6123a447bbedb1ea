/*
 * Copies the backend of a member: to a member that is behind, or into a new cluster.
 */

import {
  type BackendView,
  type Bucket,
  buckets,
  emptyBytes,
  logPlaceKeys,
  type MemberConfig,
  openAppliedView,
  restoreState,
  textOfBytes,
} from "../../../core/index.ts";
import { SnapshotInbox, SnapshotOutbox } from "../../../core/store-only.ts";
import { SimBackend } from "../backend/backend.ts";
import { act } from "../recording/recorder.ts";
import type { StoreMember } from "./member.ts";
import { initialCluster } from "./model/cluster.ts";
import { applyCommand, type ModelState } from "./model/state.ts";
import type { StoreStep } from "./plan.ts";
import { commandRequestOf, idOfMember, initialRecords } from "./requests.ts";
import { fail } from "./rules/expect.ts";

/** Sends all chunks, without loss. The sender may be in the middle of a write or of a compaction. */
export function sendSnapshot({ from, to }: { readonly from: StoreMember; readonly to: StoreMember }): void {
  const { appliedIndex: index, appliedTerm: term, membership } = from.machine;
  const view = openAppliedView(from.host.backend);
  // Each chunk but the last has at least one entry.
  const chunksMax = entriesOf(view) + 1;
  const openView = () => ({ view, index, term, configuration: membership.configuration });
  const outbox = new SnapshotOutbox({ config: from.config, id: idOfMember(1), openView });
  const inbox = new SnapshotInbox({ backend: to.host.backend, id: idOfMember(2) });
  const chunks = outbox.start(idOfMember(2), term);
  for (const chunk of chunks) {
    const { reply, complete } = inbox.receive(chunk);
    to.run.count(chunk.bytes.length);
    if (complete !== undefined) {
      to.run.trace?.(...act(to.name, `installs the snapshot of ${from.name} at index ${index}`));
      inbox.finish();
      to.reload(index);
      return;
    }
    if (reply !== undefined && chunks.length < chunksMax) chunks.push(...outbox.handleReply(reply, term));
  }
  fail(to, "work-never-ends", `the snapshot of ${from.name} is incomplete after ${chunks.length} chunks`);
}

function entriesOf(view: BackendView): number {
  let entries = 0;
  for (const bucket of buckets) view.scan(bucket, { from: emptyBytes, to: undefined }, () => ++entries > 0);
  return entries;
}

export interface Restored {
  readonly index: number;
  readonly state: ModelState;
  /** Returns the restored backend of one member. */
  backendFor(config: MemberConfig): SimBackend;
}

export function restoreFrom(
  source: StoreMember,
  { bumpRevisions, withLog }: Extract<StoreStep, { step: "restore" }>,
): Restored {
  const unapplied = withLog === true ? source.cluster.log.after(source.machine.appliedIndex) : [];
  const commands = unapplied.flatMap(({ entry, command, caller }) =>
    entry.kind === "command" && command !== undefined ? [{ command, caller }] : [],
  );
  const { memberVersions, version, downgradeTo } = source.state.cluster;
  let state: ModelState = { ...source.state, cluster: { ...initialCluster, memberVersions, version, downgradeTo } };
  for (const { command, caller } of commands) state = applyCommand(state, caller, command).state;
  if (bumpRevisions !== undefined) {
    const revision = state.kv.revision + bumpRevisions;
    state = { ...state, kv: { ...state.kv, revision, compactRevision: revision } };
  }
  const logged = commands.map(({ command, caller }) => ({ identity: caller, request: commandRequestOf(command) }));
  const backendFor = (config: MemberConfig): SimBackend => {
    const backend = copyContent(source.host.backend);
    restoreState({ backend, config, logged, members: initialRecords, bumpRevisions });
    backend.synced(backend.commit());
    return backend;
  };
  return { index: initialRecords.length, state, backendFor };
}

const memberBuckets: readonly Bucket[] = ["members", "membersRemoved"];

/** Copies everything except the members and the position in their log. */
function copyContent(source: SimBackend): SimBackend {
  const view = openAppliedView(source);
  const copy = new SimBackend();
  for (const bucket of buckets.filter((each) => !memberBuckets.includes(each))) {
    view.scan(bucket, { from: emptyBytes, to: undefined }, (key, value) => {
      if (bucket !== "meta" || !logPlaceKeys.includes(textOfBytes(key))) copy.put(bucket, key, value);
      return true;
    });
  }
  view.close();
  return copy;
}
