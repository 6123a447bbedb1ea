/*
 * Selects the few events of a history that explain a violation: its evidence, the faults and elections before it, and
 * other calls if there are only a few, as in a shrunk run.
 */

import type { Violation } from "../../scenarios/check/verdict.ts";
import type { LossEvidence } from "../../scenarios/findings/fault-evidence.ts";
import { faultPeriodsOf } from "../../scenarios/findings/fault-periods.ts";
import { beliefsAt } from "../../scenarios/history/beliefs.ts";
import type { FaultEvent, HistoryEvent, WatchReplyEvent } from "../../scenarios/history/history.ts";
import { listText, operationText, quoteBytes, returnText, watchText } from "../../scenarios/history/operation-text.ts";
import { faultText } from "../../scenarios/plan/fault-text.ts";
import type { Fault, PlannedFault } from "../../scenarios/plan/faults.ts";
import type { StoryStep } from "../../scenarios/run.ts";
import { durationText } from "../html.ts";
import { changeText, type Divergence } from "./divergence.ts";
import { groupBy } from "./groups.ts";
import { idleFaultsOf } from "./history/idle-faults.ts";
import { type OperationPair, pairOperations } from "./history/pairs.ts";
import { withCredibleTerms } from "./history/polled-roles.ts";

/** A history has a time for each step. */
type TimedStep = StoryStep & { readonly atMs: number };

const evidenceMax = 8;
const faultsMax = 6;
/** All faults are told up to this number, because a shrunk run needs each of them. */
const fewFaultsMax = 10;
/** A run can have hundreds of stalls, so they are counted apart from the other faults. */
const stallsMax = 3;
const electionsMax = 2;
/** Of more calls than this, the story cannot tell which ones matter. */
const otherCallsMax = 10;
/** A call that takes longer has waited for a fault. */
const slowMs = 100;

/** What the history shows about the beginning of a violation. */
export interface Origin {
  readonly divergence?: Divergence | undefined;
  readonly loss?: LossEvidence | undefined;
}

/** @param planned the faults of the plan, whose values the history does not record */
export function storyOfHistory(
  recorded: readonly HistoryEvent[],
  violation: Violation,
  planned: readonly PlannedFault[],
  { divergence, loss }: Origin = {},
): StoryStep[] {
  const history = withCredibleTerms(recorded);
  const pairs = pairOperations(history);
  const finalRead = finalReadOf(history, pairs, violation);
  const calls = [...violation.calls, violation.losses?.lastCall, finalRead?.call.id];
  const evidence = pairs.filter(({ call }) => calls.includes(call.id)).slice(-evidenceMax);
  const watches = violation.watches.slice(0, 2).flatMap((watch) => watchSteps(history, watch, violation));
  const origin = divergence === undefined ? [] : originSteps(divergence);
  const crash = [...crashSteps(history, violation), ...refusalSteps(history, violation, finalRead)];
  const timesMs = [
    ...evidence.map(({ call, returned }) => (returned ?? call).atMs),
    ...[...watches, ...crash].map(({ atMs }) => atMs),
  ];
  const endMs = timesMs.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...timesMs);
  const finalMs = history.find((event) => event.type === "phase" && event.phase === "final");
  const othersEndMs = Math.min(endMs, finalMs?.type === "phase" ? finalMs.atMs - 1 : endMs);
  const isTold = ({ call }: OperationPair): boolean => origin.some((step) => step.call === call.id);
  const others = pairs.filter((pair) => pair.call.atMs <= othersEndMs && !evidence.includes(pair) && !isTold(pair));
  const span = (loss && spanOf(loss)) ?? { fromMs: 0, toMs: endMs };
  const steps: TimedStep[] = [
    ...faultSteps(history, planned, span),
    ...electionSteps(history, span.toMs),
    ...(others.length <= otherCallsMax ? others : compactionBehind(violation, others)).map(callStep),
    ...evidence.map((pair) => ({ ...callStep(pair), isEvidence: true as const })),
    ...watches,
    ...crash,
    ...origin.filter((step) => !evidence.some(({ call }) => call.id === step.call)),
  ];
  return steps
    .sort((a, b) => a.atMs - b.atMs)
    .map((step) => {
      const beliefs = beliefsAt(history, step.atMs);
      return beliefs === undefined ? step : { ...step, beliefs };
    });
}

interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** The time of an episode with its faults. The faults between it and the final read would only mislead. */
function spanOf({ firstMs, lastMs, during, crashes, next }: LossEvidence): Span {
  const periods = [...during, ...(next === undefined ? [] : [next])];
  const ends = [...periods.map(({ toMs }) => toMs), ...crashes.map(({ event }) => event.atMs)];
  return { fromMs: Math.min(firstMs, ...periods.map(({ fromMs }) => fromMs)), toMs: Math.max(lastMs, ...ends) };
}

/** The step has the time of the event that shows the member as down, so that the diagram finds it. */
function crashSteps(history: readonly HistoryEvent[], { member, message, endedAtMs }: Violation): TimedStep[] {
  if (member === undefined || endedAtMs === undefined) return [];
  const downs = history.flatMap((event) =>
    event.type === "role" && event.member === member && event.role === "down" ? event.atMs : [],
  );
  const atMs = downs.findLast((ms) => ms <= endedAtMs && ms > endedAtMs - slowMs) ?? endedAtMs;
  return [{ atMs, kind: "member", actor: member, text: `${member} ends by itself: ${message}`, isEvidence: true }];
}

/** The last attempt of the final reads that a member has failed. */
function finalReadOf(history: readonly HistoryEvent[], pairs: readonly OperationPair[], { rule, member }: Violation) {
  if (rule !== "final-reads") return undefined;
  const final = history.filter((event) => event.type === "phase").find(({ phase }) => phase === "final");
  return pairs.findLast(({ call }) => call.member === member && call.atMs >= (final?.atMs ?? Infinity));
}

/** A history lacks the requests for hashes, and an answered read does not show what it missed. */
function refusalSteps(
  history: readonly HistoryEvent[],
  violation: Violation,
  read: OperationPair | undefined,
): TimedStep[] {
  const { rule, member, text } = violation;
  const last = history.at(-1);
  if (rule !== "final-reads" || member === undefined || last === undefined || last.type === "meta") return [];
  const isToldByRead = read !== undefined && read.returned?.outcome !== "ok";
  return isToldByRead ? [] : [{ atMs: last.atMs, kind: "member", actor: member, text, isEvidence: true }];
}

/** The calls that can have written the first different revision, and the replies that showed it. */
function originSteps({ sightings, writers }: Divergence): TimedStep[] {
  const readers = sightings.flatMap(({ source }) => ("call" in source ? [source] : []));
  const events = sightings.flatMap((sighting): TimedStep[] => {
    const { source, member, revision, atMs } = sighting;
    if (!("watch" in source)) return [];
    const text = `watch ${source.watch} at ${member} receives ${changeText(sighting)} (revision ${revision})`;
    return [{ atMs, kind: "watch", text, watch: source.watch }];
  });
  return [...[...new Set([...writers, ...readers])].map(callStep), ...events].map((step) => ({
    ...step,
    isEvidence: true,
  }));
}

/** The last compaction that reached the revision which a watch missed. It is the usual reason for that. */
function compactionBehind(violation: Violation, pairs: readonly OperationPair[]): OperationPair[] {
  const revision = revisionNamedBy(violation);
  const reaches = ({ call: { operation }, returned }: OperationPair): boolean =>
    operation.op === "compact" && operation.revision >= revision && returned?.outcome !== "failed";
  return violation.watches.length === 0 ? [] : pairs.filter(reaches).slice(-1);
}

/** The revision that a watch wrongly received or missed, or that it observed; infinite if the violation names none. */
const revisionNamedBy = ({ revision }: Violation): number => revision ?? Number.POSITIVE_INFINITY;

function callStep({ call, returned }: OperationPair): TimedStep {
  const tookMs = (returned ?? call).atMs - call.atMs;
  const caller = `call ${call.id}${call.user === undefined ? "" : ` of ${call.user}`}`;
  const place = call.member === "" ? "" : ` at ${call.member}`;
  const after = tookMs >= slowMs && returned?.outcome === "ok" ? ` after ${durationText(tookMs)}` : "";
  const text = `${caller}${place}: ${operationText(call.operation)} → ${returnText(returned)}${after}`;
  return { atMs: call.atMs, kind: "call", text, call: call.id };
}

function faultSteps(history: readonly HistoryEvent[], planned: readonly PlannedFault[], span: Span): TimedStep[] {
  const idle = idleFaultsOf(history);
  const sources = sourcesOf(history, planned);
  const isInSpan = ({ atMs }: FaultEvent): boolean => span.fromMs <= atMs && atMs <= span.toMs;
  const made = [...sources].filter(([event]) => event.result === "done" && isInSpan(event) && !idle.has(event));
  const events = made.map(([event]) => event);
  const others = events.filter(({ site }) => site === undefined);
  const lasting = faultPeriodsOf(others).filter(({ toMs }) => toMs === Infinity);
  const lasts = ({ atMs, fault }: FaultEvent): boolean => lasting.some((it) => it.fromMs === atMs && it.name === fault);
  const told = new Set([
    ...others.slice(others.length <= fewFaultsMax ? 0 : -faultsMax),
    ...others.filter(lasts).slice(-(fewFaultsMax - faultsMax)),
    ...lastStallsOf(events),
  ]);
  return made
    .filter(([event]) => told.has(event))
    .map(([event, source]) => ({ atMs: event.atMs, kind: "fault", text: faultText(event, source) }));
}

/** Only the last one at each place of a member. */
function lastStallsOf(events: readonly FaultEvent[]): FaultEvent[] {
  const stalls = events.filter(({ site }) => site !== undefined);
  const lasts = new Set(new Map(stalls.map((event) => [`${event.members} ${event.site}`, event])).values());
  return stalls.filter((event) => lasts.has(event)).slice(-stallsMax);
}

/**
 * The planned fault behind each event. Undefined for a fault that an interrupt made, and if a late drill leaves a choice:
 * the values of another fault would be worse than none.
 */
function sourcesOf(
  history: readonly HistoryEvent[],
  planned: readonly PlannedFault[],
): Map<FaultEvent, Fault | undefined> {
  const waiting = new Map(groupBy(planned, ({ fault }): string => fault.fault));
  const sources = new Map<FaultEvent, Fault | undefined>();
  for (const event of history.filter((event) => event.type === "fault")) {
    const queue = waiting.get(event.fault) ?? [];
    const [first, second] = queue.slice(0, 2).filter(({ atMs }) => atMs <= event.atMs);
    if (first !== undefined) queue.shift();
    sources.set(event, second === undefined || second.atMs === first?.atMs ? first?.fault : undefined);
  }
  return sources;
}

function electionSteps(history: readonly HistoryEvent[], endMs: number): TimedStep[] {
  const steps = new Map<number, TimedStep>();
  for (const event of history) {
    if (event.type !== "role" || event.role !== "leader" || event.atMs > endMs || steps.has(event.term)) continue;
    if (event.term === 0) continue;
    const { atMs, member, term } = event;
    steps.set(term, { atMs, kind: "member", actor: member, text: `${member} becomes the leader of term ${term}` });
  }
  return [...steps.values()].slice(-electionsMax);
}

/** The request of a watch, and its replies around the revision that it wrongly received or missed. */
function watchSteps(history: readonly HistoryEvent[], watch: number, violation: Violation): TimedStep[] {
  const open = history.find((event) => event.type === "watchOpen" && event.watch === watch);
  if (open?.type !== "watchOpen") return [];
  const replies = history.filter((event) => event.type === "watchReply").filter((reply) => reply.watch === watch);
  const wrong = wrongReplyOf(replies, violation);
  const shown = wrong < 0 ? replies.slice(-2) : replies.slice(Math.max(0, wrong - 1), wrong + 2);
  const step = (atMs: number, what: string): TimedStep => ({ atMs, kind: "watch", text: what, watch });
  return [
    step(open.atMs, `watch ${watch} at ${open.member}: ${watchText(open).replace(/^watch /, "")}`),
    ...shown.map((reply) => ({
      ...step(reply.atMs, `watch ${watch} ${replyText(reply)}`),
      ...(reply === (replies[wrong] ?? shown.at(-1)) ? { isEvidence: true as const } : {}),
    })),
  ];
}

/** The position of the reply that shows the violation; -1 if the watch never reached its revision. */
const wrongReplyOf = (replies: readonly WatchReplyEvent[], violation: Violation): number =>
  violation.reply ?? replies.findIndex((reply) => !reply.created && revisionOf(reply) >= revisionNamedBy(violation));

const revisionOf = ({ events, revision }: WatchReplyEvent): number => events.at(-1)?.kv.modRevision ?? revision;

function replyText({ created, canceled, compactRevision, revision, events }: WatchReplyEvent): string {
  if (canceled) return `is canceled${compactRevision > 0 ? `: compacted at revision ${compactRevision}` : ""}`;
  if (created) return `is created at revision ${revision}`;
  if (events.length === 0) return `is told that it has all events up to revision ${revision}`;
  return `receives ${listText(events.map(({ type, kv }) => `${type} ${quoteBytes(kv.key)} (revision ${kv.modRevision})`))}`;
}
