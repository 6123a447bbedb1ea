/*
 * Decides for each check of a run whether the machine was too busy for its time limit. Late timers excuse a missed short
 * limit, because the members compete for the same processors. They excuse a limit of several seconds only if the run also
 * lost half of that time. A member that hangs seldom asks for a processor, so it loses little time on any machine.
 */
import { defaultCheckOptions } from "../../../scenarios/check/context.ts";
import type { CheckResult, Violation } from "../../../scenarios/check/verdict.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { stepBoundMs } from "../../../scenarios/run/session/final.ts";
import type { LostSample } from "./lost-time.ts";
import { responseSilenceMs } from "./responses.ts";

/**
 * Delay that one percent of the timers may exceed. With 15 busy processes for each core it was 47 ms. A member needs the
 * processor several times for one round trip, and then misses its heartbeats, which are 100 ms apart.
 */
const delayMaxMs = 20;

/** Rules with a time limit. The other rules hold at any speed, so their violations are faults of the members. */
const timedRules =
  /^(?:no-progress|(?:lease|shutdown)-late|(?:watch|learner)-behind|watch-unanswered|connections-break|response-stuck)$/;

/** Whether the violation is only a missed time limit. */
export const isExplainedBySlowness = ({ rule, isLate }: Violation): boolean =>
  timedRules.test(rule) || rule.endsWith("-when-healed") || isLate === true;

/** For a run in which a node was away after the healing. Wrong answers and lost writes stay violations. */
export function withoutMissedLimits(check: CheckResult): CheckResult {
  if (check.verdict !== "violated") return check;
  const proven = check.violations.filter((violation) => !isExplainedBySlowness(violation));
  if (proven[0] !== undefined) return { ...check, detail: proven[0].text, violations: proven };
  return { ...check, verdict: "unknown", violations: [], detail: `${check.detail}; a node was away against the plan` };
}

export interface MeasuredRun extends Pick<Plan, "faults"> {
  readonly progressBoundMs: number;
  readonly samples: readonly LostSample[];
  /** On the clock of the samples. Absent: the run ended before its healing. */
  readonly healedMs: number | undefined;
}

/** Whether a check can miss its time limit before the healing. The drill must then measure lost time from its start. */
export const hasLimitsBeforeHealing = ({ faults, audits = [] }: Pick<Plan, "faults" | "audits">): boolean =>
  audits.includes("majority") || faults.some(({ fault }) => fault.fault === "shutDown");

/** Why the machine was too busy for a drill; undefined if it was not. */
export function whyTooBusy(samples: readonly LostSample[]): string | undefined {
  const delaysMs = samples.flatMap(({ lateMs }) => lateMs).sort((a, b) => b - a);
  const usualMs = delaysMs[Math.floor(delaysMs.length / 100)] ?? 0;
  if (usualMs < delayMaxMs) return undefined;
  return `this machine was too busy: one percent of the drill's timers fired more than ${usualMs} ms late, one ${delaysMs[0]} ms`;
}

/**
 * Turns missed time limits that the machine explains into undecided checks.
 *
 * @returns `tooBusy` if the machine explains every undecided check that may hide a violation
 */
export function excuseMissedLimits(
  all: readonly CheckResult[],
  run: MeasuredRun,
): { readonly checks: readonly CheckResult[]; readonly tooBusy?: string } {
  const reasons: (string | undefined)[] = [];
  const checks = all.map((check): CheckResult => {
    const problem = check.verdict === "holds" ? undefined : problemOf(check.name, run);
    // A slow run can miss its situations. A fault that is skipped or a budget that ends has another cause.
    if (check.verdict === "unknown") {
      const reason = check.name === "situations" ? problem : undefined;
      if (reason !== undefined || mayHideViolation(check)) reasons.push(reason);
      return reason === undefined ? check : { ...check, detail: `${check.detail}; ${reason}` };
    }
    const proven = check.violations.filter((violation) => !isExplainedBySlowness(violation));
    if (problem === undefined || proven.length === check.violations.length) return check;
    if (proven[0] !== undefined) return { ...check, detail: proven[0].text, violations: proven };
    reasons.push(problem);
    return { ...check, verdict: "unknown", detail: `${check.detail}; ${problem}` };
  });
  const [tooBusy] = reasons;
  return tooBusy === undefined || reasons.includes(undefined) ? { checks } : { checks, tooBusy };
}

/** Other runs replace a check without evidence, and a check that `needs` another shares its reason. */
const mayHideViolation = ({ lacksEvidence, needs }: CheckResult): boolean => !lacksEvidence && needs === undefined;

/** Why a missed time limit of that check proves nothing; undefined if it does. */
function problemOf(check: string, { faults, progressBoundMs, samples, healedMs = Infinity }: MeasuredRun) {
  const limitsAfterHealingMs: { readonly [check: string]: number } = {
    progress: progressBoundMs,
    restarts: progressBoundMs,
    "final-writes": progressBoundMs,
    "final-reads": stepBoundMs,
    learners: stepBoundMs,
    exercises: stepBoundMs,
    responses: responseSilenceMs,
    watch: defaultCheckOptions.watchDelayMs,
  };
  const shutdownsMs = faults.flatMap(({ fault }) => (fault.fault === "shutDown" ? fault.withinMs : []));
  const limitsAtAnyTimeMs: typeof limitsAfterHealingMs = {
    shutdowns: Math.min(...shutdownsMs),
    majority: progressBoundMs,
  };
  const limitMs = limitsAtAnyTimeMs[check] ?? limitsAfterHealingMs[check];
  const during = check in limitsAfterHealingMs ? samples.filter(({ atMs }) => atMs >= healedMs) : samples;
  const isMeasured = during.some(({ lostMs }) => lostMs !== undefined);
  return limitMs !== undefined && isMeasured && mostLostMs(during, limitMs) < limitMs / 2
    ? undefined
    : whyTooBusy(during);
}

/** Returns the most time that any period of this length has lost. A sample counts completely if it ends in the period. */
export function mostLostMs(samples: readonly LostSample[], periodMs: number): number {
  const lostBefore = ({ atMs: endMs }: LostSample): number =>
    samples.reduce((sum, { atMs, lostMs = 0 }) => (atMs <= endMs && atMs > endMs - periodMs ? sum + lostMs : sum), 0);
  return Math.max(0, ...samples.map(lostBefore));
}
