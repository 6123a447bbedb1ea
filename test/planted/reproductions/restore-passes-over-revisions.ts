/*
 * A cluster that is restored with a revision bump continues with higher revisions and has everything before them
 * compacted. A client that remembers a revision from after the snapshot gets a compaction error, not another write
 * under the same number.
 * Source: etcd's snapshot restore, --bump-revision and --mark-compacted.
 */
import { expect } from "vitest";
import { restoreState } from "../../../core/apply/restore.ts";
import { StateMachine } from "../../../core/apply/state-machine.ts";
import { defaultMemberConfig } from "../../../core/config.ts";
import { SimBackend } from "../../../sim/scopes/backend/backend.ts";
import { memberRecord, TestMachine } from "../../kit/member-kit.ts";
import { putOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const source = new TestMachine();
  for (const value of ["1", "2", "3"]) source.answer(putOf("k", value));
  const backend = new SimBackend();
  source.backend.scan("key", { from: new Uint8Array(1), to: undefined }, (key, value) => {
    backend.put("key", key, value);
    return true;
  });
  const members = [memberRecord(1n)];
  restoreState({ backend, config: defaultMemberConfig, logged: [], members, bumpRevisions: 1_000 });
  const { store } = new StateMachine({ backend, config: defaultMemberConfig, bootstrapMembers: members });
  expect(store.currentRevision).toBeGreaterThanOrEqual(source.revision + 1_000);
  expect(store.compactRevision).toBe(store.currentRevision);
}
