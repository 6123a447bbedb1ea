/*
 * Supplies each run on a copy with the result of the same plan without faults. A search begins with that plan, so only a
 * replay must make a further run for it.
 */

import { budgetNames } from "../../../../scenarios/plan/budget-limits.ts";
import { commandsIn, folderIn, type Plan } from "../../../../scenarios/plan/plan.ts";
import { comparesFiles, type TestFolder } from "../../../../scenarios/targets/folder/folder.ts";
import { isCrash } from "../../../../scenarios/targets/folder/point-fault-table.ts";
import { withCommands } from "../../../../scenarios/targets/folder/search/plans.ts";
import { hashOf } from "../../../go/compile/cache.ts";
import { BuildError } from "../../../go/compile/go/build-error.ts";
import { nsPerMs } from "../../../machine/timeline.ts";
import { keep, kept } from "../../store/shared-cache.ts";
import type { CopyParts, Recording } from "./guest-copy.ts";
import type { RealFiles } from "./real-files.ts";
import { searchOf } from "./sources.ts";

/** Makes a run without faults. Undefined: the command has failed, or has left a daemon. */
type RecordPlan = (plan: Plan, parts: CopyParts) => Recording | undefined;

/** Each field of a date but the year differs after this time. */
const otherDelayMs = ((32 * 24 + 1) * 3_600 + 61) * 1_000 + 111;

/** The references of one plan. The cache takes them to the other threads. */
export class References {
  readonly #plan: Plan;
  readonly #baseline: Plan;
  readonly #folder: TestFolder;
  readonly #source: RealFiles;

  constructor(plan: Plan, folder: TestFolder, source: RealFiles) {
    const { destruction: _none, tmp: _joined, ...commands } = commandsIn(plan);
    this.#plan = plan;
    const bare = { ...plan, faults: [], target: { ...folderIn(plan), commands } };
    this.#baseline = withCommands(bare, { pointFaults: [], largeBudgets: budgetNames });
    this.#folder = folder;
    this.#source = source;
  }

  /** @throws BuildError */
  partsOfRun(record: RecordPlan): CopyParts {
    const { pointFaults, destruction, tmp } = commandsIn(this.#plan);
    const source = this.#source;
    const hasFault = pointFaults.length + this.#plan.faults.length > 0 || (destruction ?? tmp) !== undefined;
    if (!hasFault || !comparesFiles(this.#folder)) return { source };
    const reference = this.#recallOr("same", () => record(this.#baseline, { source }));
    if (reference === undefined)
      throw new BuildError(
        `the command of ${this.#folder.target} now fails without any fault; restore the files on which the plan ran`,
      );
    // Up to a crash, a run equals its reference byte for byte, so no file varies.
    if (pointFaults.every(isCrash) && tmp === undefined) return { source, reference, other: reference };
    const otherPlan = { ...this.#baseline, seed: Math.abs(this.#baseline.seed - 1) };
    const other = this.#recallOr("other", () => record(otherPlan, { source, delayNs: otherDelayMs * nsPerMs }));
    return { source, reference, other };
  }

  /**
   * A disk error delays the later steps, so a correct command writes another time than its reference. This returns the parts
   * with a reference whose clock shows that run's time at the last write. A file that equals it is right, byte for byte.
   * That the run has written a file completely would prove nothing, because a failed read can have spoiled its contents.
   *
   * @param lastWriteNs that of the run with the fault
   * @returns undefined if no other reference exists for that time
   */
  partsAtTimeOf(lastWriteNs: number, parts: CopyParts, record: RecordPlan): CopyParts | undefined {
    const delayNs = lastWriteNs - (parts.reference?.lastWriteNs ?? lastWriteNs);
    const reference = delayNs === 0 ? undefined : record(this.#baseline, { source: this.#source, delayNs });
    return reference && { ...parts, reference };
  }

  /** Takes the result of a run that was its own reference. */
  keep(recording: Recording | undefined): void {
    if (recording !== undefined) this.#recallOr("same", () => recording);
  }

  #recallOr(which: "same" | "other", record: () => Recording | undefined): Recording | undefined {
    const { seed, hazards, fileSystem } = this.#baseline;
    const commands = commandsIn(this.#baseline);
    const key = JSON.stringify([
      which,
      searchOf(this.#folder).id,
      seed,
      hazards,
      fileSystem,
      Object.entries(commands ?? {}).sort(),
    ]);
    const name = `reference-${hashOf(key)}`;
    return (kept<{ readonly value: Recording | undefined }>(name) ?? keep(name, { value: record() })).value;
  }
}
