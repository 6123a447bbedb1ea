/*
 * Supplies each run on a copy with the result of the same plan without faults. A search begins with that plan, so only a
 * replay must make a further run for it.
 */

import { budgetNames } from "../../../../../scenarios/budget/limits.ts";
import type { Reference } from "../../../../../scenarios/folder/copy/reference.ts";
import { comparesFiles, type TestFolder } from "../../../../../scenarios/folder/folder.ts";
import { isCrash } from "../../../../../scenarios/folder/point-fault-table.ts";
import { commandsIn } from "../../../../../scenarios/folder/search/plans.ts";
import type { Plan } from "../../../../../scenarios/plan/plan.ts";
import { hashOf } from "../../../compile/cache.ts";
import { BuildError } from "../../../compile/go/build-error.ts";
import { keep, kept } from "../../store/kept.ts";
import type { CopyParts } from "./guest-copy.ts";
import type { Snapshot } from "./snapshot.ts";

/** Undefined: the command has failed, or has left a daemon. */
type Recording = Reference | undefined;

/** Each field of a date but the year differs after this time, and none gets more digits. */
const otherDelayMs = ((32 * 24 + 1) * 3_600 + 61) * 1_000 + 111;

/** The references of one plan. The cache takes them to the other threads. */
export class References {
  readonly #plan: Plan;
  readonly #baseline: Plan;
  readonly #folder: TestFolder;
  readonly #snapshot: Snapshot;

  constructor(plan: Plan, folder: TestFolder, snapshot: Snapshot) {
    const { destruction: _none, tmp: _joined, ...commands } = commandsIn(plan);
    this.#plan = plan;
    this.#baseline = { ...plan, faults: [], commands: { ...commands, pointFaults: [], largeBudgets: budgetNames } };
    this.#folder = folder;
    this.#snapshot = snapshot;
  }

  /** @param record makes a run without faults @throws BuildError */
  partsOfRun(record: (plan: Plan, parts: CopyParts) => Recording): CopyParts {
    const { pointFaults, destruction, tmp } = commandsIn(this.#plan);
    const snapshot = this.#snapshot;
    const hasFault = pointFaults.length + this.#plan.faults.length > 0 || (destruction ?? tmp) !== undefined;
    if (!hasFault || !comparesFiles(this.#folder)) return { snapshot };
    const reference = this.#recallOr("same", () => record(this.#baseline, { snapshot }));
    if (reference === undefined)
      throw new BuildError(
        `the command of ${this.#folder.target} now fails without any fault; restore the files on which the plan ran`,
      );
    // Up to a crash, a run equals its reference byte for byte, so no file varies.
    if (pointFaults.every(isCrash) && tmp === undefined) return { snapshot, reference, other: reference.files };
    const otherPlan = { ...this.#baseline, seed: Math.abs(this.#baseline.seed - 1) };
    const other = this.#recallOr("other", () => record(otherPlan, { snapshot, delayMs: otherDelayMs }));
    return { snapshot, reference, other: other?.files };
  }

  /** Takes the result of a run that was its own reference. */
  keep(recording: Recording): void {
    if (recording !== undefined) this.#recallOr("same", () => recording);
  }

  #recallOr(which: "same" | "other", record: () => Recording): Reference | undefined {
    const { seed, machine, hazards, fileSystem, commands } = this.#baseline;
    const key = JSON.stringify([
      which,
      this.#snapshot.id,
      seed,
      machine,
      hazards,
      fileSystem,
      Object.entries(commands ?? {}).sort(),
    ]);
    const name = `reference-${hashOf(key)}`;
    return (kept<{ readonly value: Recording }>(name) ?? keep(name, { value: record() })).value;
  }
}
