/*
 * A member crashes when its backend holds a snapshot and its log is still the old one. The log must continue after the
 * snapshot.
 */
import { expect } from "vitest";
import { defaultMemberConfig } from "../../../core/config.ts";
import { createLog } from "../../../core/storage/log-store.ts";
import { openLog } from "../../../core/storage/open-log.ts";
import { base, entry, hardState, identity, MemoryDisk, recovered } from "../../core/storage/log-kit.ts";

export function reproduce(): void {
  const config = defaultMemberConfig;
  const disk = new MemoryDisk(false);
  const { store, operations } = createLog(identity, config);
  disk.carryOut([...operations, ...store.append({ hardState: hardState(1, 2, 0), entries: [entry(1, 1)] })]);
  const applied = base(9, 1);
  const opened = openLog({
    segments: disk.segments,
    identity,
    config,
    applied,
    installedAt: applied.index,
    canBeFilledUp: true,
  });
  if (!opened.ok) throw new Error(opened.reason);
  disk.carryOut([...opened.operations, ...opened.store.append({ hardState: undefined, entries: [entry(10, 1)] })]);
  expect(recovered(disk.segments, config.segmentBytesMax)).toMatchObject({ base: applied, entries: [{ index: 10 }] });
}
