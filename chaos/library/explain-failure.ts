/*
 * Shrinks a failed simulation of `runScenario`, and writes its report. Both happen in the test's process, where V8 has
 * already compiled the simulator and the nodes.
 */

import { join } from "node:path";
import { type Budget, noBudget } from "../../reports/campaign/budget.ts";
import { linesOfRun } from "../../reports/explain/run-text.ts";
import { row, shown } from "../../reports/explain/screen.ts";
import { RunDirectory, recordedPlanOf } from "../../reports/files/run-directory.ts";
import { moveFailureAside, runNameOf } from "../../reports/files/run-path.ts";
import { Progress } from "../../reports/host/command.ts";
import { masked, printMasked } from "../../reports/host/secrets.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { findingsOf } from "../../scenarios/verdict/signature/signatures.ts";
import { explainRun, replayLine } from "../../sim/cli/write-run-command.ts";
import { defaultMode as mode } from "../../sim/scopes/scope.ts";
import type { Pool } from "../../sim/search/pool.ts";
import type { KeptRun } from "./plan-command.ts";

/** It counts runs, so neither a busy machine nor the fake timers of a test change the result. */
const shrinking: Budget = { ms: Infinity, runs: 100 };

interface Explaining {
  readonly out: string;
  readonly shrinks: boolean;
  /** The thread of a store file. */
  readonly pool: Pool | undefined;
  readonly signal: AbortSignal | undefined;
}

/** The library must not replace the streams of its user, so nothing else masks these lines. */
class MaskedProgress extends Progress {
  override print(lines: readonly string[]): void {
    super.print(masked(lines));
  }
}

/** Prints the failure and stores its plan first, because a test runner may end the test during the rest. */
export async function explainFailure(failed: RunResult, { out, shrinks, pool, signal }: Explaining): Promise<KeptRun> {
  const directory = join(out, runNameOf(failed));
  const run = { ...failed, repeat: replayLine(join(directory, "plan.json"), mode) };
  moveFailureAside(directory, run);
  RunDirectory.create(directory, recordedPlanOf(run));
  const text = findingsOf(run)[0]?.violation.text ?? run.checks.find(({ verdict }) => verdict === "unknown")?.detail;
  const next = shrinks ? "is now being shrunk" : "its report is now being written";
  printMasked(`faultline: seed ${run.seed} fails, and ${next}: ${text}\n${row("repeat", run.repeat).join()}`);
  const progress = new MaskedProgress();
  try {
    const budget = shrinks ? shrinking : noBudget;
    const summary = await explainRun(directory, run, { mode, budget, progress, pool, signal });
    signal?.throwIfAborted();
    return { directory, printed: masked(shown(linesOfRun({ ...run, ...summary }, directory)).join("\n")) };
  } finally {
    progress.clear();
  }
}
