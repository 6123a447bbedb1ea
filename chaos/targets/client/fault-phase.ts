/*
 * Begins the faults of a run, and suspends them while an instance asks for that (`scenarios/targets/client/calls/markers.ts`).
 * The time of the plan stands still meanwhile, so the tests of a package share the faults of a seed.
 */
import type { Later } from "../../../scenarios/later.ts";
import type { FaultDriver } from "../../../scenarios/targets/client/fault-driver.ts";
import type { RunObserver } from "../../../scenarios/targets/client/run-observer.ts";
import type { TrialRequest } from "../../../scenarios/targets/client/trial.ts";

interface PhaseParts {
  readonly trial: Pick<TrialRequest, "faults" | "purpose">;
  readonly faults: FaultDriver;
  readonly observer: RunObserver;
  readonly later: Later;
  readonly nowMs: () => number;
  /** Runs when the faults begin or are suspended. */
  readonly onChange: () => void;
}

const pollMs = 100;

export class FaultPhase {
  readonly #parts: PhaseParts;
  /** The instances that want no faults now. */
  readonly #holders = new Set<string>();
  #state: "waiting" | "due" | "on" | "suspended" | "over" = "waiting";
  #passedMs = 0;
  #sinceMs = 0;

  constructor(parts: PhaseParts) {
    this.#parts = parts;
  }

  /** True while only an instance keeps the faults from going on. */
  get isHeld(): boolean {
    return this.#state === "due" || this.#state === "suspended";
  }

  /** The program is ready for its faults. */
  begin(): void {
    if (this.#state !== "waiting") return;
    this.#state = "due";
    this.#goOn();
  }

  /** Calls `done` when no fault is left. A situation that has begun is completed first, because it would be missed. */
  hold(instance: string, done: () => void): void {
    const { trial, faults, observer, later, nowMs, onChange } = this.#parts;
    if (observer.isInSituation) {
      later(pollMs, () => this.hold(instance, done));
      return;
    }
    this.#holders.add(instance);
    if (this.#state === "on") {
      this.#state = "suspended";
      this.#passedMs += nowMs() - this.#sinceMs;
      observer.isSuspended = true;
      if (faults.made.length > 0 && !faults.isHealed) faults.heal();
      else if (trial.purpose.type === "seed") faults.stop();
      onChange();
    }
    done();
  }

  release(instance: string): void {
    this.#holders.delete(instance);
    this.#goOn();
  }

  /** Repairs all faults for good. */
  end(): void {
    this.#state = "over";
    this.#parts.observer.stop();
    this.#parts.faults.heal();
  }

  #goOn(): void {
    const { trial, faults, observer, nowMs, onChange } = this.#parts;
    if (!this.isHeld || this.#holders.size > 0) return;
    const isFirst = this.#state === "due";
    this.#state = "on";
    this.#sinceMs = nowMs();
    observer.isSuspended = false;
    if (isFirst) {
      faults.arm(trial.faults);
      faults.start();
      observer.start();
    } else faults.resume(this.#passedMs);
    onChange();
  }
}
