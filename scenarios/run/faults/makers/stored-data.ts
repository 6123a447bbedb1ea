/*
 * Replaces, empties or damages a member's files.
 */
import type { FaultOf } from "../../../plan/faults/faults.ts";
import type { storedDataFaults } from "../../../plan/faults/stored-data.ts";
import type { Work } from "../../work.ts";
import { damage } from "../disk-damage.ts";
import { type FaultResult, skipped } from "../fault-effect.ts";
import { lacking, type Maker, type Makers, onMember, type Run, skip } from "./maker.ts";

const restoreDisk: Maker<FaultOf<"restoreDisk" | "rollBackDisk">> = (fault, { machines }) =>
  machines.own.restoreDisk?.(fault) ?? lacking();

export const storedDataMakers: Makers<keyof typeof storedDataFaults> = {
  copyDisk: onMember((name, fault, { machines }) => machines.own.copyDisk?.(name, fault) ?? lacking()),
  restoreDisk,
  rollBackDisk: restoreDisk,
  wipeDisk: onMember((name, _, { machines }) => machines.own.wipeDisk?.(name) ?? lacking()),
  damageLog: onMember((name, _, { machines }) => machines.own.damageLog?.(name) ?? lacking()),
  damageRecord: onMember((name, _, { machines }) => machines.own.damageRecord?.(name) ?? lacking()),
  flipValue: onMember((name, _, { machines }) => machines.own.flipValue?.(name) ?? lacking()),
  damageDisk: onMember(damageDisk),
};

/** No store can survive the damage of a majority, so the members that a run damages stay a minority. */
function damageDisk(name: string, fault: FaultOf<"damageDisk">, { machines, damaged }: Run): Work<FaultResult> {
  if (2 * new Set([...damaged, name]).size >= machines.names.length) {
    const others = damaged.size === 0 ? "" : `, and ${[...damaged].join(", ")} had damage before`;
    return skip(`only a minority of the members is damaged${others}`, [name]);
  }
  return machines.damageFiles(name, (files, random) => {
    const detail = damage(files, fault.how, random.fork(`damage/${fault.seed}`));
    if (detail === undefined) return skipped("killed, but it had written no file", [name]);
    damaged.add(name);
    return { members: [name], detail };
  });
}
