/*
 * Measures how late this process gets the processor. The members of a drill compete for the same processors, so they
 * stall in the same way: heartbeats and votes are late, and elections do not end. Such a run says nothing about the
 * members.
 */
import { availableParallelism, loadavg } from "node:os";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { defaultMemberConfig } from "../../../core/index.ts";
import type { CheckResult, Violation } from "../../../scenarios/check/verdict.ts";
import type { PlannedMember } from "../../../scenarios/plan/plan.ts";

const timerEveryMs = 20;
/**
 * Delay that one percent of the timers may exceed. With 15 busy processes for each core it was 47 ms. A member needs the
 * processor several times for one round trip, and then misses its heartbeats, which are 100 ms apart.
 */
const delayMaxMs = 20;

/** Rules with a time limit. The other rules hold at any speed, so their violations are faults of the members. */
const timedRules: ReadonlySet<string> = new Set([
  "no-progress",
  "lease-late",
  "watch-behind",
  "watch-unanswered",
  "connections-break",
  "shutdown-late",
  "learner-behind",
  "response-stuck",
]);

const isExplainedBySlowness = ({ rule, isLate }: Violation): boolean =>
  timedRules.has(rule) || rule.endsWith("-when-healed") || isLate === true;

export class StallMeter {
  readonly #delays = monitorEventLoopDelay({ resolution: timerEveryMs });

  constructor() {
    this.#delays.enable();
  }

  /** Why the machine was too busy for a drill; undefined if it was not. */
  get problem(): string | undefined {
    const [usualMs, longestMs] = [this.#delays.percentile(99), this.#delays.max].map((ns) =>
      Math.max(0, Math.round(ns / 1e6 - timerEveryMs)),
    );
    if (usualMs === undefined || usualMs < delayMaxMs) return undefined;
    return `this machine was too busy: one percent of the drill's timers fired more than ${usualMs} ms late, one ${longestMs} ms`;
  }

  close(): void {
    this.#delays.disable();
  }
}

/** On an idle machine, a member needs less than a second to start. */
const startMs = 5_000;
const startMsMax = 120_000;

/** Time for members to start and elect a leader. It grows with the square of the processes that wait for each core. */
export function startLimitMs(members: readonly PlannedMember[]): number {
  const electionsMs = members.map(({ config }) => {
    const { tickMs, electionTicks } = { ...defaultMemberConfig, ...config };
    return tickMs * electionTicks;
  });
  const load = (loadavg()[0] ?? 0) / availableParallelism();
  return Math.min(startMsMax, startMs * (1 + load * load)) + 6 * Math.min(...electionsMs);
}

/** Returns the checks of a run on a machine that was too busy: a missed time limit proves nothing. */
export function withoutMissedLimits(checks: readonly CheckResult[], problem: string): readonly CheckResult[] {
  return checks.map((check) => {
    if (check.verdict !== "violated") return check;
    const proven = check.violations.filter((violation) => !isExplainedBySlowness(violation));
    if (proven.length === check.violations.length) return check;
    if (proven[0] !== undefined) return { ...check, detail: proven[0].text, violations: proven };
    return { ...check, verdict: "unknown", detail: `${check.detail}; ${problem}` };
  });
}
