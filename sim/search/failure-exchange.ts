/*
 * One shard's use of the directory of known failures. It runs the known plans first, and stores each new failure at once,
 * so that a kill does not lose it. At the end it shrinks the smallest plan that any shard has stored for that failure.
 *
 * Two runs have the same failure if scenario, check and rule are equal. A known plan that no longer fails stays as a
 * regression test. A later failure of the same rule has another cause, so it gets a directory of its own.
 */

import { dirname } from "node:path";
import { type Budget, spending } from "../../reports/campaign/budget.ts";
import { isFailure } from "../../reports/campaign/run-list.ts";
import type { KnownCauses } from "../../reports/files/known-causes.ts";
import type { KnownFailures } from "../../reports/files/known-failures.ts";
import { readPlanFile } from "../../reports/files/plan-file.ts";
import { fileNameOf } from "../../reports/files/run-directory.ts";
import type { Progress } from "../../reports/host/command.ts";
import { UsageError } from "../../reports/host/exit-code.ts";
import { interruptibleSeries } from "../../reports/host/interruptible.ts";
import { firstRuleOf } from "../../scenarios/check/verdict.ts";
import { simulatesOwnCore } from "../../scenarios/history/tested.ts";
import { type AnyPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { isTimeUp } from "../../scenarios/run/time-up.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { findingsOf } from "../../scenarios/verdict/signature/signatures.ts";
import type { RunMode } from "../scopes/scope.ts";
import { withoutNeed, withPresentBuilds } from "../targets/guest-targets.ts";
import { adviceOnArchitecture } from "../targets/other-system.ts";
import { scopeOf } from "../targets/scope-of-plan.ts";
import type { GuestKind } from "../targets/store/store-guests.ts";
import { runKeptPlan } from "./further-schedules.ts";
import type { Pool } from "./pool.ts";
import { readPlan, simulatedPlanAt } from "./read-plan.ts";
import { shrinkFailure } from "./shrink-failure.ts";

/** What the runs of stored plans need. */
export interface ExchangeMeans {
  readonly signal: AbortSignal;
  /** Returns the threads for the plans of servers. An abort could not end such a run on this thread. */
  pool(): Pick<Pool, "runOnGuests">;
  /** Receives the file of the plan that was running at the time limit. */
  onCutOff?(file: string, ranMs: number): void;
}

export class FailureExchange {
  readonly #known: KnownFailures;
  readonly #mode: RunMode;
  readonly #target: string | undefined;
  readonly #kind: GuestKind | undefined;
  /** The failures that were known at the start. */
  readonly knownNames: readonly string[];
  /** Directory name by signature, for failures that occur with this code. */
  readonly #names = new Map<string, string>();

  /** @param target replaces the programs of the known plans @param kind the value of `--guest` */
  constructor(known: KnownFailures, mode: RunMode, target?: string, kind?: GuestKind) {
    this.#kind = kind;
    this.#target = target;
    this.#known = known;
    this.#mode = mode;
    this.knownNames = known.names();
  }

  /**
   * Gives one run for each known failure: that of an original plan as long as one fails, and then that of the smallest. A
   * user has been offered the causes of the former, and the latter may show another bug. Call it before `add`.
   */
  async *runKnown(
    means: ExchangeMeans,
    excused: KnownCauses | undefined,
  ): AsyncGenerator<RunResult<AnyPlan> & { readonly known: string }> {
    for (const name of this.knownNames) {
      if (means.signal.aborted) return;
      const result = await this.#run(this.#known.smallest(name), means);
      if (result === undefined) return;
      const signature = signatureOf(result);
      // A plan that now breaks another rule must not be replaced by plans of that rule.
      if (signature !== undefined && name.startsWith(signature)) this.#names.set(signature, name);
      const failed: RunResult<AnyPlan>[] = [];
      let { schedules = 1 } = result;
      for (const file of this.#known.originals(name)) {
        const original = await this.#run(file, means);
        if (original === undefined && failed.length === 0) return;
        if (original === undefined) break;
        if (isFailure(original)) failed.push(original);
        schedules += original.schedules ?? 1;
      }
      const unexcused = failed.find(
        (run) => run.verdict !== "violated" || findingsOf(run).some((it) => excused?.nameOf(it) === undefined),
      );
      const ofSmallest = isFailure(result) || schedules === 1 ? result : { ...result, schedules };
      yield { ...(unexcused ?? failed[0] ?? this.#withWarning(name, ofSmallest)), known: name };
    }
  }

  /** A plan of the other architecture can hold although its bug is still there. */
  #withWarning(name: string, run: RunResult<AnyPlan>): RunResult<AnyPlan> {
    const reason = isFailure(run) ? undefined : adviceOnArchitecture(this.#known.planOf(name));
    if (reason === undefined) return run;
    return { ...run, untested: [...(run.untested ?? []), { kind: "test", name, reason, isWarning: true }] };
  }

  /** Stores the plan of a run that violates a check; ignores other runs. @param original the run that was shrunk to it */
  add(result: RunResult<AnyPlan | undefined>, original?: RunResult<AnyPlan>): void {
    const signature = signatureOf(result);
    if (signature === undefined || result.plan === undefined) return;
    const name = this.#names.get(signature) ?? this.#unusedName(signature);
    this.#names.set(signature, name);
    if (original !== undefined) this.#keepOriginal(name, original);
    this.#known.offer(name, result.plan);
  }

  /** Shrinks the failures that occurred here. Each gets the runs of the budget, and an equal share of the time that is left. */
  async shrink({ ms, runs }: Budget, means: ExchangeMeans, progress: Progress): Promise<void> {
    const { signal } = means;
    const endMs = performance.now() + ms;
    let left = this.#names.size;
    for (const [signature, name] of this.#names) {
      const mayGoOn = spending({ ms: (endMs - performance.now()) / left--, runs }, signal);
      if (!mayGoOn(0)) return;
      progress.show(`shrinking ${name}`);
      const failed = await this.#run(this.#known.smallest(name), means);
      if (failed === undefined || signatureOf(failed) !== signature) continue;
      if (this.#known.originals(name).length === 0) this.#keepOriginal(name, failed);
      const pool = isGuestPlan(failed.plan) ? means.pool() : undefined;
      this.#known.offer(name, (await shrinkFailure(failed, { mode: this.#mode, mayGoOn, signal, pool })).plan);
    }
  }

  /** Faultline's own core has one bug at a time, so its smallest plan is enough. */
  #keepOriginal(name: string, run: RunResult<AnyPlan>): void {
    if (simulatesOwnCore(run)) return;
    const causes = findingsOf(run).map(({ cause }) => cause);
    this.#known.keepOriginal(name, causes.sort().join("\n"), run.plan);
  }

  #unusedName(signature: string): string {
    let name = signature;
    for (let number = 2; this.knownNames.includes(name); number++) name = `${signature}.${number}`;
    return name;
  }

  /** The user has not named this file, and it may come from the cache of a CI system. So an error must name it. */
  async #load(file: string): Promise<AnyPlan> {
    const plan = readPlan(file);
    try {
      return await withPresentBuilds(this.#kind === "native" ? withoutNeed(plan) : plan, this.#target);
    } catch (error) {
      if (!(error instanceof Error) || error.name !== "UsageError") throw error;
      const remedy = `If this plan is obsolete, delete ${dirname(file)}, also from the cache of your CI system.`;
      throw new UsageError(`${this.#known.flag} has the plan ${file}, which cannot run: ${error.message}\n${remedy}`);
    }
  }

  /** Returns undefined after an abort. */
  async #run(file: string, { signal, pool, onCutOff }: ExchangeMeans): Promise<RunResult<AnyPlan> | undefined> {
    const plan = await this.#load(file);
    const beganMs = performance.now();
    const unlessInterrupted = interruptibleSeries(signal);
    const runOne = async (each: AnyPlan) => {
      if (isGuestPlan(each)) return pool().runOnGuests(each, { keep: true });
      return signal.aborted ? undefined : unlessInterrupted(() => scopeOf(each).run(each, this.#mode));
    };
    const { otherMachine } = readPlanFile(file);
    const result = await runKeptPlan<undefined>(plan, runOne, { simulated: simulatedPlanAt(file), otherMachine });
    if (result === undefined) {
      if (isTimeUp(signal)) onCutOff?.(file, performance.now() - beganMs);
      return undefined;
    }
    // A pool takes each plan for that of its seed.
    const { repeat: _repeat, varied: _varied, ...ofFile } = result;
    return ofFile;
  }
}

function signatureOf(result: RunResult<unknown>): string | undefined {
  const failure = firstRuleOf(result);
  return failure === undefined ? undefined : fileNameOf(`${result.scenario}.${failure.replace(": ", ".")}`);
}
