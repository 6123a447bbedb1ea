/*
 * The figures of a history that an overview shows. They stay in the summary of a run whose history is not kept.
 */
import type { HistoryEvent } from "./history.ts";
import { madeFaults } from "./made-faults.ts";

/** How often each fault was made, by its name. Skipped faults do not count. */
export type FaultCounts = { readonly [fault: string]: number };

/** Of the acknowledged calls. */
export interface Latency {
  readonly medianMs: number;
  readonly p99Ms: number;
}

export function faultCountsOf(history: readonly HistoryEvent[]): FaultCounts {
  const counts: { [fault: string]: number } = {};
  for (const { fault, isPause } of madeFaults(history)) {
    const name = isPause ? "pause" : fault;
    counts[name] = (counts[name] ?? 0) + 1;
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
