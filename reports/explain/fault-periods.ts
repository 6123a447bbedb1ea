/*
 * How long each fault lasts. A history records a fault and its repair as two events; the table of faults says which
 * repair ends which fault.
 */
import { faultTable, isFaultName } from "../../scenarios/plan/faults.ts";

interface NamedFault {
  readonly name: string;
  readonly members: readonly string[];
}

export interface FaultPeriod extends NamedFault {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Follows the faults of a run in order. */
export class ActiveFaults {
  readonly #ended: FaultPeriod[] = [];
  #active: (NamedFault & { readonly fromMs: number; readonly repair: string })[] = [];

  note({ name, members }: NamedFault, atMs: number): void {
    const repair = repairOf(name);
    if (repair !== undefined) this.#active.push({ name, members, fromMs: atMs, repair });
    this.#active = this.#active.flatMap((fault) => {
      if (name !== fault.repair && name !== "healAll" && name !== "healCore") return [fault];
      const isPartial = members.length > 0 && name !== "healAll" && name !== "healNetwork";
      const left = isPartial ? fault.members.filter((member) => !members.includes(member)) : [];
      if (left.length > 0) return [{ ...fault, members: left }];
      this.#ended.push({ ...fault, toMs: atMs });
      return [];
    });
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

/** Jepsen's nemesis calls its faults "start" or "start-partition", and their repairs "stop" or "stop-partition". */
function repairOf(name: string): string | undefined {
  if (isFaultName(name)) return faultTable[name].repair;
  return /^start\b/.test(name) ? name.replace("start", "stop") : undefined;
}
