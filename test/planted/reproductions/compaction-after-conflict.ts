/*
 * The second segment replaces an entry of the first one. The log must stay readable after a compaction beyond that
 * entry.
 */
import { expect } from "vitest";
import { createLog } from "../../../core/storage/log-store.ts";
import { base, entry, hardState, identity, MemoryDisk, recovered } from "../../core/storage/log-kit.ts";

export function reproduce(): void {
  const disk = new MemoryDisk(false);
  const { store, operations } = createLog(identity, { segmentBytesMax: 1_024 });
  disk.carryOut(operations);
  const large = [1, 2, 3].map((index) => entry(index, 1, "x".repeat(300)));
  disk.carryOut(store.append({ hardState: hardState(1, 2, 0), entries: large }));
  disk.carryOut(store.append({ hardState: hardState(2, 3, 1), entries: [entry(2, 2), entry(3, 2), entry(4, 2)] }));
  expect(disk.segments).toHaveLength(2);
  disk.carryOut(store.compact(base(3, 2)));
  expect(recovered(disk.segments, 1_024)).toMatchObject({ base: base(3, 2), entries: [{ index: 4 }] });
}
