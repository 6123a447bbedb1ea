/*
 * What became of each message between a user's nodes, and how the messages belong together. It knows no protocol, so
 * `series`, `cause` and `answer` are guesses. They guide the choice of messages, and no report states them.
 */

import type { TraceEvent } from "../../../scenarios/history/trace.ts";

/** "open": it has not arrived when the failure shows. "again": a further copy arrives. */
export type Fate = "arrives" | "late" | "again" | "lost" | "open";

export interface Delivery {
  readonly from: string;
  readonly to: string;
  readonly text: string;
  readonly fate: Fate;
  readonly sent: TraceEvent;
  /** Where a report shows it: its arrival, or else `sent`. */
  readonly event: TraceEvent;
  /** Its text without numbers and ids. */
  readonly shape: string;
  /** The values of the failure's calls that it has. */
  readonly values: readonly string[];
  /** The deliveries that repeat one another, such as heartbeats, in their order. It is one of them. */
  series: readonly Delivery[];
  /** The last message that its sender has received, if that was a moment ago. */
  cause?: Delivery;
  question?: Delivery;
  answer?: Delivery;
}

interface Bounds {
  /** When the failure shows. */
  readonly endMs: number;
  /** The time of the last event of the run. */
  readonly lastMs: number;
  readonly valuesIn: (text: string) => readonly string[];
}

/** A node reacts within this time, even if it syncs a file first. */
export const reactionMs = 100;
/** Reports give times in whole milliseconds. */
export const instantMs = 1;
/** A message is late if it takes this time, and so many times as long as most. */
const late = { ms: 20, factor: 8 };
/** After a longer silence, the same message is news again. */
const seriesGapMs = 2_000;
const variable = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|\b[\da-f]{8,}\b|\d+(?:\.\d+)?/gi;
/** A number that differs in more than this share of successive messages is a counter, a time or an id. */
const ticking = { share: 0.8, pairsMin: 6 };

export const msOf = ({ atMs = 0 }: TraceEvent): number => atMs;
export const isNews = (delivery: Delivery): boolean => delivery.series[0] === delivery;
export const hasArrived = ({ fate }: Delivery): boolean => fate !== "lost" && fate !== "open";

/** Returns those that were sent before the failure, in the order of their events. */
export function deliveriesOf(trace: readonly TraceEvent[], { endMs, lastMs, valuesIn }: Bounds): Delivery[] {
  const messages = Map.groupBy(
    trace.filter(({ isOfUser }) => isOfUser),
    ({ message }) => message,
  );
  const flightsMs = [...messages.values()].flatMap(([sent, end]) => (sent && end ? msOf(end) - msOf(sent) : []));
  const lateMs = Math.max(late.ms, late.factor * (flightsMs.sort((a, b) => a - b)[flightsMs.length >> 1] ?? 0));
  const deliveries = [...messages.values()].flatMap(([sent, ...ends]): Delivery[] => {
    if (sent === undefined || msOf(sent) > endMs) return [];
    const { lane: from, to = from } = sent;
    const text = sent.text.replace(`${from}→${to} `, "");
    const common = { from, to, text, sent, shape: text.replace(variable, "#"), values: valuesIn(text), series: [] };
    const arrivals = ends.filter((end) => end.kind === "receive" && msOf(end) <= endMs);
    if (arrivals.length === 0) {
      const isOverdue = ends.every(({ kind }) => kind === "lose") && lastMs - msOf(sent) > lateMs + reactionMs;
      const isLost = isOverdue || ends.some((end) => msOf(end) <= endMs);
      return [{ ...common, event: sent, fate: isLost ? "lost" : "open" }];
    }
    return arrivals.map((event, at) => ({
      ...common,
      event,
      fate: at > 0 ? "again" : msOf(event) - msOf(sent) > lateMs ? "late" : "arrives",
    }));
  });
  deliveries.sort((a, b) => a.event.position - b.event.position);
  joinSeries(deliveries);
  joinCauses(deliveries);
  return deliveries;
}

function joinSeries(deliveries: readonly Delivery[]): void {
  for (const alike of Map.groupBy(deliveries, ({ shape }) => shape).values()) {
    const ticks = tickingPlacesOf(alike);
    const running = new Map<string, Delivery[]>();
    for (const delivery of alike) {
      const { from, to, fate, values, event } = delivery;
      const key = [from, to, fate, values, numbersOf(delivery).filter((_, at) => !ticks.has(at))].join(" ");
      const last = running.get(key)?.at(-1);
      if (last !== undefined && msOf(event) - msOf(last.event) > seriesGapMs) running.delete(key);
      const series = running.get(key) ?? [];
      running.set(key, series);
      series.push(delivery);
      delivery.series = series;
    }
  }
}

const numbersOf = ({ text }: Delivery): readonly string[] => text.match(variable) ?? [];

/** @param alike they have one shape */
function tickingPlacesOf(alike: readonly Delivery[]): ReadonlySet<number> {
  const changes: number[] = [];
  let pairs = 0;
  for (const ofRoute of Map.groupBy(alike, ({ from, to }) => `${from} ${to}`).values()) {
    const rows = ofRoute.map(numbersOf);
    pairs += rows.length - 1;
    for (const [row, numbers] of rows.slice(1).entries())
      for (const [at, number] of numbers.entries())
        changes[at] = (changes[at] ?? 0) + Number(number !== rows[row]?.[at]);
  }
  return new Set(
    changes.flatMap((count, at) => (pairs >= ticking.pairsMin && count > ticking.share * pairs ? at : [])),
  );
}

/**
 * A message answers the oldest recent one in the other direction that is no answer itself, and has none yet. A repeat
 * must follow at once, because a heartbeat often follows a message by chance.
 */
function joinCauses(deliveries: readonly Delivery[]): void {
  const moments = deliveries
    .flatMap((delivery) => [
      ...(delivery.fate === "again" ? [] : [{ delivery, event: delivery.sent }]),
      ...(hasArrived(delivery) ? [{ delivery, event: delivery.event }] : []),
    ])
    .sort((a, b) => a.event.position - b.event.position);
  const received = new Map<string, Delivery[]>();
  for (const { delivery, event } of moments) {
    const node = event.kind === "send" ? delivery.from : delivery.to;
    const recent = (received.get(node) ?? []).filter((it) => msOf(event) - msOf(it.event) <= reactionMs);
    received.set(node, event.kind === "send" ? recent : [...recent, delivery]);
    if (event.kind !== "send") continue;
    const cause = recent.at(-1);
    if (cause !== undefined) delivery.cause = cause;
    const open = recent.filter((it) => it.from === delivery.to && !it.question && !it.answer);
    const question =
      open.find((it) => msOf(event) - msOf(it.event) < instantMs) ?? (isNews(delivery) ? open.find(isNews) : undefined);
    if (question !== undefined) [question.answer, delivery.question] = [delivery, question];
  }
}
