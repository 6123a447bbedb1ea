/*
 * Orders the messages and log lines of a failed run by how much they probably explain. Repeated work comes first, then
 * what a machine did around its fault, and then all else that the run without faults lacks.
 */

import type { FaultEvent } from "../../../history/history.ts";
import { isOfNetwork, reportsError } from "../../../history/logs/end-reason.ts";
import { logLineOf } from "../../../history/logs/lines.ts";
import { isOpaque } from "../../../history/message-text.ts";
import { isRepairName } from "../../../plan/faults/faults.ts";
import { testMachine } from "../folder.ts";
import { roleOfWords } from "../search/request-roles.ts";
import type { Comparison } from "./comparison.ts";
import { isAmong, type Output } from "./outputs.ts";

/** A log line, or a message with its reply. */
export interface Exchange {
  readonly first: Output;
  readonly reply: Output | undefined;
  /** How often it occurs until the next fault or repair, if it stands for a loop. Otherwise 1. */
  readonly count: number;
}

const weights = {
  repeated: 100,
  ofEvidence: 95,
  afterPause: 95,
  beforeFault: 90,
  disturbed: 85,
  otherAnswer: 80,
  turningPoint: 80,
  afterFault: 75,
  leadsToRepeat: 72,
  extraMessage: 70,
  error: 70,
  extraLine: 62,
  loop: 55,
  other: 20,
  /** It is subtracted for a handshake and the like. */
  common: 40,
  /** These are subtracted for each earlier one of its kind. */
  sameTemplate: 20,
  sameMachine: 4,
  fartherFromFault: 12,
} as const;
const neighboursMax = 4;
const loopMin = 3;
/** Servers log a change of their role, or a loss of data or of a lease, at their routine level. */
const turningPoint =
  /promoted|demoted|switch|\b(?:new|became|becoming) (?:leader|primary|master)|expired|discarding|flushing|truncating|roll(?:ed|ing) back|duplicate|redeliver/i;
/** A message that travels for longer has waited for a fault. */
export const delayMs = 200;

/** The moments of a run around which its messages matter. */
interface Landmarks {
  /** With their repairs. */
  readonly faults: readonly FaultEvent[];
  /** The drivers begin. */
  readonly loadMs: number;
  /** The calls of a violated history return. */
  readonly evidenceMs: readonly number[];
  /** A suite sends the requests that lead to its failure. */
  readonly requestsMs: readonly number[];
}

/** The most telling exchange comes first. */
export function ranked(
  outputs: readonly Output[],
  comparison: Comparison,
  { faults, loadMs, evidenceMs, requestsMs }: Landmarks,
): Exchange[] {
  // A machine that has been paused acts on outdated knowledge, even if its message is a usual one.
  const outdated = faults.flatMap(({ fault, members, atMs }) => {
    const isNext = ({ event, sentMs }: Output) => !event.isLog && sentMs >= atMs && members.includes(event.lane);
    const next = fault === "resume" ? outputs.find(isNext) : undefined;
    return next?.request ?? next ?? [];
  });
  const [start] = faults;
  const hit = outputs.findLast(
    ({ event, sentMs }) => !event.isLog && start?.members.includes(event.lane) && Math.abs(sentMs - start.atMs) < 1,
  );
  const named = outputs.filter(({ event, request, sentMs }) => !event.isLog && !request && isAmong(sentMs, requestsMs));
  const kept = [...named, ...outdated, hit?.request ?? hit];
  const routine = new Set([...comparison.routine].filter((it) => !kept.includes(it)));
  const exchanges = exchangesOf(outputs, { ...comparison, routine }, faults)
    .filter(({ first, reply = first }) => reply.atMs >= loadMs)
    .filter((it) => named.length === 0 || kept.includes(it.first) || !isUsualHandshake(it, comparison));
  const isCommon = ({ first, reply = first }: Exchange): boolean =>
    comparison.common.has(first) && !isNew(reply, comparison);
  const messages = exchanges.filter(({ first }) => !first.event.isLog);
  const centreMs = faults[0]?.atMs ?? outputs.at(-1)?.atMs ?? 0;
  const scores = new Map(
    exchanges.map(({ first }) => [first, weights.other - Math.log1p(Math.abs(first.atMs - centreMs))]),
  );
  const scoreOf = (output: Output): number => scores.get(output) ?? 0;
  const raise = (output: Output, score: number): void => void scores.set(output, Math.max(score, scoreOf(output)));
  const raiseNearest = (nearestFirst: readonly Exchange[], score: number): void => {
    for (const [at, { first }] of nearestFirst.slice(0, neighboursMax).entries())
      raise(first, score - at * weights.fartherFromFault);
  };

  const counts = new Map<string, number>();
  const earlier = (kind: string): number => counts.set(kind, (counts.get(kind) ?? -1) + 1).get(kind) ?? 0;
  for (const exchange of exchanges) {
    const { first, reply = first } = exchange;
    const weight = weightOf(exchange, comparison);
    if (weight === undefined) continue;
    const similar = earlier(`${weight} ${reply.template}`);
    const ofMachine = similar > 0 ? neighboursMax : earlier(`${weight} ${first.event.lane}`);
    const score = weight - similar * weights.sameTemplate - ofMachine * weights.sameMachine;
    raise(first, similar === 0 ? Math.max(score, weights.other) : score);
    const original = comparison.extras.get(first)?.original;
    if (original === undefined || weight !== weights.repeated || score < weights.leadsToRepeat) continue;
    raise(original, score);
    if (isCommon(exchange)) continue;
    for (const { event } of [original, first]) {
      const before = messages.filter(
        ({ first: it }) => it.event.lane === event.lane && it.event.position < event.position,
      );
      raiseNearest(before.reverse(), weights.leadsToRepeat);
    }
  }

  for (const atMs of evidenceMs.slice(-neighboursMax)) {
    const before = messages.filter(({ first }) => first.sentMs < atMs);
    // The commands may run in a container.
    const last = before.findLast(({ first }) => first.event.lane === testMachine) ?? before.at(-1);
    if (last !== undefined) raise(last.first, weights.ofEvidence);
  }

  // Most of many faults have nothing to do with the failure.
  const doubt = Math.min(40, 3 * Math.max(0, faults.length - 2));
  for (const { atMs, members, fault } of faults) {
    const own = messages.filter(({ first: { event } }) => members.some((it) => it === event.lane || it === event.to));
    const before = isRepairName(fault) ? [] : own.filter(({ first }) => first.sentMs < atMs);
    raiseNearest(before.reverse(), weights.beforeFault - doubt);
    raiseNearest(
      own.filter(({ first }) => first.sentMs >= atMs),
      weights.afterFault - doubt,
    );
  }
  for (const { first } of exchanges.filter(isCommon)) scores.set(first, scoreOf(first) - weights.common);
  // The calls of a history contradict each other already, so later messages explain nothing.
  const provenMs = evidenceMs.at(-1) ?? Infinity;
  for (const { first } of exchanges) if (first.sentMs > provenMs) scores.set(first, scoreOf(first) - weights.repeated);
  for (const output of outdated) raise(output, weights.afterPause - doubt);
  for (const output of named) raise(output, 2 * weights.repeated);
  // The later tests of a suite explain nothing.
  const failedMs = exchanges.find(({ first }) => first === named.at(-1))?.reply?.atMs ?? Infinity;
  // A suite names the requests that matter, so its report needs no others to fill it.
  const isFiller = ({ first }: Exchange): boolean => named.length > 0 && scoreOf(first) <= weights.other;
  return exchanges
    .filter((it) => it.first.sentMs <= failedMs && (kept.includes(it.first) || !isFiller(it)))
    .sort((a, b) => scoreOf(b.first) - scoreOf(a.first));
}

const isNew = (output: Output, { extras }: Comparison): boolean =>
  extras.has(output) && extras.get(output)?.original === undefined;

const isDisturbed = ({ event, atMs, sentMs }: Output): boolean => event.kind === "send" || atMs - sentMs > delayMs;

const isUsualHandshake = ({ first, reply = first }: Exchange, comparison: Comparison): boolean =>
  !first.event.isLog &&
  (roleOfWords({ subject: `"${first.words}"` }) === "handshake" ||
    [first, reply].every(({ words }) => isOpaque(words))) &&
  ![first, reply].some(isDisturbed) &&
  !isNew(reply, comparison);

/** Leaves out the routine, and keeps only the first turn of each loop. */
function exchangesOf(outputs: readonly Output[], { extras, routine }: Comparison, faults: readonly FaultEvent[]) {
  const replies = new Map(outputs.map((output) => [output.request, output]));
  const all = outputs
    .filter(({ request }) => request === undefined)
    .map((first): Exchange => ({ first, reply: replies.get(first), count: 1 }))
    .filter(({ first, reply = first }) => !routine.has(first) || !routine.has(reply))
    .map(({ first, reply, count }) => {
      // A message that follows a heartbeat much later is no answer to it.
      const isPush = reply !== undefined && routine.has(first) && reply.sentMs - first.atMs > delayMs;
      return isPush ? { first: reply, reply: undefined, count } : { first, reply, count };
    });
  const equal = Map.groupBy(all, ({ first, reply = first }) => {
    const period = faults.findLastIndex(({ atMs }) => atMs <= first.atMs);
    return [
      period,
      first.event.lane,
      first.event.to,
      reply.event.kind,
      extras.has(reply),
      reply.template,
      reply.values,
    ].join();
  });
  return [...equal.values()]
    .flatMap((turns) =>
      turns.length < loopMin ? turns : turns.slice(0, 1).map((it) => ({ ...it, count: turns.length })),
    )
    .sort((a, b) => a.first.event.position - b.first.event.position);
}

/** Undefined if the run without faults has the same. */
function weightOf({ first, reply = first, count }: Exchange, { extras }: Comparison): number | undefined {
  if (extras.get(first)?.original !== undefined) return count > 1 ? weights.loop : weights.repeated;
  if ([first, reply].some(isDisturbed)) return weights.disturbed;
  if (!extras.has(first) && !extras.has(reply)) return undefined;
  if (!extras.has(first)) return weights.otherAnswer;
  if (!first.event.isLog) return weights.extraMessage;
  if (turningPoint.test(first.words)) return weights.turningPoint;
  const line = logLineOf(first.event.text);
  return (reportsError(line) || line.level === "warning") && !isOfNetwork(line) ? weights.error : weights.extraLine;
}
