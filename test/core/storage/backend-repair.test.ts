/*
 * The snapshots that a repair of the backend accepts.
 */
import { describe, expect, test } from "vitest";
import { bytesOfCount } from "../../../core/bytes/byte-io.ts";
import { defaultMemberConfig as config } from "../../../core/config.ts";
import { clusterIdOf, indexOf, memberIdOf, noTerm, termOf } from "../../../core/ids.ts";
import { blankHardState } from "../../../core/raft/hard-state.ts";
import { BackendRepair } from "../../../core/storage/backend-repair.ts";
import { createLog } from "../../../core/storage/log-store.ts";
import { SnapshotOutbox } from "../../../core/storage/snapshot.ts";
import { SimBackend } from "../../../sim/scopes/backend/backend.ts";
import { SimDisk } from "../../../sim/scopes/cluster/machine/disk.ts";

const [memberId, peer] = [memberIdOf(1n), memberIdOf(2n)];

const cases = [
  ["its own history", { term: 2, mark: 7 }, "repaired"],
  ["another term at a committed index", { term: 3, mark: 8 }, "waiting"],
  ["another leader of the same term", { term: 2, mark: 8 }, "waiting"],
] as const;

describe.for(["in the log", "compacted"])("the first entry of the term is %s", (place) => {
  test.for(cases)("a repair that is offered a snapshot of %s", ([, offered, state]) => {
    const { store, operations } = createLog({ memberId, clusterId: clusterIdOf(1n) }, config);
    const [term, index] = [termOf(2), indexOf(2)];
    const entries = [
      { kind: "empty", index: indexOf(1), term, data: bytesOfCount(7) },
      { kind: "command", index, term, data: Uint8Array.of(1) },
    ] as const;
    const hardState = { ...blankHardState, term, commitIndex: index };
    const isCompacted = place === "compacted";
    const written = isCompacted ? store.reset({ index, term }, hardState) : store.append({ hardState, entries });
    const disk = new SimDisk();
    for (const operation of [...operations, ...written]) disk.carryOut(operation);
    const applied = isCompacted ? { index, lineage: [{ term, index: indexOf(1), mark: 7 }] } : undefined;
    const start = { memberId, incarnation: 1, config, segments: disk.open(), members: [peer], applied };
    const repair = new BackendRepair({ ...start, backend: new SimBackend(), send: () => {} });
    const configuration = { voters: [memberId, peer], outgoing: [], learners: [] };
    const openView = () => ({ view: new SimBackend().openView(), index, term: termOf(offered.term), configuration });
    const lineage = [{ term: termOf(offered.term), index: indexOf(1), mark: offered.mark }];
    for (const chunk of new SnapshotOutbox({ config, id: peer, openView }).start(memberId, noTerm))
      repair.receive({ ...chunk, lineage });
    expect(repair.state).toBe(state);
  });
});
