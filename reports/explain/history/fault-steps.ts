/*
 * The faults among the steps of a history. A shrunk run needs each of its few faults, so all of them are steps. Of any
 * other run, the steps have those that the cause can name, and those near the calls of a wrong answer. Without such
 * calls, they have the last faults, those that still last, and those of the members that failed. The others are details.
 */

import type { FaultEvent, HistoryEvent } from "../../../scenarios/history/history.ts";
import { faultText } from "../../../scenarios/plan/faults/fault-text.ts";
import {
  type Fault,
  type FaultName,
  faultsWith,
  faultTable,
  isFaultName,
  isRepairName,
  type PlannedFault,
} from "../../../scenarios/plan/faults/faults.ts";
import { isSleepOf } from "../../../scenarios/search/shrink/made-plan.ts";
import { faultPeriodsOf } from "../../../scenarios/verdict/fault-periods.ts";
import type { StoryStep } from "../../../scenarios/verdict/run-result.ts";
import { crashesIn, crashTextOf, jointCrashMs } from "../../../scenarios/verdict/signature/crashes.ts";
import { durationText } from "../../host/html.ts";
import { idleFaultsOf, interruptsBehind, replacedAtOnce } from "./idle-faults.ts";
import { faultsNear, type Span } from "./near-faults.ts";
import { titlesIn } from "./node-titles.ts";

/** A history has a time for each step. */
export type TimedStep = StoryStep & { readonly atMs: number };

/** Its span is the time that concerns the violation. */
export interface FaultChoice extends Span {
  /** The faults of the plan, whose values the history does not record. */
  readonly planned: readonly PlannedFault[];
  readonly isShrunk: boolean;
  /** The time in which a cause can name a harm, if that is longer. */
  readonly harms?: Span;
  /** The member that failed, if the violation is about one. */
  readonly member: string | undefined;
  /** The times of the faults to which the explanation refers. */
  readonly namedMs?: readonly number[];
  /** The times of the calls that show a wrong answer, with the most important one first. */
  readonly spans?: readonly Span[] | undefined;
}

const lastFaultsMax = 6;
/** Up to this number, all faults are steps. */
const fewFaultsMax = 10;
/** A run with more has been shrunk only in part. */
const shrunkFaultsMax = 14;
/** A run can have hundreds of stalls, so they are counted apart from the other faults. */
const stallsMax = 3;

export function faultSteps(history: readonly HistoryEvent[], choice: FaultChoice): TimedStep[] {
  const { planned, isShrunk, member, namedMs = [], harms = choice, spans } = choice;
  const idle = idleFaultsOf(history);
  const sources = sourcesOf(history, planned);
  const events = [...sources.keys()].filter((event) => !idle.has(event) && tellsOfPlan(event));
  const within = ({ fromMs, toMs }: Span) => events.filter(({ atMs }) => fromMs <= atMs && atMs <= toMs);
  const inSpan = within(choice);
  const listed = isShrunk
    ? [...events.filter(({ site }) => site === undefined), ...lastStallsOf(events, sources)]
    : within({ fromMs: 0, toMs: choice.toMs }).filter(({ site, result }) => site === undefined && result === "done");
  const told = new Set(
    isShrunk && listed.length <= shrunkFaultsMax
      ? listed
      : [
          ...(spans === undefined ? chosenOf(inSpan, member) : faultsNear(events, spans)),
          ...lastOfEachHarm(within(harms), history),
          ...lateCallsDuring(choice, events),
          ...events.filter(({ atMs, result }) => result === "done" && namedMs.includes(atMs)),
          ...lastStallsOf(
            inSpan.filter((it) => hits(it, member)),
            new Map(),
          ),
        ],
  );
  // Without its restart, a node would seem to answer while it is down.
  const restarts = [...told].flatMap((event) => restartsAfter(event, events));
  for (const restart of restarts.filter(({ atMs }) => atMs <= harms.toMs)) told.add(restart);
  const titleOf = titlesIn(history);
  const replaced = replacedAtOnce(history);
  const titled = (event: FaultEvent): FaultEvent => ({
    ...event,
    members: (event.members ?? []).filter((name) => !replaced.get(event)?.includes(name)).map(titleOf),
    ...(event.started && { started: event.started.map(titleOf) }),
  });
  // A world without power losses makes a kill instead, and records the rest as skipped.
  const skipsLosses = history.some((it) => it.type === "fault" && it.fault === "powerLoss" && it.result === "skipped");
  const madeOf = (event: FaultEvent): Fault | undefined => {
    const fault = sources.get(event);
    return skipsLosses && fault && "powerLoss" in fault ? { ...fault, powerLoss: event.powerLoss === true } : fault;
  };
  const moments = interruptsBehind(history);
  const all = new Set([...told, ...listed]);
  return events
    .filter((event) => all.has(event))
    .map((event) => {
      const [made, moment] = [titled(event), moments.get(event)];
      const text = textOf(made, madeOf(event), moment && momentText(titled(moment), made));
      return { atMs: event.atMs, kind: "fault", text, ...(!told.has(event) && { isDetail: true }) };
    });
}

/** The other events follow the end of the run, or are about a setting or a needless repair. */
const tellsOfPlan = ({ result, withdraws, fault }: FaultEvent): boolean =>
  result === "done" || (withdraws === undefined && isFaultName(fault) && !isRepairName(fault));

const hits = ({ members = [] }: FaultEvent, member: string | undefined): boolean =>
  member === undefined || members.includes(member);

function chosenOf(events: readonly FaultEvent[], member: string | undefined): FaultEvent[] {
  // An operation that has failed can still have had an effect.
  const made = events.filter(
    ({ site, result, fault }) => site === undefined && (result === "done" || fault === "operation"),
  );
  if (made.length <= fewFaultsMax) return made;
  const periods = faultPeriodsOf(made);
  const endOf = ({ atMs, fault }: FaultEvent) => periods.find((it) => it.fromMs === atMs && it.name === fault)?.toMs;
  const last = made.slice(-lastFaultsMax);
  const lasting = made.filter((it) => endOf(it) === Number.POSITIVE_INFINITY).slice(lastFaultsMax - fewFaultsMax);
  // A repair alone would leave the reader without its fault.
  const repaired = made.filter((it) => last.some(({ atMs }) => atMs === endOf(it))).slice(lastFaultsMax - fewFaultsMax);
  const own = member === undefined ? [] : made.filter((it) => hits(it, member) && !isRepairName(it.fault));
  const ofMember = [...Map.groupBy(own, ({ fault }) => fault)].flatMap(([, same]) => same.slice(-1));
  return [...last, ...lasting, ...repaired, ...ofMember];
}

/** The last one of each node. Such a fault can begin long before a write, and only it explains why a sync missed that write. */
function lateCallsDuring({ fromMs, toMs }: Span, events: readonly FaultEvent[]): FaultEvent[] {
  const periods = faultPeriodsOf(events).filter((it) => it.name === "lateFileCalls" && it.toMs >= fromMs);
  const active = events.filter(
    ({ fault, result, atMs }) =>
      fault === "lateFileCalls" && result === "done" && atMs <= toMs && periods.some((it) => it.fromMs === atMs),
  );
  return [...Map.groupBy(active, ({ members }) => String(members))].flatMap(([, same]) => same.slice(-1));
}

/** A cause can name a crash, an operation or the damage of a disk, however many faults have followed it. */
function lastOfEachHarm(events: readonly FaultEvent[], history: readonly HistoryEvent[]): FaultEvent[] {
  const crashes = crashesIn(history).filter(({ event }) => event.type === "fault" && events.includes(event));
  const lastMs = [...new Map(crashes.map((crash) => [crashTextOf([crash]), crash.event.atMs])).values()];
  const last = crashes.filter(({ event }) => lastMs.some((ms) => Math.abs(ms - event.atMs) <= jointCrashMs));
  return [
    ...events.filter((event) => last.some((crash) => crash.event === event)),
    ...faultsWith(({ blame }) => blame === "operation" || blame === "damage").flatMap(
      (name) => events.findLast(({ fault, result }) => fault === name && result === "done") ?? [],
    ),
  ];
}

const startingRepairs: readonly string[] = ["restart", "healCore", "healAll"] satisfies FaultName[];

/**
 * The events that start the nodes of a fault again. Empty if the fault ends no node.
 *
 * @param events they include that fault. Only their order tells an earlier restart in the same millisecond from a later one
 */
export function restartsAfter(outage: FaultEvent, events: readonly FaultEvent[]): FaultEvent[] {
  const { fault, result, members = [] } = outage;
  if (result !== "done" || !isFaultName(fault) || faultTable[fault].repair !== "restart") return [];
  const starts = events
    .slice(events.indexOf(outage) + 1)
    .filter((it) => it.result === "done" && startingRepairs.includes(it.fault));
  return members.flatMap((member) => starts.find((it) => it.fault === "healAll" || hits(it, member)) ?? []);
}

/** The last one at each of the last places, and at least one for each stall of the plan among `sources`. */
function lastStallsOf(
  events: readonly FaultEvent[],
  sources: ReadonlyMap<FaultEvent, Fault | undefined>,
): FaultEvent[] {
  const stalls = events.filter(({ site }) => site !== undefined);
  const lastsBy = (keyOf: (event: FaultEvent) => unknown) =>
    new Set(new Map(stalls.map((it) => [keyOf(it), it])).values());
  const atPlaces = lastsBy(({ members, site }) => `${members} ${site}`);
  return [...stalls.filter((it) => atPlaces.has(it)).slice(-stallsMax), ...lastsBy((it) => sources.get(it))];
}

/** It follows the text of the fault, for example " as it is about to rename a file". */
function momentText({ atMs, members, detail }: FaultEvent, made: FaultEvent): string {
  const what = `${members}` === `${made.members}` ? detail : detail.replace(/^it\b/, () => `${members}`);
  const laterMs = made.atMs - atMs;
  if (laterMs >= 1) return `, ${durationText(laterMs)} after the moment when ${what}`;
  return ` ${detail.startsWith("it has ") ? "when" : "as"} ${what}`;
}

function textOf(event: FaultEvent, planned: Fault | undefined, moment = ""): string {
  const { fault, members = [], result, detail, powerLoss } = event;
  const loss = powerLoss && lossText(event);
  if (result === "done") return `${faultText(event, planned)}${moment}${loss ? ` (${loss})` : ""}`;
  const place = members.length === 0 ? "" : ` at ${members.join(", ")}`;
  const name = planned?.fault === "operation" ? planned.name : undefined;
  // The operation has failed, or its node was down.
  if (fault === "operation" && members.length > 0)
    return `an operator tries ${name ?? "an operation"}${place}: ${detail}`;
  return `${name === undefined ? fault : `the operation ${name}`}${place} is skipped: ${detail}`;
}

/** The detail of a power loss, without the words that the phrase of the fault has too. */
function lossText({ members = [], losses, detail }: FaultEvent): string {
  if (losses === undefined) return detail;
  const distinct = [...new Set(losses)];
  return (distinct.length === 1 ? distinct : losses.map((loss, position) => `${members[position]}: ${loss}`)).join(
    "; ",
  );
}

/**
 * The planned fault behind each event. Undefined for a fault that an interrupt made. The simulator of Faultline's core and
 * earlier releases record no positions, so their events are matched by kind and order, unless that leaves a choice: the
 * values of another fault would be worse than none.
 */
function sourcesOf(
  history: readonly HistoryEvent[],
  planned: readonly PlannedFault[],
): Map<FaultEvent, Fault | undefined> {
  const events = history.filter((event) => event.type === "fault");
  const hasPositions = events.some((event) => event.planned !== undefined);
  const waiting = Map.groupBy(planned, ({ fault }): string => fault.fault);
  const sourceOf = (event: FaultEvent): PlannedFault | undefined => {
    if (event.site !== undefined)
      return planned.findLast(({ atMs, fault }) => atMs <= event.atMs && isSleepOf(fault, event));
    if (hasPositions) return planned[event.planned ?? -1];
    const queue = waiting.get(event.fault) ?? [];
    const [first, second] = queue.slice(0, 2).filter(({ atMs }) => atMs <= event.atMs);
    if (first !== undefined) queue.shift();
    return second === undefined || second.atMs === first?.atMs ? first : undefined;
  };
  // A world can make a weaker fault in place of the planned one.
  return new Map(events.map((event) => [event, [sourceOf(event)?.fault].find((it) => it?.fault === event.fault)]));
}
