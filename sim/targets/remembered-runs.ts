/*
 * Makes the runs of one thread with remembered programs, and checks them against real processes.
 *
 * Real processes repeat the first run with each failure or doubt, and a sample of all runs. The real run counts, and a
 * difference ends the remembering.
 */
import { totalmem } from "node:os";
import { HostError } from "../../scenarios/targets/client/run-errors.ts";
import { testedTooLittle } from "../../scenarios/verdict/command-verdict.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { causeOf, findingsOf } from "../../scenarios/verdict/signature/signatures.ts";
import { doubtsIn, type Untested } from "../../scenarios/verdict/untested.ts";
import type { Launcher } from "../linux/ptrace/tracee.ts";
import { Difference, RecallFailure } from "../linux/remembered/inputs.ts";
import { type ProgramUse, RememberedPrograms } from "../linux/remembered/programs.ts";
import { repeatableCheck } from "../world/repetition.ts";
import { forgetControls } from "./folder/controls.ts";

/** What the pool decides for a run that may use remembered programs. */
export interface Remembering {
  /** Real processes repeat it. */
  readonly isSample: boolean;
}

interface Request<Outcome> extends Remembering {
  readonly use: ProgramUse;
  /** Makes the run, and may be called again. Without a launcher, it must use real processes. */
  run(launch?: Launcher): Promise<Outcome>;
  /** Shows a line to the user. */
  tell(line: string): void;
}

type WithResult = { readonly result: RunResult };

const sample = { first: 16, every: 64 };
const jobBytesMin = 2 ** 30;

const warningOf = ({ message }: Difference): Untested => ({
  kind: "check",
  name: repeatableCheck,
  reason: `${message}, so a replay may differ, and earlier runs have reused one of its behaviours; search again with FAULTLINE_REMEMBER=0, or with --verify`,
  isLasting: true,
  isWarning: true,
});

/** Returns a function to call for each such run. It returns undefined if the user or a lack of memory forbids remembering. */
export function rememberingOn(jobs: number): () => Remembering | undefined {
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  const isAllowed = process.env["FAULTLINE_REMEMBER"] !== "0" && memoryBytes >= jobs * jobBytesMin;
  let runs = 0;
  return () => (isAllowed ? { isSample: ++runs % sample.every === sample.first } : undefined);
}

/** One for each thread. */
export class RememberedRuns {
  /** Undefined after `close`. */
  #programs: RememberedPrograms | undefined = new RememberedPrograms();
  /** The failures and doubts that real processes have shown. */
  readonly #confirmed = new Set<string>();
  #warning: Untested | undefined;

  async make<Outcome extends WithResult>(request: Request<Outcome>): Promise<Outcome> {
    try {
      if (this.#programs !== undefined) return await checkedRun(this.#programs, this.#confirmed, request);
    } catch (error) {
      // The copies may have used up a limit on processes. If not, the real run meets the same error.
      if (!(error instanceof RecallFailure || error instanceof HostError)) throw error;
      this.close();
      if (error instanceof Difference) this.#warning = warningOf(error);
      request.tell(`faultline: ${error.message}, so this job now computes each run from its start`);
    }
    const real = await request.run();
    if (this.#warning === undefined) return real;
    // A search does not report all its runs, so each later one has the entry too.
    return { ...real, result: { ...real.result, untested: [...(real.result.untested ?? []), this.#warning] } };
  }

  /** Ends its copies. No later run depends on a remembered answer. */
  close(): void {
    this.#programs?.clear();
    this.#programs = undefined;
    forgetControls();
  }
}

async function checkedRun<Outcome extends WithResult>(
  programs: RememberedPrograms,
  confirmed: Set<string>,
  { use, isSample, run }: Request<Outcome>,
): Promise<Outcome> {
  const { value, recalled, changedFile } = await programs.serve(use, run);
  const { result } = value;
  const fresh = signaturesOf(result).filter((it) => !confirmed.has(it));
  for (const signature of fresh) confirmed.add(signature);
  if (recalled === 0 || !(isSample || fresh.length > 0)) return value;
  // This also compares each answer with the tree, so it finds differences that no digest shows.
  const { value: real } = await programs.serve("recorded", run);
  // A digest does not cover the exit code of a check.
  const [first, second] = [result, real.result].map(({ digest, verdict }) => `${digest} (${verdict})`);
  if (first === second) return real;
  // On another core, the tree tolerates an answer that differs in a few bytes. Only the digest shows a changed file then.
  const path = changedFile();
  if (path !== undefined) throw new RecallFailure(`${path} has changed during a run`);
  throw new Difference(`seed ${result.seed} does not repeat: its digest was ${first}, and then ${second}`);
}

const signaturesOf = (result: RunResult): string[] => [
  ...(result.verdict === "holds" || testedTooLittle(result) ? [] : [causeOf(result) ?? result.verdict]),
  ...(result.verdict === "violated" ? findingsOf(result).map(({ cause }) => cause) : []),
  ...doubtsIn(result).map(({ name }) => name),
];
