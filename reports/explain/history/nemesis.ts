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

/** By a word of a fault: the words that its repairs have in that place. The rest of both names is equal. */
const repairVerbs = new Map([
  ["start", ["stop"]],
  ["kill", ["start", "restart"]],
  ["pause", ["resume"]],
  ["partition", ["heal"]],
  ["bump", ["reset"]],
]);

function namedRepairsOf(action: string): string[] {
  const words = action.split("-");
  return words.flatMap((word, at) => (repairVerbs.get(word) ?? []).map((verb) => words.with(at, verb).join("-")));
}

/**
 * In a history with `kill`, the action `start` is a repair. In others it begins a fault, which `stop` ends. A fault whose
 * own repair never occurs ends at a bare `heal` or `stop`, and without those at its next occurrence.
 */
export function nemesisFaultsOf(events: readonly FaultEvent[]): LastingFault[] {
  const acts = events.filter(({ fault }) => fault === "nemesis").map((it) => [nemesisAction(it.detail), it] as const);
  const actions = new Set(acts.map(([action]) => action));
  const general = (actions.has("start") ? ["heal"] : ["heal", "stop"]).filter((it) => actions.has(it));
  const repairs = new Set([...general, ...[...actions].flatMap(namedRepairsOf)]);
  const nextByAction = new Map<string, FaultEvent>();
  const faults: LastingFault[] = [];
  for (const [action, event] of acts.toReversed()) {
    const again = nextByAction.get(action);
    nextByAction.set(action, event);
    if (repairs.has(action)) continue;
    const named = namedRepairsOf(action);
    const ends = named.some((it) => actions.has(it)) ? named : general;
    const [repair] = ends.flatMap((it) => nextByAction.get(it) ?? []).sort((a, b) => a.atMs - b.atMs);
    const lasts = named.length + ends.length > 0;
    faults.push({ event, repair, toMs: lasts ? ((repair ?? again)?.atMs ?? Number.POSITIVE_INFINITY) : event.atMs });
  }
  return faults.reverse();
}
