/*
 * Disk faults: old copies, damage, full disks, slow and failing calls.
 */
import { join } from "node:path";
import { patternOf } from "../../../scenarios/disk/call-faults.ts";
import { skipped } from "../../../scenarios/drive/fault-effect.ts";
import type { FaultOf } from "../../../scenarios/plan/faults.ts";
import { backendsOf, flipStoredValue } from "../disk/backend-file.ts";
import { flipBitInLog } from "../disk/log-damage.ts";
import { type FaultTable, type Make, onMember } from "./fault-targets.ts";

const restore: Make<FaultOf<"restoreDisk" | "rollBackDisk">> = async ({ fault, label }, { processes }) => {
  const owner = await processes.restoreDisk(label, { wholeDisk: fault === "rollBackDisk" });
  return owner === undefined
    ? skipped(`no disk was copied as "${label}"`)
    : { members: [owner], detail: `killed, disk replaced by "${label}"` };
};

export const diskFaults = {
  copyDisk: onMember(async (name, { label }, { processes }) => {
    await processes.copyDisk(name, label);
    return { members: [name], detail: `disk copied as "${label}"` };
  }),
  restoreDisk: restore,
  rollBackDisk: restore,
  wipeDisk: onMember(async (name, _fault, { processes }) => {
    await processes.wipeDisk(name);
    return "killed, its disk deleted";
  }),
  slowDisk: onMember(async (name, { byMs }, { processes }) => {
    await processes.disks.slowSyncs(name, byMs);
    return `each sync takes ${byMs} ms longer`;
  }),
  fillDisk: onMember((name, _fault, { processes }) => {
    processes.expectDiskFailure(name);
    return processes.disks.fill(name);
  }),
  failSync: onMember(async (name, fault, { processes }) => {
    processes.expectDiskFailure(name);
    await processes.disks.failSyncs(name, fault);
    return fault.persistent ? "every sync fails" : "the next sync fails";
  }),
  slowFile: onMember(async (name, fault, { processes }) => {
    await processes.servedDisks.addRule(name, { ...patternOf(fault), delayMs: fault.byMs });
    return `each ${callText(fault)} takes ${fault.byMs} ms longer`;
  }),
  failFile: onMember(async (name, fault, { processes }) => {
    processes.expectDiskFailure(name);
    await processes.servedDisks.addRule(name, { ...patternOf(fault), error: fault.error, once: !fault.persistent });
    return `${fault.persistent ? "each" : "the next"} ${callText(fault)} fails with ${fault.error}`;
  }),
  flipValue: onMember((name, _fault, { processes }) =>
    processes.changeFiles(name, { kills: false }, (dataDir) => {
      const backend = backendsOf(join(dataDir, "member", "snap")).at(-1);
      const place = backend === undefined ? undefined : flipStoredValue(backend, processes.nextRandom());
      return place === undefined ? skipped("it stores nothing yet", [name]) : `a bit of ${place} flipped`;
    }),
  ),
  damageLog: onMember((name, _fault, { processes }) =>
    processes.changeFiles(name, { kills: true }, (dataDir) => {
      const place = flipBitInLog(dataDir, processes.nextRandom());
      return place === undefined ? skipped("its log is empty", [name]) : `killed, a bit of ${place} flipped`;
    }),
  ),
  mendDisk: onMember(async (name, _fault, { processes }) => {
    await processes.repairDisk(name);
    return { members: [name], detail: "its disk works again" };
  }),
} satisfies Partial<FaultTable>;

const callText = ({ call, file }: Pick<FaultOf<"slowFile">, "call" | "file">): string =>
  `${call === "any" ? "change" : call} of its ${file === "any" ? "files" : file}`;
