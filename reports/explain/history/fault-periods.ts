/*
 * How long each fault lasts. A history records a fault and its repair as two events; the table of faults says which
 * repair ends which fault.
 */
import type { FaultEvent, HistoryEvent } from "../../../scenarios/history/history.ts";
import { faultTable, isFaultName, isRepairName } from "../../../scenarios/plan/faults.ts";
import type { ShownEvent } from "./shown-history.ts";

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

  /** @returns whether it ends a fault, at least for one member */
  note({ name, members }: NamedFault, atMs: number): boolean {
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

/** The events that tell a reader nothing: repairs that changed nothing, and faults that only begin to wait for a moment. */
export function idleFaultsOf(history: readonly (HistoryEvent | ShownEvent)[]): ReadonlySet<FaultEvent> {
  const idle = new Set<FaultEvent>();
  const active = new ActiveFaults();
  // The table names no repair for a member that ends by itself, or for a clock that drifts.
  const impaired = new Set<string>();
  for (const event of history) {
    if (event.type === "life" && event.event === "ended") impaired.add(event.member);
    if (event.type !== "fault" || event.result !== "done") continue;
    const { fault: name, members = [] } = event;
    const hasRepaired = active.note({ name, members }, event.atMs);
    const isHealing = name === "healAll" || name === "healCore";
    const restored = isHealing || name === "restart" ? members.filter((member) => impaired.delete(member)) : [];
    if (name === "clockDrift") for (const member of members) impaired.add(member);
    const isIdle =
      name === "restart" || name === "interrupt"
        ? members.length === 0
        : isRepairName(name) && name !== "disarmAlarms" && !hasRepaired && restored.length === 0;
    if (isIdle) idle.add(event);
  }
  return idle;
}

/** Jepsen's nemesis calls its faults "start" or "start-partition", and their repairs "stop" or "stop-partition". */
function repairOf(name: string): string | undefined {
  if (isFaultName(name)) return faultTable[name].repair;
  return /^start\b/.test(name) ? name.replace("start", "stop") : undefined;
}
