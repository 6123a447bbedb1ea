/*
 * Makes the runs of one thread with remembered programs, and checks them against real processes.
 *
 * The run that explains a failure confirms it, because it has real processes. This file repeats the failures that get no
 * such run, and a sample of all runs. After a difference, the real run counts, and the thread remembers nothing more.
 */
import { totalmem } from "node:os";
import { hangsBusily, hasExceededBudget } from "../../scenarios/budget/excess.ts";
import { HostError } from "../../scenarios/program/run-errors.ts";
import type { RunResult } from "../../scenarios/run.ts";
import type { Launcher } from "../guest/native/linux/tracee.ts";
import { RecallFailure } from "../guest/native/remembered/inputs.ts";
import { type ProgramUse, RememberedPrograms } from "../guest/native/remembered/programs.ts";

const sample = { first: 16, every: 64 };
/** A register can differ without any effect, as when it holds the number of a core. So one failure proves little. */
const failuresMax = 3;
const jobBytesMin = 2 ** 30;

/** Whether the user and the memory of this computer allow it. */
export const mayRemember = (jobs: number): boolean =>
  process.env["FAULTLINE_REMEMBER"] !== "0" &&
  Math.min(totalmem(), process.constrainedMemory() || Infinity) >= jobs * jobBytesMin;

/** One for each thread. */
export class RememberedRuns {
  /** Undefined after it has given up. */
  #programs: RememberedPrograms | undefined = new RememberedPrograms();
  #runs = 0;
  #failures = 0;

  /**
   * @param run makes the run, and may be called again. Without a launcher, it must use real processes
   * @param tell shows a line to the user
   */
  async make<Outcome extends { readonly result: RunResult }>(
    use: ProgramUse,
    run: (launch?: Launcher) => Promise<Outcome>,
    tell: (line: string) => void,
  ): Promise<Outcome> {
    const giveUp = (reason: string): void => {
      this.#programs?.clear();
      this.#programs = undefined;
      tell(`faultline: ${reason}; this job now computes each run from its start`);
    };
    const served = await this.#programs?.serve(use, run).catch((error: unknown) => {
      // The copies may have used up a limit on processes. If not, the real run meets the same error.
      if (!(error instanceof RecallFailure || error instanceof HostError)) throw error;
      if (++this.#failures === failuresMax) giveUp(error.message);
    });
    if (served === undefined) return run();
    const { result } = served.value;
    if (served.recalled === 0 || !this.#needsRealRun(result)) return served.value;
    const real = await run();
    const [first, second] = [result, real.result].map(({ digest, verdict }) => `${digest} (${verdict})`);
    if (first !== second)
      giveUp(
        `seed ${result.seed} does not repeat: its digest was ${first}, and then ${second}; --verify shows the first difference`,
      );
    return real;
  }

  #needsRealRun(result: RunResult): boolean {
    const isUnexplained = result.verdict === "violated" && (hasExceededBudget(result) || hangsBusily(result));
    return ++this.#runs % sample.every === sample.first || isUnexplained;
  }
}
