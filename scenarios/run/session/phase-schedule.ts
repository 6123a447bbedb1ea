/*
 * The phases of a run, as a pure state machine: faults at their times, healing, the wait for progress, settling, and
 * the final reads. It records the phases. The world records the result of each fault, and the incarnations and roles of
 * members.
 *
 * Usage: call `wake(nowMs)` at the start and at each `wakeAt`, and carry out the outputs in order.
 */

import { assert, unreachable } from "../../../core/index.ts";
import type { HistoryEvent, Operation, PhaseEvent } from "../../history/history.ts";
import { isFinalHealing } from "../../history/made-faults.ts";
import { answerWrote } from "../../history/operations.ts";
import { mayDoubtDisk } from "../../plan/doubted-disk.ts";
import type { Fault, PlannedFault } from "../../plan/faults/faults.ts";
import type { Plan } from "../../plan/plan.ts";
import { isCheckpoint } from "../../plan/rounds.ts";
import { isStoreWrite, storeWorkloads } from "../../workloads/index.ts";
import type { Recorder } from "./recorder.ts";
import { WakeTimer } from "./wake-timer.ts";

export type PhaseOutput =
  /** Apply this fault or repair and record a FaultEvent with the result. */
  | { readonly type: "fault"; readonly fault: Fault }
  /** A round has ended, and the plan's clock stands still. Call `endCheckpoint`. */
  | { readonly type: "checkpoint" }
  /** Send `stop` to every client session and `hurry` to every watch session. */
  | { readonly type: "stopClients" }
  /** Start the FinalSession. Call `finalDone` when it has finished. */
  | { readonly type: "beginFinal" }
  /** Send `close` to every watch session. The run is over. */
  | { readonly type: "endRun" }
  | { readonly type: "wakeAt"; readonly atMs: number };

/** Interval between two checks for progress. */
const progressCheckMs = 100;

type Phase = PhaseEvent["phase"] | "notStarted" | "settling" | "over";

/** Calls that are planned after this part of the time limit for progress wait for late repairs. */
const postponedFrom = 1 / 4;

/** A checkpoint lasts a multiple of this, so that a small change of one round seldom moves the next ones. */
const checkpointStepMs = 200;

export class PhaseSchedule {
  /** The repair that ends the fault phase. */
  readonly healing: Fault;
  readonly #awaitsRepairs: boolean;
  readonly #plan: Plan;
  readonly #recorder: Recorder;
  readonly #wakeTimer = new WakeTimer();
  readonly #faults: readonly PlannedFault[];
  /** The members that are healed first; undefined: all. */
  readonly #core: readonly string[] | undefined;
  #nextFault = 0;
  /** The planned time of the checkpoint in progress. */
  #heldAtMs: number | undefined;
  /** How far checkpoints have put the run behind its plan. Negative after dropped rounds. */
  #lateMs = 0;
  /** End of the fault phase, in planned time. */
  #safetyMs: number;
  #phase: Phase = "notStarted";
  #healedAtMs = 0;
  /** The time limit for progress begins here. Infinite while the repairs are in progress. */
  #repairedAtMs = 0;
  #settledAtMs = 0;
  #progressAfterMs: number | undefined;
  /**
   * Position up to which the history was searched for progress, and the writes found there that were called after
   * healing.
   */
  #searchedUntil = 0;
  readonly #writes = new Set<number>();
  /** Earlier calls prove no progress. On a busy machine, the faults of a drill can come long after their phase. */
  #writesCountFromMs = 0;

  /** @param options.awaitsRepairs repairs take time in this world. It calls `repaired` when it has made `healing` */
  constructor(options: { readonly plan: Plan; readonly recorder: Recorder; readonly awaitsRepairs?: boolean }) {
    this.#awaitsRepairs = options.awaitsRepairs === true;
    this.#plan = options.plan;
    this.#recorder = options.recorder;
    this.#safetyMs = options.plan.phases.safetyMs;
    const configs = options.plan.members.map(({ config }) => config);
    this.#core = mayDoubtDisk(configs, options.plan.faults) ? undefined : options.plan.phases.core;
    this.healing = this.#core === undefined ? { fault: "healAll" } : { fault: "healCore", members: this.#core };
    this.#faults = options.plan.faults.toSorted((a, b) => a.atMs - b.atMs);
  }

  /**
   * Time from healing to the return of the first successful write that was called after it. undefined: none within the
   * time limit.
   */
  get progressAfterMs(): number | undefined {
    return this.#progressAfterMs;
  }

  /** The beginning of the time limit for progress. */
  get repairedAtMs(): number {
    return this.#repairedAtMs;
  }

  /** The time since the repairs. It is not positive before them, and after a successful write. */
  withoutProgressMs(nowMs: number): number {
    return this.#phase === "liveness" ? nowMs - this.#repairedAtMs : 0;
  }

  wake(nowMs: number): readonly PhaseOutput[] {
    const outputs: PhaseOutput[] = [];
    this.#wakeTimer.woke(nowMs);
    if (this.#phase === "notStarted") this.#begin("safety", nowMs);
    if (this.#phase === "safety") this.#makeFaults(outputs, nowMs - this.#lateMs);
    if (this.#heldAtMs !== undefined) return outputs;
    if (this.#phase === "safety" && nowMs - this.#lateMs >= this.#safetyMs) this.#heal(outputs, nowMs);
    if (this.#phase === "liveness") this.#checkProgress(outputs, nowMs);
    if (this.#phase === "settling" && nowMs >= this.#settledAtMs) {
      this.#begin("final", nowMs);
      outputs.push({ type: "beginFinal" });
    }
    const wakeAtMs = this.#nextTimeMs(nowMs);
    if (wakeAtMs !== undefined && this.#wakeTimer.wants(wakeAtMs)) outputs.push({ type: "wakeAt", atMs: wakeAtMs });
    return outputs;
  }

  /** Ends the fault phase now instead of at its planned time, for runs whose length is not known beforehand. */
  endFaults(nowMs: number): readonly PhaseOutput[] {
    this.#safetyMs = Math.min(this.#safetyMs, nowMs - this.#lateMs);
    return this.wake(nowMs);
  }

  /**
   * Lets the plan's clock go on. Call `wake` afterwards.
   *
   * @param isHealthy false: the clock jumps to the end of the fault phase
   * @returns the faults that the jump leaves out
   */
  endCheckpoint(nowMs: number, isHealthy: boolean): readonly PlannedFault[] {
    assert(this.#heldAtMs !== undefined, "a checkpoint is in progress");
    const plannedMs = isHealthy ? this.#heldAtMs : this.#safetyMs;
    this.#lateMs = checkpointStepMs * Math.ceil((nowMs - plannedMs) / checkpointStepMs);
    this.#heldAtMs = undefined;
    const dropped = isHealthy ? [] : this.#faults.slice(this.#nextFault);
    this.#nextFault += dropped.length;
    return dropped;
  }

  repaired(nowMs: number): void {
    this.#repairedAtMs = nowMs;
    this.#writesCountFromMs = Math.min(this.#writesCountFromMs, nowMs);
  }

  /**
   * The time of a call that is planned for that time. The clients have calls only for one time limit, so they must not
   * use them up while the repairs are late. If the faults decide the end of their phase, the later calls move with it.
   * No call is due during a checkpoint.
   */
  dueMsOf(plannedMs: number, nowMs: number): number {
    const { safetyMs, faultsMs, progressBoundMs } = this.#plan.phases;
    if (this.#heldAtMs !== undefined) return nowMs + progressBoundMs;
    const movedMs = faultsMs === undefined || plannedMs < safetyMs ? plannedMs : plannedMs - safetyMs + this.#safetyMs;
    const dueMs = movedMs + this.#lateMs;
    if (this.#phase !== "liveness" || dueMs < this.#healedAtMs + postponedFrom * progressBoundMs) return dueMs;
    if (this.#repairedAtMs > nowMs) return Math.max(dueMs, nowMs + progressCheckMs);
    return dueMs + Math.floor(this.#repairedAtMs - this.#healedAtMs);
  }

  /** Call this when the FinalSession has finished. */
  finalDone(): readonly PhaseOutput[] {
    if (this.#phase !== "final") return [];
    this.#phase = "over";
    return [{ type: "endRun" }];
  }

  #begin(phase: PhaseEvent["phase"], atMs: number): void {
    this.#phase = phase;
    this.#recorder.record({ type: "phase", atMs, phase });
  }

  #makeFaults(outputs: PhaseOutput[], plannedMs: number): void {
    while (this.#heldAtMs === undefined) {
      const planned = this.#faults[this.#nextFault];
      if (planned === undefined || planned.atMs > plannedMs || planned.atMs >= this.#safetyMs) return;
      this.#nextFault += 1;
      outputs.push({ type: "fault", fault: planned.fault });
      if (!isCheckpoint(planned.fault, this.#plan)) continue;
      this.#heldAtMs = planned.atMs;
      outputs.push({ type: "checkpoint" });
    }
  }

  #heal(outputs: PhaseOutput[], nowMs: number): void {
    outputs.push({ type: "fault", fault: this.healing });
    this.#begin("liveness", nowMs);
    this.#healedAtMs = nowMs;
    this.#repairedAtMs = this.#awaitsRepairs ? Number.POSITIVE_INFINITY : nowMs;
    this.#searchedUntil = this.#recorder.history.length;
    this.#writesCountFromMs = this.#repairedAtMs;
  }

  #checkProgress(outputs: PhaseOutput[], nowMs: number): void {
    const { history } = this.#recorder;
    for (; this.#searchedUntil < history.length && this.#progressAfterMs === undefined; this.#searchedUntil++) {
      const event = history[this.#searchedUntil];
      if (event !== undefined) this.#checkForWrite(event);
    }
    const { progressBoundMs, settleMs } = this.#plan.phases;
    const { checks } = this.#plan;
    const cannotWrite =
      !checks.includes("progress") && storeWorkloads.some((it) => it.onlyObserves && checks.includes(it.name));
    if (this.#progressAfterMs === undefined && nowMs < this.#repairedAtMs + (cannotWrite ? 0 : progressBoundMs)) return;
    if (this.#core !== undefined) outputs.push({ type: "fault", fault: { fault: "healAll" } });
    outputs.push({ type: "stopClients" });
    this.#phase = "settling";
    this.#settledAtMs = nowMs + settleMs;
  }

  #checkForWrite(event: HistoryEvent): void {
    if (event.type === "fault" && isFinalHealing(event)) this.#writesCountFromMs = 0;
    else if (event.type === "call" && event.atMs >= this.#writesCountFromMs && mayWrite(event.operation))
      this.#writes.add(event.id);
    else if (event.type === "return" && event.outcome === "ok" && this.#writes.has(event.id)) {
      // Only a change of the store proves that a quorum works.
      if (answerWrote(event.answer)) this.#progressAfterMs = event.atMs - this.#healedAtMs;
    }
  }

  #nextTimeMs(nowMs: number): number | undefined {
    switch (this.#phase) {
      case "safety": {
        return this.#lateMs + Math.min(this.#safetyMs, this.#faults[this.#nextFault]?.atMs ?? this.#safetyMs);
      }
      case "liveness":
        return Math.min(nowMs + progressCheckMs, this.#repairedAtMs + this.#plan.phases.progressBoundMs);
      case "settling":
        return this.#settledAtMs;
      case "final":
      case "notStarted":
      case "over":
        return undefined;
      default:
        return unreachable(this.#phase);
    }
  }
}

function mayWrite(operation: Operation): boolean {
  return operation.op === "put" || operation.op === "deleteRange" || operation.op === "txn" || isStoreWrite(operation);
}
