/*
 * Selects the few events of a history that explain a violation: its evidence, the faults, elections and logged
 * errors before it, and other calls if there are only a few, as in a shrunk run.
 */

import type { Violation } from "../../scenarios/check/verdict.ts";
import type { HistoryEvent, IncarnationEvent, RoleEvent, WatchReplyEvent } from "../../scenarios/history/history.ts";
import { placeText } from "../../scenarios/history/logs/places.ts";
import { listText, operationText, returnText, watchText } from "../../scenarios/history/operation-text.ts";
import { unreported } from "../../scenarios/history/operations.ts";
import type { TraceEvent } from "../../scenarios/history/trace.ts";
import { harmOfFault, type PlannedFault } from "../../scenarios/plan/faults/faults.ts";
import type { StoryStep } from "../../scenarios/verdict/run-result.ts";
import { operationsIn } from "../../scenarios/verdict/signature/circumstances.ts";
import { widestOf } from "../../scenarios/verdict/signature/crashes.ts";
import { FaultEvidence, type LossEvidence } from "../../scenarios/verdict/signature/fault-evidence.ts";
import { refusedWriteOf } from "../../scenarios/verdict/signature/refused-writes.ts";
import { putsValue } from "../../scenarios/workloads/registers/refusals.ts";
import { quoteValue } from "../../scenarios/workloads/texts.ts";
import { durationText, secondsText } from "../host/html.ts";
import { changeText, type Divergence } from "./divergence.ts";
import { explainingCallsOf, remarkOn, spansOf } from "./history/evidence-calls.ts";
import { faultSteps, restartsAfter, type TimedStep } from "./history/fault-steps.ts";
import { logSteps } from "./history/log-steps.ts";
import type { Span } from "./history/near-faults.ts";
import { type TitleOf, titlesIn } from "./history/node-titles.ts";
import { type OperationPair, pairOperations } from "./history/pairs.ts";
import { withCredibleTerms } from "./history/polled-roles.ts";
import { electionSteps, statesAt } from "./history/role-steps.ts";
import { ownTimesOf } from "./history/summary.ts";
import { effectsOfUnknownCalls } from "./history/unknown-outcomes.ts";

const evidenceMax = 8;
/** Of more calls than this, the story cannot tell which ones matter. */
const otherCallsMax = 10;
/** A call that takes longer has waited for a fault. */
const slowMs = 100;

/** What is known about a violation apart from its history. */
export interface Background {
  readonly divergence?: Divergence | undefined;
  readonly loss?: LossEvidence | undefined;
  readonly trace?: readonly TraceEvent[] | undefined;
  readonly isShrunk?: boolean;
}

/** @param planned the faults of the plan, whose values the history does not record */
export function storyOfHistory(
  recorded: readonly HistoryEvent[],
  violation: Violation,
  planned: readonly PlannedFault[],
  { divergence, loss, trace = [], isShrunk = false }: Background = {},
): StoryStep[] {
  const history = withCredibleTerms(recorded);
  const pairs = pairOperations(history);
  const effects = effectsOfUnknownCalls(history, pairs);
  const refused = refusedWriteOf(history, violation);
  if (refused !== undefined) effects.set(refused.write, `but it took effect: call ${refused.read} saw its value`);
  if (violation.handledCall !== undefined) effects.set(violation.handledCall, "because this call broke the rule");
  const titleOf = titlesIn(history);
  const hasUnit = ownTimesOf(history) === undefined;
  const stepOf = (pair: OperationPair): TimedStep =>
    callStep(pair, titleOf, effects.get(pair.call.id) ?? remarkOn(pair.call.id, violation), hasUnit);
  const finalRead = finalReadOf(history, pairs, violation);
  const calls = [...violation.calls, violation.losses?.lastCall, finalRead?.call.id, refused?.write];
  const handled = pairs.find(({ call }) => call.id === violation.handledCall);
  const named = pairs.filter((pair) => pair === handled || calls.includes(pair.call.id)).slice(-evidenceMax);
  const explaining = explainingCallsOf(violation);
  const evidence = pairs.filter((pair) => named.includes(pair) || explaining.includes(pair.call.id));
  const watches = violation.watches.slice(0, 2).flatMap((watch) => watchSteps(history, watch, violation));
  const origin = divergence === undefined ? [] : originSteps(divergence, stepOf);
  const ofMember = [
    ...crashSteps(history, violation),
    ...alarmSteps(violation),
    ...refusalSteps(history, violation, finalRead),
  ];
  const timesMs = [
    ...evidence.map(({ call, returned }) => (returned ?? call).atMs),
    ...[...watches, ...ofMember].map(({ atMs }) => atMs),
  ];
  // A rule inside a member ends the run, so the whole history leads to it.
  const endMs = timesMs.length === 0 || handled !== undefined ? Number.POSITIVE_INFINITY : Math.max(...timesMs);
  const othersEndMs = Math.min(endMs, phaseMsOf(history, "final") - 1);
  const isTold = ({ call }: OperationPair): boolean => origin.some((step) => step.call === call.id);
  const isProbe = unrelatedProbes(history, violation.calls.length > 0 ? evidence : []);
  const others = pairs.filter(
    (pair) => pair.call.atMs <= othersEndMs && !evidence.includes(pair) && !isTold(pair) && !isProbe(pair),
  );
  const open = others.filter(({ call }) => violation.openCalls?.includes(call.id));
  const writers = writersOf(evidence, pairs).filter((pair) => !evidence.includes(pair) && !isTold(pair));
  // A cycle is a complete proof, so other transactions and their logged errors only distract.
  const isCycle = violation.cycle !== undefined;
  // A state from the start of the nodes has the time 0, like the first calls, but it precedes them.
  const isOfStart = violation.changes !== undefined && violation.atMs === 0;
  const context =
    others.length <= otherCallsMax && !isCycle && !isOfStart
      ? others
      : [...compactionBehind(violation, others), ...open];
  const { member } = violation;
  const isOfAnswers = isCycle || (violation.wrongAnswer ?? violation.suspects ?? violation.order) !== undefined;
  const spans = isOfAnswers && loss === undefined && evidence.length > 0 ? spansOf(evidence, violation) : undefined;
  const fromMs = spans === undefined ? 0 : Math.min(...spans.map((it) => it.fromMs));
  const span = (loss && spanOf(loss, history)) ?? { fromMs, toMs: endMs };
  const [right, wrong] = [violation.calls.at(-2), violation.calls.at(-1)];
  const blamed = spans && new FaultEvidence(history).latestFaultOf({ right, wrong });
  const members =
    member === undefined ? evidence.map(({ call, returned }) => returned?.answeredBy ?? call.member) : [member];
  // With revisions, the cause can name any crash before the evidence, because damaged data shows only when it is read.
  const harms = hasRevisions(history) ? { fromMs: 0, toMs: Math.max(endMs, span.toMs) } : span;
  const earlierEnds = earlierEndSteps(history, violation, harms);
  const namedMs = [
    ...(loss ? [...faultTimesOf(loss), ...laterLossTimesOf(loss, members[0], history, endMs)] : []),
    ...(blamed ? [blamed.fromMs, blamed.toMs].filter((ms) => ms <= endMs) : []),
    ...earlierEnds.flatMap((end) => diskErrorTimeOf(end, history) ?? []),
  ];
  const faults = faultSteps(history, { planned, isShrunk, member, namedMs, harms, spans, ...span });
  const firstFault = faults.find(({ isDetail }) => !isDetail);
  const earlier = lastAnswersBefore(firstFault, violation, evidence, pairs).filter(([it]) => !context.includes(it));
  // The states of the nodes show an election more exactly than a poll does.
  const elections = violation.changes ? [] : electionSteps(history, { toMs: span.toMs, members, trace });
  const lastMs = history.findLast((event) => event.type !== "meta")?.atMs ?? 0;
  const logs =
    isCycle && firstFault === undefined
      ? []
      : logSteps(violation, { trace, members, titleOf, fromMs: firstFault?.atMs ?? 0, toMs: Math.min(endMs, lastMs) });
  const steps: TimedStep[] = [
    ...faults,
    ...earlierEnds,
    ...elections,
    ...logs.filter((log) => !elections.some(({ atMs, actor }) => atMs === log.atMs && actor === log.actor)),
    ...[...new Set([...context, ...writers])].map(stepOf),
    ...earlier.map(([pair, remark]) => callStep(pair, titleOf, remark, hasUnit)),
    ...evidence.map((pair) => {
      const step = pair === finalRead ? callStep(pair, titleOf, attemptsText(history, pairs, pair)) : stepOf(pair);
      return { ...step, isEvidence: true as const };
    }),
    ...watches,
    ...stateSteps(violation, titleOf),
    ...ofMember,
    ...origin.filter((step) => !evidence.some(({ call }) => call.id === step.call)),
  ];
  return steps
    .sort((a, b) => a.atMs - b.atMs)
    .map((step) => {
      const beliefs = step.isDetail ? undefined : statesAt(history, step.atMs);
      return beliefs === undefined ? step : { ...step, beliefs };
    });
}

/**
 * If all evidence of a model follows the first fault, nothing shows the state that the fault has met. So this adds the
 * last answers for that key: of any call, and of the kind of the wrong one.
 */
function lastAnswersBefore(
  fault: TimedStep | undefined,
  { wrongAnswer }: Violation,
  evidence: readonly OperationPair[],
  pairs: readonly OperationPair[],
): (readonly [pair: OperationPair, remark: string])[] {
  const wrong = evidence.find(({ call }) => call.id === wrongAnswer?.call)?.call.operation;
  if (fault === undefined || wrong?.op !== "invoke") return [];
  const isBefore = ({ returned }: OperationPair): boolean => returned?.outcome === "ok" && returned.atMs <= fault.atMs;
  if (evidence.some(isBefore)) return [];
  const lastOf = (name?: string) =>
    pairs.findLast((pair) => {
      const it = pair.call.operation;
      return isBefore(pair) && it.op === "invoke" && it.key === wrong.key && it.name === (name ?? it.name);
    });
  const [last, alike] = [lastOf(), lastOf(wrong.name)];
  return [
    ...(alike && alike !== last ? [[alike, `the last ${wrong.name} before the fault`] as const] : []),
    ...(last ? [[last, "the last acknowledged call before the fault"] as const] : []),
  ];
}

/** For each read of a single value, the last call before its answer that has written that value. */
function writersOf(reads: readonly OperationPair[], pairs: readonly OperationPair[]): OperationPair[] {
  return reads.flatMap(({ returned }) => {
    if (returned?.outcome !== "ok" || returned.answer.op !== "range") return [];
    const [found, other] = returned.answer.kvs;
    if (found === undefined || other !== undefined) return [];
    const writes = ({ call: { atMs, operation } }: OperationPair): boolean =>
      atMs <= returned.atMs && (operation.op === "put" || operation.op === "txn") && putsValue(operation, found);
    return pairs.findLast(writes) ?? [];
  });
}

const faultTimesOf = ({ during, before, jumps = [], replacements = [], crashes, next }: LossEvidence): number[] =>
  [
    ...during.map(({ fromMs }) => fromMs),
    ...[...jumps, ...replacements].map(({ atMs }) => atMs),
    before?.fromMs,
    before?.toMs,
    next?.fromMs,
    widestOf(crashes)?.event.atMs,
  ].filter((ms) => ms !== undefined);

/**
 * The power losses from a lost write on that have changed the files of its node, and the restarts after them. A loss is
 * ascribed to the first crash, but the write may have stayed in the cache, or have been copied to a file without a sync.
 */
function laterLossTimesOf(
  { firstMs, crashes }: LossEvidence,
  member: string | undefined,
  history: readonly HistoryEvent[],
  endMs: number,
): number[] {
  if (crashes.length === 0 || member === undefined) return [];
  const faults = history.filter((event) => event.type === "fault");
  const found = faults.filter(
    ({ atMs, members, losses = [] }) =>
      firstMs <= atMs && atMs <= endMs && members.includes(member) && losses.length > 0,
  );
  return found.flatMap((it) => [it, ...restartsAfter(it, faults)]).map(({ atMs }) => atMs);
}

const keysOf = ({ call }: OperationPair): string[] =>
  operationsIn(call.operation).flatMap((it) => ("key" in it ? it.key : "list" in it ? it.list : []));

const hasRevisions = (history: readonly HistoryEvent[]): boolean =>
  history.find((event) => event.type === "meta")?.startRevision !== unreported;

/** Shrinking keeps some writes after the healing, to prove progress. Without revisions, they explain no other key. */
function unrelatedProbes(history: readonly HistoryEvent[], evidence: readonly OperationPair[]) {
  const keys = evidence.flatMap(keysOf);
  const fromMs = !hasRevisions(history) && keys.length > 0 ? phaseMsOf(history, "liveness") : Infinity;
  return (pair: OperationPair): boolean => pair.call.atMs >= fromMs && !keysOf(pair).some((key) => keys.includes(key));
}

/** The time of an episode with its faults. The faults between it and the final read would only mislead. */
function spanOf(
  { firstMs, lastMs, during, crashes, next, replacements = [] }: LossEvidence,
  history: readonly HistoryEvent[],
): Span {
  const periods = [...during, ...(next === undefined ? [] : [next])];
  const crashesMs = crashes.map(({ event }) => event.atMs);
  const faults = history.filter((event) => event.type === "fault");
  const restarts = crashes.flatMap(({ event }) => (event.type === "fault" ? restartsAfter(event, faults) : []));
  const ends = [
    ...periods.map(({ toMs }) => toMs),
    ...crashesMs,
    ...[...restarts, ...replacements].map(({ atMs }) => atMs),
  ];
  return {
    fromMs: Math.min(firstMs, ...ends, ...periods.map(({ fromMs }) => fromMs)),
    toMs: Math.max(lastMs, ...ends),
  };
}

/** The step has the time of the event that records the end. A drill notes the role and the violation a little later. */
function crashSteps(
  history: readonly HistoryEvent[],
  { rule, member, message, logged, endedAtMs, isOfChild, signature }: Violation,
): TimedStep[] {
  if (member === undefined || endedAtMs === undefined) return [];
  const isEnd = (event: HistoryEvent): event is IncarnationEvent | RoleEvent =>
    (event.type === "life" && event.event === "ended") || (event.type === "role" && event.role === "down");
  const ends = history
    .filter(isEnd)
    .filter((it) => it.member === member && it.atMs <= endedAtMs && it.atMs > endedAtMs - slowMs);
  const atMs = (ends.findLast(({ type }) => type === "life") ?? ends.at(-1))?.atMs ?? endedAtMs;
  const how = rule === "shutdown-error" ? "fails during its shutdown" : "ends by itself";
  const words = logged === undefined ? message : logged.map(({ text }) => text).join("; ") || "its log names no reason";
  const who = `${isOfChild ? "a child process of " : ""}${titlesIn(history)(member)}`;
  const where = signature?.place.length ? ` in ${placeText(signature.place)}` : "";
  return [{ atMs, kind: "member", actor: member, text: `${who} ${how}${where}: ${words}`, isEvidence: true }];
}

/** The last end of a node without a kill, such as its stop after a disk error. A cause calls that a crash too. */
function earlierEndSteps(history: readonly HistoryEvent[], violation: Violation, { fromMs, toMs }: Span): TimedStep[] {
  if (violation.endedAtMs !== undefined) return [];
  return history
    .filter((event) => event.type === "life")
    .filter(({ byItself, atMs }) => byItself && fromMs <= atMs && atMs <= toMs)
    .slice(-1)
    .map(({ atMs, member }) => ({
      atMs,
      kind: "member",
      actor: member,
      text: `${titlesIn(history)(member)} ends by itself`,
    }));
}

/** The last fault before the end of a node that made calls to its disk fail. */
const diskErrorTimeOf = ({ actor, atMs }: TimedStep, history: readonly HistoryEvent[]): number | undefined =>
  history
    .filter((event) => event.type === "fault")
    .filter(({ fault, result }) => result === "done" && harmOfFault(fault)?.disk === "errors")
    .findLast((fault) => fault.atMs <= atMs && fault.members.some((member) => member === actor))?.atMs;

const stateSteps = ({ changes = [] }: Violation, titleOf: TitleOf): TimedStep[] =>
  changes.map(({ node, atMs, text }) => ({ atMs, kind: "state", actor: node, text: `${titleOf(node)} ${text}` }));

/** A broken assertion or a recovered panic. */
const alarmSteps = ({ member, atMs, text }: Violation): TimedStep[] =>
  member === undefined || atMs === undefined ? [] : [{ atMs, kind: "member", actor: member, text, isEvidence: true }];

/** The last attempt of the final reads that a member has failed. If it lacks a write, that is a read of the same key. */
function finalReadOf(history: readonly HistoryEvent[], pairs: readonly OperationPair[], violation: Violation) {
  const { rule, member, calls } = violation;
  if (rule !== "final-reads") return undefined;
  const missed = pairs.filter(({ call }) => calls.includes(call.id)).flatMap(keysOf);
  const isOfKey = (pair: OperationPair): boolean =>
    missed.length === 0 || keysOf(pair).some((key) => missed.includes(key));
  const finalMs = phaseMsOf(history, "final");
  return pairs.findLast((it) => it.call.member === member && it.call.atMs >= finalMs && isOfKey(it));
}

/** Says for how long the member has failed its final reads. Undefined if this is its only failure. */
function attemptsText(history: readonly HistoryEvent[], pairs: readonly OperationPair[], last: OperationPair) {
  const finalMs = phaseMsOf(history, "final");
  const own = pairs.filter(({ call }) => call.member === last.call.member && call.atMs >= finalMs);
  const until = own.slice(0, own.indexOf(last) + 1);
  const [first, ...later] = until.slice(until.findLastIndex(({ returned }) => returned?.outcome === "ok") + 1);
  if (first === undefined || later.length === 0) return undefined;
  return `the last of ${later.length + 1} failed attempts since ${secondsText(first.call.atMs)}`;
}

/** Infinite if the run has not reached that phase. */
const phaseMsOf = (history: readonly HistoryEvent[], name: "liveness" | "final"): number =>
  history.filter((event) => event.type === "phase").find(({ phase }) => phase === name)?.atMs ?? Infinity;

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
function originSteps({ sightings, writers }: Divergence, stepOf: (pair: OperationPair) => TimedStep): TimedStep[] {
  const readers = sightings.flatMap(({ source }) => ("call" in source ? [source] : []));
  const events = sightings.flatMap((sighting): TimedStep[] => {
    const { source, member, revision, atMs } = sighting;
    if (!("watch" in source)) return [];
    const text = `watch ${source.watch} at ${member} receives ${changeText(sighting)} (revision ${revision})`;
    return [{ atMs, kind: "watch", text, watch: source.watch }];
  });
  return [...[...new Set([...writers, ...readers])].map(stepOf), ...events].map((step) => ({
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

/** @param remark such as the proof that the call took effect in spite of its error */
function callStep(
  { call, returned }: OperationPair,
  titleOf: TitleOf,
  remark: string | undefined,
  hasUnit = true,
): TimedStep {
  const tookMs = hasUnit ? (returned ?? call).atMs - call.atMs : 0;
  const caller = `call ${call.id}${call.user === undefined ? "" : ` of ${call.user}`}`;
  const answering = returned?.answeredBy === undefined ? "" : `, answered by ${titleOf(returned.answeredBy)}`;
  const place = call.member === "" ? "" : ` at ${titleOf(call.member)}${answering}`;
  const after = tookMs >= slowMs && returned?.outcome !== "unknown" ? ` after ${durationText(tookMs)}` : "";
  const text = `${caller}${place}: ${operationText(call.operation)} → ${returnText(returned)}${after}${remark ? `, ${remark}` : ""}`;
  return { atMs: call.atMs, kind: "call", text, call: call.id };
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
  return `receives ${listText(events.map(({ type, kv }) => `${type} ${quoteValue(kv.key)} (revision ${kv.modRevision})`))}`;
}
