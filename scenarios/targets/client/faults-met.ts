/*
 * Which faults a program can have noticed. The others were made, but have tested nothing.
 */

import type { HistoryEvent } from "../../history/history.ts";
import { countedKindOf } from "../../plan/faults/counted-faults.ts";
import { type Fault, isFaultName } from "../../plan/faults/faults.ts";
import { countsAsFault } from "../../verdict/fault-tally.ts";
import type { Untested } from "../../verdict/untested.ts";
import type { MadeFault } from "./fault-driver.ts";
import type { FaultTargets } from "./fault-targets.ts";

export interface FaultsMet {
  /** The kind of each fault that the program can have noticed. */
  readonly kinds: readonly string[];
  /** Skipped faults are in neither field. */
  readonly unnoticed: readonly Untested[];
}

type Clients = Pick<FaultTargets, "networks" | "helpers">;

/** Negative and infinite if the program has made no call. */
export const lastCallMsOf = ({ networks, helpers }: Clients): number =>
  Math.max(...[...networks].flatMap(([name, { lastCallMs }]) => (helpers.has(name) ? [] : lastCallMs)));

/** @param made with the times of the networks */
export function faultsMetBy(made: readonly MadeFault[], history: readonly HistoryEvent[], targets: Clients): FaultsMet {
  const lastCallMs = lastCallMsOf(targets);
  const newestFirst = history.filter((event) => event.type === "fault").reverse();
  const events = Map.groupBy(newestFirst, ({ fault }) => fault);
  const unnoticed: Untested[] = [];
  const kinds: string[] = [];
  for (const { fault, atMs } of made) {
    const name = fault.fault;
    // Faults of one name are recorded in the order in which they began.
    const event = events.get(name)?.pop();
    if (event?.result !== "done" || !countsAsFault(name, false)) continue;
    const network = "client" in fault ? targets.networks.get(event.detail) : undefined;
    if (atMs > (network?.lastCallMs ?? lastCallMs)) {
      unnoticed.push({ kind: "fault", name, reason: "it began after the program's last call" });
    } else if (network !== undefined && atMs > network.lastDisturbedMs) {
      unnoticed.push({ kind: "fault", name, reason: "its client made no call meanwhile" });
    } else kinds.push(kindOf(fault));
  }
  return { kinds, unnoticed };
}

const isOfMembers = (fault: MadeFault["fault"]): fault is Fault => isFaultName(fault.fault);

/** The faults of clients and processes have no row in the table, and count under their names. */
function kindOf(fault: MadeFault["fault"]): string {
  if (fault.fault === "moveClock") return fault.byMs < 0 ? "clockBack" : "clockAhead";
  return (isOfMembers(fault) && countedKindOf(fault)) || fault.fault;
}
