/*
 * The last segment contains only entries. A replay must return the hard state with which that segment begins.
 */
import { expect } from "vitest";
import { createLog } from "../../../core/storage/log-store.ts";
import { entry, hardState, identity, MemoryDisk, recovered } from "../../core/storage/log-kit.ts";

export function reproduce(): void {
  const disk = new MemoryDisk(false);
  const { store, operations } = createLog(identity, { segmentBytesMax: 1_024 });
  const entries = [1, 2, 3].map((index) => entry(index, 5, "x".repeat(300)));
  disk.carryOut([...operations, ...store.append({ hardState: hardState(5, 2, 0), entries })]);
  expect(disk.segments).toHaveLength(2);
  expect(recovered(disk.segments, 1_024)).toMatchObject({ hardState: hardState(5, 2, 0) });
}
