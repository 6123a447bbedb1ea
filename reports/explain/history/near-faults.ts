/*
 * Selects the faults that were active at the calls of a violation, or had ended shortly before them.
 */
import type { FaultEvent } from "../../../scenarios/history/history.ts";
import { isRepairName, traitsOfFault } from "../../../scenarios/plan/faults/faults.ts";
import { asOutage, faultPeriodsOf } from "../../../scenarios/verdict/fault-periods.ts";
import { type LastingFault, nemesisAction, nemesisFaultsOf } from "./nemesis.ts";

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A node needs about this time to notice that a fault has ended. */
const shortlyMs = 1_000;
const nearFaultsMax = 5;

/**
 * Returns those faults with their repairs. If there are many, the earlier spans and the later faults come first, and
 * mere slowdowns last. The names of a nemesis can mislead, so its last actions before the first span are always among them.
 *
 * @param spans the times of the calls, with the most important one first
 */
export function faultsNear(events: readonly FaultEvent[], spans: readonly Span[]): FaultEvent[] {
  const faults = [...ownFaultsOf(events), ...nemesisFaultsOf(events)].reverse();
  const endMs = Math.max(...spans.map(({ toMs }) => toMs));
  const near = spans.flatMap((span) =>
    [0, shortlyMs].flatMap((slackMs) =>
      faults.filter(({ event, toMs }) => event.atMs <= span.toMs && span.fromMs <= toMs + slackMs),
    ),
  );
  const isSlowdown = ({ event }: LastingFault): number => Number(traitsOfFault(event.fault)?.blame === "none");
  const chosen = [...new Set(near)]
    .sort((a, b) => isSlowdown(a) - isSlowdown(b))
    .slice(0, nearFaultsMax)
    .flatMap(({ event, repair }) => (repair !== undefined && repair.atMs <= endMs ? [event, repair] : [event]));
  return [...new Set([...chosen, ...lastActionsOf(events, faults, spans[0]?.fromMs ?? -1)])];
}

/**
 * The last action of the nemesis, with the fault that it repairs. An action without a known end may still last, so the
 * latest one of each such name counts too.
 *
 * @param faults the latest first
 */
function lastActionsOf(events: readonly FaultEvent[], faults: readonly LastingFault[], untilMs: number): FaultEvent[] {
  const isEarlier = ({ fault, atMs }: FaultEvent): boolean => fault === "nemesis" && atMs <= untilMs;
  const last = events.findLast(isEarlier);
  if (last === undefined) return [];
  const repaired = faults.find(({ repair }) => repair === last)?.event ?? [];
  const open = faults.flatMap(({ event, toMs }) => (isEarlier(event) && toMs === event.atMs ? event : []));
  const latest = [...Map.groupBy(open, ({ detail }) => nemesisAction(detail)).values()].map(([event]) => event);
  return [last, repaired, latest.slice(0, nearFaultsMax)].flat();
}

/** The table of faults names no repair for these. */
const clockFaults = ["clockDrift", "wrongClock", "clockJump"];

function ownFaultsOf(events: readonly FaultEvent[]): LastingFault[] {
  const own = events.filter(
    ({ fault, result, site }) =>
      fault !== "nemesis" && site === undefined && (result === "done" || fault === "operation"),
  );
  const periods = Map.groupBy(faultPeriodsOf(own.map(asOutage)), ({ name, fromMs }) => `${name} ${fromMs}`);
  const repairs = Map.groupBy(
    own.filter(({ fault }) => isRepairName(fault)),
    ({ atMs }) => atMs,
  );
  return own.flatMap((event, at) => {
    if (isRepairName(event.fault)) return [];
    if (clockFaults.includes(event.fault)) {
      const next = own.slice(at + 1).find((it) => it.fault === event.fault && `${it.members}` === `${event.members}`);
      return { event, toMs: next?.atMs ?? Number.POSITIVE_INFINITY };
    }
    const endsMs = periods.get(`${asOutage(event).fault} ${event.atMs}`)?.map(({ toMs }) => toMs);
    const toMs = Math.max(event.atMs, ...(endsMs ?? []));
    return { event, toMs, repair: endsMs && repairs.get(toMs)?.at(-1) };
  });
}
