/*
 * The disk faults that need etcd's directories: old copies, a lost disk, and flipped bits in the log and the backend.
 */
import { join } from "node:path";
import { type FaultResult, skipped } from "../../../scenarios/drive/fault-effect.ts";
import type { OwnFaults } from "../../../scenarios/drive/machines.ts";
import { backendsOf, flipStoredValue } from "../disk/backend-file.ts";
import { flipBitInLog } from "../disk/log-damage.ts";
import { workOf } from "../load/promises.ts";
import type { FaultContext } from "./fault-context.ts";

const made = (name: string, detail: string): FaultResult => ({ members: [name], detail });

export const etcdDiskFaults = ({ processes }: FaultContext): OwnFaults => ({
  copyDisk: (name, { label }) =>
    workOf(() => processes.copyDisk(name, label).then(() => made(name, `disk copied as "${label}"`))),
  restoreDisk: ({ fault, label }) =>
    workOf(() =>
      processes
        .restoreDisk(label, { wholeDisk: fault === "rollBackDisk" })
        .then((owner) =>
          owner === undefined
            ? skipped(`no disk was copied as "${label}"`)
            : made(owner, `killed, disk replaced by "${label}"`),
        ),
    ),
  wipeDisk: (name) => workOf(() => processes.wipeDisk(name).then(() => made(name, "killed, its disk deleted"))),
  flipValue: (name) =>
    workOf(() =>
      processes.changeFiles(name, { kills: false }, (dataDir) => {
        const backend = backendsOf(join(dataDir, "member", "snap")).at(-1);
        const place = backend === undefined ? undefined : flipStoredValue(backend, processes.nextRandom());
        return place === undefined ? skipped("it stores nothing yet", [name]) : made(name, `a bit of ${place} flipped`);
      }),
    ),
  damageLog: (name) =>
    workOf(() =>
      processes.changeFiles(name, { kills: true }, (dataDir) => {
        const place = flipBitInLog(dataDir, processes.nextRandom());
        return place === undefined
          ? skipped("its log is empty", [name])
          : made(name, `killed, a bit of ${place} flipped`);
      }),
    ),
});
