/*
 * The disk faults that need etcd's directories: old copies, a lost disk, and flipped bits in the log and the backend.
 */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { type FaultResult, skipped } from "../../../scenarios/run/faults/fault-effect.ts";
import { logDirectory, type MemberDisks } from "../../../scenarios/targets/etcd/lost-disks.ts";
import { backendsOf, type flipStoredValue } from "../disk/backend-file.ts";
import { dataFileOf } from "../disk/member-files.ts";
import { workOf } from "../load/work-promises.ts";
import type { FaultContext } from "./fault-context.ts";

/** The data directories of the members that the drill has started. */
export const disksOf = ({ processes, cluster, nowMs }: FaultContext): MemberDisks => ({
  nowMs,
  later: cluster.later,
  stateOf: (name) => processes.stateOf(name),
  copy: (name, label) => workOf(() => processes.copyDisk(name, label)),
  restore: (label, how) => workOf(() => processes.restoreDisk(label, how)),
  wipe: (name) => workOf(() => processes.wipeDisk(name)),
  changeLog: (name, change) =>
    workOf(() =>
      processes.changeFiles(name, { kills: true }, (dataDir) => {
        const segments = segmentsIn(dataDir).map((path) => dataFileOf(dataDir, path));
        return change(segments, processes.nextRandom());
      }),
    ),
  hasLog: (name) => segmentsIn(processes.addressOf(name).dataDir).length > 0,
  lastLines: (name) => processes.lastLog(name),
  expectRefusal: (name, isExpected) => processes.expectRefusal(name, isExpected),
});

function segmentsIn(dataDir: string): readonly string[] {
  const directory = join(dataDir, logDirectory);
  return existsSync(directory) ? readdirSync(directory).map((name) => join(logDirectory, name)) : [];
}

/** Flips a bit in the backend, while the member runs. */
export const flipBit = (
  name: string,
  { processes }: FaultContext,
  flip: typeof flipStoredValue,
): Promise<FaultResult> =>
  processes.changeFiles(name, { kills: false }, (dataDir) => {
    const backend = backendsOf(join(dataDir, "member", "snap")).at(-1);
    const place = backend === undefined ? undefined : flip(backend, processes.nextRandom());
    if (place === undefined) return skipped("it stores nothing yet", [name]);
    return { members: [name], detail: `a bit of ${place} flipped` };
  });
