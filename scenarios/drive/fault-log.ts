/*
 * Records what came of each fault, with the signs that later show whether it had an effect.
 */
import type { CheckResult } from "../check/verdict.ts";
import type { HistoryEvent } from "../history/history.ts";
import { isRole } from "../plan/fault-fields.ts";
import type { Fault } from "../plan/faults.ts";
import { concludeFaults, type FaultResult, faultEventOf, type Outcome, skipped } from "./fault-effect.ts";
import { type ObservedRun, type Signs, signsAreTaken } from "./observed-effect.ts";
import type { Work } from "./work.ts";

export interface LogWorld {
  readonly nowMs: () => number;
  readonly record: (event: HistoryEvent) => void;
  /** Undefined: the world sees neither the disks nor the links. */
  readonly signs: () => Work<Signs | undefined>;
}

type Recorded = Outcome & { signs?: Signs | undefined };

/** The result of a fault that is not tried. */
export const skippedFault = (fault: Fault, reason: string): FaultResult =>
  skipped(reason, "target" in fault && !isRole(fault.target) ? [fault.target] : []);

export class FaultLog {
  readonly #world: LogWorld;
  readonly #outcomes: Recorded[] = [];

  constructor(world: LogWorld) {
    this.#world = world;
  }

  get outcomes(): readonly Outcome[] {
    return this.#outcomes;
  }

  /** Makes the fault, and records its result unless it has none yet. */
  *observe(fault: Fault, making: Work<FaultResult | undefined>): Work<FaultResult | undefined> {
    const { nowMs, signs } = this.#world;
    const [beganMs, moment] = [nowMs(), signsAreTaken(fault)];
    const before = moment === "before" ? yield* signs() : undefined;
    const result = yield* making;
    if (result === undefined) return undefined;
    const outcome = this.#record(fault, result, beganMs);
    outcome.signs = moment === "after" ? yield* signs() : before;
    return result;
  }

  /** For a result that comes after the fault's turn. */
  readonly record = (fault: Fault, result: FaultResult): void => void this.#record(fault, result);

  /** Records a fault that is not tried. */
  readonly skip = (fault: Fault, reason: string): void => this.record(fault, skippedFault(fault, reason));

  /** As `record`, for a fault whose events the world writes to the history itself. */
  count(fault: Fault, result: FaultResult): void {
    const atMs = this.#world.nowMs();
    this.#outcomes.push({ fault, result, beganMs: atMs, atMs });
  }

  /** Records the faults that had no observed effect. Call it once, after the last event of the run. */
  conclude(run: ObservedRun): readonly CheckResult[] {
    const { events, checks } = concludeFaults(this.#outcomes, run);
    for (const event of events) this.#world.record(event);
    return checks;
  }

  #record(fault: Fault, result: FaultResult, beganMs = this.#world.nowMs()): Recorded {
    const outcome = { fault, result, beganMs, atMs: this.#world.nowMs() };
    this.#outcomes.push(outcome);
    this.#world.record(faultEventOf(fault.fault, result, outcome.atMs));
    return outcome;
  }
}
