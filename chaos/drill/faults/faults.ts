/*
 * Passes the faults of a plan to the target, and records their results. A fault that this machine or these members do
 * not support, or that would change nothing, is recorded as skipped, with the reason.
 */
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import {
  checkOutcomes,
  type FaultResult,
  faultEventOf,
  type Outcome,
  skipped,
} from "../../../scenarios/drive/fault-effect.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Fault } from "../../../scenarios/plan/faults.ts";
import type { ProcessEnd } from "../../cluster/process/supervisor.ts";
import { type Capabilities, whyNot } from "../machine/abilities.ts";
import type { Cluster } from "../members/cluster.ts";
import { nameOf, skippedFault } from "./fault-targets.ts";
import { Interrupts } from "./interrupts.ts";

/** A target's part in faults. */
export interface FaultMaker {
  /** Returns undefined for a fault that waits for its moment, and records its result through `interrupts`. */
  make(fault: Fault, interrupts: Interrupts, capabilities: Capabilities): Promise<FaultResult | undefined>;
  /** Whether a fault explains that a member has ended by itself. The target may then start it again. */
  explains?(end: ProcessEnd, interrupts: Interrupts): boolean;
}

export interface FaultOptions {
  readonly target: FaultMaker & { readonly cluster: Cluster };
  readonly capabilities: Capabilities;
  readonly nowMs: () => number;
  readonly record: (event: HistoryEvent) => void;
  /** Passes a fault that waited for its moment to `make`, as the drill does with planned faults. */
  readonly makeLater: (fault: Fault) => Promise<void>;
}

export class Faults {
  readonly #options: FaultOptions;
  readonly #interrupts: Interrupts;
  readonly #outcomes: Outcome[] = [];

  constructor(options: FaultOptions) {
    this.#options = options;
    this.#interrupts = new Interrupts({
      nowMs: options.nowMs,
      nameOf: (target) => nameOf(target, options.target.cluster),
      makeFault: options.makeLater,
      record: (fault, result) => this.#record(fault, result),
    });
  }

  /** The faults of a plan come one after the other. Those of interrupts come at any time. */
  async make(planned: Fault): Promise<void> {
    const { capabilities, nowMs, record } = this.#options;
    // Without the ability, a power loss is still a kill.
    const noLoss = "powerLoss" in planned && planned.powerLoss ? whyNot(capabilities.powerLoss) : undefined;
    const fault = "powerLoss" in planned && noLoss !== undefined ? { ...planned, powerLoss: false } : planned;
    const result = await this.#options.target.make(fault, this.#interrupts, capabilities);
    if (result === undefined) return;
    this.#record(fault, result);
    if (noLoss === undefined || result.skipped === true) return;
    record(faultEventOf("powerLoss", skipped(noLoss, result.members), nowMs()));
  }

  /** Records a fault that the drill does not try. */
  skip(fault: Fault, reason: string): void {
    this.#record(fault, skippedFault(fault, reason));
  }

  explains(end: ProcessEnd): boolean {
    return this.#options.target.explains?.(end, this.#interrupts) === true;
  }

  /** Ends all waits for a moment. @throws the error of a fault that waited */
  close(): Promise<void> {
    return this.#interrupts.close();
  }

  check(): readonly CheckResult[] {
    return checkOutcomes(this.#outcomes);
  }

  #record(fault: Fault, result: FaultResult): void {
    const { nowMs, record } = this.#options;
    this.#outcomes.push({ fault, result });
    record(faultEventOf(fault.fault, result, nowMs()));
  }
}
