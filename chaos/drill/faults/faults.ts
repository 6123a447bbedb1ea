/*
 * Passes the faults of a plan to the target, and records their results. A fault that this machine or these members do
 * not support, or that would change nothing, is recorded as skipped, with the reason.
 */
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import {
  concludeFaults,
  type FaultResult,
  faultEventOf,
  type Outcome,
  skipped,
} from "../../../scenarios/drive/fault-effect.ts";
import { type ObservedRun, type Signs, signsAreTaken } from "../../../scenarios/drive/observed-effect.ts";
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
  /** Absent: the drill sees neither the disks nor the links. @throws ClusterError if its own parts have failed */
  signs?(): Promise<Signs>;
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

type Recorded = Outcome & { signs?: Signs | undefined };

export class Faults {
  readonly #options: FaultOptions;
  readonly #interrupts: Interrupts;
  readonly #outcomes: Recorded[] = [];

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
    const { target, capabilities, nowMs, record } = this.#options;
    // Without the ability, a power loss is still a kill.
    const noLoss = "powerLoss" in planned && planned.powerLoss ? whyNot(capabilities.powerLoss) : undefined;
    const fault = "powerLoss" in planned && noLoss !== undefined ? { ...planned, powerLoss: false } : planned;
    const [beganMs, when] = [nowMs(), signsAreTaken(fault)];
    const before = when === "before" ? await target.signs?.() : undefined;
    const result = await target.make(fault, this.#interrupts, capabilities);
    if (result === undefined) return;
    const outcome = this.#record(fault, result, beganMs);
    if (noLoss !== undefined && result.skipped !== true) {
      record(faultEventOf("powerLoss", skipped(noLoss, result.members), nowMs()));
    }
    outcome.signs = when === "after" ? await target.signs?.() : before;
  }

  /** Records a fault that the drill does not try. */
  skip(fault: Fault, reason: string): void {
    this.#record(fault, skippedFault(fault, reason));
  }

  explains(end: ProcessEnd): boolean {
    // The server that has survived its kill still has the port, so the new process fails. The run is unknown anyway.
    const hasSurvived = ({ fault, result }: Outcome): boolean =>
      result.wasIgnored === true && fault.fault !== "pause" && result.members.includes(end.name);
    return this.#outcomes.some(hasSurvived) || this.#options.target.explains?.(end, this.#interrupts) === true;
  }

  /** Ends all waits for a moment. @throws the error of a fault that waited */
  close(): Promise<void> {
    return this.#interrupts.close();
  }

  /**
   * Records the faults that had no observed effect. Call it once, after the last event of the run.
   *
   * @throws ClusterError if the drill's own disks or links have failed, because no result of the run is valid then
   */
  async conclude(run: Omit<ObservedRun, "signs">): Promise<readonly CheckResult[]> {
    const { target, record } = this.#options;
    const { events, checks } = concludeFaults(this.#outcomes, { ...run, signs: await target.signs?.() });
    for (const event of events) record(event);
    return checks;
  }

  #record(fault: Fault, result: FaultResult, beganMs = this.#options.nowMs()): Recorded {
    const outcome = { fault, result, beganMs, atMs: this.#options.nowMs() };
    this.#outcomes.push(outcome);
    this.#options.record(faultEventOf(fault.fault, result, outcome.atMs));
    return outcome;
  }
}
