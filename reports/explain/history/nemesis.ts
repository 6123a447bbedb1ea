/*
 * How long the faults of Jepsen's nemesis last. A history does not say which action repairs which, so the usual names decide.
 */
import type { FaultEvent } from "../../../scenarios/history/history.ts";

/** A fault, and the event that ends it. */
export interface LastingFault {
  readonly event: FaultEvent;
  readonly repair?: FaultEvent | undefined;
  /** Infinite if nothing repairs it, and the time of the event if it has no duration. */
  readonly toMs: number;
}

/** ":start-partition :majority" → "start-partition". */
export const nemesisAction = (detail: string): string => /[\w-]+/.exec(detail)?.[0] ?? "";

/** By the first word of a fault: the first words of its repairs. The rest of both names is equal. */
const repairVerbs = new Map([
  ["start", ["stop"]],
  ["kill", ["start", "restart"]],
  ["pause", ["resume"]],
  ["partition", ["heal"]],
  ["bump", ["reset"]],
]);

function repairsOf(action: string): string[] {
  const [, verb = "", rest = ""] = /^([^-]*)(.*)/.exec(action) ?? [];
  return (repairVerbs.get(verb) ?? []).map((repair) => repair + rest);
}

/** In a history with `kill`, the action `start` is a repair. In others it begins a fault, which `stop` ends. */
export function nemesisFaultsOf(events: readonly FaultEvent[]): LastingFault[] {
  const acts = events.filter(({ fault }) => fault === "nemesis").map((it) => [nemesisAction(it.detail), it] as const);
  const repairs = new Set([...new Set(acts.map(([action]) => action))].flatMap(repairsOf));
  const nextByAction = new Map<string, FaultEvent>();
  const faults: LastingFault[] = [];
  for (const [action, event] of acts.toReversed()) {
    nextByAction.set(action, event);
    if (repairs.has(action)) continue;
    const own = repairsOf(action);
    const [repair] = own.flatMap((it) => nextByAction.get(it) ?? []).sort((a, b) => a.atMs - b.atMs);
    faults.push({ event, repair, toMs: repair?.atMs ?? (own.length > 0 ? Number.POSITIVE_INFINITY : event.atMs) });
  }
  return faults.reverse();
}
