/*
 * Converts a history to the timeline that the page of a run draws. Its rows are arrays, not objects, because a large
 * run has a hundred thousand of them. `page/browser/timeline/data.ts` gives their columns names again.
 */

import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import type { FaultImpact } from "../../../scenarios/history/fault-impact.ts";
import type { FaultEvent, WatchOpenEvent, WatchReplyEvent } from "../../../scenarios/history/history.ts";
import { madeFaults } from "../../../scenarios/history/made-faults.ts";
import { returnText, watchText } from "../../../scenarios/history/operation-text.ts";
import type { TraceEvent } from "../../../scenarios/history/trace.ts";
import { isRepairName } from "../../../scenarios/plan/faults/faults.ts";
import { ActiveFaults, asOutage, type FaultPeriod } from "../../../scenarios/verdict/fault-periods.ts";
import { evidenceCallsOf } from "./evidence-calls.ts";
import { type MemberLane, memberLanes } from "./members.ts";
import { nemesisAction, nemesisFaultsOf } from "./nemesis.ts";
import { pairOperations, type ShownPair } from "./pairs.ts";
import { programText, type ShownEvent, watcherOf, watchReplyText } from "./shown-history.ts";
import { endMsOf, ownTimesOf } from "./summary.ts";

/** 0 accepted, 1 refused without effect, 2 unknown, 3 no answer before the run ended. */
export type OutcomeNumber = 0 | 1 | 2 | 3;

export type OperationRow = readonly [
  id: number,
  fromMs: number,
  toMs: number,
  outcome: OutcomeNumber,
  client: number,
  member: string,
  request: string,
  answer: string,
  isEvidence: 0 | 1,
  kind: string,
];
export type WatchRow = readonly [
  id: number,
  fromMs: number,
  toMs: number,
  client: number,
  member: string,
  request: string,
  end: string,
  isEvidence: 0 | 1,
  replies: readonly ReplyMark[],
];
/** Kinds: 0 events, 1 progress notification, 2 created, 3 canceled. */
export type ReplyMark = readonly [atMs: number, kind: 0 | 1 | 2 | 3, text: string];

export interface ClientLane<Operation = OperationRow> {
  readonly label: string;
  /** In order of time; they do not overlap. */
  readonly operations: readonly Operation[];
}
export interface WatchLane<Watch = WatchRow> {
  readonly label: string;
  /** In order of time; they do not overlap. */
  readonly watches: readonly Watch[];
}
export interface ProcessLane {
  readonly label: string;
  readonly events: readonly { readonly atMs: number; readonly text: string; readonly isOfState: boolean }[];
}
export interface Timeline {
  readonly ownTimes?: readonly number[] | undefined;
  readonly endMs: number;
  readonly members: readonly MemberLane[];
  readonly faults: readonly (FaultEvent & { readonly isRepair?: true })[];
  readonly faultPeriods: readonly FaultPeriod[];
  readonly phases: readonly { readonly atMs: number; readonly phase: string }[];
  readonly clients: readonly ClientLane[];
  readonly watches: readonly WatchLane[];
  /** The events of each process of a program under test, by its name. */
  readonly processes: readonly ProcessLane[];
  /** The log lines of each member, if the run has them. */
  readonly logs: readonly ProcessLane[];
  /** Accepted operations that were left out because the page cannot hold more. */
  readonly omitted: number;
  /** Each accepted operation that is shown stands for this many. */
  readonly sampledEvery: number;
}

/** Of more operations, accepted ones that are not evidence are left out, evenly over the run. */
export const operationsShownMax = 150_000;

export function timelineOf(
  history: readonly ShownEvent[],
  checks: readonly CheckResult[],
  trace: readonly TraceEvent[] = [],
): Timeline {
  const endMs = Math.max(1, endMsOf(history));
  const pairs = pairOperations(history);
  const evidence = {
    calls: new Set(checks.flatMap((check) => check.violations.flatMap(evidenceCallsOf))),
    watches: new Set(checks.flatMap((check) => check.violations.flatMap(({ watches }) => watches))),
  };
  const every = Math.max(1, Math.ceil(pairs.length / operationsShownMax));
  const shown =
    every === 1
      ? pairs
      : pairs.filter(
          ({ call, returned }, position) =>
            position % every === 0 || evidence.calls.has(call.id) || returned?.outcome !== "ok",
        );
  return {
    ownTimes: ownTimesOf(history),
    endMs,
    members: memberLanes(history, endMs),
    faults: faultEventsOf(history).map(markedFault),
    faultPeriods: faultPeriodsOf(history, endMs),
    phases: history.filter((event) => event.type === "phase").map(({ atMs, phase }) => ({ atMs, phase })),
    clients: clientLanes(shown, endMs, evidence.calls),
    watches: watchLanes(history, endMs, evidence.watches),
    processes: processLanes(history),
    logs: logLanes(trace),
    omitted: pairs.length - shown.length,
    sampledEvery: every,
  };
}

/** The mark of a nemesis has its action, such as ":kill". */
function markedFault(event: FaultEvent): Timeline["faults"][number] {
  if (event.fault === "nemesis") return { ...event, fault: `:${nemesisAction(event.detail) || "nemesis"}` };
  return isRepairName(event.fault) ? { ...event, isRepair: true } : event;
}

/** A history records a setting that its target lacks as a skipped fault. The page lists it under "Not tested". */
export const faultEventsOf = (history: readonly ShownEvent[]): FaultEvent[] =>
  history.filter((event) => event.type === "fault").filter(({ fault }) => fault !== "setting");

function processLanes(history: readonly ShownEvent[]): ProcessLane[] {
  const { members = [] } = history.find((event) => event.type === "meta") ?? {};
  // The remarks about a machine of a folder do not make it a client.
  const events = history.filter((event) => event.type === "program").filter(({ caller }) => !members.includes(caller));
  return [...Map.groupBy(events, ({ caller }) => caller)].map(([label, own]) => ({
    label,
    events: own.map((event) => ({
      atMs: event.atMs,
      text: programText(event),
      isOfState: !["log", "output"].includes(event.kind),
    })),
  }));
}

/** The files in `members/` have the whole lines. */
const logLineLengthMax = 600;

function logLanes(trace: readonly TraceEvent[]): ProcessLane[] {
  const lines = trace.filter(({ isLog }) => isLog);
  return [...Map.groupBy(lines, ({ lane }) => lane)].map(([label, own]) => ({
    label,
    events: own.map(({ atMs = 0, text, label: message, isRoutine }) => ({
      atMs,
      text: (message === undefined || text.endsWith(message) ? text : `${message} · ${text}`).slice(
        0,
        logLineLengthMax,
      ),
      isOfState: isRoutine !== true,
    })),
  }));
}

/** Ends each fault when a drill has observed its end. The timeline's history must come from `withObservedOnsets`. */
export function withObservedEnds(timeline: Timeline, impacts: readonly FaultImpact[] = []): Timeline {
  const faultPeriods = timeline.faultPeriods.map((period) => {
    const lasted = impacts.find(({ onsetMs }) => onsetMs === period.fromMs)?.lasted;
    return typeof lasted === "object"
      ? { ...period, toMs: Math.min(timeline.endMs, period.fromMs + lasted.ms) }
      : period;
  });
  return { ...timeline, faultPeriods };
}

function faultPeriodsOf(history: readonly ShownEvent[], endMs: number): FaultPeriod[] {
  const faults = new ActiveFaults();
  const events = faultEventsOf(history);
  for (const { fault: name, members, atMs } of madeFaults(events).map(asOutage)) faults.note({ name, members }, atMs);
  const ofNemesis = nemesisFaultsOf(events)
    .filter(({ event, toMs }) => toMs > event.atMs)
    .map(({ event, toMs }) => ({
      name: nemesisAction(event.detail),
      members: [],
      fromMs: event.atMs,
      toMs: Math.min(toMs, endMs),
    }));
  return [...faults.periodsUntil(endMs), ...ofNemesis];
}

const outcomeNumbers = { ok: 0, failed: 1, unknown: 2 } as const;

/**
 * One lane for each client. After an unknown outcome a client continues under a new number, because its old operation
 * may still take effect. The new number continues the old lane, so that a long run does not get ever more lanes.
 */
function clientLanes(pairs: readonly ShownPair[], endMs: number, evidence: ReadonlySet<number>): ClientLane[] {
  const lanes: {
    caller: string | undefined;
    clients: number[];
    operations: OperationRow[];
    retiredAtMs: number | undefined;
  }[] = [];
  const laneOfClient = new Map<number, (typeof lanes)[number]>();
  /** The lanes that have ever had an unknown outcome. No other lane can be continued. */
  const reusable: typeof lanes = [];
  for (const { call, returned } of pairs) {
    let lane = laneOfClient.get(call.client);
    if (lane === undefined) {
      lane = reusable.find(
        ({ caller, retiredAtMs }) => caller === call.caller && retiredAtMs !== undefined && retiredAtMs <= call.atMs,
      );
      if (lane === undefined) {
        lane = { caller: call.caller, clients: [], operations: [], retiredAtMs: undefined };
        lanes.push(lane);
      }
      lane.clients.push(call.client);
      lane.retiredAtMs = undefined;
      laneOfClient.set(call.client, lane);
    }
    const toMs = returned?.atMs ?? endMs;
    const outcome = returned === undefined ? 3 : outcomeNumbers[returned.outcome];
    lane.operations.push([
      call.id,
      call.atMs,
      toMs,
      outcome,
      call.client,
      call.member,
      call.request(),
      returned?.answer() ?? returnText(undefined),
      evidence.has(call.id) ? 1 : 0,
      call.kind,
    ]);
    if (outcome !== 2) continue;
    lane.retiredAtMs = toMs;
    if (!reusable.includes(lane)) reusable.push(lane);
  }
  // The lanes of one client of a program stand together.
  const callers = [...new Set(lanes.map(({ caller }) => caller))];
  lanes.sort((a, b) => callers.indexOf(a.caller) - callers.indexOf(b.caller));
  return lanes.map(({ caller, clients, operations }) => ({
    label: caller ?? `${pairs[0]?.call.noun ?? "client"} ${numbersText(clients)}`,
    operations,
  }));
}

/** One lane for each watcher, and further ones while its watches overlap. */
function watchLanes(history: readonly ShownEvent[], endMs: number, evidence: ReadonlySet<number>): WatchLane[] {
  const opens: WatchOpenEvent[] = [];
  const replies = new Map<number, WatchReplyEvent[]>();
  const ends = new Map<number, { readonly atMs: number; readonly reason: string }>();
  for (const event of history) {
    if (event.type === "watchOpen") {
      opens.push(event);
      replies.set(event.watch, []);
    } else if (event.type === "watchReply") replies.get(event.watch)?.push(event);
    else if (event.type === "watchEnd") ends.set(event.watch, event);
  }
  const lanes: { label: string; watches: WatchRow[] }[] = [];
  for (const open of opens) {
    const label = watcherOf(open);
    let lane = lanes.find((one) => one.label === label && (one.watches.at(-1)?.[2] ?? 0) <= open.atMs);
    if (lane === undefined) {
      lane = { label, watches: [] };
      lanes.push(lane);
    }
    const end = ends.get(open.watch);
    lane.watches.push([
      open.watch,
      open.atMs,
      end?.atMs ?? endMs,
      open.client,
      open.member,
      watchText(open),
      end === undefined ? "open until the run ended" : `ended: ${end.reason}`,
      evidence.has(open.watch) ? 1 : 0,
      (replies.get(open.watch) ?? []).map(markOf),
    ]);
  }
  return lanes;
}

function markOf(reply: WatchReplyEvent): ReplyMark {
  const kind = reply.canceled ? 3 : reply.created ? 2 : reply.events.length === 0 ? 1 : 0;
  return [reply.atMs, kind, watchReplyText(reply)];
}

function numbersText(numbers: readonly number[]): string {
  return `${numbers.slice(0, 2).join(", ")}${numbers.length > 2 ? `, … ${numbers.at(-1)}` : ""}`;
}
