/*
 * Confirms the findings of a run by a run of the same seed without faults. That run is made only after a finding.
 */
import { type CalmUse, isByDesign } from "./rules/calm-use.ts";
import type { Concern } from "./rules/concern.ts";
import type { Purpose } from "./run-observer.ts";
import type { TrialResult } from "./trial.ts";

/** How a further run differs from the first one. */
export interface FurtherRun {
  /** Given: the run has no faults. */
  readonly purpose?: Purpose;
  readonly calm?: readonly CalmUse[];
}

/** A repeat can have a later finding, which needs a longer comparison. */
const roundsMax = 3;

export class CalmComparison {
  /** The last one serves all attempts to shrink its seed. */
  #last: { readonly seed: number; readonly forMs: number; readonly calm: readonly CalmUse[] } | undefined;

  /** Yields the runs that it needs, and returns the run that counts. The caller discards all others. */
  *confirmed<Result extends TrialResult<unknown>>(first: Result): Generator<FurtherRun, Result, Result> {
    let result = first;
    for (let round = 1; ; round++) {
      const { outcome, observation, run } = result;
      const comparable = observation.findings.filter(({ subject }) => subject !== undefined);
      if ("error" in outcome || comparable.length === 0) return result;
      const forMs = Math.ceil(Math.max(...comparable.map(({ dueMs }) => dueMs)));
      const calm = yield* this.#calmUses<Result>(run.seed, forMs);
      const isOpen = (concern: Concern): boolean => !isByDesign(concern, calm);
      const [findings, suspicions] = [observation.findings.filter(isOpen), observation.suspicions.filter(isOpen)];
      // The run has stopped waiting at a finding that was none, so its other concerns are undecided.
      const isCutShort = findings.length === 0 && suspicions.length > 0 && observation.hasAwaitedRecovery;
      if (!isCutShort || round === roundsMax)
        return { ...result, observation: { ...observation, findings, suspicions } };
      result = yield { calm };
    }
  }

  *#calmUses<Result extends TrialResult<unknown>>(
    seed: number,
    forMs: number,
  ): Generator<FurtherRun, readonly CalmUse[], Result> {
    if (this.#last?.seed === seed && this.#last.forMs >= forMs) return this.#last.calm;
    const { calm = [] } = (yield { purpose: { type: "comparison", forMs } }).observation;
    this.#last = { seed, forMs, calm };
    return calm;
  }
}
