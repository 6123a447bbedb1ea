/*
 * Disk faults: old copies, damage, full disks, slow and failing calls.
 */
import { join } from "node:path";
import { unreachable } from "../../../core/index.ts";
import { patternOf } from "../../../scenarios/disk/call-faults.ts";
import { type FaultResult, skipped } from "../../../scenarios/drive/fault-effect.ts";
import type { FaultOf } from "../../../scenarios/plan/faults.ts";
import { backendsOf, flipStoredValue } from "../disk/backend-file.ts";
import { flipBitInLog } from "../disk/log-damage.ts";
import { type FaultContext, roleNote, withMember } from "./fault-targets.ts";

type DiskFault = FaultOf<
  | "copyDisk"
  | "restoreDisk"
  | "rollBackDisk"
  | "wipeDisk"
  | "slowDisk"
  | "slowFile"
  | "fillDisk"
  | "failSync"
  | "failFile"
  | "flipValue"
  | "damageLog"
  | "mendDisk"
>;

export async function makeDiskFault(fault: DiskFault, { cluster, processes }: FaultContext): Promise<FaultResult> {
  switch (fault.fault) {
    case "copyDisk":
      return withMember(fault.target, cluster, async (name) => {
        await processes.copyDisk(name, fault.label);
        return { members: [name], detail: `disk copied as "${fault.label}"` };
      });
    case "restoreDisk":
    case "rollBackDisk": {
      const owner = await processes.restoreDisk(fault.label, { wholeDisk: fault.fault === "rollBackDisk" });
      return owner === undefined
        ? skipped(`no disk was copied as "${fault.label}"`)
        : { members: [owner], detail: `killed, disk replaced by "${fault.label}"` };
    }
    case "wipeDisk":
      return withMember(fault.target, cluster, async (name) => {
        await processes.wipeDisk(name);
        return { members: [name], detail: `killed, its disk deleted${roleNote(fault.target)}` };
      });
    case "slowDisk":
      return withMember(fault.target, cluster, async (name) => {
        await processes.disks.slowSyncs(name, fault.byMs);
        return { members: [name], detail: `each sync takes ${fault.byMs} ms longer${roleNote(fault.target)}` };
      });
    case "fillDisk":
      return withMember(fault.target, cluster, async (name) => {
        processes.expectDiskFailure(name);
        return { members: [name], detail: `${await processes.disks.fill(name)}${roleNote(fault.target)}` };
      });
    case "failSync":
      return withMember(fault.target, cluster, async (name) => {
        processes.expectDiskFailure(name);
        await processes.disks.failSyncs(name, fault);
        const detail = fault.persistent ? "every sync fails" : "the next sync fails";
        return { members: [name], detail: `${detail}${roleNote(fault.target)}` };
      });
    case "slowFile":
      return withMember(fault.target, cluster, async (name) => {
        await processes.servedDisks.addRule(name, { ...patternOf(fault), delayMs: fault.byMs });
        return {
          members: [name],
          detail: `each ${callText(fault)} takes ${fault.byMs} ms longer${roleNote(fault.target)}`,
        };
      });
    case "failFile":
      return withMember(fault.target, cluster, async (name) => {
        processes.expectDiskFailure(name);
        await processes.servedDisks.addRule(name, { ...patternOf(fault), error: fault.error, once: !fault.persistent });
        const detail = `${fault.persistent ? "each" : "the next"} ${callText(fault)} fails with ${fault.error}`;
        return { members: [name], detail: `${detail}${roleNote(fault.target)}` };
      });
    case "flipValue":
      return withMember(fault.target, cluster, async (name) => {
        const place = await processes.changeFiles(name, { kills: false }, (dataDir) => {
          const backend = backendsOf(join(dataDir, "member", "snap")).at(-1);
          return backend === undefined ? undefined : flipStoredValue(backend, processes.nextRandom());
        });
        return place === undefined
          ? skipped("it stores nothing yet", [name])
          : { members: [name], detail: `a bit of ${place} flipped${roleNote(fault.target)}` };
      });
    case "damageLog":
      return withMember(fault.target, cluster, async (name) => {
        const place = await processes.changeFiles(name, { kills: true }, (dataDir) =>
          flipBitInLog(dataDir, processes.nextRandom()),
        );
        return place === undefined
          ? skipped("its log is empty", [name])
          : { members: [name], detail: `killed, a bit of ${place} flipped${roleNote(fault.target)}` };
      });
    case "mendDisk":
      return withMember(fault.target, cluster, async (name) => {
        await processes.repairDisk(name);
        return { members: [name], detail: "its disk works again" };
      });
    default:
      return unreachable(fault);
  }
}

const callText = ({ call, file }: Pick<FaultOf<"slowFile">, "call" | "file">): string =>
  `${call === "any" ? "change" : call} of its ${file === "any" ? "files" : file}`;
