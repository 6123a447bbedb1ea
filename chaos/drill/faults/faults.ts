/*
 * The faults of one drill. Members that the drill has started get them from the table in scenarios/drive/faults.ts.
 * Other targets make a few themselves.
 */
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import { type FaultResult, faultEventOf, type Outcome, skipped } from "../../../scenarios/drive/fault-effect.ts";
import { FaultLog } from "../../../scenarios/drive/fault-log.ts";
import { Faults } from "../../../scenarios/drive/faults.ts";
import type { ObservedRun } from "../../../scenarios/drive/observed-effect.ts";
import { isCrash } from "../../../scenarios/drive/process-exit.ts";
import { atOnce, ready, type Work } from "../../../scenarios/drive/work.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Fault } from "../../../scenarios/plan/faults.ts";
import type { EtcdOperator } from "../../../scenarios/server/etcd/operator.ts";
import type { ProcessEnd } from "../../cluster/process/supervisor.ts";
import { workOf } from "../load/promises.ts";
import { Timers } from "../load/timers.ts";
import { type Capabilities, whyNot } from "../machine/abilities.ts";
import type { Cluster } from "../members/cluster.ts";
import type { MemberProcesses } from "../members/member-processes.ts";
import { Background } from "./background.ts";
import { localMachines } from "./local-machines.ts";

/** A target's part in faults. Without either field, it gets none. */
export interface FaultMaker {
  readonly cluster: Cluster;
  /** Absent: the drill has not started the members, and sees neither their ends, nor their disks and links. */
  readonly processes?: MemberProcesses;
  /** Makes the faults of members that the drill has not started. */
  make?(fault: Fault): Work<FaultResult>;
}

export interface FaultOptions {
  readonly target: FaultMaker;
  readonly capabilities: Capabilities;
  readonly nowMs: () => number;
  readonly record: (event: HistoryEvent) => void;
  /** Passes a fault that waited for its moment to `make`, as the drill does with planned faults. */
  readonly makeLater: (fault: Fault) => Promise<void>;
}

export class DrillFaults {
  readonly log: FaultLog;
  readonly operator: EtcdOperator | undefined;
  readonly #options: FaultOptions;
  readonly #table: Faults | undefined;
  readonly #background = new Background();
  readonly #timers = new Timers();

  constructor(options: FaultOptions) {
    const { target, capabilities, nowMs, record, makeLater } = options;
    const { cluster, processes } = target;
    const background = this.#background;
    const log = new FaultLog({ nowMs, record, signs: () => workOf(async () => processes?.signs()) });
    this.log = log;
    this.#options = options;
    if (processes === undefined) return;
    const machines = localMachines(capabilities, {
      ...{ cluster, processes, background, record: log.record, makeFault: makeLater },
      notice: (moment, member) => this.#table?.notice(moment, { member }),
    });
    this.operator = machines.operator;
    this.#table = new Faults(machines, log, {
      nowMs,
      later: this.#timers.later,
      launch: background.launch,
      makeFault: (fault) => workOf(() => background.run(() => makeLater(fault))),
    });
  }

  async make(planned: Fault): Promise<void> {
    const { target, capabilities, nowMs, record } = this.#options;
    const background = this.#background;
    // Without the ability, a power loss is still a kill.
    const noLoss = "powerLoss" in planned && planned.powerLoss ? whyNot(capabilities.powerLoss) : undefined;
    const fault = "powerLoss" in planned && noLoss !== undefined ? { ...planned, powerLoss: false } : planned;
    const byTarget = () => target.make?.(fault) ?? ready(skipped("the target has no faults"));
    const result = await background.settled(
      this.#table ? this.#table.make(fault) : this.log.observe(fault, byTarget()),
    );
    if (noLoss !== undefined && result !== undefined && result.skipped !== true) {
      record(faultEventOf("powerLoss", skipped(noLoss, result.members), nowMs()));
    }
  }

  /** Whether a fault explains that a member has ended by itself. It may then be started again. */
  explains(end: ProcessEnd): boolean {
    const { processes } = this.#options.target;
    // The server that has survived its kill still has the port, so the new process fails. The run is unknown anyway.
    const hasSurvived = ({ fault, result }: Outcome): boolean =>
      result.wasIgnored === true && fault.fault !== "pause" && result.members.includes(end.name);
    if (this.log.outcomes.some(hasSurvived)) return true;
    if (processes === undefined) return false;
    const reason = processes.reasonOf(end);
    this.#table?.noticeEnd(end.name, reason);
    return reason === "prematureJoin" ? this.operator?.repeatJoin(end.name) === true : !isCrash(reason);
  }

  endPhase = (): void => this.#table?.endPhase();
  isDamaged = (name: string): boolean => this.#table?.isDamaged(name) === true;
  refusesDamage = (name: string): boolean => this.#table?.refusesDamage(name) === true;

  /** Ends all waits for a moment, and drops the repairs of their faults. @throws the error of any fault */
  close(): Promise<void> {
    this.#timers.close();
    return this.#background.settled(this.#table?.cancel() ?? atOnce());
  }

  /**
   * Records the faults that had no observed effect. Call it once, after the last event of the run.
   *
   * @throws ClusterError if the drill's own disks or links have failed, because no result of the run is valid then
   */
  async conclude(run: Omit<ObservedRun, "signs">): Promise<readonly CheckResult[]> {
    return this.log.conclude({ ...run, signs: await this.#options.target.processes?.signs() });
  }
}
