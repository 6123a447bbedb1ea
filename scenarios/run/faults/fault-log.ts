/*
 * Records what came of each fault, with the signs that later show whether it had an effect.
 */

import type { CheckResult } from "../../check/verdict.ts";
import type { FaultEvent, HistoryEvent } from "../../history/history.ts";
import { isRole } from "../../plan/faults/fault-fields.ts";
import { type Fault, isRepair, type PlannedFault } from "../../plan/faults/faults.ts";
import type { Plan } from "../../plan/plan.ts";
import type { Work } from "../work.ts";
import { concludeFaults, type FaultResult, faultEventOf, type Outcome, phaseEnded, skipped } from "./fault-effect.ts";
import { type ObservedRun, type Signs, signsAreTaken } from "./observed-effect.ts";
import { aimedRepair } from "./role-repairs.ts";
import { whyNoRepair } from "./withheld-repairs.ts";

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
  /** The fault behind each event that it has recorded. */
  readonly sources = new Map<FaultEvent, Fault>();
  readonly #world: LogWorld;
  readonly #outcomes: Recorded[] = [];
  /** The position of each fault in its plan. */
  readonly #positions = new Map<Fault, number>();
  /** By position: the planned faults that have no result yet. */
  readonly #open = new Map<number, PlannedFault>();
  /** The planned faults whose time is not in the fault phase. */
  #late: readonly PlannedFault[] = [];
  /** The faults of a user's scenario. Undefined for other plans. */
  #written: readonly PlannedFault[] | undefined;

  constructor(world: LogWorld) {
    this.#world = world;
  }

  get outcomes(): readonly Outcome[] {
    return this.#outcomes;
  }

  /** The faults of the plan that have no result yet. The healing replaces a repair that comes too late. */
  get open(): readonly PlannedFault[] {
    return [...this.#open.values()];
  }

  /** Returns copies of the plan's faults, by which the log recognizes their results. */
  expect({
    faults,
    phases,
    isWritten = false,
  }: Pick<Plan, "faults" | "phases" | "isWritten">): readonly PlannedFault[] {
    this.#written = isWritten ? faults : undefined;
    const copies = faults.map((planned) => ({ ...planned, fault: { ...planned.fault } }));
    const isPaced = phases.awaitsRestarts === true;
    const isLate = ({ atMs }: PlannedFault): boolean => !isPaced && atMs >= phases.safetyMs;
    for (const [position, planned] of copies.entries()) {
      this.#positions.set(planned.fault, position);
      if (!isRepair(planned.fault) || !(isPaced || isLate(planned))) this.#open.set(position, planned);
    }
    this.#late = this.open.filter(isLate);
    return copies;
  }

  /** In a user's scenario, replaces the role in a repair with the node that needs the repair. */
  aimed(fault: Fault): Fault {
    return this.#written ? aimedRepair(fault, this.sources, (made) => this.#plannedOf(made)?.pair) : fault;
  }

  /** In a user's scenario, returns why this repair is left out. */
  whyNoRepair(fault: Fault): string | undefined {
    const faults = this.#written;
    return faults && whyNoRepair(fault, { faults, plannedOf: this.#plannedOf, earlier: this.sources });
  }

  /** Whether the user has planned exactly this fault, so that no other one may take its place. */
  isWritten(fault: Fault): boolean {
    const planned = this.#plannedOf(fault);
    return planned !== undefined && !planned.isRandom;
  }

  readonly #plannedOf = (fault: Fault): PlannedFault | undefined => this.#written?.[this.#positions.get(fault) ?? -1];

  /** Returns `weaker`, whose result then counts as that of `planned`. */
  inPlaceOf<Weaker extends Fault>(planned: Fault, weaker: Weaker): Weaker {
    const position = this.#positions.get(planned);
    if (position !== undefined) this.#positions.set(weaker, position);
    return weaker;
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

  /** Expects no result of these faults. The run states once why it has left them out. */
  readonly drop = (faults: readonly PlannedFault[]): void => {
    for (const [position, planned] of this.#open) if (faults.includes(planned)) this.#open.delete(position);
  };

  /** As `record`, for a fault whose events the world writes to the history itself. */
  count(fault: Fault, result: FaultResult): void {
    const atMs = this.#world.nowMs();
    this.#add({ fault, result, beganMs: atMs, atMs });
  }

  /** Records the faults that had no observed effect. Call it once, after the last event of the run. */
  conclude(run: ObservedRun): readonly CheckResult[] {
    for (const { fault } of this.#late) this.skip(fault, phaseEnded);
    const { events, checks } = concludeFaults(this.#outcomes, run);
    for (const event of events) this.#world.record(event);
    return checks;
  }

  #record(fault: Fault, result: FaultResult, beganMs = this.#world.nowMs()): Recorded {
    const outcome = { fault, result, beganMs, atMs: this.#world.nowMs() };
    const planned = this.#add(outcome);
    const event = { ...faultEventOf(fault.fault, result, outcome.atMs), ...(planned !== undefined && { planned }) };
    this.sources.set(event, fault);
    this.#world.record(event);
    return outcome;
  }

  /** Returns the position of the fault in the plan. */
  #add(outcome: Recorded): number | undefined {
    const position = this.#positions.get(outcome.fault);
    this.#outcomes.push(outcome);
    if (position !== undefined) this.#open.delete(position);
    return position;
  }
}
