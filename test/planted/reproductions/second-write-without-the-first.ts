/*
 * Two writes are in progress when the power fails, and only the second reaches the disk. The log ends before the
 * first.
 */
import { expect } from "vitest";
import { createLog } from "../../../core/storage/log-store.ts";
import { entry, hardState, identity, MemoryDisk, recovered } from "../../core/storage/log-kit.ts";

export function reproduce(): void {
  const disk = new MemoryDisk(false);
  const { store, operations } = createLog(identity, { segmentBytesMax: 8_192 });
  disk.carryOut([...operations, ...store.append({ hardState: hardState(1, 1, 0), entries: [entry(1, 1)] })]);
  store.persisted(store.end);
  const first = store.append({ hardState: undefined, entries: [entry(2, 1, "x".repeat(1_024))] });
  const second = store.append({ hardState: undefined, entries: [entry(3, 1)] });
  const lost = first.map((each) =>
    each.type === "append" ? { ...each, bytes: new Uint8Array(each.bytes.length) } : each,
  );
  disk.carryOut([...lost, ...second]);
  expect(recovered(disk.segments, 8_192)).toMatchObject({ entries: [{ index: 1 }] });
}
