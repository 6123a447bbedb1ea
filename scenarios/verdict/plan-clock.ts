/*
 * Converts between the times of a plan and those of its history. The plan's clock stands still at each checkpoint, and
 * skips the remaining rounds if a checkpoint fails. In a plan without checkpoints, both times are the same.
 */
import type { HistoryEvent } from "../history/history.ts";
import type { Plan } from "../plan/plan.ts";
import { type Round, roundsOf } from "../plan/rounds.ts";

export class PlanClock {
  /** The planned end of the last round that the run has begun. */
  readonly reachedMs: number;
  /** Those rounds, and the time after the healing. Each has the delay with which the run has made it. */
  readonly #spans: (Round & { readonly lateMs: number })[];

  constructor(plan: Plan, history: readonly HistoryEvent[]) {
    const [rounds, { safetyMs }] = [roundsOf(plan), plan.phases];
    const calls = new Map(plan.clients.flatMap(({ calls }) => calls.map((call) => [call.id, call])));
    // Nothing happens before its time, so the most punctual call or fault shows the delay of its round.
    const delaysMs = new Map([[rounds[0], 0]]);
    for (const event of history) {
      if (event.type !== "call" && event.type !== "fault") continue;
      const planned = event.type === "call" ? calls.get(event.id) : plan.faults[event.planned ?? -1];
      if (planned === undefined || planned.atMs >= safetyMs) continue;
      const round = rounds.find(({ untilMs }) => planned.atMs <= untilMs);
      const lateMs = Math.max(0, Math.floor(event.atMs - planned.atMs));
      delaysMs.set(round, Math.min(lateMs, delaysMs.get(round) ?? lateMs));
    }
    const begun = rounds.flatMap((round) => {
      const lateMs = delaysMs.get(round);
      return lateMs === undefined ? [] : { ...round, lateMs };
    });
    const healing = history.filter((it) => it.type === "phase").find(({ phase }) => phase === "liveness");
    const lateMs = rounds.length === 1 ? 0 : Math.floor(healing?.atMs ?? Infinity) - safetyMs;
    this.reachedMs = Math.max(...begun.map(({ untilMs }) => untilMs));
    this.#spans = [...begun, { fromMs: safetyMs, untilMs: Infinity, lateMs }];
  }

  /** All events of a checkpoint get the time at which its round ends. */
  plannedMsOf(historyMs: number): number {
    const span = this.#spans.findLast(({ fromMs, lateMs }) => fromMs + lateMs <= historyMs);
    return span === undefined ? historyMs : Math.min(span.untilMs, historyMs - span.lateMs);
  }

  /** Infinite for a time that the run has skipped. */
  historyMsOf(plannedMs: number): number {
    const span = this.#spans.find(({ fromMs, untilMs }) => fromMs <= plannedMs && plannedMs <= untilMs);
    return plannedMs + (span?.lateMs ?? Infinity);
  }
}
