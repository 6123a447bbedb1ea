/*
 * Delays the calls to a disk, makes them fail, and repairs the disk.
 */

import type { diskFaults } from "../../../plan/faults/disk.ts";
import type { FaultOf } from "../../../plan/faults/faults.ts";
import type { Work } from "../../work.ts";
import { described, lacking, type Makers, onMember, type Run } from "./maker.ts";

const slowDisk = onMember<FaultOf<"slowDisk" | "slowFile">>((name, fault, { machines }) =>
  described(
    machines.slowDisk(name, fault),
    `each ${callText(fault)} ${fault.byMs === 0 ? "is fast again" : `takes ${fault.byMs} ms longer`}`,
  ),
);

const failDisk = onMember<FaultOf<"failSync" | "failFile" | "failRead">>((name, fault, run) => {
  noteFailingDisk(name, run);
  if (fault.fault === "failRead") return described(run.machines.failDisk(name, fault), "the next read fails with EIO");
  const error = "error" in fault ? ` with ${fault.error}` : "";
  const detail = `${fault.persistent ? "each" : "the next"} ${callText(fault)} fails${error}`;
  return described(run.machines.failDisk(name, fault), detail);
});

export const diskMakers: Makers<keyof typeof diskFaults> = {
  slowDisk,
  slowFile: slowDisk,
  lateFileCalls: onMember(function* (name, fault, { machines }) {
    if (machines.own.lateFileCalls === undefined) return yield* lacking();
    machines.own.lateFileCalls(name, fault);
    return `${fault.percent} % of its asynchronous file calls begin up to ${fault.byMs} ms late`;
  }),
  fillDisk: onMember((name, _, run) => {
    noteFailingDisk(name, run);
    return run.machines.fillDisk(name);
  }),
  failSync: failDisk,
  failFile: failDisk,
  failRead: failDisk,
  mendDisk: onMember(function* (name, _, run) {
    yield* run.machines.repairDisk(name);
    if (!(yield* killIfStuck(name, run))) return "its disk works again";
    yield* run.machines.start([name], { isHealing: false });
    return "its disk works again, and it is restarted";
  }),
};

function callText(fault: FaultOf<"slowDisk" | "slowFile" | "failSync" | "failFile">): string {
  if (!("call" in fault)) return "sync";
  return `${fault.call === "any" ? "change" : fault.call} of its ${fault.file === "any" ? "files" : fault.file}`;
}

function noteFailingDisk(name: string, { healed, failing }: Run): void {
  healed.delete(name);
  failing.add(name);
}

/** Kills a member that needs a restart after its disk errors, and returns true then. A paused one waits for the healing. */
export function* killIfStuck(name: string, { machines, failing }: Run): Work<boolean> {
  const state = machines.stateOf(name);
  if (state === "paused") return false;
  const hadErrors = failing.delete(name);
  const isStuck = hadErrors && state === "running" && machines.restartsAfterDiskError === true;
  if (isStuck) yield* machines.kill([name]);
  return isStuck;
}
