/*
 * The figures of a history that an overview shows. They stay in the summary of a run whose history is not kept.
 */
import type { FlagEvent, HistoryEvent } from "./history.ts";

/** How often each fault was made, by its name. Skipped faults do not count. */
export type FaultCounts = { readonly [fault: string]: number };

/** Of the acknowledged calls. */
export interface Latency {
  readonly medianMs: number;
  readonly p99Ms: number;
}

/** A fault, a setting or a flag that a run was to have and did not, with the reason. */
export interface Skipped {
  readonly text: string;
  readonly count: number;
}

/** Adds the counts of equal texts. */
export function sumSkipped(all: readonly Skipped[]): Skipped[] {
  const counts = new Map<string, number>();
  for (const { text, count } of all) counts.set(text, (counts.get(text) ?? 0) + count);
  return [...counts].map(([text, count]) => ({ text, count }));
}

/** Describes a flag that a drill had to drop or rename. */
export const flagText = ({ given, passed, program }: FlagEvent): string =>
  passed === undefined ? `${program} runs without ${given}` : `${program} gets ${passed} instead of ${given}`;

export const skippedOf = (history: readonly HistoryEvent[]): Skipped[] =>
  sumSkipped(
    history.flatMap((event) => {
      if (event.type === "flag") return { text: `flag: ${flagText(event)}`, count: 1 };
      return event.type === "fault" && event.result === "skipped"
        ? { text: `${event.fault}: ${event.detail}`, count: 1 }
        : [];
    }),
  );

export const skippedText = ({ text, count }: Skipped): string => (count > 1 ? `${text} (${count} times)` : text);

export function faultCountsOf(history: readonly HistoryEvent[]): FaultCounts {
  const counts: { [fault: string]: number } = {};
  for (const event of history) {
    if (event.type === "fault" && event.result === "done") counts[event.fault] = (counts[event.fault] ?? 0) + 1;
  }
  return counts;
}

/** Returns undefined if no call was acknowledged. */
export function latencyOf(history: readonly HistoryEvent[]): Latency | undefined {
  const calledMs = new Map<number, number>();
  const tookMs: number[] = [];
  for (const event of history) {
    if (event.type === "call") calledMs.set(event.id, event.atMs);
    else if (event.type === "return" && event.outcome === "ok") tookMs.push(event.atMs - (calledMs.get(event.id) ?? 0));
  }
  tookMs.sort((a, b) => a - b);
  const at = (share: number): number => Math.round(100 * (tookMs[Math.floor(share * tookMs.length)] ?? 0)) / 100;
  return tookMs.length === 0 ? undefined : { medianMs: at(0.5), p99Ms: at(0.99) };
}
