/*
 * How long each fault lasts. A history records a fault and its repair as two events; the table of faults says which
 * repair ends which fault.
 */

import type { FaultEvent, HistoryEvent } from "../history/history.ts";
import { madeFaults } from "../history/made-faults.ts";
import { outageFault } from "../history/procedure.ts";
import { type FaultName, faultsThatHarm, faultTable, isFaultName } from "../plan/faults/faults.ts";

interface NamedFault {
  readonly name: string;
  readonly members: readonly string[];
}

export interface FaultPeriod extends NamedFault {
  readonly fromMs: number;
  readonly toMs: number;
}

/** The repairs that have a target. */
export const repairsOfNodes: readonly string[] = ["restart", "resume", "mendDisk"] satisfies FaultName[];

/** The faults that take the data of a node away. */
export const diskReplacements: readonly string[] = faultsThatHarm(
  ({ disk }) => disk === "oldCopy" || disk === "emptied",
);

/** Nothing undoes the replacement of a disk or the damage of a log, but its node is down until a restart, as after a kill. */
export const asOutage = (event: FaultEvent): FaultEvent =>
  diskReplacements.includes(event.fault) || event.fault === "damageLog" ? { ...event, fault: "kill" } : event;

/** Follows the faults of a run in order. */
export class ActiveFaults {
  readonly #ended: FaultPeriod[] = [];
  #active: (NamedFault & { readonly fromMs: number; readonly repair: string })[] = [];

  /** @returns whether it ends a fault, at least for one member */
  note({ name, members }: NamedFault, atMs: number): boolean {
    // A repair of the network names no members. These name all that they have repaired.
    if (members.length === 0 && repairsOfNodes.includes(name)) return false;
    let hasRepaired = false;
    const repair = repairOf(name);
    if (repair !== undefined) this.#active.push({ name, members, fromMs: atMs, repair });
    this.#active = this.#active.flatMap((fault) => {
      if (name !== fault.repair && name !== "healAll" && name !== "healCore") return [fault];
      const isPartial = members.length > 0 && name !== "healAll" && name !== "healNetwork";
      const left = isPartial ? fault.members.filter((member) => !members.includes(member)) : [];
      hasRepaired ||= left.length === 0 || left.length < fault.members.length;
      if (left.length > 0) return [{ ...fault, members: left }];
      this.#ended.push({ ...fault, toMs: atMs });
      return [];
    });
    return hasRepaired;
  }

  /** Members whose links or disk are affected. A member that is down or paused shows that by its role. */
  get impairedMembers(): readonly string[] {
    return this.#active.flatMap(({ repair, members }) => (repair === "restart" || repair === "resume" ? [] : members));
  }

  /** @param endMs ends the faults that were not repaired */
  periodsUntil(endMs: number): FaultPeriod[] {
    return [...this.#ended, ...this.#active.map((fault) => ({ ...fault, toMs: endMs }))];
  }
}

/** In the order of their beginnings. A fault without a repair never ends, and one without an effect has no period. */
export function faultPeriodsOf(history: readonly HistoryEvent[]): FaultPeriod[] {
  const active = new ActiveFaults();
  for (const event of madeFaults(history)) active.note({ name: event.fault, members: event.members ?? [] }, event.atMs);
  return active.periodsUntil(Number.POSITIVE_INFINITY).sort((a, b) => a.fromMs - b.fromMs);
}

function repairOf(name: string): string | undefined {
  if (isFaultName(name)) return faultTable[name].repair;
  return name === outageFault ? "healAll" : undefined;
}
