/*
 * Finds a test suite that cannot fail, as when a pipe or a clean-up has replaced its exit code.
 */

import { commandsIn, type Plan } from "../../../scenarios/plan/plan.ts";
import { victimsOf } from "../../../scenarios/targets/folder/folder.ts";
import { withCommands } from "../../../scenarios/targets/folder/search/plans.ts";
import type { FinishedTask } from "../pool.ts";
import { type FolderRuns, undecided } from "./folder-runs.ts";

/** Most faults interrupt a suite. One that has passed so often either retries, or cannot fail. */
const passedRunsMax = 10;
const outageMs = 30_000;
const reason =
  "the tests exit with 0 even while all services are down, so they cannot fail; let the command pass on their exit code, as with bash -eo pipefail -c";

/** One for each command. */
export class UnfailingSuite {
  readonly #runs: FolderRuns;
  #runsLeft = passedRunsMax;

  constructor(runs: FolderRuns) {
    this.#runs = runs;
  }

  /** Takes each run with faults. If the suite cannot fail, returns the run that proves this. */
  async proofAfter({ feedback }: FinishedTask, baseline: Plan): Promise<FinishedTask | undefined> {
    const { folder } = this.#runs;
    if (!folder.isSuite || feedback?.survey?.suite?.some(({ hasFailed }) => hasFailed)) this.#runsLeft = Infinity;
    if (--this.#runsLeft !== 0) return undefined;
    const starts = commandsIn(baseline).starts.map((start) => ({ ...start, atMs: 1 }));
    const faults = victimsOf({ ...folder, except: [] }).map(
      (target) => ({ atMs: 0, fault: { fault: "kill", target, powerLoss: false } }) as const,
    );
    const plan = { ...baseline, faults, phases: { ...baseline.phases, safetyMs: outageMs } };
    const down = await this.#runs.one(withCommands(plan, { starts, commandMs: outageMs / 2 }));
    return down?.feedback?.survey?.suite?.[0]?.hasFailed === false ? undecided(down, reason) : undefined;
  }
}
