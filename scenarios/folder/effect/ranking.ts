/*
 * Orders the messages and log lines of a failed run by how much they probably explain. Repeated work comes first, then
 * what a machine did around its fault, and then all else that the run without faults lacks.
 */

import type { FaultEvent } from "../../history/history.ts";
import { isOfNetwork, reportsError } from "../../log/end-reason.ts";
import { logLineOf } from "../../log/lines.ts";
import { isRepairName } from "../../plan/faults.ts";
import type { Comparison } from "./comparison.ts";
import { grouped, type Output } from "./outputs.ts";

/** A log line, or a message with its reply. */
export interface Exchange {
  readonly first: Output;
  readonly reply: Output | undefined;
  /** How often it occurs until the next fault or repair, if it stands for a loop. Otherwise 1. */
  readonly count: number;
}

const weights = {
  repeated: 100,
  beforeFault: 90,
  disturbed: 85,
  afterFault: 75,
  leadsToRepeat: 72,
  extraMessage: 70,
  error: 70,
  extraLine: 62,
  loop: 55,
  other: 20,
  /** These are subtracted for each earlier one of its kind. */
  sameTemplate: 20,
  sameMachine: 4,
  fartherFromFault: 12,
} as const;
const neighboursMax = 4;
const loopMin = 3;
/** A message that travels for longer has waited for a fault. */
export const delayMs = 200;

/** @param faults with their repairs @param loadMs the time at which the drivers begin */
export function ranked(
  outputs: readonly Output[],
  comparison: Comparison,
  { faults, loadMs }: { readonly faults: readonly FaultEvent[]; readonly loadMs: number },
): Exchange[] {
  const exchanges = exchangesOf(outputs, comparison, faults).filter(({ first, reply = first }) => reply.atMs >= loadMs);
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
    for (const { event } of [original, first]) {
      const before = messages.filter(
        ({ first: it }) => it.event.lane === event.lane && it.event.position < event.position,
      );
      raiseNearest(before.reverse(), weights.leadsToRepeat);
    }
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
  return exchanges.sort((a, b) => scoreOf(b.first) - scoreOf(a.first));
}

/** Leaves out the routine, and keeps only the first turn of each loop. */
function exchangesOf(outputs: readonly Output[], { extras, routine }: Comparison, faults: readonly FaultEvent[]) {
  const replies = new Map(outputs.map((output) => [output.request, output]));
  const all = outputs
    .filter(({ request }) => request === undefined)
    .map((first): Exchange => ({ first, reply: replies.get(first), count: 1 }))
    .filter(({ first, reply = first }) => !routine.has(first) || !routine.has(reply));
  const equal = grouped(all, ({ first, reply = first }) => {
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
  if ([first, reply].some(({ event, atMs, sentMs }) => event.kind === "send" || atMs - sentMs > delayMs))
    return weights.disturbed;
  if (!extras.has(first) && !extras.has(reply)) return undefined;
  if (!first.event.isLog) return weights.extraMessage;
  const line = logLineOf(first.event.text);
  return (reportsError(line) || line.level === "warning") && !isOfNetwork(line) ? weights.error : weights.extraLine;
}
