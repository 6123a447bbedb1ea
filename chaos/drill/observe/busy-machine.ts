/*
 * Decides for each check of a run whether the machine was too busy for its time limit. Late timers (stall-meter.ts) excuse
 * a missed short limit. They excuse a limit of several seconds only if the run also lost half of that time (lost-time.ts).
 * Otherwise a few timers that were 20 ms late would excuse a member that hangs for ever.
 */

import { defaultCheckOptions } from "../../../scenarios/check/context.ts";
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { stepBoundMs } from "../../../scenarios/session/final.ts";
import { LostTime, mostLostMs } from "./lost-time.ts";
import { responseSilenceMs } from "./responses.ts";
import { StallMeter, withoutMissedLimits } from "./stall-meter.ts";

export class BusyMachine {
  readonly #stalls = new StallMeter();
  /** By check. These limits begin with the healing or later. */
  readonly #laterLimitsMs: { readonly [check: string]: number };
  readonly #shutdownLimitMs: number | undefined;
  #healing: { readonly sinceMs: number; readonly stalls: StallMeter } | undefined;
  #pids: (() => readonly number[]) | undefined;
  #lostTime: LostTime | undefined;

  constructor({ faults, phases }: Pick<Plan, "faults"> & { readonly phases: { readonly progressBoundMs: number } }) {
    this.#laterLimitsMs = {
      progress: phases.progressBoundMs,
      "final-reads": stepBoundMs,
      learners: stepBoundMs,
      exercises: stepBoundMs,
      responses: responseSilenceMs,
      watch: defaultCheckOptions.watchDelayMs,
    };
    const shutdownsMs = faults.flatMap(({ fault }) => (fault.fault === "shutDown" ? fault.withinMs : []));
    this.#shutdownLimitMs = shutdownsMs.length === 0 ? undefined : Math.min(...shutdownsMs);
  }

  /** Why the machine was too busy at any time of the run; undefined if it was not. */
  get problem(): string | undefined {
    return this.#stalls.problem;
  }

  get isHealing(): boolean {
    return this.#healing !== undefined;
  }

  /** @param pids returns the processes of the running members */
  observeMembers(pids: () => readonly number[]): void {
    this.#pids = pids;
    // Reading the waits costs time, so it begins with the first limit that needs them.
    if (this.#shutdownLimitMs !== undefined) this.#lostTime = LostTime.open(pids);
  }

  noteHealing(): void {
    this.#healing ??= { sinceMs: performance.now(), stalls: new StallMeter() };
    if (this.#pids !== undefined) this.#lostTime ??= LostTime.open(this.#pids);
  }

  /** Why a missed time limit of that check proves nothing; undefined if it does. */
  problemOf(check: string): string | undefined {
    const limitMs = this.#laterLimitsMs[check];
    if (limitMs !== undefined) {
      const healing = this.#healing;
      return healing === undefined || this.#keptHalf(limitMs, healing.sinceMs) ? undefined : healing.stalls.problem;
    }
    return check === "shutdowns" && this.#keptHalf(this.#shutdownLimitMs ?? 0, 0) ? undefined : this.problem;
  }

  /**
   * Turns missed time limits that the machine explains into undecided checks.
   *
   * @returns `tooBusy` if the machine explains every undecided check
   */
  excuse(all: readonly CheckResult[]): { readonly checks: readonly CheckResult[]; readonly tooBusy?: string } {
    const reasons: (string | undefined)[] = [];
    const checks = all.map((check) => {
      const problem = this.problemOf(check.name);
      const [judged = check] = problem === undefined ? [] : withoutMissedLimits([check], problem);
      // A slow run can miss its situations. A fault that is skipped or a budget that ends has another cause.
      const isExplained = judged !== check || check.name === "situations";
      if (judged.verdict === "unknown") reasons.push(isExplained ? problem : undefined);
      return judged;
    });
    const [tooBusy] = reasons;
    return tooBusy === undefined || reasons.includes(undefined) ? { checks } : { checks, tooBusy };
  }

  /** Ends the measurement. Its results stay readable. */
  close(): void {
    this.#stalls.close();
    this.#healing?.stalls.close();
    this.#lostTime?.close();
  }

  #keptHalf(limitMs: number, sinceMs: number): boolean {
    const samples = this.#lostTime?.samples.filter(({ atMs }) => atMs >= sinceMs);
    return samples !== undefined && mostLostMs(samples, limitMs) < limitMs / 2;
  }
}
