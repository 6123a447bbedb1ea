/*
 * Chooses the messages between a user's nodes that led to a failure. Each message gets the weight of its best reason. The
 * heaviest ones are taken in turn, each with its answer, and each makes similar ones lighter.
 */

import type { Violation } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { TraceEvent } from "../../../scenarios/history/trace.ts";
import type { StoryStep } from "../../../scenarios/verdict/run-result.ts";
import { pairOperations } from "../history/pairs.ts";
import { type Delivery, deliveriesOf, hasArrived, instantMs, isNews, msOf, reactionMs } from "./deliveries.ts";

/** A failed run, and its steps without messages. */
export interface Failure {
  readonly trace?: readonly TraceEvent[] | undefined;
  readonly history?: readonly HistoryEvent[] | undefined;
  readonly violation: Violation | undefined;
  readonly steps: readonly StoryStep[];
}

export interface Chosen extends Delivery {
  /** The number of deliveries that it stands for: itself, and its repeats up to the next chosen one. */
  readonly count: number;
}

const weights = {
  /** The last message that has brought the values of the wrong answer to its node, before that call. */
  source: 160,
  /** The last message that a node has received before it broke a rule or made its last step, or before another step. */
  trigger: { decisive: 150, other: 60 },
  /** The first message on its link with a value of a marked call, with their common key, or with a value of another call. */
  value: { evidence: 90, key: 50, other: 40 },
  /** It is sent during a marked call: by or to its node, or between other nodes. */
  call: { own: 70, other: 35 },
  disturbed: 75,
  lost: 70,
  /** The first message of its shape on a link that has lost some. The factor of an unusual value applies if one was lost. */
  resumed: 60,
  /** The last news that the node of the wrong answer had. */
  lastNews: 55,
  rare: 55,
  news: 15,
  /** An addition that grows from 0 for the first message to this weight for the last. */
  recent: 10,
  least: 30,
} as const;
/** The shares of a weight that remain. */
const shares = {
  repeat: 0.5,
  question: 0.9,
  cause: 0.8,
  otherValue: 0.95,
  sameShape: 0.8,
  sameShapeAndLink: 0.7,
  sameSeries: 0.4,
  /** The final reads mostly show an earlier harm. */
  final: 0.25,
  /** No step and no marked call is near its time. */
  remote: 0.35,
} as const;
/** A value explains more where it fails to arrive in time, or comes back. */
const unusualValueFactor = 1.3;
/** The handshake of a WebSocket is equal for each connection, so it explains nothing. */
const handshake = /^(?:101 |GET .* \| upgrade: )/i;
const causesMax = 3;
const nearMs = 1_000;
/** A shape is rare if less than one of so many messages has it. */
const rareOneIn = 16;

/** Returns the most telling message first. A run without such messages has none. */
export function chosenMessagesOf(failure: Failure, countMax: number): Chosen[] {
  const { trace = [], history = [], violation, steps } = failure;
  if (violation === undefined || !trace.some(({ isOfUser }) => isOfUser)) return [];
  const calls = markedCallsOf(history, steps);
  const evidenceMs = [
    ...calls.map(({ toMs }) => toMs),
    ...steps.flatMap(({ isEvidence, atMs }) => (isEvidence ? (atMs ?? []) : [])),
  ];
  const endMs = evidenceMs.length > 0 ? Math.max(...evidenceMs) : (violation.endedAtMs ?? violation.atMs ?? Infinity);
  const values = valuesOf(steps);
  const valuesIn = (text: string): string[] =>
    [...values].flatMap(([it, { pattern }]) => (pattern.test(text) ? it : []));
  const lastMs = history.findLast((event) => event.type !== "meta")?.atMs ?? 0;
  const all = deliveriesOf(trace, { endMs, lastMs, valuesIn });
  // The start of the nodes comes before the history. It only explains a failure of its own.
  const deliveries = all.filter(
    ({ event, text, fate }) =>
      (endMs === 0 || event.sinceStartMs === undefined) && !(fate === "arrives" && handshake.test(text)),
  );
  const final = history.filter((event) => event.type === "phase").find(({ phase }) => phase === "final");
  const finalMs = final !== undefined && calls.some(({ toMs }) => toMs < final.atMs) ? final.atMs : Infinity;
  const isUnrelated = ofOtherCalls(history, values);
  const reasons = [
    ...[
      ...ownReasonsOf(deliveries, [...calls.map(({ toMs }) => toMs), ...steps.flatMap(({ atMs }) => atMs ?? [])]),
      ...valueReasonsOf(deliveries, values),
      ...resumptionReasonsOf(deliveries),
      ...callReasonsOf(deliveries, calls),
      ...sourceReasonsOf(deliveries, calls, steps),
    ].filter(([it]) => !isUnrelated(it)),
    ...triggerReasonsOf(deliveries, steps),
  ].map(([it, weight]): Reason => [it, msOf(it.sent) >= finalMs ? weight * shares.final : weight]);
  return withCounts(heaviest(deliveries, reasons, countMax));
}

/**
 * Recognizes a message that has a key or a value of another call and none of the failure, and the answer to it. A failure
 * without values in its steps has no such messages.
 */
function ofOtherCalls(history: readonly HistoryEvent[], values: Values): (delivery: Delivery) => boolean {
  const wordsOf = (text: string): string[] => text.match(/[a-z][\w-]+/gi) ?? [];
  const others = new Set(
    history.flatMap((event) =>
      event.type === "call" && values.size > 0
        ? Array.from(JSON.stringify(event.operation).matchAll(/"(?:key|value)":"([\w-]+)"/g), ([, word]) => word)
        : [],
    ),
  );
  return (delivery) => {
    const exchange = [delivery, delivery.question ?? []].flat();
    return (
      exchange.every((it) => it.values.length === 0) &&
      exchange.some(({ text }) => wordsOf(text).some((word) => others.has(word)))
    );
  };
}

type Reason = readonly [delivery: Delivery, weight: number];

function* ownReasonsOf(deliveries: readonly Delivery[], stepsMs: readonly number[]): Iterable<Reason> {
  const byShape = Map.groupBy(deliveries, ({ shape }) => shape);
  for (const delivery of deliveries.filter(isNews)) {
    const isRare = rareOneIn * (byShape.get(delivery.shape)?.length ?? 0) < deliveries.length;
    const { fate, event } = delivery;
    const usual = isRare ? weights.rare : weights.news;
    const weight = {
      arrives: usual,
      open: usual,
      lost: weights.lost,
      late: weights.disturbed,
      again: weights.disturbed,
    };
    const isNear = stepsMs.some((atMs) => Math.abs(atMs - msOf(event)) <= nearMs);
    yield [delivery, weight[fate] * (isNear ? 1 : shares.remote)];
  }
}

type Values = ReadonlyMap<string, { readonly pattern: RegExp; readonly weight: number }>;

/** The texts and longer numbers in the steps of calls. Of a value that a step has cut, only the beginning counts. */
function valuesOf(steps: readonly StoryStep[]): Values {
  const calls = steps
    .filter(({ kind }) => kind === "call")
    .map(({ text, isEvidence }) => ({
      isEvidence,
      words: Array.from(
        text.matchAll(/"((?:[^"\\]|\\.)*)"|(?<!call |[\w.])(\d{3,})(?![\w.]| m?s\b)/g),
        ([, quoted, number = ""]) => quoted ?? number,
      ),
    }));
  const marked = calls.filter(({ isEvidence }) => isEvidence);
  return new Map(
    calls
      .flatMap(({ words }) => words.filter((word) => word.length > 1))
      .map((word) => {
        const count = marked.filter(({ words }) => words.includes(word)).length;
        const kind = count === 0 ? "other" : count === marked.length && count > 1 ? "key" : "evidence";
        const [start = "", rest] = word.split("…");
        const pattern = new RegExp(`(?<![\\w.-])${RegExp.escape(start)}${rest === undefined ? "(?![\\w-])" : ""}`);
        return [word, { pattern, weight: weights.value[kind] }];
      }),
  );
}

/** A value counts where a link first carries it, and where it comes back after another value has replaced it. */
function* valueReasonsOf(deliveries: readonly Delivery[], values: Values): Iterable<Reason> {
  const isMarked = (value: string): boolean => values.get(value)?.weight === weights.value.evidence;
  for (const ofLink of Map.groupBy(deliveries, (it) => `${it.from} ${it.to} ${hasArrived(it)}`).values()) {
    const seen = new Set<string>();
    let latest: readonly string[] = [];
    for (const delivery of ofLink) {
      for (const value of delivery.values) {
        const weight = values.get(value)?.weight ?? 0;
        if (!seen.has(value)) yield [delivery, delivery.fate === "arrives" ? weight : weight * unusualValueFactor];
        else if (isMarked(value) && !latest.includes(value)) yield [delivery, weight * unusualValueFactor];
        seen.add(value);
      }
      if (delivery.values.some(isMarked)) latest = delivery.values;
    }
  }
}

function* resumptionReasonsOf(deliveries: readonly Delivery[]): Iterable<Reason> {
  for (const ofLink of Map.groupBy(deliveries, ({ from, to }) => `${from} ${to}`).values()) {
    let gap: { hasValue: boolean; endMs?: number; readonly shapes: Set<string> } | undefined;
    for (const delivery of ofLink) {
      if (delivery.fate === "lost") {
        if (gap === undefined || gap.endMs !== undefined) gap = { hasValue: false, shapes: new Set() };
        gap.hasValue ||= delivery.values.length > 0;
      } else if (gap !== undefined && hasArrived(delivery) && !gap.shapes.has(delivery.shape)) {
        gap.endMs ??= msOf(delivery.event);
        gap.shapes.add(delivery.shape);
        if (msOf(delivery.event) - gap.endMs <= nearMs)
          yield [delivery, weights.resumed * (gap.hasValue ? unusualValueFactor : 1)];
      }
    }
  }
}

interface MarkedCall {
  readonly id: number;
  readonly node: string;
  readonly fromMs: number;
  readonly toMs: number;
}

function markedCallsOf(history: readonly HistoryEvent[], steps: readonly StoryStep[]): MarkedCall[] {
  const marked = new Set(steps.flatMap(({ call, isEvidence }) => (isEvidence ? (call ?? []) : [])));
  return pairOperations(history)
    .filter(({ call }) => marked.has(call.id))
    .map(({ call, returned }) => ({
      id: call.id,
      node: returned?.answeredBy ?? call.member,
      fromMs: call.atMs,
      toMs: (returned ?? call).atMs,
    }));
}

const lastOf = (calls: readonly MarkedCall[]): MarkedCall | undefined =>
  calls.toSorted((a, b) => a.toMs - b.toMs).at(-1);

function* callReasonsOf(deliveries: readonly Delivery[], calls: readonly MarkedCall[]): Iterable<Reason> {
  for (const { node, fromMs, toMs } of calls)
    for (const delivery of deliveries.filter(({ sent }) => msOf(sent) >= fromMs && msOf(sent) <= toMs)) {
      const weight = delivery.from === node || delivery.to === node ? weights.call.own : weights.call.other;
      yield [delivery, isNews(delivery) ? weight : weight * shares.repeat];
    }
  const last = lastOf(calls);
  const news = deliveries.findLast((it) => it.to === last?.node && hasArrived(it) && isNews(it));
  if (news !== undefined) yield [news, weights.lastNews];
}

function* sourceReasonsOf(
  deliveries: readonly Delivery[],
  calls: readonly MarkedCall[],
  steps: readonly StoryStep[],
): Iterable<Reason> {
  const last = lastOf(calls);
  const words = [...valuesOf(steps.filter(({ call, isEvidence }) => isEvidence && call === last?.id)).keys()];
  // A single word is only the key.
  if (last === undefined || words.length < 2) return;
  const source = deliveries.findLast(
    (it) =>
      it.to === last.node &&
      hasArrived(it) &&
      msOf(it.event) < last.fromMs &&
      words.every((word) => it.values.includes(word)),
  );
  if (source !== undefined && isNews(source)) yield [source, weights.source];
}

function* triggerReasonsOf(deliveries: readonly Delivery[], steps: readonly StoryStep[]): Iterable<Reason> {
  for (const step of steps) {
    const { actor, atMs, isEvidence } = step;
    if (actor === undefined || atMs === undefined) continue;
    let next = deliveries.findLast(
      (it) => it.to === actor && hasArrived(it) && msOf(it.event) <= atMs && atMs - msOf(it.event) <= reactionMs,
    );
    const isLast = step === steps.findLast((it) => it.actor === actor);
    // A step that follows only after a while can have another reason, such as a timer or a poll.
    const isAtOnce = next !== undefined && atMs - msOf(next.event) < instantMs;
    const isDecisive = isEvidence || (isAtOnce && (isLast || step.kind === "member"));
    let weight: number = isDecisive ? weights.trigger.decisive : weights.trigger.other;
    for (let length = 0; next !== undefined && length < causesMax; length++) {
      yield [next, isNews(next) || (isDecisive && length === 0) ? weight : weight * shares.repeat];
      [next, weight] = [next.question ?? next.cause, weight * shares.cause];
    }
  }
}

function heaviest(deliveries: readonly Delivery[], reasons: readonly Reason[], countMax: number): Delivery[] {
  const best = new Map<Delivery, number>();
  const raise = (delivery: Delivery, weight: number) => best.set(delivery, Math.max(weight, best.get(delivery) ?? 0));
  for (const [delivery, weight] of reasons) {
    raise(delivery, weight);
    if (delivery.question !== undefined && isNews(delivery.question))
      raise(delivery.question, weight * shares.question);
  }
  let left = deliveries.flatMap((delivery, at) =>
    best.has(delivery)
      ? { delivery, weight: (best.get(delivery) ?? 0) + (weights.recent * at) / deliveries.length }
      : [],
  );
  const chosen: Delivery[] = [];
  while (chosen.length < countMax) {
    const next = left.sort((a, b) => a.weight - b.weight).pop();
    if (next === undefined || next.weight < weights.least) break;
    const exchange = [next.delivery, next.delivery.answer ?? []].flat().filter((it) => !chosen.includes(it));
    if (chosen.length + exchange.length > countMax) continue;
    chosen.push(...exchange);
    left = left.filter(({ delivery }) => !exchange.includes(delivery));
    for (const taken of exchange) for (const other of left) other.weight *= shareAfter(taken, other.delivery);
  }
  return chosen;
}

function shareAfter(chosen: Delivery, other: Delivery): number {
  if (other.series === chosen.series) return shares.sameSeries;
  if (other.shape !== chosen.shape || other.fate !== chosen.fate) return 1;
  if (other.values.join() !== chosen.values.join()) return shares.otherValue;
  return other.from === chosen.from && other.to === chosen.to ? shares.sameShapeAndLink : shares.sameShape;
}

const withCounts = (chosen: readonly Delivery[]): Chosen[] =>
  chosen.map((delivery) => {
    const later = delivery.series.slice(delivery.series.indexOf(delivery) + 1);
    const next = later.findIndex((it) => chosen.includes(it));
    return { ...delivery, count: 1 + (next < 0 ? later.length : next) };
  });
