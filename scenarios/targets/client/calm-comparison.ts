/*
 * Confirms the findings of a run by a run of the same seed without faults. That run is made only after a finding. Each
 * world passes the runs of the campaign through this stage, on the thread that executes them.
 */
import type { RunResult } from "../../verdict/run-result.ts";
import { type CalmUse, isByDesign } from "./rules/calm-use.ts";
import type { Concern } from "./rules/concern.ts";
import { type PendingRun, type Runs, resultOf, type TrialRequest } from "./trial.ts";

/** A repeat can have a later finding, which needs a longer comparison. */
const roundsMax = 3;

export class CalmComparison {
  readonly #discard: (run: RunResult) => void;
  /** The last one serves all attempts to shrink its seed. */
  #last: { readonly seed: number; readonly forMs: number; readonly calm: readonly CalmUse[] } | undefined;

  /** @param discard receives each run that does not become the result */
  constructor(discard: (run: RunResult) => void) {
    this.#discard = discard;
  }

  /** Yields the runs that it needs, and sets the result of `pending`. */
  *confirm<Result>(pending: PendingRun<Result>): Runs<Result> {
    const { request } = pending;
    let result = yield* resultOf<Result>(request);
    try {
      for (let round = 1; ; round++) {
        const { outcome, observation, run } = result;
        const comparable = observation.findings.filter(({ subject }) => subject !== undefined);
        if ("error" in outcome || comparable.length === 0) break;
        const forMs = Math.ceil(Math.max(...comparable.map(({ dueMs }) => dueMs)));
        const calm = yield* this.#calmUses<Result>(request, forMs);
        const isOpen = (concern: Concern): boolean => !isByDesign(concern, calm);
        const [findings, suspicions] = [observation.findings.filter(isOpen), observation.suspicions.filter(isOpen)];
        result = { ...result, observation: { ...observation, findings, suspicions } };
        // The run has stopped waiting at a finding that was none, so its other concerns are undecided.
        const isCutShort = findings.length === 0 && suspicions.length > 0 && observation.hasAwaitedRecovery;
        if (!isCutShort || round === roundsMax) break;
        result = yield* resultOf<Result>({ ...request, observing: { ...request.observing, calm } });
        this.#discard(run);
      }
      pending.result = result;
    } finally {
      if (pending.result === undefined) this.#discard(result.run);
    }
  }

  *#calmUses<Result>(request: TrialRequest, forMs: number): Runs<Result, readonly CalmUse[]> {
    const { seed } = request.plan;
    if (this.#last?.seed === seed && this.#last.forMs >= forMs) return this.#last.calm;
    const withoutFaults = { ...request, faults: [], plan: { ...request.plan, faults: [] } };
    const { run, observation } = yield* resultOf<Result>({ ...withoutFaults, purpose: { type: "comparison", forMs } });
    this.#discard(run);
    this.#last = { seed, forMs, calm: observation.calm ?? [] };
    return this.#last.calm;
  }
}
